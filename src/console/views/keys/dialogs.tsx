/** The dialogs that create, delete and restore a key. Each writes by compare-and-swap. */

import { useSignal } from '@preact/signals';
import { reasonOf } from '../../api/call.ts';
import { type KeyVersion, put, read, remove } from '../../api/keys.ts';
import { Confirmation } from '../../parts/confirmation.tsx';
import { Difference } from '../../parts/difference.tsx';
import { type Key, shown, typed } from '../../text/bytes.ts';
import { count } from '../../text/numbers.ts';

interface NewKeyProps {
  readonly close: () => void;
  readonly added: (name: Key) => void;
}

export function NewKey({ close, added }: NewKeyProps) {
  const name = useSignal('');
  const value = useSignal('');
  const problem = useSignal('');
  const submit = async (): Promise<void> => {
    try {
      const isNew = await put(typed(name.value), typed(value.value), undefined);
      if (isNew) added(typed(name.value));
      else problem.value = 'There is a key of this name already. Nothing was written.';
    } catch (error) {
      problem.value = reasonOf(error);
    }
  };
  return (
    <Confirmation
      title="New key"
      action="Create"
      looks="main"
      problem={problem.value}
      close={close}
      submit={() => void submit()}
    >
      <label>
        Name
        <input
          class="mono"
          required
          spellcheck={false}
          placeholder="/folder/name"
          onInput={(event) => (name.value = event.currentTarget.value)}
        />
      </label>
      <label>
        Value
        <textarea rows={6} spellcheck={false} onInput={(event) => (value.value = event.currentTarget.value)} />
      </label>
    </Confirmation>
  );
}

interface DeleteKeyProps {
  readonly kv: KeyVersion;
  readonly close: () => void;
  readonly deleted: () => void;
}

/** Deletes a key as the visitor has seen it, and no newer one. */
export function DeleteKey({ kv, close, deleted }: DeleteKeyProps) {
  /** The key-value at the time of the request. */
  const seen = useSignal(kv);
  const problem = useSignal('');
  const submit = async (): Promise<void> => {
    try {
      if (await remove(seen.value)) return deleted();
      problem.value = 'Somebody has changed this key in the meantime. It was not deleted: look at it again first.';
    } catch (error) {
      problem.value = reasonOf(error);
    }
    return undefined;
  };
  return (
    <Confirmation
      title="Delete this key?"
      action="Delete"
      looks="danger"
      disabled={problem.value !== ''}
      problem={problem.value}
      close={close}
      submit={() => void submit()}
    >
      <p class="mono">{shown(kv.key)}</p>
      <p class="soft">Its watchers get a delete event. Its value stays in the history until that is compacted.</p>
    </Confirmation>
  );
}

interface RestoreProps {
  readonly newest: KeyVersion;
  readonly old: KeyVersion;
  readonly close: () => void;
  readonly saved: (kv: KeyVersion | undefined) => void;
}

/** Gives a key the value that it had at an earlier revision, if nobody has changed it since the dialog opened. */
export function Restore({ newest, old, close, saved }: RestoreProps) {
  const problem = useSignal('');
  const submit = async (): Promise<void> => {
    try {
      if (await put(old.key, old.value, newest)) return saved(await read(old.key));
      problem.value = 'Somebody has changed this key in the meantime. Nothing was written: look at it again first.';
    } catch (error) {
      problem.value = reasonOf(error);
    }
    return undefined;
  };
  return (
    <Confirmation
      title={`Restore the value of revision ${count(old.modRevision)}?`}
      action="Restore"
      looks="main"
      disabled={problem.value !== ''}
      problem={problem.value}
      close={close}
      submit={() => void submit()}
    >
      <p class="soft">It is put as a new revision. This changes:</p>
      <Difference from={newest.value} to={old.value} />
    </Confirmation>
  );
}
