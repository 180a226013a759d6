/**
 * Follows the upstream: holds one watch there, stores each revision that arrives, and notifies the replica's watchers.
 *
 *     copy on disk at r    watch from r | r: is it still what we have? | r+1, r+2, ...
 *                                       | compacted at c > r           -> copy anew at c
 *                                       | r is something else          -> another history: the replica begins anew
 *
 * The watch begins at the newest revision of the copy, so that both can be compared. An upstream that was restored to
 * an older state may have given the same number to another change.
 */

import { type Clock, ERRORS, type Logger, present } from '../../base/index.ts';
import { decodeKeyValue, type KeyValue, type RevisionEvents } from '../../mvcc/index.ts';
import { nextTick, pause, Slices } from '../../node/index.ts';
import { Interruption, type LogThrottle } from '../../peer/index.ts';
import { BackendFailedError } from '../../storage/index.ts';
import { CHANNEL_RESPONSES_MAX, type WatchableStore } from '../../watch/index.ts';
import { CallError } from '../../wire/index.ts';
import type { Connection } from '../upstream/link.ts';
import { EVERYTHING, type UpstreamHeader } from '../upstream/messages.ts';
import { isStaleToken, type Upstream } from '../upstream/upstream.ts';
import { CompactedUpstreamError, UpstreamWatch } from '../upstream/upstream-watch.ts';
import type { CopiedKeys } from './copied-keys.ts';
import type { CopiedState } from './copied-state.ts';
import { digestOf, saveDigest, savedDigest } from './revision-digest.ts';
import type { RevisionWaiters } from './revision-waiters.ts';

/** The pause between a lost watch and the next one. */
const RETRY_MS = 100;

/**
 * How many revisions are stored before the streams send what their watchers were told. A stream's channel has room for
 * twice as many.
 */
const REVISIONS_MAX = CHANNEL_RESPONSES_MAX / 2;

/** How long the next revisions wait for the streams. With a million streams it would take too long. */
const SENDING_MS_MAX = 50;

/** The upstream has another history than the one that was copied: it was restored from a backup, or made anew. */
export class OtherHistoryError extends Error {
  override readonly name = 'OtherHistoryError';
}

export interface ReplicatorOptions {
  readonly upstream: Upstream;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly logThrottle: LogThrottle;
  readonly keys: CopiedKeys;
  readonly state: CopiedState;
  readonly watchable: WatchableStore;
  readonly revisionWaiters: RevisionWaiters;
  /** Describes this replica to the upstream. */
  readonly introduction: string;
  /** Called with the header of an answer from the upstream. */
  readonly heard: (header: UpstreamHeader) => void;
  /**
   * Called when the upstream has compacted revisions that the copy still needs. Replaces the copy by one made at the
   * oldest revision that is left.
   */
  readonly copyAgain: () => Promise<void>;
}

export class Replicator {
  readonly #options: ReplicatorOptions;
  #watch: UpstreamWatch | undefined;
  #isStopped = false;
  /** Ends long waits: for an upstream that does not answer, or for room on the disk. */
  readonly #interruption = new Interruption();
  /** True while a large revision is stored in steps. */
  #isMidRevision = false;
  /** Revisions that were stored since the streams had their turns. */
  #unsent = 0;

  constructor(options: ReplicatorOptions) {
    this.#options = options;
  }

  /** Whether there is a watch at the upstream. */
  get isFollowing(): boolean {
    return this.#watch !== undefined;
  }

