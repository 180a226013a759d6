/**
 * The revisions that one pass reads from history, the watchers that read them, and their batches.
 *
 * Watchers with the same range, cursor and options share a batch, which is then encoded once, too. They are common:
 * the clients of a member that has failed come back together, and a burst of writes leaves many behind at once.
 */

import type { Event, History } from '../mvcc/index.ts';
import { SharedEvent } from './event-list.ts';
import { SYNC_BYTES_MAX } from './limits.ts';
import type { Watcher } from './watcher.ts';
import { WatcherBatch } from './watcher-batch.ts';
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
