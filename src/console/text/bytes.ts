/**
 * Keys and values are bytes. Here they are text with one character for each byte, as in the server. So they compare in
 * the order of the keys, and btoa and atob convert them for the JSON API. They become readable text only when they are
 * shown.
 *
 *     'caf\u00c3\u00a9'  ->  café        'a\0\x01'  ->  a\x00\x01        bytes that are not text are shown escaped
 */

export type Key = string;

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Control characters, except tabs and line ends. */
const CONTROL = /(?![\t\r\n])\p{Cc}/u;

const BRIEF_MAX = 120;
const BRIEF_END = 40;

/** Control characters, and formatting characters such as bidirectional overrides. */
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

const NAMED: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

export function bytesOf(text: Key): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}

export function keyOf(bytes: Uint8Array): Key {
  let key = '';
  for (const byte of bytes) key += String.fromCharCode(byte);
  return key;
}

/** Typed text as bytes of UTF-8. */
export function typed(text: string): Key {
  return keyOf(new TextEncoder().encode(text));
}

/** As UTF-8; undefined if it is none. */
export function asText(bytes: Key): string | undefined {
  try {
    return decoder.decode(bytesOf(bytes));
  } catch {
    return undefined;
  }
}

/** As UTF-8 that a person can read and edit: without control characters. */
export function asPlainText(bytes: Key): string | undefined {
  const text = asText(bytes);
  return text === undefined || CONTROL.test(text) ? undefined : text;
}

/** '\n' for the end of a line, '\x07', '\u202e' */
export const escaped = (character: string): string => {
  const code = character.charCodeAt(0);
  if (NAMED[character] !== undefined) return NAMED[character];
  return code < 0x100 ? `\\x${code.toString(16).padStart(2, '0')}` : `\\u${code.toString(16)}`;
};

/** For a single line: every character can be seen. */
export function shown(bytes: Key): string {
  return asText(bytes)?.replace(INVISIBLE, escaped) ?? bytes.replace(/[^ -~]/g, escaped);
}

/** For a row of a table: of a long key its beginning and its end. */
export function brief(key: Key): string {
  const text = shown(key);
  return text.length > BRIEF_MAX ? `${text.slice(0, BRIEF_MAX - BRIEF_END)}…${text.slice(-BRIEF_END)}` : text;
}

/** At most `bytesMax` bytes. No character of UTF-8 is cut in two: the rest would not count as text. */
export function beginningOf(bytes: Key, bytesMax: number): Key {
  const beginning = bytes.slice(0, bytesMax);
  return /[\x80-\xbf]/.test(bytes.charAt(bytesMax)) ? beginning.replace(/[\xc2-\xf4][\x80-\xbf]{0,2}$/, '') : beginning;
}

/** Sixteen bytes a line: offset, bytes, and the letters among them. */
export function hexDump(bytes: Key): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const row = bytes.slice(at, at + 16);
    const hex = Array.from(row, (character) => character.charCodeAt(0).toString(16).padStart(2, '0'));
    const halves = [hex.slice(0, 8).join(' '), hex.slice(8).join(' ')].join('  ');
    lines.push(`${at.toString(16).padStart(8, '0')}  ${halves.padEnd(48)}  ${row.replace(/[^ -~]/g, '.')}`);
  }
  return lines.join('\n');
}

/** The end of the range of all keys that begin with `prefix`, as the API has it: '\0' is the end of all. */
export function prefixEnd(prefix: Key): Key {
  for (let at = prefix.length - 1; at >= 0; at--) {
    const code = prefix.charCodeAt(at);
    if (code < 0xff) return prefix.slice(0, at) + String.fromCharCode(code + 1);
  }
  return '\0';
}
