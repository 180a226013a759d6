/**
 * Commands for a shell. Keys are bytes, and an argument can contain any byte except NUL.
 *
 *     /jobs/1  ->  /jobs/1        it's  ->  'it'\''s'        \xff  ->  $'\xff'        \0  ->  none
 */

import { asPlainText, type Key, shown, typed } from './bytes.ts';

/** Needs no quotes. */
const PLAIN = /^[\w./:@%+,-][\w./:@%+,=-]*$/;

/** One argument; undefined if no shell can pass these bytes. */
export function argument(bytes: Key): string | undefined {
  if (bytes.includes('\0')) return undefined;
  if (PLAIN.test(bytes)) return bytes;
  // Only what looks in the command as it looks in the page is written as it is.
  const text = asPlainText(bytes);
  if (text !== undefined && text === shown(bytes)) return `'${text.replaceAll("'", "'\\''")}'`;
  const escaped = bytes.replace(/[^ -~]|[\\']/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
  return `$'${escaped}'`;
}

/** The endpoint and the user for a command. */
export interface Shell {
  /** 'http://127.0.0.1:2379' */
  readonly origin: string;
  /** '' without users. */
  readonly user: string;
}

/** A command for etcdctl. `names` are keys, and come last. Undefined if no shell can pass them. */
export function etcdctl(words: string, names: readonly Key[], { origin, user }: Shell): string | undefined {
  const passed = names.map(argument);
  if (passed.includes(undefined)) return undefined;
  const endpoints = /^http:\/\/(?:127\.0\.0\.1|localhost):2379$/.test(origin) ? '' : ` --endpoints=${argument(origin)}`;
  const who = user === '' ? '' : ` --user=${argument(typed(user))}`;
  // What follows two dashes is no flag.
  const end = names.some((name) => name.startsWith('-')) ? ' --' : '';
  return [`etcdctl${endpoints}${who} ${words}${end}`, ...passed].join(' ');
}
