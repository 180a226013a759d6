/**
 * The revisions that reads in flight need. A compaction rejects new reads below it at once, and removes records only
 * when the older reads have ended.
 */

import { present } from '../base/index.ts';

/** A pin at this revision holds up every compaction. */
export const ALL_REVISIONS = -1;

export class Pins {
  /** The number of reads at each revision. */
  readonly #counts = new Map<number, number>();

  add(revision: number): void {
    this.#counts.set(revision, (this.#counts.get(revision) ?? 0) + 1);
  }

  remove(revision: number): void {
    const left = present(this.#counts.get(revision), 'a pin that is removed') - 1;
    if (left === 0) this.#counts.delete(revision);
    else this.#counts.set(revision, left);
  }

  /** Adds a pin, and returns the function that removes it. Further calls of that do nothing. */
  acquire(revision: number): () => void {
    this.add(revision);
    let isPinned = true;
    return () => {
      if (isPinned) this.remove(revision);
      isPinned = false;
    };
  }

  /** Whether anything reads at a revision below `revision`. */
  anyBelow(revision: number): boolean {
    for (const pinned of this.#counts.keys()) if (pinned < revision) return true;
    return false;
  }
}
