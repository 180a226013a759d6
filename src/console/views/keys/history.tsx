/** Shows the revisions of a key: what each has changed, or how it differs from any other. */

import { type Signal, useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { earlier, type KeyVersion } from '../../api/keys.ts';
import { Difference } from '../../parts/difference.tsx';
import { Failure } from '../../parts/notice.tsx';
import { Value } from '../../parts/value.tsx';
import { count, size } from '../../text/numbers.ts';
import { Restore } from './dialogs.tsx';

/** Revisions that are loaded at a time. */
const PAGE = 10;

/** What a revision can be compared with, beside the others. */
const BEFORE = 'before';
const NOTHING = 'nothing';

interface HistoryProps {
  readonly newest: KeyVersion;
  readonly isReadOnly: boolean;
  readonly saved: (kv: KeyVersion | undefined) => void;
}

export function History({ newest, isReadOnly, saved }: HistoryProps) {
  const kvs = useSignal<readonly KeyVersion[]>([newest]);
  const end = useSignal<'created' | 'compacted' | undefined>(undefined);
  const error = useSignal<unknown>(undefined);
  /** Its index. */
  const chosen = useSignal(0);
  const isRestoring = useSignal(false);
  const isLoading = useRef(false);
  const load = async (): Promise<void> => {
    if (isLoading.current) return;
    isLoading.current = true;
    error.value = undefined;
    try {
      for (let left = PAGE; left > 0 && end.value === undefined; left--) {
        const found = await earlier(kvs.value.at(-1) ?? newest);
        if (typeof found === 'string') end.value = found;
        else kvs.value = [...kvs.value, found];
      }
    } catch (problem) {
      error.value = problem;
    }
    isLoading.current = false;
  };
  useEffect(() => void load(), []);

  const kv = kvs.value[chosen.value] ?? newest;
  return (
    <div class="history">
      <div class="revisions">
        <div role="radiogroup" aria-label="Revisions">
          {kvs.value.map((one, at) => (
            <Revision key={one.modRevision} kv={one} at={at} chosen={chosen} />
          ))}
        </div>
        {error.value !== undefined && <Failure error={error.value} />}
        {end.value === 'compacted' && <p class="soft note">What was before is compacted.</p>}
        {end.value === undefined && kvs.value.length > PAGE && (
          <button type="button" class="plain more" onClick={() => void load()}>
            Show earlier ones
          </button>
        )}
      </div>
      <Compared kvs={kvs.value} at={chosen.value}>
        {!isReadOnly && kv.value !== newest.value && (
          <button type="button" onClick={() => (isRestoring.value = true)}>
            Restore
          </button>
        )}
      </Compared>
      {isRestoring.value && (
        <Restore newest={newest} old={kv} close={() => (isRestoring.value = false)} saved={saved} />
      )}
    </div>
  );
}

interface RevisionProps {
  readonly kv: KeyVersion;
  readonly at: number;
  readonly chosen: Signal<number>;
}

function Revision({ kv: { modRevision, value, version }, at, chosen }: RevisionProps) {
  return (
    <label class="revision">
      <input type="radio" name="revision" checked={at === chosen.value} onChange={() => (chosen.value = at)} />
      <span>{count(modRevision)}</span>
      {at === 0 && <span class="tag">newest</span>}
      {version === 1 && <span class="tag">created</span>}
      <span class="soft">{size(value.length)}</span>
    </label>
  );
}

interface ComparedProps {
  readonly kvs: readonly KeyVersion[];
  /** The index of the one that is shown. */
  readonly at: number;
  readonly children: ComponentChildren;
}

function Compared({ kvs, at, children }: ComparedProps) {
  const choice = useSignal(BEFORE);
  const kv = kvs[at];
  const other =
    choice.value === BEFORE ? kvs[at + 1] : kvs.find(({ modRevision }) => String(modRevision) === choice.value);
  if (kv === undefined) return null;
  return (
    <div class="compared">
      <div class="row">
        <label>
          Compare with
          <select value={choice.value} onChange={(event) => (choice.value = event.currentTarget.value)}>
            <option value={BEFORE}>the one before</option>
            <option value={NOTHING}>nothing: show all of it</option>
            {kvs.map(({ modRevision }) => (
              <option key={modRevision} value={String(modRevision)}>
                {count(modRevision)}
              </option>
            ))}
          </select>
        </label>
        {children}
      </div>
      {other === undefined ? <Value value={kv.value} /> : <Difference from={other.value} to={kv.value} />}
    </div>
  );
}
