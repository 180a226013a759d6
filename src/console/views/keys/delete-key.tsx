/** Deletes a key as the visitor has seen it, and no newer one. */

import { useSignal } from '@preact/signals';
import { reasonOf } from '../../api/call.ts';
import { type KeyVersion, remove } from '../../api/keys.ts';
import { Confirmation } from '../../parts/confirmation.tsx';
import { shown } from '../../text/bytes.ts';

interface DeleteKeyProps {
  readonly kv: KeyVersion;
  readonly close: () => void;
  readonly deleted: () => void;
}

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
