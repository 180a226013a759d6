/**
 * The revisions that one pass reads from history, the watchers that read them, and their batches.
 *
 * Watchers with the same range, cursor and options share a batch, which is then encoded once, too. They are common:
 * the clients of a member that has failed come back together, and a burst of writes leaves many behind at once.
 */

import type { Event, History } from '../mvcc/index.ts';
import { EventList, SharedEvent } from './event-list.ts';
import { BATCH_BYTES_MAX, BATCH_REVISIONS_MAX, SYNC_BYTES_MAX } from './limits.ts';
import type { Watcher } from './watcher.ts';
import { type Bucket, WatcherGroup } from './watcher-group.ts';
import type { WatcherStates } from './watcher-states.ts';

/** Events between two readings of the clock, which costs more than a small event. An empty revision counts as one. */
const EVENTS_PER_CLOCK_READ = 16;

/** Watchers that get the same events. */
interface Alike {
  /** Any one of them. */
  readonly watcher: Watcher;
  readonly batch: WatcherBatch;
  count: number;
}

export class SyncWindow {
  readonly #history: History;
  readonly #isLate: () => boolean;
  readonly #group = new WatcherGroup();
  readonly #batches = new Map<Watcher, WatcherBatch>();
  /** Made when the first event of the bucket's range is read. */
  readonly #alike = new Map<Bucket, readonly Alike[]>();
  /** How many watchers have a batch that takes no more events. */
  #full = 0;
  #bytes = 0;
  #eventsSinceClockRead = 0;
  /** The revision after the window. Until the window has been read: the furthest that it may reach. */
  end: number;

  constructor(history: History, end: number, isLate: () => boolean) {
    this.#history = history;
    this.#isLate = isLate;
    this.end = end;
  }

  get size(): number {
    return this.#group.size;
  }

  add(watcher: Watcher): void {
    this.#group.add(watcher);
  }

  /** Reads from `begin` up to the next large revision. */
  read(begin: number, isLong: (revision: number) => boolean): void {
    for (let revision = begin; revision < this.end; revision++) {
      if (revision > begin && (this.#isSpent() || isLong(revision))) {
        this.end = revision;
        return;
      }
      const events = this.#history.eventsOf(revision);
      this.#eventsSinceClockRead += Math.max(1, events.length);
      for (const event of events) this.#match(event);
    }
  }

  /** Sends each watcher its batch and moves its cursor. */
  handOver(states: WatcherStates): void {
    for (const watcher of this.#group) {
      const batch = this.#batches.get(watcher);
      // The channel is full after all. The watcher reads this again later.
      if (batch !== undefined && !watcher.send(batch.events, states.rev)) {
        states.toVictim(watcher);
        continue;
      }
      states.advance(watcher, batch?.moreRev ?? Math.max(watcher.minRev, this.end));
    }
  }

  #isSpent(): boolean {
    if (this.#bytes >= SYNC_BYTES_MAX || this.#full === this.#group.size) return true;
    if (this.#eventsSinceClockRead < EVENTS_PER_CLOCK_READ) return false;
    this.#eventsSinceClockRead = 0;
    return this.#isLate();
  }

  #match(event: Event): void {
    this.#bytes += event.kv.length;
    const buckets = this.#group.bucketsOf(event.key);
    if (buckets.length === 0) return;
    const shared = new SharedEvent(event, this.#history);
    for (const bucket of buckets) {
      for (const { watcher, batch, count } of this.#alike.get(bucket) ?? this.#sort(bucket)) {
        if (watcher.minRev > event.main || !watcher.wants(shared) || batch.moreRev !== undefined) continue;
        if (!batch.add(shared, watcher.prevKv)) this.#full += count;
      }
    }
  }

  /** Sorts the watchers of a range by cursor and options, and gives each kind a batch. */
  #sort(bucket: Bucket): readonly Alike[] {
    const kinds = new Map<string, Alike>();
    for (const watcher of bucket) {
      const kind = `${watcher.minRev} ${watcher.eventOptions}`;
      const alike = kinds.get(kind) ?? { watcher, batch: new WatcherBatch(), count: 0 };
      alike.count++;
      kinds.set(kind, alike);
      this.#batches.set(watcher, alike.batch);
    }
    const sorted = [...kinds.values()];
    this.#alike.set(bucket, sorted);
    return sorted;
  }
}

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
