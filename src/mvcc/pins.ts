/**
 * Revisions that are being read slice by slice. A compaction rejects new reads below it at once. What running reads
 * still need is removed when they are done.
 */

import { assert } from '../base/index.ts';

export class Pins {
  /** The revision of each running read, in any order. There are few, so all are looked at. */
  readonly #pinned: number[] = [];

  add(revision: number): void {
    this.#pinned.push(revision);
  }

  remove(revision: number): void {
    const at = this.#pinned.lastIndexOf(revision);
    const last = this.#pinned.pop();
    assert(at >= 0 && last !== undefined, 'whoever lets go of a revision reads at it');
    if (at < this.#pinned.length) this.#pinned[at] = last;
  }

  /** Whether anything reads at a revision below `revision`. */
  anyBelow(revision: number): boolean {
    return this.#pinned.some((pinned) => pinned < revision);
  }
}
