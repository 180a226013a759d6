/**
 * A revision with too many events to keep in memory, such as the delete of a million keys. Its events stay in the
 * store. One scan finds the ranges that match, and notes for each where its events are. That note is what waits in a
 * channel. The send loop reads the events again, a chunk at a time, as fast as the client takes them.
 *
 *     operations   0 ......... 400,000 ......... 999,999
 *     [o/4, o/5)               |--------|                  LargeEventList: from 400,000, to 500,000
 *
 * The revision is pinned against compaction until its last response is sent, or until no stream has read from it for
 * PIN_IDLE_MS.
 */

import { type Clock, inRange, type KeyRange, present, STEP_BYTES, type Steps, type Timer } from '../base/index.ts';
import type { Event, History, PinnedRevision } from '../mvcc/index.ts';
import { type EventChunk, EventList, type PinnedEvents, SharedEvent } from './event-list.ts';
import { PIN_IDLE_MS } from './limits.ts';
import type { Bucket, WatcherGroup } from './watcher-group.ts';

/** Opens the large revisions of one store, and knows those that are pinned. */
export class LargeRevisions {
  readonly history: History;
  readonly clock: Clock;
  /** A revision with more operations is large. Also the records that one step reads. */
  readonly readMax: number;
  readonly pinned: Set<LargeRevision> = new Set();

  constructor(history: History, clock: Clock, readMax: number) {
    this.history = history;
    this.clock = clock;
    this.readMax = readMax;
  }

  isLarge(main: number): boolean {
    return this.history.operationsOf(main) > this.readMax;
  }

  /** The caller releases the result. */
  open(main: number): LargeRevision {
    return new LargeRevision(this, main);
  }

  /** For a store that is replaced or stopped. */
  unpinAll(): void {
    for (const revision of this.pinned) revision.unpin();
  }
}

export class LargeRevision implements PinnedEvents {
  readonly main: number;
  readonly #all: LargeRevisions;
  #pin: PinnedRevision | undefined;
  #expiry: Timer | undefined;
  /** The scan, and each response that is queued or being sent. */
  #references = 1;
  #wasRead = false;

  constructor(all: LargeRevisions, main: number) {
    this.main = main;
    this.#all = all;
    this.#pin = all.history.pin(main);
    all.pinned.add(this);
  }

  get readMax(): number {
    return this.#all.readMax;
  }

  get isReadable(): boolean {
    return this.#pin !== undefined || this.#all.history.compactRevision < this.main;
  }

  /** Matches all events with the ranges of a group. */
  *scan(group: WatcherGroup): Steps<ReadonlyMap<Bucket, EventList>> {
    const lists = new Map<Bucket, LargeEventList>();
    const operations = this.#all.history.operationsOf(this.main);
    for (let from = 0; from < operations && group.size > 0; from += this.readMax) {
      if (from > 0) yield;
      for (const event of this.eventsOf(from, Math.min(from + this.readMax, operations))) {
        for (const bucket of group.bucketsOf(event.key)) {
          let list = lists.get(bucket);
          if (list === undefined) lists.set(bucket, (list = new LargeEventList(this, present(bucket[0], 'a watcher'))));
          list.note(event);
        }
      }
    }
    if (this.#pin !== undefined) this.#unpinWhenIdle();
    return lists;
  }

  eventsOf(from: number, to: number): readonly Event[] {
    this.#wasRead = true;
    return this.#pin?.eventsOf(from, to) ?? this.#all.history.eventsOf(this.main, from, to);
  }

  share(event: Event): SharedEvent {
    return new SharedEvent(event, this.#pin ?? this.#all.history);
  }

  retain(): void {
    this.#references++;
  }

  release(): void {
    if (--this.#references === 0) this.unpin();
  }

  unpin(): void {
    this.#expiry?.cancel();
    this.#pin?.release();
    this.#pin = undefined;
    this.#all.pinned.delete(this);
  }

  #unpinWhenIdle(): void {
    this.#wasRead = false;
    this.#expiry = this.#all.clock.after(PIN_IDLE_MS, () => (this.#wasRead ? this.#unpinWhenIdle() : this.unpin()));
  }
}

/** The events of a large revision in one range. It holds none of them, so its size is 0. */
class LargeEventList extends EventList {
  readonly #revision: LargeRevision;
  readonly #range: KeyRange;
  /** Set in a filtered list. */
  #type: Event['type'] | undefined = undefined;
  /** Its events are among the operations [from, to). */
  #from = 0;
  #to = 0;

  constructor(revision: LargeRevision, { key, end }: KeyRange) {
    super();
    this.large = revision;
    this.#revision = revision;
    this.#range = { key, end };
    this.firstRevision = revision.main;
    this.lastRevision = revision.main;
  }

  note({ sub, type }: Event): void {
    if (this.count++ === 0) this.#from = sub;
    this.#to = sub + 1;
    if (type === 'delete') this.deletes++;
  }

  /** Reads from the store. The revision must be readable. */
  override chunk(position: number, prevKv: boolean): EventChunk {
    const events: SharedEvent[] = [];
    const from = Math.max(position, this.#from);
    const to = Math.min(from + this.#revision.readMax, this.#to);
    let bytes = 0;
    for (let sub = from; sub < to; sub++) {
      const [event] = this.#revision.eventsOf(sub, sub + 1);
      if (event === undefined || !inRange(this.#range, event.key) || event.type !== (this.#type ?? event.type))
        continue;
      const shared = this.#revision.share(event);
      if (prevKv) shared.fetchPrevious();
      bytes += shared.sizeBytes(prevKv);
      if (bytes > STEP_BYTES && events.length > 0) return { events, next: sub };
      events.push(shared);
    }
    return { events, next: to < this.#to ? to : undefined };
  }

  protected override filtered(type: Event['type']): EventList {
    const list = new LargeEventList(this.#revision, this.#range);
    list.#type = type;
    list.#from = this.#from;
    list.#to = this.#to;
    list.deletes = type === 'delete' ? this.deletes : 0;
    list.count = type === 'delete' ? this.deletes : this.count - this.deletes;
    return list;
  }
}
