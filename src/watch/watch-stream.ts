/**
 * A WatchStream: the watchers of one client's stream, and the channel that holds their responses.
 *
 *     client --create, cancel, progress--> WatchStream --watch, cancel, progress--> Watchable
 *     client <-------- send loop <--take-- Channel <--------------offer------------ Watchable
 *
 * A client names its watchers by ids. If it leaves the id open, the watcher gets the next number of a counter that is
 * not in use. A cancelled watcher takes its queued events along, so that its id can be used again at once.
 */

import { assert, type KeyRange } from '../base/index.ts';
import { Channel } from './channel.ts';
import type { EventList } from './event-list.ts';
import { CHANNEL_BYTES_MAX, CHANNEL_RESPONSES_LOW, type WatchLimits } from './limits.ts';
import { LinkedList } from './linked-list.ts';
import { FutureStarts, WatchersById } from './stream-watchers.ts';
import type { WatchResponse } from './watch-response.ts';
import { Watcher, type WatcherOptions, type WatcherStream, type WatchReader } from './watcher.ts';

/** The store as its watch streams see it. */
export interface Watchable {
  readonly limits: WatchLimits;
  /** Delivers every event from `startRev` on; 0 stands for those after the present revision. */
  watch(watcher: Watcher, startRev: number): void;
  cancel(watcher: Watcher): void;
  /** Queues a progress notification for the watcher: now if it is synced, else when it is. */
  progress(watcher: Watcher): void;
  /** Handles a progress request for the whole stream (progress.ts). Returns whether it could respond at once. */
  progressAll(stream: WatcherStream): boolean;
  /** The channel of a stream with victims has drained. */
  drained(): void;
  /** The newest revision that watchers were notified of. */
  rev(): number;
  /** Events have entered the stream's channel. */
  queued(events: number): void;
  /** Events have left a channel, sent or dropped. */
  dequeued(events: number, sent: boolean): void;
  /** The stream has ended. Its watchers are removed in steps. */
  streamClosed(stream: WatcherStream, watchers: Iterable<Watcher>): void;
}

export interface WatchRequest {
  /** AUTO_WATCH_ID lets the stream choose one. */
  readonly id: number;
  readonly range: KeyRange;
  /** 0 for what comes next. */
  readonly startRev: number;
  readonly options: WatcherOptions;
}

export const AUTO_WATCH_ID = 0;

export type WatchRejection = 'emptyRange' | 'duplicateId' | 'illegalId' | 'closed';

export type WatchResult =
  | { readonly ok: true; readonly id: number }
  | { readonly ok: false; readonly rejection: WatchRejection };

export class WatchStream implements WatcherStream {
  readonly reader: WatchReader;
  readonly #watchable: Watchable;
  #watchers = new WatchersById();
  readonly #channel: Channel;
  #nextId = 0;
  #closed = false;
  /**
   * The revision of the queued progress notification for all watchers, or 0, and how many more were requested since.
   */
  #queuedProgressRev = 0;
  #progressMore = 0;
  #rejectedBytes = 0;

  // The next fields are kept by the store (watcher-states.ts, progress.ts).
  #victims: LinkedList<Watcher> | undefined = undefined;
  unsentBytes = 0;
  behind = 0;
  progressAwaited = false;
  /** Created on demand. */
  #futureStarts: FutureStarts | undefined = undefined;

  constructor(watchable: Watchable, reader: WatchReader) {
    this.#watchable = watchable;
    this.reader = reader;
    this.#channel = new Channel(watchable.limits.coalescedMax);
  }

