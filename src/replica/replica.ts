/**
 * A replica: a copy of another cluster that is kept up to date, and everything that is needed to serve it. It has no
 * vote and no log.
 *
 *     upstream --watch--> replicator --> store --> watchable store --> clients' watches
 *        ^                                  `----------------------> clients' reads
 *        `------ requests for its revision, and all other calls ------ clients
 */

import { bytesOf, type Clock, keyOf, type Logger, SERVER_VERSION, WATCHRAFT_VERSION } from '../base/index.ts';
import { Compactor, IndexWaiters } from '../node/index.ts';
import type { LogThrottle } from '../peer/index.ts';
import { BackendFailedError, type BackendOptions, type Disk, type Tables } from '../storage/index.ts';
import { WatchableStore } from '../watch/index.ts';
import { ReplicaAuthorizer } from './auth/authorizer.ts';
import { UpstreamPermissions } from './auth/permissions.ts';
import { CompactionTracker } from './copy/compaction-tracker.ts';
import type { CopiedKeys } from './copy/copied-keys.ts';
import { CopiedState, savedBase } from './copy/copied-state.ts';
import { Copier } from './copy/copier.ts';
import { type Copy, CopyDisk, ReplicaDirectory } from './copy/directory.ts';
import { Lag } from './copy/lag.ts';
import { Replicator } from './copy/replicator.ts';
import { ReplicaMember } from './replica-member.ts';
import { RESPONSE_MS_MAX } from './upstream/connection.ts';
import { UpstreamLeader } from './upstream/leader.ts';
import type { Upstream } from './upstream/upstream.ts';
import type { UpstreamWatch } from './upstream/upstream-watch.ts';

/** What the cluster's console shows about a replica. */
export interface ReplicaAttributes {
  /** '' for none. */
  readonly name: string;
  readonly clientUrls: readonly string[];
}

export interface ReplicaOptions {
  readonly upstream: Upstream;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly logThrottle: LogThrottle;
  readonly disk: Disk;
  readonly tables: Tables;
  /** --data-dir */
  readonly path: string;
  readonly backend: BackendOptions;
  /** --quota-response-bytes */
  readonly responseBytesMax: number;
  /** The keys that are copied. */
  readonly keys: CopiedKeys;
  /** --copy-history */
  readonly copiesHistory: boolean;
  readonly attributes: ReplicaAttributes;
  /** The replica's own id, if its directory has none yet. */
  readonly memberId: bigint;
  /** Ignores the copy on disk. */
  readonly restarts: boolean;
  /** Called when a first copy is discarded because it does not fit the upstream's events. */
  readonly discarded?: () => void;
  /** Called when the replica cannot continue. It must be stopped then. */
  readonly fatal: (error: Error) => void;
}

/** What start() has opened. */
interface Opened extends ReplicaOptions {
  readonly directory: ReplicaDirectory;
  readonly copier: Copier;
  readonly copyDisk: CopyDisk;
  readonly state: CopiedState;
  readonly description: string;
}

const COMPACTION_BATCH_KEYS = 1000;
const AUTH_STATE = 'auth';

/** A lag below this is always replayed. */
const REPLAYED_REVISIONS_MIN = 10_000;
/** etcd sends a lagging watcher this many revisions at a time, and reads all later ones each time. */
const ETCD_BATCH_REVISIONS = 1000;

export class Replica {
  readonly keys: CopiedKeys;
  readonly attributes: ReplicaAttributes;
  readonly member: ReplicaMember;
  readonly state: CopiedState;
  readonly watchable: WatchableStore;
  readonly lag: Lag;
  readonly upstreamLeader: UpstreamLeader;
  readonly compactions: CompactionTracker;
  readonly permissions: UpstreamPermissions;
  readonly authorizer: ReplicaAuthorizer;
  readonly #options: Opened;
  readonly #waiters: IndexWaiters;
  readonly #replicator: Replicator;
  readonly #compactor: Compactor;
  #replicating: Promise<void> = Promise.resolve();
  #isReady = false;
  #isStopped = false;

