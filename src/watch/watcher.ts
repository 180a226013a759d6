/**
 * A watcher: one range of keys, and its position in the history.
 *
 * `minRev` is its cursor: the first revision that it may still need. Its state says how it gets events. Only
 * watcher-states.ts changes the state.
 *
 *     synced     has everything up to the store's revision, and is notified of each apply. A cursor beyond the next
 *                revision is a start in the future: nothing below it is delivered
 *     unsynced   is behind, and gets history in batches
 *     victim     waits because its channel was full. It may keep the batch that did not fit (`unsent`)
 *     compacted  its cursor is in history that is gone. Its cancellation is queued or sent
 *     gone       is cancelled, or not added yet
 *
 * There may be a million watchers. So they have no closures and no collections of their own, and are linked into
 * intrusive lists instead of sets.
 */

import type { Key } from '../base/index.ts';
import { EventList, type SharedEvent } from './event-list.ts';
import type { LinkedList } from './linked-list.ts';

export type WatcherState = 'synced' | 'unsynced' | 'victim' | 'compacted' | 'gone';

/** Options of a watcher beside its range and start. */
export interface WatcherOptions {
  /** Filters: leave out puts, leave out deletes. */
  readonly noPut: boolean;
  readonly noDelete: boolean;
  /** Each event carries the previous KeyValue. */
  readonly prevKv: boolean;
  /** Large responses may be split. The store does not use it. */
  readonly fragment: boolean;
}

/** The reader of the stream: its send loop. */
export interface WatchReader {
  /** The client's address, for `/debug/watchers`. */
  readonly peer: string;
  readonly user: string;
  /** What a replica reports about itself; undefined for any other client. */
  readonly replica?: string | undefined;
  /** Called when the empty channel gets its first response, from within the call that put it there. */
  readable(): void;
}

/** The stream of some watchers, as the store uses it: WatchStream. */
export interface WatcherStream {
  readonly reader: WatchReader;
  watchers(): Iterable<Watcher>;
  /** The watchers that wait for the channel to drain, the longest waiting first. */
  readonly victims: LinkedList<Watcher>;
  /** Bytes of the batches that its victims keep. */
  unsentBytes: number;
  /** How many of the watchers are behind: unsynced or victims. */
  behind: number;
  /** A progress request waits until all watchers are synced. */
  progressAwaited: boolean;
  /** How many more small responses with events the channel would accept. */
  readonly freeSlots: number;
  /**
   * Whether the channel would accept the response that it rejected last. Until then, a victim without a batch would
   * read its events again and again for nothing.
   */
  readonly acceptsRejected: boolean;
  /** Bytes of the events that wait in the channel for one watcher. */
  queuedBytesOf(watcher: Watcher): number;
  /** Notes that the watcher was created with a start in the future. */
  startsLater(watcher: Watcher): void;
  /** Whether a watcher starts after `revision`, the next one of the store. */
  anyStartsAfter(revision: number): boolean;
  /**
   * Queues a response with events. Returns false if the channel is full. A closed stream accepts everything and sends
   * nothing: its watchers are about to be removed.
   */
  offer(watcher: Watcher, events: EventList, revision: number): boolean;
  /**
   * Queues a progress notification for one watcher, unless one is queued already. That one is enough: it is a periodic
   * one, or one for all watchers follows.
   */
  queueProgress(watcher: Watcher, revision: number): void;
  /** Queues a progress notification for all watchers. None may be queued: a second one could not be recalled. */
  queueProgressForAll(revision: number): void;
  /** Queues the cancellation of a watcher whose history is gone. Its id is free once the response has been taken. */
  announceCompaction(watcher: Watcher, compactRevision: number): void;
}

export const PLAIN: WatcherOptions = { noPut: false, noDelete: false, prevKv: false, fragment: false };

// The yes-or-no properties of a watcher, as bits of one number.
const NO_PUT = 1;
const NO_DELETE = 2;
const PREV_KV = 4;
const FRAGMENT = 8;
const RESTORE = 16;
const PROGRESS_WANTED = 32;
const PROGRESS_QUEUED = 64;