  /** Creates a watcher. A rejected request changes nothing. */
  watch(request: WatchRequest): WatchResult {
    const { range, startRev, options } = request;
    if (range.end !== undefined && range.key >= range.end) return { ok: false, rejection: 'emptyRange' };
    if (this.#closed) return { ok: false, rejection: 'closed' };
    if (request.id < 0 || !Number.isSafeInteger(request.id)) return { ok: false, rejection: 'illegalId' };
    if (request.id !== AUTO_WATCH_ID && this.#watchers.get(request.id) !== undefined)
      return { ok: false, rejection: 'duplicateId' };
    const id = request.id === AUTO_WATCH_ID ? this.#freeId() : request.id;
    const watcher = new Watcher(this, id, range, startRev, options);
    this.#watchers.add(watcher);
    this.#watchable.watch(watcher, startRev);
    if (watcher.state !== 'synced' || watcher.minRev > this.#queuedProgressRev + 1) this.#recallProgress();
    return { ok: true, id };
  }

  /** Ends a watcher and drops the events queued for it. Returns false if no watcher has this id. */
  cancel(id: number): boolean {
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) return false;
    this.#watchers.delete(watcher);
    if (watcher.minRev > this.rev() + 1) this.#futureStarts?.delete(watcher.minRev);
    this.#dropped(this.#channel.drop(watcher));
    this.#watchable.cancel(watcher);
    this.#reportDrained();
    return true;
  }

  /**
   * Ends all watchers, in steps if there are many. What is queued can still be taken, because the client requested it
   * before it half-closed the stream.
   */
  finish(): void {
    if (this.#closed) return;
    this.#closed = true;
    const watchers = this.#watchers;
    this.#watchers = new WatchersById();
    this.#watchable.streamClosed(this, watchers);
  }

  /** Ends all watchers and drops everything queued. */
  close(): void {
    this.finish();
    this.#dropped(this.#channel.clear());
  }

  /** The newest revision that watchers were notified of. */
  rev(): number {
    return this.#watchable.rev();
  }

  /**
   * Requests a progress notification for one watcher, sent once it is synced. Does nothing if there is no such watcher.
   */
  requestProgress(id: number): void {
    const watcher = this.#watchers.get(id);
    if (watcher !== undefined) this.#watchable.progress(watcher);
  }

  /**
   * Requests a progress notification for all watchers, sent once all are synced. Until then each synced watcher gets
   * its own. Requests that wait share the response.
   */
  requestProgressAll(): void {
    if (this.#closed) return;
    if (this.#queuedProgressRev === 0) this.#watchable.progressAll(this);
    else this.#progressMore++;
  }

  /** Takes the next response to send. The caller releases its large revision, if it has one. */
  take(): WatchResponse | undefined {
    const response = this.#channel.take();
    if (response === undefined) return undefined;
    const { kind, watchers } = response;
    const [watcher] = watchers;
    if (kind === 'events') this.#watchable.dequeued(response.list.count * watchers.length, true);
    else if (kind === 'compacted') this.#forget(watcher);
    else if (watcher !== undefined) watcher.progressQueued = false;
    else this.#progressTaken();
    this.#reportDrained();
    return response;
  }

  /** How many responses of any kind wait. */
  get queued(): number {
    return this.#channel.length;
  }

  get size(): number {
    return this.#watchers.size;
  }

  watchers(): Iterable<Watcher> {
    return this.#watchers;
  }

  queuedBytesOf(watcher: Watcher): number {
    return this.#channel.bytesOf(watcher);
  }

  startsLater(watcher: Watcher): void {
    this.#futureStarts ??= new FutureStarts();
    this.#futureStarts.reach(this.rev() + 1);
    this.#futureStarts.add(watcher.minRev);
  }

  anyStartsAfter(revision: number): boolean {
    this.#futureStarts?.reach(revision);
    return this.#futureStarts?.isEmpty === false;
  }

  // ---- WatcherStream ----

  get victims(): LinkedList<Watcher> {
    return (this.#victims ??= new LinkedList());
  }

  get freeSlots(): number {
    return this.#channel.freeSlots;
  }

  get acceptsRejected(): boolean {
    return this.#channel.accepts(this.#rejectedBytes);
  }

  offer(watcher: Watcher, list: EventList, revision: number): boolean {
    if (this.#closed) return true;
    const wasEmpty = this.#channel.length === 0;
    if (!this.#channel.pushEvents(watcher, list, revision)) {
      this.#rejectedBytes = list.sizeBytes(watcher.prevKv);
      return false;
    }
    this.#watchable.queued(list.count);
    if (wasEmpty) this.reader.readable();
    return true;
  }

  queueProgress(watcher: Watcher, revision: number): void {
    watcher.progressWanted = false;
    if (watcher.progressQueued || this.#closed) return;
    watcher.progressQueued = true;
    this.#pushNotice('progress', [watcher], revision);
  }

  queueProgressForAll(revision: number): void {
    assert(this.#queuedProgressRev === 0, 'two progress notifications for all watchers of a stream');
    this.#queuedProgressRev = revision;
    this.#pushNotice('progress', [], revision);
  }

  announceCompaction(watcher: Watcher, compactRevision: number): void {
    if (!this.#closed) this.#pushNotice('compacted', [watcher], 0, compactRevision);
  }

  #pushNotice(kind: 'progress' | 'compacted', watchers: Watcher[], revision: number, compactRevision = 0): void {
    const wasEmpty = this.#channel.length === 0;
    this.#channel.pushNotice(kind, watchers, revision, compactRevision);
    if (wasEmpty) this.reader.readable();
  }

  /**
   * Recalls the queued progress notification for all when a watcher joins for which it is not true. The client would
   * read the creation first, and apply the notification to the new watcher too. It gets another one later.
   */
  #recallProgress(): void {
    if (this.#queuedProgressRev === 0) return;
    this.#channel.dropProgressForAll();
    this.#queuedProgressRev = 0;
    this.#watchable.progressAll(this);
  }

  /** A progress request that came while a notification was queued gets its own, with the current revision. */
  #progressTaken(): void {
    const rev = this.#queuedProgressRev;
    this.#queuedProgressRev = 0;
    if (this.#progressMore === 0) return;
    this.#progressMore--;
    if (this.#closed) this.queueProgressForAll(rev);
    else this.#watchable.progressAll(this);
  }

  #forget(watcher: Watcher | undefined): void {
    if (watcher === undefined || this.#watchers.get(watcher.id) !== watcher) return;
    this.#watchers.delete(watcher);
    this.#watchable.cancel(watcher);
  }

  #dropped(events: number): void {
    if (events > 0) this.#watchable.dequeued(events, false);
  }

  #reportDrained(): void {
    if (this.#victims === undefined || this.#victims.size === 0) return;
    if (this.#channel.responses <= CHANNEL_RESPONSES_LOW && this.#channel.bytes <= CHANNEL_BYTES_MAX / 2) {
      this.#watchable.drained();
    }
  }

  #freeId(): number {
    while (this.#watchers.get(this.#nextId) !== undefined) this.#nextId++;
    return this.#nextId++;
  }
}
