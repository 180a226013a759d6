/** Numbered rows of numbers, in a few large arrays outside of V8's heap. Growing copies no large array. */

import { allocateItem } from '../tree/index.ts';
import { idAt, setIdAt } from './id-bytes.ts';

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