  private constructor(options: Opened) {
    const { clock, logger, upstream, state, fatal } = options;
    const reached = (revision: number): Promise<void> => this.reached(revision);
    this.#options = options;
    this.keys = options.keys;
    this.attributes = options.attributes;
    this.state = state;
    this.watchable = new WatchableStore(state, clock);
    this.#waiters = new IndexWaiters(clock, () => RESPONSE_MS_MAX);
    this.upstreamLeader = new UpstreamLeader(upstream);
    const newTerm = (): void => void this.upstreamLeader.refresh();
    this.lag = new Lag({ clock, now: () => upstream.now(), reached, newTerm });
    const changed = (): Promise<void> => this.#saveAuthState();
    this.permissions = new UpstreamPermissions({ ...options, wasEnabled: wasAuthEnabled(state), changed });
    this.authorizer = new ReplicaAuthorizer(this.permissions, upstream);
    const { watchable, lag, upstreamLeader, permissions } = this;
    const isFollowing = (): boolean => this.isFollowing;
    this.member = new ReplicaMember({ ...options, watchable, lag, upstreamLeader, permissions, reached, isFollowing });
    this.#replicator = new Replicator({
      ...options,
      watchable,
      stored: (revision) => this.#waiters.reached(revision),
      prefersCopy: (revisions) => this.#prefersCopy(revisions),
      copyAgain: () => this.#copyAgain(),
    });
    this.#compactor = new Compactor({
      clock,
      batchKeysMax: COMPACTION_BATCH_KEYS,
      pauseMs: 0,
      commit: () => this.#replicator.commit(),
      stepped: () => undefined,
      finished: (revision) => logger.debug('finished a compaction', { revision }),
      failed: fatal,
    });
    this.compactions = new CompactionTracker({
      upstream,
      clock,
      compactRevision: () => state.store.compactRevision,
      compact: (revision) => this.#compact(revision),
    });
  }

  /**
   * Resolves when there is a copy. With a copy on disk that needs no upstream; without one it waits for the upstream.
   * Rejects with DataDirectoryError, or with an Error if the upstream does not let it read. Await untilReady() next.
   */
  static async start(options: ReplicaOptions): Promise<Replica> {
    const { upstream, clock, logger } = options;
    const copyDisk = new CopyDisk(options.path, logger);
    const backend = { ...options.backend, onSpaceChange: (isFull: boolean) => copyDisk.changed(isFull) };
    const directory = await ReplicaDirectory.open({ ...options, backend });
    const found = await findCopy(options, directory);
    if (found !== undefined) upstream.expect(found.origin.clusterId);
    const memberId = found?.origin.memberId ?? options.memberId;
    const parts = { ...options, directory, copyDisk, memberId, description: descriptionOf(memberId, options) };
    const copier = new Copier(parts);
    const { copy, state: copied, watch } = found === undefined ? await copier.first() : { copy: found };
    await directory.use(copy);
    const state = copied ?? (await CopiedState.load(copy.backend, clock, logger));
    const { currentRevision, compactRevision } = state.store;
    logger.info('opened the copy', { revision: currentRevision, 'compact-revision': compactRevision });
    const replica = new Replica({ ...parts, copier, state });
    replica.#run(watch);
    return replica;
  }

  /**
   * Resolves when clients may be served: the copy has caught up, and it is known whether auth is enabled. If the copy
   * cannot catch up, because the upstream is unreachable or the disk is full, it is served as it is.
   */
  async untilReady(): Promise<void> {
    const checked = this.permissions.check();
    while ((await this.lag.check()) === 'behind' && !this.#isStopped) {
      if (this.#options.copyDisk.status.state !== 'writable') break;
    }
    await checked;
    this.#isReady = true;
  }

  get isFollowing(): boolean {
    return this.#replicator.isFollowing;
  }

  /** Resolves when the copy has everything up to `revision`. Rejects with RequestError timeout or stopped. */
  reached(revision: number): Promise<void> {
    return revision <= this.watchable.rev() ? Promise.resolve() : this.#waiters.until(revision);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.compactions.stop();
    this.#compactor.stop();
    this.lag.stop();
    this.permissions.stop();
    this.#replicator.stop();
    this.#options.upstream.link.close();
    await this.#replicating;
    this.#waiters.stop();
    this.member.stop();
    this.watchable.stop();
    await this.state.backend.close();
  }

  #run(watch: UpstreamWatch | undefined): void {
    this.watchable.start();
    this.lag.start();
    this.compactions.start();
    this.#resumeCompaction();
    this.#replicating = this.#replicator.run(watch).catch((error: Error) => this.#options.fatal(error));
  }

  #resumeCompaction(): void {
    const pending = this.state.store.pendingCompaction();
    if (pending !== undefined) void this.#compactor.run(pending);
  }

  /** Saves whether auth is enabled. After a restart that counts until the upstream is reached. */
  async #saveAuthState(): Promise<void> {
    if (this.#isStopped) return;
    const { backend } = this.state;
    backend.putState(AUTH_STATE, bytesOf(this.permissions.enabled ? 'on' : 'off'));
    this.#replicator.commit();
    try {
      await backend.checkpoint();
    } catch (error) {
      // A full disk gets it when there is space again. The backend reports any other failure itself.
      if (!(error instanceof BackendFailedError)) throw error;
    }
  }

  async #compact(revision: number): Promise<void> {
    await this.reached(revision);
    const { store } = this.state;
    if (revision > store.compactRevision && !this.#isStopped) void this.#compactor.run(store.compact(revision));
  }

  /**
   * Whether a replay would cost etcd more reads than a new copy; it blocks writes during those. Once there are clients
   * it is always a replay, because a new copy would send their watchers to the upstream.
   */
  #prefersCopy(revisions: number): boolean {
    if (this.#isReady || this.#options.copiesHistory || revisions < REPLAYED_REVISIONS_MIN) return false;
    return revisions ** 2 / (2 * ETCD_BATCH_REVISIONS) > this.state.store.keys;
  }

  /** Replaces the copy. Streams whose watchers need older revisions are ended (watch/split-watch.ts). */
  async #copyAgain(): Promise<UpstreamWatch> {
    const { logger, copier, directory } = this.#options;
    const { copy, state: next, watch } = await copier.make();
    if (this.#isStopped) {
      watch.close();
      await copy.backend.close();
      return watch;
    }
    this.#compactor.abandon();
    const old = this.state.replace(next);
    const saved = this.#saveAuthState();
    this.#resumeCompaction();
    this.watchable.restore();
    this.#waiters.reached(next.currentRevision);
    await saved;
    await old.close();
    await directory.use(copy);
    logger.info('copied the upstream again', { revision: next.currentRevision });
    return watch;
  }
}

/** The copy on disk, if it fits the flags. */
async function findCopy(options: ReplicaOptions, directory: ReplicaDirectory): Promise<Copy | undefined> {
  const copy = await directory.find(({ keys }) => !options.restarts && keys.isSame(options.keys));
  if (copy === undefined || !options.copiesHistory || savedBase(copy.backend).copiesHistory) return copy;
  // Only the same cluster may replace it.
  options.upstream.expect(copy.origin.clusterId);
  await copy.backend.close();
  return undefined;
}

/** The metadata with which the replica describes itself to the upstream. Metadata is plain ASCII. */
function descriptionOf(id: bigint, { attributes }: ReplicaOptions): string {
  const versions = { version: SERVER_VERSION, release: WATCHRAFT_VERSION };
  return JSON.stringify({ id: id.toString(16), ...versions, ...attributes }).replace(/[^ -~]/g, '?');
}

/** Whether auth was enabled at the upstream when the copy was last used; undefined if unknown. */
function wasAuthEnabled({ backend }: CopiedState): boolean | undefined {
  const state = backend.getState(AUTH_STATE);
  return state === undefined ? undefined : keyOf(state) === 'on';
}
