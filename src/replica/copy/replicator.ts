/**
 * Keeps the copy up to date: it holds one watch at the upstream, stores each revision that arrives, and notifies the
 * replica's watchers. After a lost watch:
 *
 *     copy at r    watch from r | r equals ours         -> continue with r+1, r+2, ...
 *                               | r was compacted       -> make a new copy
 *                               | r is something else   -> another history: the replica restarts
 *
 * It also restarts if an event does not fit the copy (event-check.ts).
 */

import type { Clock, Logger } from '../../base/index.ts';
import { KEYS_PER_STEP, type KeyValue } from '../../mvcc/index.ts';
import { Interruption, type LogThrottle } from '../../peer/index.ts';
import { nextTick, pause, Slices } from '../../scheduler/index.ts';
import { BackendFailedError } from '../../storage/index.ts';
import type { WatchableStore } from '../../watch/index.ts';
import { CallError } from '../../wire/index.ts';
import type { UpstreamConnection } from '../upstream/connection.ts';
import { isStaleToken, type Upstream } from '../upstream/upstream.ts';
import {
  CompactedUpstreamError,
  OutOfOrderError,
  UpstreamRevision,
  UpstreamWatch,
} from '../upstream/upstream-watch.ts';
import type { CopiedKeys } from './copied-keys.ts';
import type { CopiedState } from './copied-state.ts';
import { checkChanges, checkSuccessor } from './event-check.ts';
import { checkHistory, OtherHistoryError, saveDigest } from './history-check.ts';

/** The pause between a lost watch and the next one. */
const RETRY_MS = 100;

export interface ReplicatorOptions {
  readonly upstream: Upstream;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly logThrottle: LogThrottle;
  readonly keys: CopiedKeys;
  readonly state: CopiedState;
  readonly watchable: Pick<WatchableStore, 'notify' | 'afterNotified' | 'backpressure'>;
  /** Describes this replica to the upstream. */
  readonly description: string;
  /** Called when a revision is stored. */
  readonly stored: (revision: number) => void;
  /** Whether a new copy is better than catching up with this many revisions. */
  readonly prefersCopy: (lag: number) => boolean;
  /** Replaces the copy by a new one. Resolves to the watch that continues it. */
  readonly copyAgain: () => Promise<UpstreamWatch>;
}

export class Replicator {
  readonly #options: ReplicatorOptions;
  #watch: UpstreamWatch | undefined;
  #isStopped = false;
  /** Ends long waits: for an upstream that does not respond, or for free disk space. */
  readonly #interruption = new Interruption();
  /** True while a large revision is stored in steps. */
  #isMidRevision = false;

  constructor(options: ReplicatorOptions) {
    this.#options = options;
  }

  /** Whether the watch at the upstream is running. */
  get isFollowing(): boolean {
    return this.#watch?.isRunning === true;
  }

