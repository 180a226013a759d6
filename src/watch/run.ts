/**
 * Revisions in a row that the same watchers are told of, each with one event. They are told together, so a watcher
 * costs as much for sixteen puts as for one:
 *
 *     5: put a   6: put b   7: put x   8: put a      watchers of [a, c) are told [5, 6, 8]; nobody watches x
 *
 * A revision for other watchers ends the run. So the watchers of a stream hear of revisions in their order, as if each
 * were told by itself.
 */

import { EventList } from './event-list.ts';
import { GATHERED_BYTES_MAX, GATHERED_EVENTS_MAX } from './limits.ts';
import type { SharedEvent } from './shared-event.ts';
import type { Bucket } from './watcher-group.ts';

export class Run {
  readonly buckets: readonly Bucket[];
  readonly events: EventList;

  constructor(buckets: readonly Bucket[], first: SharedEvent) {
    this.buckets = buckets;
    this.events = new EventList([first]);
  }

  /** Offers the event of a later revision, and its watchers. Returns whether the run took it. */
  add(buckets: readonly Bucket[], event: SharedEvent): boolean {
    const { events } = this;
    if (events.events.length === GATHERED_EVENTS_MAX) return false;
    if (events.sizeBytes(false) + event.sizeBytes(false) > GATHERED_BYTES_MAX) return false;
    if (buckets.length !== this.buckets.length || buckets.some((bucket, i) => bucket !== this.buckets[i])) return false;
    events.add(event);
    return true;
  }
}
