/**
 * An upper bound of the size of all records. A backup announces its size first; without a bound it must read the store
 * twice.
 *
 * The size in the summary is an estimate, because a deleted record that is not in the cache counts as an average one.
 * At worst all such records were empty. So the true size is at most:
 *
 *     the estimate + its error when the records were last measured + the guessed sizes since then
 */

import type { Summary } from './record-encoding.ts';

/** The bound is used while the guesses are at most this part of the store. What it has too much is sent as zeros. */
const GUESSED_PART_MAX = 0.25;

export class RecordBytesBound {
  #error = 0;
  #guessed: number;

  /** A store that was never compacted has deleted nothing, so its estimate is exact. */
  constructor({ mark }: Summary) {
    this.#guessed = mark.compactRevision < 0 ? 0 : Number.POSITIVE_INFINITY;
  }

  /** The estimate was lowered by a guess. */
  guessed(bytes: number): void {
    this.#guessed += bytes;
  }

  /** The records of this summary have `bytes`, and none was deleted since. */
  measured(summary: Summary, bytes: number): void {
    this.#error = bytes - summary.bytes;
    this.#guessed = 0;
  }

  /**
   * The deleted records may have been far larger than guessed. After a defragmentation a backup must be small again.
   */
  defragmented(): void {
    if (this.#guessed > 0) this.#guessed = Number.POSITIVE_INFINITY;
  }

  /** The bound for a summary after which no record was deleted; undefined if the records must be measured. */
  of({ bytes }: Summary): number | undefined {
    if (this.#guessed > GUESSED_PART_MAX * bytes) return undefined;
    // Estimates in summaries are rounded.
    return Math.ceil(bytes + this.#error + this.#guessed) + 1;
  }
}
