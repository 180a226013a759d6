/**
 * The number of operations of each revision that has more than one. Revisions are added in order and forgotten from the
 * oldest on.
 *
 *     mains    4  9  12  17          counts  2  128  3  2         4 is forgotten:  mains  .  9  12  17
 *
 * They are in arrays of numbers, because a Map ends at sixteen million entries. Where every write is a transaction
 * there are as many as keys.
 */

import { assert } from '../base/index.ts';

const CHUNK_LENGTH = 1 << 14;
const ENTRY_BYTES = 12;

interface Chunk {
  readonly mains: Float64Array;
  readonly counts: Uint32Array;
}

export class OperationCounts {
  /** All chunks but the last are full. */
  #chunks: Chunk[] = [];
  /** Indexes counted over all chunks: that of the oldest revision, and that of the next one to come. */
  #begin = 0;
  #end = 0;

  get size(): number {
    return this.#end - this.#begin;
  }

  get bytes(): number {
    return this.size * ENTRY_BYTES;
  }

  /** The operations of revision `main`; 1 if it is not listed. */
  get(main: number): number {
    const at = this.#positionOf(main);
    if (at === this.#end || this.#mainAt(at) !== main) return 1;
    return this.#chunkAt(at).counts[at % CHUNK_LENGTH] as number;
  }

  /**
   * Calls `visitor` for the revisions from `from` on, in order, until it returns false. Returns the revision to
   * continue from, or undefined at the end.
   */
  visit(from: number, visitor: (main: number, count: number) => boolean): number | undefined {
    for (let at = this.#positionOf(from); at < this.#end; at++) {
      const main = this.#mainAt(at);
      if (!visitor(main, this.#chunkAt(at).counts[at % CHUNK_LENGTH] as number)) return main;
    }
    return undefined;
  }

  /** Sets the number for a revision that is not older than any other. For the newest one it can be set again. */
  set(main: number, count: number): void {
    const last = this.#end > this.#begin ? this.#mainAt(this.#end - 1) : 0;
    assert(main >= last, 'revisions come in order');
    if (main !== last) this.#end++;
    const at = this.#end - 1;
    if (at >= this.#chunks.length * CHUNK_LENGTH) {
      this.#chunks.push({ mains: new Float64Array(CHUNK_LENGTH), counts: new Uint32Array(CHUNK_LENGTH) });
    }
    const chunk = this.#chunkAt(at);
    chunk.mains[at % CHUNK_LENGTH] = main;
    chunk.counts[at % CHUNK_LENGTH] = count;
  }

  /** Forgets revisions before `main`, at most `max` of them. Returns how many. */
  forget(main: number, max: number): number {
    let count = 0;
    while (count < max && this.size > 0 && this.#mainAt(this.#begin) < main) {
      this.#begin++;
      count++;
    }
    const chunks = Math.floor(this.#begin / CHUNK_LENGTH);
    if (chunks > 0) {
      this.#chunks = this.#chunks.slice(chunks);
      this.#begin -= chunks * CHUNK_LENGTH;
      this.#end -= chunks * CHUNK_LENGTH;
    }
    return count;
  }

  /** The index of the first revision that is not before `main`. */
  #positionOf(main: number): number {
    let low = this.#begin;
    let high = this.#end;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#mainAt(middle) < main) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #chunkAt(at: number): Chunk {
    return this.#chunks[Math.floor(at / CHUNK_LENGTH)] as Chunk;
  }

  #mainAt(at: number): number {
    return this.#chunkAt(at).mains[at % CHUNK_LENGTH] as number;
  }
}