  /** Follows until it is stopped. Rejects with OtherHistoryError, or with an error of the copy. */
  async run(): Promise<void> {
    const { upstream, clock } = this.#options;
    while (!this.#isStopped) {
      let connection: Connection | undefined;
      try {
        connection = await this.#interruption.unless(upstream.link.connected());
        await this.#followOrCopy(connection);
      } catch (error) {
        if (this.#isStopped) return;
        if (connection === undefined) throw error;
        this.#recover(connection, error);
      }
      await pause(clock, RETRY_MS);
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#watch?.close();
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

  async #followOrCopy(connection: Connection): Promise<void> {
    const { logger, copyAgain } = this.#options;
    try {
      await this.#follow(connection);
    } catch (error) {
      if (!(error instanceof CompactedUpstreamError)) throw error;
      logger.warn('the upstream has compacted what was to come next; copying it anew', {
        'compact-revision': error.revision,
      });
    } finally {
      this.#watch?.close();
      this.#watch = undefined;
    }
    if (!this.#isStopped) await this.#interruption.unless(copyAgain());
  }

  /** Logs an error that may pass. Throws any other. */
  #recover(connection: Connection, error: unknown): void {
    const { upstream, logger, logThrottle } = this.#options;
    // The upstream compacted again while it was copied.
    if (error instanceof CompactedUpstreamError) return;
    if (error instanceof BackendFailedError && error.isOutOfSpace) {
      logThrottle.make('no room', () => logger.warn('there is no room on the disk for another copy', { error }));
      return;
    }
    if (!(error instanceof CallError)) throw error;
    const { endpoint } = upstream.link;
    logThrottle.make(`${endpoint} ${error.message}`, () =>
      logger.warn('lost the watch upstream; opening another one', { endpoint, error }),
    );
    if (isStaleToken(error)) upstream.refused();
    else upstream.link.leave(connection);
  }

  async #follow(connection: Connection): Promise<void> {
    const { upstream, state, introduction } = this.#options;
    const from = Math.max(state.currentRevision, 1);
    const watch = await this.#interruption.unless(UpstreamWatch.open(upstream, connection, from, introduction));
    this.#watch = watch;
    let isChecked = false;
    let changes: KeyValue[] = [];
    while (!this.#isStopped) {
      const answer = await watch.next();
      if (answer.created) await this.#begun(answer.header);
      for (const change of answer.changes) changes.push(change);
      // What has arrived together is stored together. Then the watchers are told of it with fewer messages.
      if (answer.isFragment || changes.length === 0 || watch.hasNext) continue;
      if (!isChecked) changes = await this.#interruption.unless(this.#check(changes));
      isChecked = true;
      await this.#takeAll(changes);
      changes = [];
    }
  }

  async #begun(header: UpstreamHeader): Promise<void> {
    const { upstream, logger, state, heard } = this.#options;
    heard(header);
    if (header.revision < state.currentRevision) {
      // This member may only lag behind. A linearizable read tells.
      const { revision } = await this.#interruption.unless(upstream.now());
      if (revision < state.currentRevision) {
        throw new OtherHistoryError(`the upstream has gone back from revision ${state.currentRevision} to ${revision}`);
      }
    }
    logger.info('following the upstream', { endpoint: upstream.link.endpoint, revision: state.currentRevision });
  }

  /** Removes the revision that the copy already has. Throws OtherHistoryError if the upstream's is a different one. */
  async #check(changes: KeyValue[]): Promise<KeyValue[]> {
    const { state, keys } = this.#options;
    const { currentRevision, backend } = state;
    const there = changes.filter(({ modRevision }) => modRevision === currentRevision);
    const held = there.filter(({ key }) => keys.has(key));
    const here = state.eventsOf(currentRevision).map(({ kv }) => decodeKeyValue(kv));
    const saved = savedDigest(backend, currentRevision);
    const isEqual = saved === undefined ? digestOf(here) === digestOf(held) : saved === digestOf(there);
    // A compaction at this revision may have taken its deletes on either side, but not its puts.
    if (!haveSamePuts(here, held) || !(isEqual || (await this.#isCompactedUpstream(currentRevision)))) {
      throw new OtherHistoryError(`revision ${currentRevision} of the upstream is another one than what was copied`);
    }
    if (saved === undefined && !keys.isEverything && !this.#isStopped) {
      saveDigest(backend, currentRevision, there);
      this.commit();
    }
    return changes.filter(({ modRevision }) => modRevision > currentRevision);
  }

  /** Whether the upstream has compacted at `revision` or later. The read is linearizable: this member may lag. */
  async #isCompactedUpstream(revision: number): Promise<boolean> {
    const range = { key: EVERYTHING.key, end: undefined };
    try {
      await this.#options.upstream.range({ range, revision: revision - 1, countOnly: true });
      return false;
    } catch (error) {
      if (error instanceof CallError && error.message === ERRORS.compacted.text) return true;
      throw error;
    }
  }

