/**
 * The store as something that can be watched. It hears of every revision that is applied and tells the watchers.
 *
 *     machine.apply -> notify(rev, events) --+--> synced watchers: at once, into their stream's channel
 *                                            |      no room -> victim -> moveVictims, when there is
 *     history -------> syncWatchers ---------+--> unsynced watchers: in batches, until they are synced
 *
 * A revision with more watchers or events than one turn has time for is told in slices. The applier waits for the
 * last slice, and so do bookmarks that are asked for meanwhile.
 *
 * Nothing here waits for a client. A slow client costs its own stream's channel and a look now and then.
 */

import { type Clock, type Failpoints, Fifo, InvariantError, type Key, type Timer } from '../base/index.ts';
import type { Event, History } from '../mvcc/index.ts';
import {
  describeReplicas,
  describeSlowest,
  describeWatchers,
  type ReplicaDescription,
  type WatcherDescription,
} from './describe.ts';
import { Gathering } from './gathering.ts';
import type { WatchGauges } from './gauges.ts';
import { WatchLatencies } from './latencies.ts';
import { ENDED_PER_TURN_MAX, REVISION_LIMITS, type RevisionLimits } from './limits.ts';
import { SyncLoop, VictimLoop } from './loops.ts';
import { moveVictims } from './move-victims.ts';
import { Pace } from './pace.ts';
import { Placement } from './placement.ts';
import { ProgressRequests, progress } from './progress.ts';
import { StreamsByReader } from './streams-by-reader.ts';
import { Syncing } from './sync-watchers.ts';
import { Tellings } from './tellings.ts';
import { WatchStream } from './watch-stream.ts';
import type { Watchable } from './watchable.ts';
import type { Watcher, WatcherStream, WatchReader } from './watcher.ts';

export interface WatchableStoreOptions {
  readonly failpoints?: Failpoints | undefined;
  /** REVISION_LIMITS by default. */
  readonly limits?: RevisionLimits | undefined;
}

const ALL: RevisionLimits = {
  toldMax: Number.POSITIVE_INFINITY,
  matchedMax: Number.POSITIVE_INFINITY,
  readMax: Number.POSITIVE_INFINITY,
  movedMax: Number.POSITIVE_INFINITY,
};

/** Streams send in turns. Both are counted since the start. */
export interface SendTurns {
  readonly given: number;
  /** Those given, and one for each stream that waits. */
  readonly wanted: number;
}

/** Some watchers have not been told of the last revisions yet. */
interface Unfinished {
  done: (() => void) | undefined;
  /** The timer of the next slice. */
  timer: Timer;
}

export class WatchableStore implements Watchable {
  readonly gathering: Gathering = new Gathering();
  /** Added to by whoever sends. */
  readonly delays: WatchLatencies = new WatchLatencies();
  /** Asked by whoever applies. */
  readonly pace: Pace;
  /** Set by whoever sends. */
  sendTurns: SendTurns = { given: 0, wanted: 0 };
  readonly #history: History;
  readonly #clock: Clock;
  readonly #placement: Placement;
  readonly #tellings: Tellings;
  readonly #requests: ProgressRequests;
  readonly #syncing: Syncing;
  readonly #syncLoop: SyncLoop;
  readonly #victimLoop: VictimLoop;
  readonly #failpoints: Failpoints | undefined;
  readonly #limits: RevisionLimits;
  #unfinished: Unfinished | undefined;
  readonly #streams = new StreamsByReader();
  /** Watchers of ended streams that are still to be removed. While there are any, a timer is set for them. */
  readonly #ended = new Fifo<Iterator<Watcher>>();

