/**
 * Sorts places of records. There may be so many that they can neither be objects, which would fill V8's heap, nor be
 * sorted in one go, which would hold the event loop.
 *
 *     add add add ... | runs of 4096, each sorted when it is full | next next next ... takes the least head of all runs
 *
 * It works as sliced-sort.ts, with numbers in large arrays, twelve bytes for each place.
 */

import { assert } from '../base/index.ts';

const RUN_LENGTH = 4096;

export interface PositionBatch {
  readonly mains: Float64Array;
  readonly subs: Uint32Array;
}

export class SortedPositions {
  /** The run that is being filled, and the sorted ones. */
  #mains = new Float64Array(RUN_LENGTH);
  #subs = new Uint32Array(RUN_LENGTH);
  #length = 0;
  readonly #runs: Run[] = [];
  /** All places that were added, after the first call of `next`. */
  readonly parts: PositionBatch[] = [];
  #isDraining = false;
  /** The place that `next` has reached. */
  main = 0;
  sub = 0;

  add(main: number, sub: number): void {
    assert(!this.#isDraining, 'a place for a sort that is being read');
    if (this.#length === RUN_LENGTH) this.#closeRun();
    this.#mains[this.#length] = main;
    this.#subs[this.#length] = sub;
    this.#length++;
  }

  /** Goes to the least place that is left. Returns false if none is. Nothing can be added after the first call. */
  next(): boolean {
    if (!this.#isDraining) {
      this.#isDraining = true;
      this.#closeRun();
      for (let i = (this.#runs.length >>> 1) - 1; i >= 0; i--) this.#sink(i);
    }
    const run = this.#runs[0];
    if (run === undefined) return false;
    this.main = run.main;
    this.sub = run.sub;
    if (!run.advance()) {
      const last = this.#runs.pop() as Run;
      if (this.#runs.length > 0) this.#runs[0] = last;
    }
    this.#sink(0);
    return true;
  }

  #closeRun(): void {
    if (this.#length === 0) return;
    const part = { mains: this.#mains.subarray(0, this.#length), subs: this.#subs.subarray(0, this.#length) };
    this.parts.push(part);
    this.#runs.push(new Run(part.mains, part.subs));
    this.#mains = new Float64Array(RUN_LENGTH);
    this.#subs = new Uint32Array(RUN_LENGTH);
    this.#length = 0;
  }

  /** Moves the run at `i` down until no run below it has a lesser head. */
  #sink(i: number): void {
    const runs = this.#runs;
    const run = runs[i];
    if (run === undefined) return;
    let at = i;
    for (let below = 2 * at + 1; below < runs.length; below = 2 * at + 1) {
      let lesser = runs[below] as Run;
      const other = runs[below + 1];
      if (other?.precedes(lesser) === true) {
        lesser = other;
        below++;
      }
      if (!lesser.precedes(run)) break;
      runs[at] = lesser;
      at = below;
    }
    runs[at] = run;
  }
}

class Run {
  readonly #mains: Float64Array;
  readonly #subs: Uint32Array;
  #at = 0;
  /** The place at its head. */
  main: number;
  sub: number;

  constructor(mains: Float64Array, subs: Uint32Array) {
    sort(mains, subs);
    this.#mains = mains;
    this.#subs = subs;
    this.main = mains[0] as number;
    this.sub = subs[0] as number;
  }

  precedes({ main, sub }: Run): boolean {
    return this.main < main || (this.main === main && this.sub < sub);
  }

  /** Returns false at the end of the run. */
  advance(): boolean {
    this.#at++;
    this.main = this.#mains[this.#at] as number;
    this.sub = this.#subs[this.#at] as number;
    return this.#at < this.#mains.length;
  }
}

/**
 * Sorts by main, then by sub. Both go into single numbers, which sort twenty times as fast as with a comparison, unless
 * they are too far apart for that.
 */
function sort(mains: Float64Array, subs: Uint32Array): void {
  let [least, greatest, subMax] = [Number.POSITIVE_INFINITY, 0, 0];
  for (const main of mains) {
    if (main < least) least = main;
    if (main > greatest) greatest = main;
  }
  for (const sub of subs) if (sub > subMax) subMax = sub;
  const width = subMax + 1;
  if ((greatest - least + 1) * width > Number.MAX_SAFE_INTEGER) {
    const order = Array.from(mains.keys()).sort(
      (a, b) => (mains[a] as number) - (mains[b] as number) || (subs[a] as number) - (subs[b] as number),
    );
    const [oldMains, oldSubs] = [mains.slice(), subs.slice()];
    for (const [to, from] of order.entries()) {
      mains[to] = oldMains[from] as number;
      subs[to] = oldSubs[from] as number;
    }
    return;
  }
  for (let i = 0; i < mains.length; i++) mains[i] = ((mains[i] as number) - least) * width + (subs[i] as number);
  mains.sort();
  for (let i = 0; i < mains.length; i++) {
    const place = mains[i] as number;
    const sub = place % width;
    subs[i] = sub;
    mains[i] = (place - sub) / width + least;
  }
}
