/**
 * The events that one watcher gets of one slice of history: those of its range, from at most BATCH_REVISIONS_MAX
 * revisions and with about BATCH_BYTES_MAX bytes. A revision is never split, because a client must get a transaction in
 * one list.
 *
 *     history   5: a   6: b   7: a, a'   8: a        a batch of at most two revisions for a watcher of [a, b):
 *                                                    events 5: a, 7: a, 7: a'     moreRev 8
 *
 * `moreRev` is the first revision that did not fit; the watcher continues from there. It is undefined if everything
 * fitted.
 */

import { EventList, type SharedEvent } from './event-list.ts';
import { BATCH_BYTES_MAX, BATCH_REVISIONS_MAX } from './limits.ts';

export class WatcherBatch {
  readonly events: EventList = new EventList();
  moreRev: number | undefined = undefined;
  #revisions = 0;
  #newest = 0;

  /** Offers the next event of the range, in order of revision. Returns whether the batch took it. */
  add(event: SharedEvent, prevKv: boolean): boolean {
    if (this.moreRev !== undefined) return false;
    const revision = event.event.main;
    if (revision !== this.#newest) {
      if (this.#revisions === BATCH_REVISIONS_MAX || this.events.sizeBytes(prevKv) >= BATCH_BYTES_MAX) {
        this.moreRev = revision;
        return false;
      }
      this.#revisions++;
      this.#newest = revision;
    }
    this.events.add(event);
    if (prevKv) this.events.fetchPrevious();
    return true;
  }
}
