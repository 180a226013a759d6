/** Gives a key the value that it had at an earlier revision, if nobody has changed it since the dialog opened. */

import { useSignal } from '@preact/signals';
import { reasonOf } from '../../api/call.ts';
import { type KeyVersion, put, read } from '../../api/keys.ts';
import { Confirmation } from '../../parts/confirmation.tsx';
import { Difference } from '../../parts/difference.tsx';
import { count } from '../../text/numbers.ts';

interface RestoreProps {
  readonly newest: KeyVersion;
  readonly old: KeyVersion;
  readonly close: () => void;
  readonly saved: (kv: KeyVersion | undefined) => void;
}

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