  /**
   * Follows until it is stopped, at first with the watch of a new copy if there is one. Rejects with OtherHistoryError,
   * or with an error of the copy.
   */
  async run(watch?: UpstreamWatch): Promise<void> {
    const { upstream, clock } = this.#options;
    this.#watch = watch;
    while (!this.#isStopped) {
      let connection: UpstreamConnection | undefined;
      let endpoint = '';
      try {
        connection = await this.#interruption.unless(upstream.link.connected());
        // After a failure the link has moved on.
        ({ endpoint } = upstream.link);
        await this.#followOrCopy(connection);
      } catch (error) {
        if (this.#isStopped) return;
        if (connection === undefined) throw error;
        this.#closeWatch();
        this.#recover(connection, endpoint, error);
        await pause(clock, RETRY_MS);
      }
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#closeWatch();
    this.#interruption.interrupt(new Error('the replica stops'));
  }

  /**
   * Closes the backend's batch after a write that is not a revision, such as a slice of a compaction. While a revision
   * is stored in steps, the batch stays open until its end.
   */
  commit(): void {
    const { backend, currentRevision } = this.#options.state;
    if (!this.#isMidRevision) backend.commit({ index: currentRevision, term: 0 });
  }

  #closeWatch(): void {
    this.#watch?.close();
    this.#watch = undefined;
  }

  async #followOrCopy(connection: UpstreamConnection): Promise<void> {
    const { logger, copyAgain } = this.#options;
    try {
      if (this.#watch === undefined) await this.#resume(connection);
      else await this.#follow(this.#watch);
    } catch (error) {
      if (!(error instanceof CompactedUpstreamError)) throw error;
      logger.warn('the upstream has compacted revisions that the copy lacks; copying it again', {
        'compact-revision': error.revision,
      });
    }
    this.#closeWatch();
    if (!this.#isStopped) this.#watch = await this.#interruption.unless(copyAgain());
  }

  /** Logs a transient error. Throws any other. */
  #recover(connection: UpstreamConnection, endpoint: string, error: unknown): void {
    const { upstream, logger, logThrottle } = this.#options;
    // The upstream compacted again during the copy.
    if (error instanceof CompactedUpstreamError) return;
    if (error instanceof BackendFailedError && error.isOutOfSpace) {
      logThrottle.make('no space', () => logger.warn('there is no space on the disk for another copy', { error }));
      return;
    }
    if (error instanceof OutOfOrderError) throw new OtherHistoryError(error.message);
    if (!(error instanceof CallError)) throw error;
    logThrottle.make(`${endpoint} ${error.message}`, () =>
      logger.warn('lost the watch upstream; opening another one', { endpoint, error }),
    );
    if (isStaleToken(error)) upstream.invalidateToken();
    else upstream.link.leave(connection);
  }

  /** Opens a watch at the newest revision of the copy and follows it. Resolves only if a new copy is better. */
  async #resume(connection: UpstreamConnection): Promise<void> {
    const { upstream, logger, state, keys, description, prefersCopy } = this.#options;
    const ours = state.currentRevision;
    const { revision } = await this.#interruption.unless(upstream.now());
    if (revision < ours) throw new OtherHistoryError(`the upstream has gone back from revision ${ours} to ${revision}`);
    if (prefersCopy(revision - ours)) {
      logger.info('the copy is far behind; copying the upstream again', { revisions: revision - ours });
      return;
    }
    const watch = await this.#interruption.unless(UpstreamWatch.open(upstream, connection, ours, description));
    this.#watch = watch;
    logger.info('following the upstream', { endpoint: upstream.link.endpoint, revision: ours });
    const first = await watch.next();
    // Revision 1 has no events, and a compaction may have removed all events of ours.
    const theirs = first.main === ours ? first : new UpstreamRevision(ours);
    await this.#interruption.unless(checkHistory(this.#options, theirs));
    if (first.main > ours) {
      await this.#store(first, watch);
    } else if (!keys.isEverything) {
      saveDigest(state.backend, first);
      this.commit();
    }
    await this.#follow(watch);
  }

  async #follow(watch: UpstreamWatch): Promise<void> {
    const slices = new Slices(this.#options.clock);
    const { backpressure } = this.#options.watchable;
    while (!this.#isStopped) {
      const revision = await watch.next();
      await this.#store(revision, watch);
      // Without backpressure, a flood of writes would fill the channels of streams whose clients keep up.
      if (backpressure.shouldWait(revision.main, watch.newest))
        await new Promise<void>((sent) => backpressure.onceSent(sent));
      else if (watch.hasNext && slices.isOver) await slices.next();
    }
  }

  /** A revision without changes to the copied keys is stored too: clients may request it. */
  async #store(revision: UpstreamRevision, watch: UpstreamWatch): Promise<void> {
    const { clock, keys, state, watchable, stored } = this.#options;
    const { backend, store } = state;
    checkSuccessor(store.currentRevision, revision.main);
    for (const _ of checkChanges(store, revision.main, copiedChanges(keys, revision))) {
      await this.#interruption.unless(nextTick(clock));
    }
    if (revision.count > KEYS_PER_STEP) backend.apart();
    const steps = store.takeSteps(revision.main, copiedChanges(keys, revision));
    let step = steps.next();
    while (step.done !== true) {
      this.#isMidRevision = true;
      await this.#interruption.unless(backend.pressure() ?? nextTick(clock));
      step = steps.next();
    }
    this.#isMidRevision = false;
    // Only the newest revision gets a digest: the next watch begins there, unless the replica crashes before.
    if (!keys.isEverything && revision.main === watch.newest) saveDigest(backend, revision);
    this.commit();
    const isNotified = watchable.notify(revision.main, step.value);
    stored(revision.main);
    if (!isNotified) await this.#interruption.unless(new Promise<void>((done) => watchable.afterNotified(done)));
    const pressure = backend.pressure();
    if (pressure !== undefined) await this.#interruption.unless(pressure);
  }
}

function* copiedChanges(keys: CopiedKeys, revision: UpstreamRevision): Iterable<KeyValue> {
  for (const change of revision.changes()) if (keys.has(change.key)) yield change;
}