  /** Watches `history` from its present revision on: call notify for every revision after it. */
  constructor(history: History, clock: Clock, { failpoints, limits = REVISION_LIMITS }: WatchableStoreOptions = {}) {
    this.#history = history;
    this.#clock = clock;
    this.#failpoints = failpoints;
    this.#limits = limits;
    this.#placement = new Placement(clock, history.currentRevision);
    this.#tellings = new Tellings(this.#placement, history, limits);
    this.pace = new Pace(clock, {
      told: () => this.#tellings.told,
      sent: () => this.gauges.eventsTotal,
      waiting: () => this.sendTurns.wanted - this.sendTurns.given,
    });
    this.#requests = new ProgressRequests(this.#placement, clock, limits.movedMax);
    this.#syncing = new Syncing(this.#placement, history, clock, limits.readMax);
    this.#syncLoop = new SyncLoop(clock, {
      pass: () => this.syncWatchers() > 0,
      hasWork: () => this.#syncing.hasWork,
      reach: () => this.#failpoints?.reach('beforeSyncWatchers'),
    });
    this.#victimLoop = new VictimLoop(clock, {
      pass: () => this.moveVictims(),
      hasWork: () => this.#placement.victimStreams.size > 0,
      reach: () => this.#failpoints?.reach('beforeMoveVictims'),
    });
  }

  /** Starts the loops. */
  start(): void {
    this.#syncLoop.start();
    this.#victimLoop.start();
  }

  stop(): void {
    this.#syncLoop.stop();
    this.#victimLoop.stop();
  }

  /** Opens a stream for one client. The caller closes it. */
  newWatchStream(reader: WatchReader): WatchStream {
    this.#placement.gauges.watchStreams++;
    const stream = new WatchStream(this, reader);
    this.#streams.add(stream);
    return stream;
  }

  /**
   * Tells the watchers of the revision that has just been applied. Call it for every revision, in order, with all of
   * its events. Returns whether every watcher has been told. If not, wait for afterNotified before the next revision:
   * calling notify earlier tells the rest in one piece.
   */
  notify(rev: number, events: readonly Event[]): boolean {
    return this.collect(rev, events) && this.notifyCollected();
  }

  /**
   * Like notify, for revisions that are applied in a row: some may be told together with later ones. Unless it returns
   * false, call notifyCollected before anything else happens to watchers, and before a compaction.
   */
  collect(rev: number, events: readonly Event[]): boolean {
    const placement = this.#placement;
    this.#tellOn(ALL);
    if (rev !== placement.rev + 1) {
      throw new InvariantError(`revision ${rev} is applied after ${placement.rev}: watchers would miss some`);
    }
    placement.rev = rev;
    return this.#tellings.collect(events) || this.#tellLater();
  }

  /** Returns whether every watcher has been told, as notify does. */
  notifyCollected(): boolean {
    if (!this.#tellings.finish()) return this.#tellLater();
    this.#told();
    return true;
  }

  /** Calls `done` once every watcher has been told of the last revision. For use after notify has returned false. */
  afterNotified(done: () => void): void {
    if (this.#unfinished === undefined) done();
    else this.#unfinished.done = done;
  }

  /**
   * A snapshot has replaced the history, with revisions that notify was not called for. Watchers read what they missed.
   */
  restore(): void {
    this.#syncing.abandon();
    const isMoving = this.#placement.outdated.length > 0;
    this.#placement.restore(this.#history.currentRevision);
    if (!isMoving) this.#moveOutdated();
  }

  /** Runs one pass over the unsynced watchers. Returns how many got further. The loop calls it. */
  syncWatchers(): number {
    const served = this.#syncing.pass();
    this.#victimLoop.wake();
    return served;
  }

  /** Runs one pass over the victims. Returns whether there is more to do at once. The loop calls it. */
  moveVictims(): boolean {
    const { moved, more } = moveVictims(this.#placement);
    if (moved > 0) this.#syncLoop.hurry();
    return more;
  }

  /** These numbers change as the store works. */
  get gauges(): Readonly<WatchGauges> {
    return this.#placement.gauges;
  }

  /** Up to `limit` watchers, those that are behind first. */
  describe(limit: number): WatcherDescription[] {
    return describeWatchers(this.#placement, this.#clock.now(), limit);
  }

  /** Up to `limit` watchers, those first that have been behind for the longest; of one user, if he is given. */
  slowest(limit: number, user?: string, key?: Key): WatcherDescription[] {
    const streams = user === undefined ? undefined : this.#streams.ofUser(user);
    return describeSlowest(this.#placement, this.#clock.now(), limit, { streams, key });
  }

  /** Up to `limit` replicas that follow this store. */
  replicas(limit: number): ReplicaDescription[] {
    return describeReplicas(this.#placement, this.#streams.replicas, limit);
  }

  #tellLater(): false {
    this.#placement.isTelling = true;
    this.#unfinished = { done: undefined, timer: this.#nextSlice() };
    return false;
  }

  #tellOn(limits: RevisionLimits): void {
    const unfinished = this.#unfinished;
    if (unfinished === undefined) return;
    if (!this.#tellings.goOn(limits)) {
      unfinished.timer = this.#nextSlice();
      return;
    }
    unfinished.timer.cancel();
    this.#unfinished = undefined;
    this.#placement.isTelling = false;
    this.#settled();
    unfinished.done?.();
  }

  #settled(): void {
    // Before the requests that were waiting already, so that one bookmark answers both.
    this.#requests.answerAsked();
    this.#told();
  }

  /** Goes on in the next turn until all are moved. Those that are being told of a revision are told first. */
  #moveOutdated(): void {
    const placement = this.#placement;
    const told = this.#tellings.group;
    const isDone =
      !placement.outdated.some(({ group }) => group === told) && placement.moveOutdated(this.#limits.movedMax);
    this.#syncLoop.hurry();
    if (!isDone) this.#clock.after(0, () => this.#moveOutdated());
    else if (!placement.isTelling) this.#settled();
  }

  #nextSlice(): Timer {
    return this.#clock.after(0, () => this.#tellOn(this.#limits));
  }

  #told(): void {
    // A stream may have waited only for a watcher that starts in the future.
    for (const stream of this.#placement.progressStreams) this.#placement.settleProgress(stream);
    this.#victimLoop.wake();
  }

  // ---- Watchable: calls from the streams ----

  watch(watcher: Watcher, startRev: number): void {
    if (this.#placement.begin(watcher, startRev)) this.#syncLoop.wake();
  }

  cancel(watcher: Watcher): void {
    this.#placement.end(watcher);
  }

  progress(watcher: Watcher): void {
    this.#failpoints?.hit('beforeProgressIfSync');
    progress(this.#placement, watcher);
  }

  progressAll(stream: WatcherStream): boolean {
    this.#failpoints?.hit('beforeProgressIfSync');
    return this.#requests.progressAll(stream);
  }

  roomIn(_stream: WatcherStream): void {
    this.#victimLoop.hurry();
  }

  rev(): number {
    return this.#placement.rev;
  }

  queued(events: number): void {
    this.#placement.gauges.pendingEvents += events;
  }

  dequeued(events: number, sent: boolean): void {
    this.#placement.gauges.pendingEvents -= events;
    if (sent) this.#placement.gauges.eventsTotal += events;
  }

  streamClosed(stream: WatcherStream, watchers: Iterable<Watcher>): void {
    this.#placement.gauges.watchStreams--;
    this.#streams.delete(stream);
    this.#placement.progressStreams.delete(stream);
    this.#placement.askedMeanwhile.delete(stream);
    stream.progressAwaited = false;
    this.#ended.push(watchers[Symbol.iterator]());
    if (this.#ended.length === 1) this.#endSome();
  }

  #endSome(): void {
    let left = ENDED_PER_TURN_MAX;
    for (let watchers = this.#ended.shift(); watchers !== undefined; watchers = this.#ended.shift()) {
      for (let next = watchers.next(); next.done !== true; next = watchers.next()) {
        this.#placement.end(next.value);
        if (--left > 0) continue;
        this.#ended.unshift(watchers);
        this.#clock.after(0, () => this.#endSome());
        return;
      }
    }
  }
}
