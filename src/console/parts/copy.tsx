/** A copy button, and etcdctl commands that have one. */

import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { user } from '../api/call.ts';
import type { Key } from '../text/bytes.ts';
import { etcdctl } from '../text/shell.ts';
import { Icon } from './icon.tsx';

const CONFIRMATION_MS = 1500;

interface CopyProps {
  readonly text: string;
  /** For screen readers: 'Copy value'. */
  readonly name: string;
  readonly children: string;
}

export function Copy({ text, name, children }: CopyProps) {
  const outcome = useSignal<'' | 'Copied' | 'Not copied'>('');
  useEffect(() => {
    if (outcome.value === '') return undefined;
    const timer = setTimeout(() => (outcome.value = ''), CONFIRMATION_MS);
    return () => clearTimeout(timer);
  }, [outcome.value]);
  const copy = async (): Promise<void> => {
    outcome.value = (await copied(text)) ? 'Copied' : 'Not copied';
  };
  return (
    <>
      <button type="button" class="plain copy" title={text.slice(0, 300)} aria-label={name} onClick={() => void copy()}>
        <Icon name={outcome.value === 'Copied' ? 'done' : 'copy'} />
        {outcome.value === 'Not copied' ? outcome.value : children}
      </button>
      <span role="status" class="unseen">
        {outcome.value}
      </span>
    </>
  );
}

/** The clipboard API needs HTTPS or localhost. Elsewhere the text is selected in a temporary field and copied. */
async function copied(text: string): Promise<boolean> {
  if (isSecureContext) {
    return await navigator.clipboard.writeText(text).then(
      () => true,
      () => false,
    );
  }
  const area = document.createElement('textarea');
  area.value = text;
  const before = document.activeElement;
  // Within an open dialog, which keeps the focus.
  (before?.parentElement ?? document.body).append(area);
  area.select();
  const isDone = document.execCommand('copy');
  area.remove();
  if (before instanceof HTMLElement) before.focus();
  return isDone;
}

/** As this visitor would type it to reach this member. */
export function commandFor(words: string, ...names: readonly Key[]): string | undefined {
  return etcdctl(words, names, { origin: location.origin, user: user.value });
}

interface CommandProps {
  readonly words: string;
  readonly names?: readonly Key[];
}

/** A command with a copy button. */
export function Command({ words, names = [] }: CommandProps) {
  const text = commandFor(words, ...names);
  if (text === undefined) return null;
  return (
    <div class="command">
      <code>{text}</code>
      <Copy text={text} name={`Copy ${text}`}>
        Copy
      </Copy>
    </div>
  );
}
