/**
 * Sorts positions of records. There may be so many that they cannot be objects, which would fill V8's heap. So they are
 * collected in batches of typed arrays, twelve bytes each. Each batch is sorted, and the batches are merged by a heap.
 */

const BATCH_LENGTH = 4096;

export interface PositionBatch {
  readonly mains: Float64Array;
  readonly subs: Uint32Array;
}

export class PositionList {
  readonly #full: PositionBatch[] = [];
  #open = newBatch();
  #length = 0;

  add(main: number, sub: number): void {
    if (this.#length === BATCH_LENGTH) {
      this.#full.push(this.#open);
      this.#open = newBatch();
      this.#length = 0;
    }
    this.#open.mains[this.#length] = main;
    this.#open.subs[this.#length] = sub;
    this.#length++;
  }

  /** No batch is empty. */
  batches(): readonly PositionBatch[] {
    if (this.#length === 0) return [];
    const { mains, subs } = this.#open;
    return [...this.#full, { mains: mains.subarray(0, this.#length), subs: subs.subarray(0, this.#length) }];
  }
}

function newBatch(): PositionBatch {
  return { mains: new Float64Array(BATCH_LENGTH), subs: new Uint32Array(BATCH_LENGTH) };
}

export class SortedPositions {
  /** A heap: the run with the least head is first. */
  readonly #runs: Run[];
  /** The position that `next` has reached. */
  main = 0;
  sub = 0;

  /** Sorts each batch in place. */
  constructor(batches: readonly PositionBatch[]) {
    this.#runs = batches.map(({ mains, subs }) => new Run(mains, subs));
    for (let i = (this.#runs.length >>> 1) - 1; i >= 0; i--) this.#sink(i);
  }

  /** Goes to the least position that is left. Returns false if none is. */
  next(): boolean {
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
  /** The position at its head. */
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
    const packed = mains[i] as number;
    const sub = packed % width;
    subs[i] = sub;
    mains[i] = (packed - sub) / width + least;
  }
}