const NOTHING = new EventList();

export class Watcher {
  readonly stream: WatcherStream;
  readonly id: number;
  readonly key: Key;
  /** undefined for a single key. */
  readonly end: Key | undefined;
  minRev: number;
  state: WatcherState = 'gone';
  /** When it fell behind (Clock.now, whole milliseconds); 0 while it is not behind. */
  behindSince = 0;
  /** The batch that a victim could not send: everything below minRev that it has not received. */
  unsent: EventList | undefined = undefined;

  // Its group, its slot in the bucket of its range there, and its neighbours in the list that it is in.
  group: { delete(watcher: Watcher): void } | undefined = undefined;
  slot = 0;
  next: Watcher | undefined = undefined;
  previous: Watcher | undefined = undefined;

  #flags: number;

  constructor(
    stream: WatcherStream,
    id: number,
    range: { readonly key: Key; readonly end: Key | undefined },
    minRev: number,
    options: WatcherOptions,
  ) {
    this.stream = stream;
    this.id = id;
    this.key = range.key;
    this.end = range.end;
    this.minRev = minRev;
    this.#flags =
      (options.noPut ? NO_PUT : 0) |
      (options.noDelete ? NO_DELETE : 0) |
      (options.prevKv ? PREV_KV : 0) |
      (options.fragment ? FRAGMENT : 0);
  }

  get prevKv(): boolean {
    return (this.#flags & PREV_KV) !== 0;
  }

  get fragment(): boolean {
    return (this.#flags & FRAGMENT) !== 0;
  }

  /** Equal for watchers that get the same events of a range. */
  get eventOptions(): number {
    return this.#flags & (NO_PUT | NO_DELETE | PREV_KV);
  }

  /** Whether both can share a response. */
  isLike(other: Watcher): boolean {
    return ((this.#flags ^ other.#flags) & (PREV_KV | FRAGMENT)) === 0;
  }

  get compacted(): boolean {
    return this.state === 'compacted';
  }

  /**
   * Moved back from synced because a snapshot replaced the store. Only such an unsynced watcher can have a cursor in
   * the future.
   */
  get restore(): boolean {
    return (this.#flags & RESTORE) !== 0;
  }

  set restore(on: boolean) {
    this.#set(RESTORE, on);
  }

  /** A progress notification was requested. It is sent when the watcher is synced. */
  get progressWanted(): boolean {
    return (this.#flags & PROGRESS_WANTED) !== 0;
  }

  set progressWanted(on: boolean) {
    this.#set(PROGRESS_WANTED, on);
  }

  /** A progress notification for this watcher is in the channel. There is never a second one. */
  get progressQueued(): boolean {
    return (this.#flags & PROGRESS_QUEUED) !== 0;
  }

  set progressQueued(on: boolean) {
    this.#set(PROGRESS_QUEUED, on);
  }

  /** Whether its filters let the event pass. */
  wants(event: SharedEvent): boolean {
    return (this.#flags & (event.event.type === 'put' ? NO_PUT : NO_DELETE)) === 0;
  }

  /**
   * Puts events of its range into the channel, without waiting. `revision` becomes header.revision of the response.
   * Returns false if the channel is full; then nothing has changed. If the filters leave no event, it sends nothing and
   * returns true.
   */
  send(events: EventList, revision: number): boolean {
    const wanted = this.wanted(events);
    if (wanted.count === 0) return true;
    // Even if the channel is full: a compaction may remove the previous values before it drains.
    if (this.prevKv) wanted.fetchPrevious();
    return this.stream.offer(this, wanted, revision);
  }

  /** The events that its filters let pass. */
  wanted(events: EventList): EventList {
    const filters = this.#flags & (NO_PUT | NO_DELETE);
    if (filters === 0) return events;
    if (filters === NO_PUT) return events.only('delete');
    return filters === NO_DELETE ? events.only('put') : NOTHING;
  }

  #set(flag: number, on: boolean): void {
    this.#flags = on ? this.#flags | flag : this.#flags & ~flag;
  }
}
