/**
 * Goes through the rows of a block in one of LevelDB's table files (LevelDB's doc/table_format.md).
 *
 *     row      length that the key shares with the key before, length of the rest, length of the value; rest, value
 *     end      the places of rows that share nothing, 4 bytes each; their number, 4 bytes
 *     key      the user's key; the number of the write and whether it was a put, 8 bytes
 */

import type { Bytes } from '../base/index.ts';

/** What follows the user's key. */
export const KEY_TRAILER_BYTES = 8;
/** The trailer of the first put of a database. */
export const FIRST_PUT = '\x01\x01\0\0\0\0\0\0';
const IS_PUT = 1;
const KEY_BYTES_AT_FIRST = 64;

export class LevelRows {
  /** The current row's key, in the first `keyBytes` bytes. */
  key: Buffer = Buffer.alloc(KEY_BYTES_AT_FIRST);
  keyBytes = 0;
  /** False: the row says that the key was deleted. */
  isPut = false;
  /** The row before had the same key, so this one is older. */
  isRepeated = false;
  /** The current row's value is in `bytes`, between these. The next block may overwrite it. */
  bytes: Bytes = this.key;
  valueAt = 0;
  valueEnd = 0;
  #end = 0;

  /** Begins before the first row of the block that lies in `bytes` from `from` to `to`. False if it is corrupt. */
  open(bytes: Bytes, from: number, to: number): boolean {
    const restarts = readUint32(bytes, to - 4);
    this.bytes = bytes;
    this.valueEnd = from;
    this.#end = to - 4 * (restarts + 1);
    return this.#end >= from;
  }

  /** Whether there is another row in this block. */
  get hasNext(): boolean {
    return this.valueEnd < this.#end;
  }

  /** Goes to the next row. False if it is corrupt. */
  next(): boolean {
    const { bytes } = this;
    this.valueAt = this.valueEnd;
    const shared = this.#varint();
    const own = this.#varint();
    const valueBytes = this.#varint();
    const length = shared + own;
    const at = this.valueAt;
    if (length < KEY_TRAILER_BYTES || at + own + valueBytes > this.#end) return false;
    if (length > this.key.length) this.key = Buffer.concat([this.key], 2 * length);
    const { key } = this;
    const keyBytes = length - KEY_TRAILER_BYTES;
    let isRepeated = keyBytes === this.keyBytes;
    for (let i = shared; i < length; i++) {
      const byte = bytes[at - shared + i] as number;
      if (i < keyBytes && key[i] !== byte) isRepeated = false;
      key[i] = byte;
    }
    this.isRepeated = isRepeated;
    this.keyBytes = keyBytes;
    this.isPut = key[this.keyBytes] === IS_PUT;
    this.valueAt = at + own;
    this.valueEnd = at + own + valueBytes;
    return true;
  }

  /** Whether the current key is less than this one. */
  isBefore(key: Bytes, keyBytes: number = key.length): boolean {
    const own = this.key;
    const length = Math.min(this.keyBytes, keyBytes);
    for (let i = 0; i < length; i++) {
      const difference = (own[i] as number) - (key[i] as number);
      if (difference !== 0) return difference < 0;
    }
    return this.keyBytes < keyBytes;
  }

  keyText(): string {
    return this.key.toString('latin1', 0, this.keyBytes);
  }

  /** A copy of the current row's value. */
  value(): Bytes {
    return Uint8Array.prototype.slice.call(this.bytes, this.valueAt, this.valueEnd);
  }

  /** Reads a number at `valueAt`, and moves that behind it. */
  #varint(): number {
    let byte = this.bytes[this.valueAt++] as number;
    if (byte < 128) return byte;
    let number = byte & 127;
    for (let scale = 128; byte >= 128 && this.valueAt < this.#end; scale *= 128) {
      byte = this.bytes[this.valueAt++] as number;
      number += (byte & 127) * scale;
    }
    return number;
  }
}

export function readUint32(bytes: Bytes, at: number): number {
  const [a = 0, b = 0, c = 0, d = 0] = [bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]];
  return (a | (b << 8) | (c << 16) | (d << 24)) >>> 0;
}
