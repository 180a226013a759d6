/**
 * The blocks that a saved index consists of (saved-index.ts): numbers as varints, and texts with their length before
 * them. The first number of a block is its kind.
 */

import { type Bytes, bytesOf, copyBytes, EMPTY_BYTES, type Key } from '../base/index.ts';
import { commonLength, KEY_BYTES_SHORT, PageKey } from '../tree/index.ts';
import { REVISION_FIELDS } from './key-index.ts';
import { StoreCorruptError } from './restore.ts';

export const BLOCK_KIND = { keys: 1, operations: 2, leased: 3, begin: 4, deleted: 5 };

export class BlockWriter {
  readonly #bytesWanted: number;
  #bytes: Bytes;
  #at = 0;

  constructor(kind: number, bytesWanted: number) {
    this.#bytesWanted = bytesWanted;
    this.#bytes = new Uint8Array(2 * bytesWanted);
    this.number(kind);
  }

  get isFull(): boolean {
    return this.#at > this.#bytesWanted;
  }

  bytes(): Bytes {
    return this.#bytes.subarray(0, this.#at);
  }

  /** Writes a varint, up to 2^53. */
  number(value: number): void {
    this.#ensureCapacity(8);
    let rest = value;
    for (; rest >= 0x8000_0000; rest = Math.floor(rest / 0x80)) this.#bytes[this.#at++] = (rest % 0x80) | 0x80;
    for (; rest >= 0x80; rest >>>= 7) this.#bytes[this.#at++] = (rest & 0x7f) | 0x80;
    this.#bytes[this.#at++] = rest;
  }

  /** Writes the bytes, or those between `from` and `to`. */
  text(bytes: Bytes, from = 0, to: number = bytes.length): void {
    this.number(to - from);
    this.#ensureCapacity(to - from);
    copyBytes(bytes, from, to, this.#bytes, this.#at);
    this.#at += to - from;
  }

  #ensureCapacity(bytes: number): void {
    if (this.#at + bytes <= this.#bytes.length) return;
    const larger = new Uint8Array(2 * (this.#at + bytes));
    larger.set(this.#bytes);
    this.#bytes = larger;
  }
}

export class KeysWriter extends BlockWriter {
  readonly #through: number;
  readonly #before = new PageKey();

  constructor(through: number, blockBytes: number) {
    super(BLOCK_KIND.keys, blockBytes);
    this.#through = through;
  }

  /**
   * Adds a key. `revisions` has `length` numbers, as from KeyEntry.readRevisions: the newest revision is first.
   * Revisions later than `through` are left out.
   */
  key(key: PageKey, revisions: Float64Array, length: number): void {
    let newest = 0;
    while (newest < length && (revisions[newest] as number) > this.#through) newest += REVISION_FIELDS;
    if (newest === length) return;
    const shared = commonLength(this.#before, key);
    this.number(shared);
    this.text(key.bytes, shared, key.length);
    if (key.length === KEY_BYTES_SHORT) this.text(key.tail);
    this.#before.copy(key);
    this.number((length - newest) / REVISION_FIELDS);
    for (let at = length - REVISION_FIELDS; at >= newest; at -= REVISION_FIELDS) {
      const main = revisions[at] as number;
      const createRevision = revisions[at + 2] as number;
      const version = revisions[at + 3] as number;
      const isCreated = version === 0 || createRevision === main;
      this.number(2 * version + (isCreated ? 0 : 1));
      this.number(main);
      this.number(revisions[at + 1] as number);
      if (!isCreated) this.number(createRevision);
      if (version > 0) this.number(revisions[at + 4] as number);
    }
  }
}

/** Makes the block with the deletes that a compaction has removed. */
export class DeletionsWriter extends BlockWriter {
  constructor() {
    super(BLOCK_KIND.deleted, 64);
  }

  add(key: Key, main: number, sub: number): void {
    this.text(bytesOf(key));
    this.number(main);
    this.number(sub);
  }
}

export class BlockReader {
  readonly #bytes: Bytes;
  #at = 0;

  constructor(bytes: Bytes) {
    this.#bytes = bytes;
  }

  get isOver(): boolean {
    return this.#at >= this.#bytes.length;
  }

  number(): number {
    const first = this.#bytes[this.#at++] ?? 0x80;
    return first < 0x80 ? first : this.#longNumber(first);
  }

  #longNumber(first: number): number {
    let value = first & 0x7f;
    // Up to 28 bits are shifted. That makes no floating point numbers, which cold code would have to allocate.
    for (let shift = 7; shift < 28; shift += 7) {
      const byte = this.#nextByte();
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    for (let scale = 2 ** 28; ; scale *= 0x80) {
      const byte = this.#nextByte();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
  }

  #nextByte(): number {
    const byte = this.#bytes[this.#at++];
    if (byte === undefined) throw new StoreCorruptError('the saved index ends within a number');
    return byte;
  }

  text(): Bytes {
    const length = this.number();
    this.#at += length;
    if (this.#at > this.#bytes.length) throw new StoreCorruptError('the saved index ends within a text');
    return this.#bytes.subarray(this.#at - length, this.#at);
  }

  /** Reads the next key; `key` is the one before. */
  key(key: PageKey): void {
    const shared = this.number();
    const length = this.number();
    if (shared + length > KEY_BYTES_SHORT || this.#at + length > this.#bytes.length) {
      throw new StoreCorruptError('the saved index has a key that is too long');
    }
    for (let i = 0; i < length; i++) key.bytes[shared + i] = this.#bytes[this.#at++] as number;
    key.end(shared + length);
    key.tailId = 0;
    key.tail = key.length === KEY_BYTES_SHORT ? new Uint8Array(this.text()) : EMPTY_BYTES;
  }
}
