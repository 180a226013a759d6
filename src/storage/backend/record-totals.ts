/**
 * The number of records and the sum of their keys' hashes. A record that is missing, or that has reappeared, changes
 * both.
 */

import { recordHash } from './record-key.ts';

export class RecordTotals {
  #count: number;
  #hashSum: number;
  #changes = 0;

  constructor(count = 0, hashSum = 0) {
    this.#count = count;
    this.#hashSum = hashSum;
  }

  get count(): number {
    return this.#count;
  }

  /** Modulo 2^32. */
  get hashSum(): number {
    return this.#hashSum;
  }

  /** Records that were added or removed since this object was made. */
  get changes(): number {
    return this.#changes;
  }

  add(main: number, sub: number): void {
    this.#count++;
    this.#changes++;
    this.#hashSum = (this.#hashSum + recordHash(main, sub)) >>> 0;
  }

  /** Adds as many records, whose hashes have this sum. */
  addAll(count: number, hashSum: number): void {
    this.#count += count;
    this.#changes += count;
    this.#hashSum = (this.#hashSum + hashSum) >>> 0;
  }

  remove(main: number, sub: number): void {
    this.#count--;
    this.#changes++;
    this.#hashSum = (this.#hashSum - recordHash(main, sub)) >>> 0;
  }

  equals({ count, hashSum }: Pick<RecordTotals, 'count' | 'hashSum'>): boolean {
    return this.#count === count && this.#hashSum === hashSum;
  }
}