  /** Stores whole revisions, in order. */
  async #takeAll(changes: readonly KeyValue[]): Promise<void> {
    const { clock, keys, state } = this.#options;
    const slices = new Slices(clock);
    for (let at = 0; at < changes.length; ) {
      const main = present(changes[at], 'a change').modRevision;
      let end = at + 1;
      while (changes[end]?.modRevision === main) end++;
      const pairs = changes.slice(at, end);
      // Only the last one gets a digest: the next watch begins there, unless the replica crashes before.
      if (end === changes.length && !keys.isEverything) saveDigest(state.backend, main, pairs);
      const late = this.#take(main, pairs);
      if (late !== undefined) await this.#interruption.unless(late);
      at = end;
      if (++this.#unsent >= REVISIONS_MAX || slices.isOver) await this.#untilSent();
      if (slices.isOver) await slices.next();
    }
  }

  /**
   * Gives each stream that waits its turn to send. Otherwise an upstream that is written to faster than they can send
   * would fill their channels. Each watcher would then read the history by itself, which costs several times as much.
   */
  async #untilSent(): Promise<void> {
    const { clock, watchable } = this.#options;
    const latest = clock.now() + SENDING_MS_MAX;
    const { wanted } = watchable.sendTurns;
    while (watchable.sendTurns.given < wanted && clock.now() < latest) await nextTick(clock);
    this.#unsent = 0;
  }

  /** Stores one revision. Returns a promise if it is large, or if a watcher or the backend has no room for more. */
  #take(main: number, pairs: readonly KeyValue[]): Promise<void> | undefined {
    const { state, keys } = this.#options;
    // A revision without changes to the copied keys is stored too: clients may ask for it.
    const steps = state.store.takeSteps(main, keys.isEverything ? pairs : pairs.filter(({ key }) => keys.has(key)));
    const step = steps.next();
    return step.done === true ? this.#taken(main, step.value) : this.#takeOn(main, steps);
  }

  async #takeOn(main: number, steps: Iterator<undefined, RevisionEvents, undefined>): Promise<void> {
    this.#isMidRevision = true;
    for (;;) {
      await nextTick(this.#options.clock);
      const step = steps.next();
      if (step.done !== true) continue;
      this.#isMidRevision = false;
      await this.#taken(main, step.value);
      return;
    }
  }

  #taken(main: number, events: RevisionEvents): Promise<void> | undefined {
    const { state, watchable, revisionWaiters } = this.#options;
    this.commit();
    const allNotified = watchable.notify(main, events ?? state.eventsOf(main));
    revisionWaiters.arrived(main);
    const pressure = state.backend.pressure();
    if (allNotified) return pressure;
    return new Promise<void>((resolve) => watchable.afterNotified(resolve)).then(() => pressure);
  }
}

function haveSamePuts(here: readonly KeyValue[], there: readonly KeyValue[]): boolean {
  const ours = here.filter(({ version }) => version > 0);
  const theirs = there.filter(({ version }) => version > 0);
  return ours.length === theirs.length && ours.every((pair, at) => isSame(pair, theirs[at]));
}

function isSame(a: KeyValue, b: KeyValue | undefined): boolean {
  return (
    b !== undefined &&
    a.key === b.key &&
    a.version === b.version &&
    a.createRevision === b.createRevision &&
    a.lease === b.lease &&
    Buffer.compare(a.value, b.value) === 0
  );
}
