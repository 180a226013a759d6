/** Edits that a visitor has left without saving them. They are restored when the key is opened again. */

import { user } from '../../api/call.ts';
import type { KeyVersion } from '../../api/keys.ts';
import type { Key } from '../../text/bytes.ts';

export interface Edit {
  /** The key-value when the edit began, and its value as text. */
  readonly kv: KeyVersion;
  readonly text: string;
  /** The edited text. */
  readonly changed: string;
}

/** More are hardly edited at once. The oldest is dropped. */
const EDITS_MAX = 50;

const edits = new Map<Key, Edit>();

// Edits are not left to the next user. One whose token has expired keeps them.
user.subscribe(() => edits.clear());

export const editOf = (key: Key): Edit | undefined => edits.get(key);

export function keepEdit(edit: Edit): void {
  const { key } = edit.kv;
  edits.delete(key);
  edits.set(key, edit);
  const [oldest] = edits.keys();
  if (edits.size > EDITS_MAX && oldest !== undefined) edits.delete(oldest);
}

export function dropEdit(key: Key): void {
  edits.delete(key);
}
