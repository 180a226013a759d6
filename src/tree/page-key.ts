/**
 * A key on its way into a page or out of one: its bytes, in memory that the next key uses again.
 *
 *     'key-000017'             bytes  k e y - 0 0 0 0 1 7 . . . .       four zeros follow, for headAt
 *     a key of 300 bytes       bytes  the first 256                     tail  the other 44
 *
 * Pages have space for short keys only. The rest of a long key is in Tails. It is rarely needed, because two keys
 * nearly always differ before.
 */

import { type Bytes, bytesOf, copyBytes, EMPTY_BYTES, type Key, keyOf, present } from '../base/index.ts';

/** Bytes of a key that are stored in a page. A key of this length or more has a tail, which may be empty. */
export const KEY_BYTES_SHORT = 256;

/** What a tail costs beside its bytes: an array object and an entry in a map. */
const TAIL_OVERHEAD_BYTES = 250;

export class PageKey {
  readonly bytes: Bytes = new Uint8Array(KEY_BYTES_SHORT + 4);
  /** Bytes in use, at most KEY_BYTES_SHORT. */
  length = 0;
  tail: Bytes = EMPTY_BYTES;
  /** Its number in Tails; 0 if it has none there. */
  tailId = 0;

  /** Keeps the first `kept` bytes, and writes the key behind them. */
  set(key: Key, kept = 0): void {
    const length = Math.min(key.length, KEY_BYTES_SHORT - kept);
    const { bytes } = this;
    for (let i = 0; i < length; i++) bytes[kept + i] = key.charCodeAt(i);
    this.end(kept + length);
    this.tailId = 0;
    this.tail = key.length > length ? bytesOf(key.slice(length)) : EMPTY_BYTES;
  }

  /** Takes the key that is in `from`, between `begin` and `end`. */
  setBytes(from: Bytes, begin: number, end: number): void {
    const length = Math.min(end - begin, KEY_BYTES_SHORT);
    const { bytes } = this;
    for (let i = 0; i < length; i++) bytes[i] = from[begin + i] as number;
    this.end(length);
    this.tailId = 0;
    // The index keeps the tail, so it is copied. A Buffer's slice() would not do that.
    this.tail = end - begin > length ? new Uint8Array(from.subarray(begin + length, end)) : EMPTY_BYTES;
  }

  copy(other: PageKey): void {
    copyBytes(other.bytes, 0, other.length, this.bytes, 0);
    this.end(other.length);
    this.tail = other.tail;
    this.tailId = 0;
  }

  /** Sets how many of the bytes are the key. */
  end(length: number): void {
    const { bytes } = this;
    this.length = length;
    bytes[length] = 0;
    bytes[length + 1] = 0;
    bytes[length + 2] = 0;
    bytes[length + 3] = 0;
  }

  /** Keeps only the first `length` bytes. */
  cut(length: number): void {
    this.end(length);
    this.tailId = 0;
    this.tail = EMPTY_BYTES;
  }

  /** The four bytes at `at`, which is at most the length, as a number. Such numbers compare as the bytes do. */
  headAt(at: number): number {
    const { bytes } = this;
    const word =
      ((bytes[at] as number) << 24) |
      ((bytes[at + 1] as number) << 16) |
      ((bytes[at + 2] as number) << 8) |
      (bytes[at + 3] as number);
    return word >>> 0;
  }

  setHeadAt(at: number, head: number): void {
    const { bytes } = this;
    bytes[at] = head >>> 24;
    bytes[at + 1] = head >>> 16;
    bytes[at + 2] = head >>> 8;
    bytes[at + 3] = head;
  }

  /** The key as a string, without its first `skipped` bytes. */
  toKey(skipped = 0): Key {
    const key = keyOf(this.bytes, skipped, this.length);
    return this.tail.length === 0 ? key : key + keyOf(this.tail);
  }
}

/** The number of bytes at which two keys begin alike, in their short part. */
export function commonLength(a: PageKey, b: PageKey): number {
  const end = Math.min(a.length, b.length);
  let common = 0;
  while (common < end && a.bytes[common] === b.bytes[common]) common++;
  return common;
}

/** The ends of long keys. */
export class Tails {
  readonly #tails = new Map<number, Bytes>();
  #last = 0;
  #bytes = 0;

  /** The memory of all tails, with the overhead of each. */
  get bytes(): number {
    return this.#bytes + this.#tails.size * TAIL_OVERHEAD_BYTES;
  }

  get(id: number): Bytes {
    return present(this.#tails.get(id), 'the tail of a long key');
  }

  add(tail: Bytes): number {
    do this.#last = (this.#last % 0xffff_ffff) + 1;
    while (this.#tails.has(this.#last));
    this.#tails.set(this.#last, tail);
    this.#bytes += tail.length;
    return this.#last;
  }

  delete(id: number): void {
    this.#bytes -= this.get(id).length;
    this.#tails.delete(id);
  }
}
