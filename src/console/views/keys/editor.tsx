/**
 * Changes a value. What would change is shown while the visitor types. If somebody else has changed the key meanwhile,
 * nothing is written, and the visitor sees both values and decides.
 *
 *     seen at 12, saved     the key is at 12      written
 *                           the key is at 15      theirs is shown against the draft: save over it, or take it
 */

import { useSignal } from '@preact/signals';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import { reasonOf } from '../../api/call.ts';
import { type KeyVersion, put, read } from '../../api/keys.ts';
import { Difference } from '../../parts/difference.tsx';
import { Banner } from '../../parts/notice.tsx';
import { type Draft, draftOf } from '../../text/draft.ts';
import { problemOf } from '../../text/json.ts';
import { count } from '../../text/numbers.ts';
import { dropEdit, editOf, keepEdit } from './unsaved.ts';

/** The diff is updated after this pause in typing. */
const PAUSE_MS = 250;

interface EditorProps {
  readonly kv: KeyVersion;
  /** Its value. */
  readonly text: string;
  readonly close: () => void;
  readonly saved: (kv: KeyVersion | undefined) => void;
}

/** The edit that the visitor has left at this key, or a new one. The stored value may change meanwhile. */
function useEdit(newest: KeyVersion, newestText: string) {
  const { kv, text, draft, left } = useMemo(() => {
    const edit = editOf(newest.key) ?? { kv: newest, text: newestText, changed: undefined };
    return { ...edit, draft: draftOf(edit.text), left: edit.changed };
  }, []);
  const changed = useSignal(left ?? draft.text);
  const change = (now: string): void => {
    changed.value = now;
    keepEdit({ kv, text, changed: now });
  };
  return { kv, draft, changed, change };
}

export function Editor({ kv: newest, text, close, saved }: EditorProps) {
  const { kv, draft, changed, change } = useEdit(newest, text);
  /** The key-value that the visitor knows. Saving replaces only this one. */
  const seen = useSignal<KeyVersion | undefined>(kv);
  const theirs = useSignal<{ readonly kv: KeyVersion | undefined } | undefined>(undefined);
  const problem = useSignal('');
  const area = useRef<HTMLTextAreaElement>(null);
  useEffect(() => area.current?.focus(), []);
  const end = (): void => {
    dropEdit(kv.key);
    close();
  };

  const save = async (): Promise<void> => {
    problem.value = '';
    try {
      const isWritten = await put(kv.key, draft.stored(changed.value), seen.value);
      const now = await read(kv.key);
      if (isWritten) {
        saved(now);
        end();
        return;
      }
      theirs.value = { kv: now };
      seen.value = now;
    } catch (error) {
      problem.value = reasonOf(error);
    }
  };
  const take = (): void => {
    saved(seen.value);
    end();
  };
  return (
    <form
      class="editor"
      onSubmit={(event) => {
        event.preventDefault();
        void save();
      }}
    >
      {theirs.value !== undefined && <Conflict theirs={theirs.value.kv} />}
      <label>
        Value
        <textarea
          ref={area}
          rows={Math.min(Math.max(draft.text.split('\n').length + 1, 4), 24)}
          spellcheck={false}
          value={changed.value}
          onInput={(event) => change(event.currentTarget.value)}
        />
      </label>
      <Changes seen={seen.value} draft={draft} text={changed.value} />
      {problem.value !== '' && <Banner tone="bad" title={problem.value} />}
      <div class="choices">
        <button type="button" onClick={theirs.value === undefined ? end : take}>
          {theirs.value === undefined ? 'Cancel' : 'Keep theirs'}
        </button>
        <button type="submit" class="main">
          {theirs.value === undefined ? 'Save' : 'Save mine over it'}
        </button>
      </div>
    </form>
  );
}

function Conflict({ theirs }: { readonly theirs: KeyVersion | undefined }) {
  if (theirs === undefined) {
    return (
      <Banner tone="warn" title="Somebody has deleted this key in the meantime. Nothing was written.">
        Saving now creates it again.
      </Banner>
    );
  }
  return (
    <Banner
      tone="warn"
      title={`Somebody has changed this key in the meantime, at revision ${count(theirs.modRevision)}. Nothing was written.`}
    >
      Below is what saving would change in their value.
    </Banner>
  );
}

interface ChangesProps {
  readonly seen: KeyVersion | undefined;
  readonly draft: Draft;
  readonly text: string;
}

function Changes({ seen, draft, text }: ChangesProps) {
  const settled = useSignal(text);
  useEffect(() => {
    const timer = setTimeout(() => (settled.value = text), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  const value = useMemo(() => draft.stored(settled.value), [settled.value]);
  const problem = useMemo(() => (draft.isJson ? problemOf(settled.value) : undefined), [settled.value]);
  return (
    <>
      {problem !== undefined && (
        <p class="state warn" role="status">
          The value was JSON, and this is none: {problem}
        </p>
      )}
      {seen !== undefined && seen.value !== value && <Difference from={seen.value} to={value} />}
    </>
  );
}
