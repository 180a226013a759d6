/**
 * Reads the keys that a lease had at one moment, run by run, while keys come and go. It notes the first change of each
 * key that it has not reached yet, and undoes it in what it returns:
 *
 *     at the start    a b c d        a and b are read; then c leaves and e comes
 *     found next      d e            e is left out, and c is given at the end
 */

import { KEY_INFINITY, type Key } from '../base/index.ts';
import { IS_ALIVE, PageTree } from '../tree/index.ts';

export class KeysReading {
  readonly id: bigint;
  /** The keys before it have been read. Undefined when all have. */
  from: Key | undefined = '';
  /**
   * For each key that changed before it was read: 1 if it was attached at the start, else 0. A range delete may change
   * all of them, so they are outside of V8's heap. Undefined while none has changed.
   */
  #changes: PageTree | undefined;

  constructor(id: bigint) {
    this.id = id;
  }

  /** The key has joined the lease or left it. */
  changed(key: Key, wasAttached: boolean): void {
    if (this.from === undefined || key < this.from) return;
    const changes = (this.#changes ??= new PageTree(1, () => IS_ALIVE));
    if (!changes.add(key)) return;
    changes.words[changes.at] = Number(wasAttached);
    changes.changed(0, IS_ALIVE, 0);
  }

  /** Takes the lease's present keys from `from` on: `max`, or fewer at the end. Returns those that have not changed. */
  take(found: readonly Key[], max: number): readonly Key[] {
    this.from = found.length < max ? undefined : `${found.at(-1)}\0`;
    const changes = this.#changes;
    return changes === undefined ? found : found.filter((key) => !changes.find(key));
  }

  /** The keys that left the lease before they were read, in runs of up to `max`. */
  *detached(max: number): Generator<readonly Key[], void, undefined> {
    for (let from: Key | undefined = ''; from !== undefined && this.#changes !== undefined; ) {
      const run: Key[] = [];
      let left = max;
      const first: Key = from;
      from = undefined;
      this.#changes.visit(first, KEY_INFINITY, ({ key, words, at }) => {
        if (left-- === 0) from = key;
        else if (words[at] === 1) run.push(key);
        return from === undefined;
      });
      yield run;
    }
  }
}
