/** Puts a key that is not there yet. */

import { useSignal } from '@preact/signals';
import { reasonOf } from '../../api/call.ts';
import { put } from '../../api/keys.ts';
import { Confirmation } from '../../parts/confirmation.tsx';
import { type Key, typed } from '../../text/bytes.ts';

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
