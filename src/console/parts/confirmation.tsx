/** A modal dialog that is open while it is mounted. Closing it restores the previous focus. */

import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';

interface ConfirmationProps {
  readonly title: string;
  /** The text of the button that submits, and its looks. */
  readonly action: string;
  readonly looks: 'main' | 'danger';
  readonly disabled?: boolean;
  /** Why it could not be done; empty at first. */
  readonly problem: string;
  readonly close: () => void;
  readonly submit: () => void;
  readonly children: ComponentChildren;
}

export function Confirmation({
  title,
  action,
  looks,
  disabled = false,
  problem,
  close,
  submit,
  children,
}: ConfirmationProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    const before = document.activeElement;
    dialog.current?.showModal();
    return () => {
      if (before instanceof HTMLElement) before.focus();
    };
  }, []);
  return (
    <dialog ref={dialog} aria-labelledby="dialog-title" onClose={close}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          submit();
        }}
      >
        <h2 id="dialog-title">{title}</h2>
        {children}
        {problem !== '' && (
          <p class="state bad" role="alert">
            {problem}
          </p>
        )}
        <div class="choices">
          <button type="button" onClick={close}>
            Cancel
          </button>
          <button type="submit" class={looks} disabled={disabled}>
            {action}
          </button>
        </div>
      </form>
    </dialog>
  );
}
