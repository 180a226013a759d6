/** Keys are users' text. They must not begin a line or control the terminal. */

import { isUtf8 } from 'node:buffer';
import type { Bytes } from '../base/index.ts';

/** A key as one harmless line: as it is if it is plain text, otherwise quoted with its bytes escaped. */
export function shownKey(key: Bytes): string {
  const bytes = Buffer.from(key);
  if (isUtf8(bytes) && /^[^\p{C}\p{Z}"]+$/u.test(bytes.toString())) return bytes.toString();
  const escape = (c: string): string => `\\x${c.charCodeAt(0).toString(16).padStart(2, '0')}`;
  return `"${bytes.toString('latin1').replace(/[^ -~]|["\\]/g, escape)}"`;
}
