/** Keys, counts and sizes as text for a terminal. */

import { isUtf8 } from 'node:buffer';
import type { Bytes } from '../base/index.ts';

/** Keys are users' text, and must not begin a line or control the terminal. So all but plain ones are escaped. */
export function shownKey(key: Bytes): string {
  const bytes = Buffer.from(key);
  if (isUtf8(bytes) && /^[^\p{C}\p{Z}"]+$/u.test(bytes.toString())) return bytes.toString();
  const escape = (c: string): string => `\\x${c.charCodeAt(0).toString(16).padStart(2, '0')}`;
  return `"${bytes.toString('latin1').replace(/[^ -~]|["\\]/g, escape)}"`;
}

/** '1 key', '2 keys'. */
export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

const UNITS = ['B', 'kB', 'MB', 'GB', 'TB'];

/** '2.1 MB': units of 1000, with one decimal below 10. A half is rounded to the even number, as etcdutl does. */
export function sizeText(bytes: number): string {
  const power = bytes < 10 ? 0 : Math.min(UNITS.length - 1, Math.floor(Math.log10(bytes) / 3));
  const value = Math.floor((bytes / 1000 ** power) * 10 + 0.5) / 10;
  if (bytes >= 10 && value < 10) return `${value.toFixed(1)} ${UNITS[power]}`;
  const below = Math.floor(value);
  return `${value - below === 0.5 ? below + (below % 2) : Math.round(value)} ${UNITS[power]}`;
}
