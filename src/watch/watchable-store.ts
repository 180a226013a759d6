/**
 * etcd's watchableStore: it is notified of every revision that is applied, and passes the events to the watchers.
 *
 *     machine.apply -> notify(rev, events) --+--> synced watchers: at once, into their stream's channel
 *                                            |      channel full -> victim -> moveVictims, when it has drained
 *     history -------> syncWatchers ---------+--> unsynced watchers: in batches, until they are synced
 *
 * A revision with very many watchers or events is notified in steps. The applier waits for the last step, and so do
 * progress requests that arrive meanwhile.
 *
 * Nothing here waits for a client. Backpressure from a slow client ends at its own channel (channel.ts).
 */

import {
  type Clock,
  type Failpoints,
  Fifo,
  finish,
  InvariantError,
  type Key,
  type Steps,
  type Timer,
} from '../base/index.ts';
import type { History, RevisionEvents } from '../mvcc/index.ts';
import { ApplyBackpressure } from './backpressure.ts';
import {
  describeReplicas,
  describeSlowest,
  describeWatchers,
  type ReplicaDescription,
  StreamsByReader,
  type WatcherDescription,
} from './describe.ts';
import { LargeRevisions } from './large-revision.ts';
import { WATCH_LIMITS, type WatchLimits } from './limits.ts';
import { SyncLoop, VictimLoop } from './loops.ts';
import { type WatchGauges, WatchLatencies } from './metrics.ts';
import { Notifier } from './notify.ts';
import { ProgressRequests, progress } from './progress.ts';
import { WatcherSync } from './sync-watchers.ts';
import { type Watchable, WatchStream } from './watch-stream.ts';
import type { Watcher, WatcherStream, WatchReader } from './watcher.ts';
import { moveVictims, WatcherStates } from './watcher-states.ts';

export interface WatchableStoreOptions {
  readonly failpoints?: Failpoints | undefined;
  /** WATCH_LIMITS by default. */
  readonly limits?: WatchLimits | undefined;
}

/** A notification that takes several steps. */
interface Unfinished {
  readonly steps: Steps<void>;
  done: (() => void) | undefined;
  /** The timer of the next step. */
  timer: Timer;
}

export class WatchableStore implements Watchable {
  readonly limits: WatchLimits;
  /** The sender records these. */
  readonly latencies: WatchLatencies = new WatchLatencies();
  /** The applier consults this. */
  readonly backpressure: ApplyBackpressure;
  /** The streams that wait to send. The sender sets this. */
  sendQueue: { readonly size: number } = { size: 0 };
  readonly #history: History;
  readonly #clock: Clock;
  readonly #states: WatcherStates;
  readonly #notifier: Notifier;
  readonly #requests: ProgressRequests;
  readonly #syncing: WatcherSync;
  readonly #syncLoop: SyncLoop;
  readonly #victimLoop: VictimLoop;
  readonly #failpoints: Failpoints | undefined;
  readonly #large: LargeRevisions;
  #unfinished: Unfinished | undefined;
  readonly #streams = new StreamsByReader();
  /** Watchers of ended streams that are still to be removed. While there are any, a timer is set for them. */
  readonly #ended = new Fifo<Iterator<Watcher>>();

