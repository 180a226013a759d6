/** Numbered rows of numbers, in a few large arrays outside of V8's heap. Growing copies no large array. */

import { type Key, keyOf } from '../base/index.ts';
import { allocateItem, type PageKey } from '../tree/index.ts';

/** Converts ids of 64 bits for a page tree: to the first eight bytes of a key, or to two words stored with a key. */
export const ID_BYTES = 8;
export const ID_WORDS = 2;

/** Three views of the id that is being converted. It is big-endian, so keys sort as unsigned ids do. */
const ID = new DataView(new ArrayBuffer(ID_BYTES));
const ID_AS_BYTES = new Uint8Array(ID.buffer);
const ID_AS_WORDS = new Uint32Array(ID.buffer);

export function keyOfId(id: bigint): Key {
  ID.setBigInt64(0, id);
  return keyOf(ID_AS_BYTES);
}

/** Makes `into` the id's bytes followed by `rest`, and returns it. */
export function pageKeyOf(into: PageKey, id: bigint, rest: Key = ''): PageKey {
  ID.setBigInt64(0, id);
  for (let i = 0; i < ID_BYTES; i++) into.bytes[i] = ID_AS_BYTES[i] as number;
  into.set(rest, ID_BYTES);
  return into;
}

export function idAt(words: Uint32Array, at: number): bigint {
  ID_AS_WORDS[0] = words[at] as number;
  ID_AS_WORDS[1] = words[at + 1] as number;
  return ID.getBigInt64(0);
}

export function setIdAt(words: Uint32Array, at: number, id: bigint): void {
  ID.setBigInt64(0, id);
  words[at] = ID_AS_WORDS[0] as number;
  words[at + 1] = ID_AS_WORDS[1] as number;
}

const CHUNK_BITS = 13;
const CHUNK_ROWS = 1 << CHUNK_BITS;
const CHUNK_MASK = CHUNK_ROWS - 1;
const NUMBER_WORDS = 2;

export class Rows {
  readonly #columns: number;
  /** Two views of each array: one for ids, one for numbers. */
  readonly #words: Uint32Array[] = [];
  readonly #numbers: Float64Array[] = [];
  #length = 0;

  constructor(columns: number) {
    this.#columns = columns;
  }

  get length(): number {
    return this.#length;
  }

  /** Adds rows of zeros until this one exists. */
  reach(row: number): void {
    for (; this.#length <= row; this.#length++) {
      allocateItem(this.#words, this.#length, NUMBER_WORDS * this.#columns, CHUNK_ROWS);
      const chunk = this.#length >>> CHUNK_BITS;
      const words = this.#words[chunk] as Uint32Array;
      if (this.#numbers[chunk]?.byteLength !== words.byteLength) this.#numbers[chunk] = new Float64Array(words.buffer);
    }
  }

  get(row: number, column: number): number {
    return (this.#numbers[row >>> CHUNK_BITS] as Float64Array)[this.#at(row, column)] as number;
  }

  set(row: number, column: number, value: number): void {
    (this.#numbers[row >>> CHUNK_BITS] as Float64Array)[this.#at(row, column)] = value;
  }

  /** Reads a column that holds ids, which a floating point number would round. */
  getId(row: number, column: number): bigint {
    return idAt(this.#words[row >>> CHUNK_BITS] as Uint32Array, NUMBER_WORDS * this.#at(row, column));
  }

  setId(row: number, column: number, id: bigint): void {
    setIdAt(this.#words[row >>> CHUNK_BITS] as Uint32Array, NUMBER_WORDS * this.#at(row, column), id);
  }

  #at(row: number, column: number): number {
    return (row & CHUNK_MASK) * this.#columns + column;
  }
}
