/**
 * Notifies the synced watchers of a revision: matches its events with their ranges, and sends each watcher the list of
 * its range. A watcher whose channel is full becomes a victim. Watchers that do not match cost nothing.
 *
 * A million watchers may watch one key, so this is done in steps, and watchers come and go in between. A bucket (the
 * watchers of one range) is notified from its end, because a watcher that leaves is replaced by the last one and a new
 * one is appended. A watcher that is visited again is skipped, because its cursor is past the revision:
 *
 *     bucket     w1 w2 w3 | w4 w5 w6      w2 is cancelled      w1 w6 w3 | w4 w5      w7 comes      w1 w6 w3 | w4 w5 w7
 *     notified              *  *  *                               *       *  *                        *       *  *
 */

import type { Steps } from '../base/index.ts';
import type { Event, History, RevisionEvents } from '../mvcc/index.ts';
import { EventList, SharedEvent } from './event-list.ts';
import type { LargeRevisions } from './large-revision.ts';
import type { Watcher } from './watcher.ts';
import type { Bucket, WatcherGroup } from './watcher-group.ts';
import type { WatcherStates } from './watcher-states.ts';

export class Notifier {
  /** The events that were queued since the start, counted for each watcher. */
  queued = 0;
  readonly #states: WatcherStates;
  readonly #large: LargeRevisions;
  readonly #notifiedMax: number;

  constructor(states: WatcherStates, large: LargeRevisions, notifiedMax: number) {
    this.#states = states;
    this.#large = large;
    this.#notifiedMax = notifiedMax;
  }

  /** The work for a revision. Undefined if there is none. */
  notify(rev: number, events: RevisionEvents): Steps<void> | undefined {
    const { synced } = this.#states;
    if (synced.size === 0) return undefined;
    if (events === undefined || events.length > this.#large.readMax) return this.#notifyLarge(synced, rev);
    const lists = match(synced, events, this.#large.history);
    return lists.size === 0 ? undefined : this.#sendAll(lists);
  }

  *#notifyLarge(synced: WatcherGroup, rev: number): Steps<void> {
    const revision = this.#large.open(rev);
    try {
      yield* this.#sendAll(yield* revision.scan(synced));
    } finally {
      revision.release();
    }
  }

  *#sendAll(lists: ReadonlyMap<Bucket, EventList>): Steps<void> {
    let left = this.#notifiedMax;
    for (const [bucket, events] of lists) {
      for (let end = bucket.length; end > 0; ) {
        if (left === 0) {
          yield;
          left = this.#notifiedMax;
          end = Math.min(end, bucket.length);
        }
        const begin = Math.max(0, end - left);
        this.#send(bucket, begin, end, events);
        left -= end - begin;
        end = begin;
      }
    }
  }

  #send(bucket: Bucket, begin: number, end: number, events: EventList): void {
    const { gauges } = this.#states;
    const before = gauges.pendingEvents;
    const rev = events.lastRevision;
    for (let i = begin; i < end && i < bucket.length; ) {
      const watcher = bucket[i] as Watcher;
      if (watcher.minRev <= rev) {
        if (watcher.send(events, rev)) watcher.minRev = rev + 1;
        else this.#states.toVictimWithBatch(watcher, events);
      }
      // A victim has left the bucket, and another watcher has its slot.
      if (bucket[i] === watcher) i++;
    }
    this.queued += gauges.pendingEvents - before;
  }
}

/**
 * The events of each range. Ranges that match the same single event share its list:
 *
 *     del a, del b   w1 watches a, w2 watches [a, c), w3 watches b    w1: [del a]   w2: [del a, del b]   w3: [del b]
 */
function match(group: WatcherGroup, events: readonly Event[], history: History): Map<Bucket, EventList> {
  const lists = new Map<Bucket, EventList>();
  for (const event of events) {
    const buckets = group.bucketsOf(event.key);
    if (buckets.length === 0) continue;
    const shared = new SharedEvent(event, history);
    let alone: EventList | undefined;
    for (const bucket of buckets) {
      const earlier = lists.get(bucket);
      if (earlier === undefined) lists.set(bucket, (alone ??= new EventList([shared])));
      else if (earlier.count > 1) earlier.add(shared);
      else lists.set(bucket, new EventList([...earlier.events, shared]));
    }
  }
  return lists;
}