  /** Watches `history` from its present revision on: call notify for every revision after it. */
  constructor(history: History, clock: Clock, { failpoints, limits = WATCH_LIMITS }: WatchableStoreOptions = {}) {
    this.#history = history;
    this.#clock = clock;
    this.#failpoints = failpoints;
    this.limits = limits;
    this.#states = new WatcherStates(clock, history.currentRevision);
    this.#large = new LargeRevisions(history, clock, limits.readMax);
    this.#notifier = new Notifier(this.#states, this.#large, limits.notifiedMax);
    this.backpressure = new ApplyBackpressure(clock, {
      queued: () => this.#notifier.queued,
      sent: () => this.gauges.eventsTotal,
      waiting: () => this.sendQueue.size,
    });
    this.#requests = new ProgressRequests(this.#states, clock, limits.movedMax);
    this.#syncing = new WatcherSync(this.#states, this.#large, clock);
    this.#syncLoop = new SyncLoop(clock, {
      pass: () => this.syncWatchers() > 0,
      hasWork: () => this.#syncing.hasWork,
      reach: () => this.#failpoints?.reach('beforeSyncWatchers'),
    });
    this.#victimLoop = new VictimLoop(clock, {
      pass: () => this.moveVictims(),
      hasWork: () => this.#states.victimStreams.size > 0,
      reach: () => this.#failpoints?.reach('beforeMoveVictims'),
    });
  }

  start(): void {
    this.#syncLoop.start();
    this.#victimLoop.start();
  }

  stop(): void {
    this.#syncLoop.stop();
    this.#victimLoop.stop();
    this.#unfinished?.timer.cancel();
    this.#large.unpinAll();
  }

  /** Opens a stream for one client. The caller closes it. */
  newWatchStream(reader: WatchReader): WatchStream {
    this.#states.gauges.watchStreams++;
    const stream = new WatchStream(this, reader);
    this.#streams.add(stream);
    return stream;
  }

  /**
   * Notifies the watchers of the revision that has just been applied. Call it for every revision, in order. Returns
   * whether it is done. If not, wait for afterNotified before the next revision, or that call does the rest at once.
   */
  notify(rev: number, events: RevisionEvents): boolean {
    const states = this.#states;
    if (this.#unfinished !== undefined) {
      finish(this.#unfinished.steps);
      this.#endNotification();
    }
    if (rev !== states.rev + 1) {
      throw new InvariantError(`revision ${rev} is applied after ${states.rev}: watchers would miss some`);
    }
    states.rev = rev;
    const steps = this.#notifier.notify(rev, events);
    if (steps === undefined || steps.next().done === true) {
      this.#afterRevision();
      return true;
    }
    states.isNotifying = true;
    this.#unfinished = { steps, done: undefined, timer: this.#nextStep() };
    return false;
  }

  /** Calls `done` once the last revision is notified. For use after notify has returned false. */
  afterNotified(done: () => void): void {
    if (this.#unfinished === undefined) done();
    else this.#unfinished.done = done;
  }

  /**
   * A snapshot has replaced the history, with revisions that notify was not called for. Watchers read them from
   * history.
   */
  restore(): void {
    this.#syncing.abandon();
    this.#large.unpinAll();
    const isMoving = this.#states.outdated.length > 0;
    this.#states.restore(this.#history.currentRevision);
    // Watchers that have not been notified of the last revision yet read it from history, too.
    if (this.#unfinished !== undefined) this.#endNotification();
    if (!isMoving) this.#moveOutdated();
  }

  /** Runs one pass over the unsynced watchers. Returns how many it served. The loop calls it. */
  syncWatchers(): number {
    const served = this.#syncing.pass();
    this.#victimLoop.wake();
    return served;
  }

  /** Runs one pass over the victims. Returns whether there is more to do at once. The loop calls it. */
  moveVictims(): boolean {
    const { moved, more } = moveVictims(this.#states);
    if (moved > 0) this.#syncLoop.hurry();
    return more;
  }

  /** These numbers change as the store works. */
  get gauges(): Readonly<WatchGauges> {
    return this.#states.gauges;
  }

  /** Up to `limit` watchers, those that are behind first. */
  describe(limit: number): WatcherDescription[] {
    return describeWatchers(this.#states, this.#clock.now(), limit);
  }

  /**
   * Up to `limit` watchers, those first that have been behind for the longest; optionally only those of a user or a
   * key.
   */
  slowest(limit: number, user?: string, key?: Key): WatcherDescription[] {
    const streams = user === undefined ? undefined : this.#streams.ofUser(user);
    return describeSlowest(this.#states, this.#clock.now(), limit, { streams, key });
  }

  /** Up to `limit` replicas that follow this store. */
  replicas(limit: number): ReplicaDescription[] {
    return describeReplicas(this.#states, this.#streams.replicas, limit);
  }

  #nextStep(): Timer {
    return this.#clock.after(0, () => {
      const unfinished = this.#unfinished;
      if (unfinished?.steps.next().done === false) unfinished.timer = this.#nextStep();
      else this.#endNotification();
    });
  }

  #endNotification(): void {
    const unfinished = this.#unfinished;
    this.#unfinished = undefined;
    unfinished?.timer.cancel();
    unfinished?.steps.return();
    this.#states.isNotifying = false;
    this.#resumeProgress();
    unfinished?.done?.();
  }

  #resumeProgress(): void {
    // Before the requests that were waiting already, so that one progress notification serves both.
    this.#requests.resume();
    this.#afterRevision();
  }

  /** Takes a step in each event-loop iteration until all are moved. */
  #moveOutdated(): void {
    const isDone = this.#states.moveOutdated(this.limits.movedMax);
    this.#syncLoop.hurry();
    if (!isDone) this.#clock.after(0, () => this.#moveOutdated());
    else if (!this.#states.isNotifying) this.#resumeProgress();
  }

  #afterRevision(): void {
    // A stream may have waited only for a watcher that starts in the future.
    for (const stream of this.#states.progressStreams) this.#states.settleProgress(stream);
    this.#victimLoop.wake();
  }

  // ---- Watchable: calls from the streams ----

  watch(watcher: Watcher, startRev: number): void {
    if (this.#states.begin(watcher, startRev)) this.#syncLoop.wake();
  }

  cancel(watcher: Watcher): void {
    this.#states.end(watcher);
  }

  progress(watcher: Watcher): void {
    this.#failpoints?.hit('beforeProgressIfSync');
    progress(this.#states, watcher);
  }

  progressAll(stream: WatcherStream): boolean {
    this.#failpoints?.hit('beforeProgressIfSync');
    return this.#requests.progressAll(stream);
  }

  drained(): void {
    this.#victimLoop.hurry();
  }

  rev(): number {
    return this.#states.rev;
  }

  queued(events: number): void {
    this.#states.gauges.pendingEvents += events;
  }

  dequeued(events: number, sent: boolean): void {
    this.#states.gauges.pendingEvents -= events;
    if (sent) this.#states.gauges.eventsTotal += events;
  }

  streamClosed(stream: WatcherStream, watchers: Iterable<Watcher>): void {
    this.#states.gauges.watchStreams--;
    this.#streams.delete(stream);
    this.#states.progressStreams.delete(stream);
    this.#states.deferredProgress.delete(stream);
    stream.progressAwaited = false;
    this.#ended.push(watchers[Symbol.iterator]());
    if (this.#ended.length === 1) this.#endSome();
  }

  #endSome(): void {
    let left = this.limits.movedMax;
    for (let watchers = this.#ended.shift(); watchers !== undefined; watchers = this.#ended.shift()) {
      for (let next = watchers.next(); next.done !== true; next = watchers.next()) {
        this.#states.end(next.value);
        if (--left > 0) continue;
        this.#ended.unshift(watchers);
        this.#clock.after(0, () => this.#endSome());
        return;
      }
    }
  }
}
