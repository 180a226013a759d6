/**
 * Reads the keys that a lease had at one moment, run by run, while keys come and go. It notes the first change of each
 * key that it has not reached yet, and undoes it in what it returns:
 *
 *     at the start    a b c d        a and b are read; then c leaves and e comes
 *     found next      d e            e is left out, and c is given at the end
 */

import { hashOfKey, type Key, SplitMap } from '../base/index.ts';

export class KeysReading {
  readonly id: bigint;
  /** The keys before it have been read. Undefined when all have. */
  from: Key | undefined = '';
  /** For each key that changed before it was read: whether it was attached at the start. */
  readonly #wasAttached = new SplitMap<Key, boolean>(hashOfKey);

  constructor(id: bigint) {
    this.id = id;
  }

  /** The key has joined the lease or left it. */
  changed(key: Key, wasAttached: boolean): void {
    if (this.from === undefined || key < this.from || this.#wasAttached.has(key)) return;
    this.#wasAttached.set(key, wasAttached);
  }

  /** Takes the lease's present keys from `from` on: `max`, or fewer at the end. Returns those that have not changed. */
  take(found: readonly Key[], max: number): readonly Key[] {
    this.from = found.length < max ? undefined : `${found.at(-1)}\0`;
    return this.#wasAttached.size === 0 ? found : found.filter((key) => !this.#wasAttached.has(key));
  }

  /** The keys that left the lease before they were read, in runs of up to `max`. */
  *detached(max: number): Generator<readonly Key[], void, undefined> {
    let run: Key[] = [];
    let looked = 0;
    for (const [key, wasAttached] of this.#wasAttached.entries()) {
      if (wasAttached) run.push(key);
      if (++looked % max !== 0) continue;
      yield run;
      run = [];
    }
    if (run.length > 0) yield run;
  }
}
