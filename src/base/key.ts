/**
 * Bytes, keys and ranges of keys.
 *
 * On the wire a key is bytes. Inside it is a latin1 string, one character a byte: JavaScript then compares, hashes and
 * stores it natively, in the same order as etcd compares bytes, and several times faster than it does with Uint8Arrays.
 *
 *     bytes  6b 00 ff        key  'k\x00\xff'
 *
 * A range is half-open. Three shapes come from the wire (`key`, `range_end`):
 *
 *     range_end = ""      the one key               { key, end: undefined }
 *     range_end = "\0"    every key from `key` on   { key, end: KEY_INFINITY }
 *     else                [key, range_end)          { key, end }
 */

export type Bytes = Uint8Array;

/** A key: one character (0 to 255) a byte. */
export type Key = string;

/** Greater than every key: its first character is greater than any byte. Never a key itself, never on the wire. */
export const KEY_INFINITY: Key = '\u0100';

/** Keys k with key <= k < end, or just `key` where end is undefined. */
export interface KeyRange {
  readonly key: Key;
  readonly end: Key | undefined;
}

/** Sorted keys in which the next one is found quickly. */
export interface KeysInOrder {
  readonly size: number;
  /** The smallest key that is not less than `key`. */
  firstFrom(key: Key): Key | undefined;
  /** All of them, as of now. */
  all(): readonly Key[];
  /**
   * All of them as they are when the loop begins, in short lists, between which they may change. Keys that are removed
   * before the loop reaches them come last.
   */
  runs(): Iterable<readonly Key[]>;
}

export const EMPTY_BYTES: Bytes = new Uint8Array(0);

/** Characters that are made into a string by one call. */
const CHARACTERS_PER_CALL = 256;
/** The arguments of that call, by their number. V8 takes them from a plain array three times as fast as from bytes. */
const CHARACTERS: number[][] = Array.from({ length: CHARACTERS_PER_CALL + 1 }, () => []);

/** The key with these bytes, or with those between `from` and `to`. It copies them. */
export function keyOf(bytes: Bytes, from = 0, to: number = bytes.length): Key {
  let key = '';
  for (let at = from; at < to; at += CHARACTERS_PER_CALL) {
    const length = Math.min(to - at, CHARACTERS_PER_CALL);
    const characters = CHARACTERS[length] as number[];
    for (let i = 0; i < length; i++) characters[i] = bytes[at + i] as number;
    key += String.fromCharCode.apply(null, characters);
  }
  return key;
}

/** The bytes of a key, in a new array. */
export function bytesOf(key: Key): Bytes {
  const bytes = new Uint8Array(key.length);
  for (let i = 0; i < key.length; i++) bytes[i] = key.charCodeAt(i);
  return bytes;
}

export function rangeOf(key: Key, rangeEnd: Key): KeyRange {
  if (rangeEnd === '') return { key, end: undefined };
  if (rangeEnd === '\0') return { key, end: KEY_INFINITY };
  return { key, end: rangeEnd };
}

export function inRange(range: KeyRange, key: Key): boolean {
  return range.end === undefined ? key === range.key : key >= range.key && key < range.end;
}

/**
 * The end of the range of all keys with this prefix: [prefix, prefixEnd(prefix)). For an empty prefix, or one of 0xff
 * only, it is KEY_INFINITY.
 */
export function prefixEnd(prefix: Key): Key {
  for (let i = prefix.length - 1; i >= 0; i--) {
    const code = prefix.charCodeAt(i);
    if (code < 0xff) return prefix.slice(0, i) + String.fromCharCode(code + 1);
  }
  return KEY_INFINITY;
}

/** Whether the two hold the same bytes. */
export function equalBytes(a: Bytes, b: Bytes): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** Negative, zero or positive as a is less than, equal to or greater than b, byte by byte. */
export function compareBytes(a: Bytes, b: Bytes): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const difference = (a[i] as number) - (b[i] as number);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** From this length on, set() is worth the view that it needs. */
const LONG_BYTES = 64;

/** Copies `from[at..end)` to `to[out..]`. A short copy allocates nothing, because there may be millions of them. */
export function copyBytes(from: Bytes, at: number, end: number, to: Bytes, out: number): void {
  if (end - at === from.length) to.set(from, out);
  else if (end - at >= LONG_BYTES) to.set(new Uint8Array(from.buffer, from.byteOffset + at, end - at), out);
  else for (let i = at, position = out; i < end; i++) to[position++] = from[i] as number;
}
