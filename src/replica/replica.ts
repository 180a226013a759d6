/**
 * A replica: a copy of another cluster's history that is kept up to date, and everything that is needed to serve it. No
 * vote, no log.
 *
 *     upstream --watch--> follower --> store --> watchable store --> clients' watches
 *        ^                                `----------------------> clients' reads
 *        `------ questions, and all other calls ------------------- clients
 */

import { bytesOf, type Clock, keyOf, type Logger, SERVER_VERSION, Status, WATCHRAFT_VERSION } from '../base/index.ts';
import { Compactor, pause } from '../node/index.ts';
import type { LogThrottle } from '../peer/index.ts';
import type { BackendOptions, Disk, Tables } from '../storage/index.ts';
import { WatchableStore } from '../watch/index.ts';
import { CallError } from '../wire/index.ts';
import { UpstreamPermissions } from './auth/permissions.ts';
import { CompactionTracker } from './copy/compaction-tracker.ts';
import type { CopiedKeys } from './copy/copied-keys.ts';
import { CopiedState } from './copy/copied-state.ts';
import { CopyDisk } from './copy/copy-disk.ts';
import { copyState, oldestRevision } from './copy/copy-state.ts';
import { type Copy, ReplicaDirectory } from './copy/directory.ts';
import { Lag } from './copy/lag.ts';
import { Replicator } from './copy/replicator.ts';
import { RevisionWaiters } from './copy/revision-waiters.ts';
import { ReplicaMember } from './replica-member.ts';
import { isAway } from './upstream/link.ts';
import { RevisionRequests } from './upstream/revision-requests.ts';
import { RANGE_METHOD, RESPONSE_MS_MAX, type Upstream } from './upstream/upstream.ts';
import { CompactedUpstreamError } from './upstream/upstream-watch.ts';

/** What the console of the cluster shows about a replica. */
export interface Introduction {
  /** '' for none. */
  readonly name: string;
  /** Where clients reach it. */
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
  readonly introduction: Introduction;
  /** The replica's own id, if its directory has none yet. */
  readonly memberId: bigint;
  /** Ignores the copy on disk. */
  readonly restarts: boolean;
  /** Called when the replica cannot go on. It must be stopped then. */
  readonly fatal: (error: Error) => void;
}

/** The pause between two attempts to copy. */
const COPY_RETRY_MS = 500;
const COMPACTION_BATCH_KEYS = 1000;
const AUTH_STATE = 'auth';

export class Replica {
  readonly member: ReplicaMember;
  readonly state: CopiedState;
  readonly watchable: WatchableStore;
  readonly revisionWaiters: RevisionWaiters;
  readonly lag: Lag;
  readonly questions: RevisionRequests;
  readonly rights: UpstreamPermissions;
  readonly #options: ReplicaOptions;
  readonly #directory: ReplicaDirectory;
  readonly #follower: Replicator;
  readonly #compactor: Compactor;
  readonly #compactions: CompactionTracker;
  #following: Promise<void> = Promise.resolve();

  private constructor(options: ReplicaOptions, directory: ReplicaDirectory, state: CopiedState, disk: CopyDisk) {
    const { clock, logger, upstream, fatal } = options;
    const watchable = new WatchableStore(state, clock);
    const revisionWaiters = new RevisionWaiters(clock, RESPONSE_MS_MAX, state.currentRevision);
    const questions = new RevisionRequests(() => upstream.now());
    const lag = new Lag(clock, () => questions.ask(), revisionWaiters);
    const parts = { ...options, state, watchable, revisionWaiters, questions, lag };
    this.#options = options;
    this.#directory = directory;
    this.state = state;
    this.watchable = watchable;
    this.revisionWaiters = revisionWaiters;
    this.lag = lag;
    this.questions = questions;
    this.rights = new UpstreamPermissions(
      {
        clock,
        ask: (question, metadata) => upstream.askAs(metadata, RANGE_METHOD, question),
        wasOn: wasAuthOn(state),
        turned: () => this.#rememberAuth(),
      },
      upstream.identity.nobody,
    );
    this.member = new ReplicaMember({ ...parts, disk, rights: this.rights, clusterId: upstream.clusterId });
    this.#follower = new Replicator({
      ...parts,
      introduction: introductionText(this.member.memberId, options.introduction),
      heard: (header) => lag.heard(header),
      copyAgain: () => this.#copyAgain(),
    });
    this.#compactor = new Compactor({
      clock,
      batchKeysMax: COMPACTION_BATCH_KEYS,
      pauseMs: 0,
      commit: () => this.#follower.commit(),
      stepped: () => undefined,
      finished: (revision) => logger.debug('finished a compaction', { revision }),
      failed: fatal,
    });
    this.#compactions = new CompactionTracker({
      ...options,
      compactRevision: () => state.compactRevision,
      compacted: (revision) => this.#compact(revision),
    });
  }

  /**
   * Resolves when there is a copy. With a copy on disk that needs no upstream; without one it waits for the upstream.
   * Rejects with DataDirectoryError, or with an Error if the upstream refuses to be read.
   */
  static async start(options: ReplicaOptions): Promise<Replica> {
    const { upstream, clock, logger } = options;
    const disk = new CopyDisk(options.path, logger);
    const backend = { ...options.backend, onSpaceChange: (isFull: boolean) => disk.changed(isFull) };
    const directory = await ReplicaDirectory.open({ ...options, backend });
    const found = await directory.find(({ keys }) => !options.restarts && keys.isSame(options.keys));
    if (found !== undefined) upstream.expect(found.origin.clusterId);
    const copy = found ?? (await firstCopy(options, directory));
    await directory.use(copy);
    const state = await CopiedState.load(copy.backend, clock, logger);
    const { currentRevision, compactRevision } = state;
    logger.info('opened the copy', { revision: currentRevision, 'compact-revision': compactRevision });
    const replica = new Replica({ ...options, memberId: copy.origin.memberId }, directory, state, disk);
    replica.#run();
    // No client is served before it is known whether auth is on. A copy from the disk remembers it.
    const looked = replica.rights.start();
    if (wasAuthOn(state) === undefined) await looked;
    return replica;
  }

  /** The keys that are copied. */
  get keys(): CopiedKeys {
    return this.#options.keys;
  }

  get introduction(): Introduction {
    return this.#options.introduction;
  }

  get isFollowing(): boolean {
    return this.#follower.isFollowing;
  }

  /** Resolves when the copy is compacted as the upstream is now, or when the upstream cannot be asked. */
  compactAsUpstream(): Promise<void> {
    return this.#compactions.look();
  }

  async stop(): Promise<void> {
    this.#compactions.stop();
    this.#compactor.stop();
    this.lag.stop();
    this.rights.stop();
    this.#follower.stop();
    this.#options.upstream.link.close();
    await this.#following;
    this.revisionWaiters.stop();
    this.member.stop();
    this.watchable.stop();
    await this.state.backend.close();
  }

  #run(): void {
    this.watchable.start();
    this.lag.start();
    this.#compactions.start();
    const pending = this.state.store.pendingCompaction();
    if (pending !== undefined) void this.#compactor.run(pending);
    this.#following = this.#follower.run().catch((error: Error) => this.#options.fatal(error));
  }

  /** Saves whether auth is on. After a restart that counts until the upstream can be asked. */
  async #rememberAuth(): Promise<void> {
    const { backend } = this.state;
    backend.putState(AUTH_STATE, bytesOf(this.rights.isOn ? 'on' : 'off'));
    this.#follower.commit();
    // A full disk gets it when there is room again. The backend reports any other failure.
    await backend.checkpoint().catch(() => undefined);
  }

  #compact(revision: number): void {
    const { store } = this.state;
    if (revision <= Math.max(store.compactRevision, 0) || revision > store.currentRevision) return;
    void this.#compactor.run(store.compact(revision));
  }

  /** Replaces the copy. Watchers that still need compacted revisions are cancelled. */
  async #copyAgain(): Promise<void> {
    const { clock, logger } = this.#options;
    const copy = await makeCopy(this.#options, this.#directory);
    const next = await CopiedState.load(copy.backend, clock);
    this.#compactor.abandon();
    const old = this.state.replace(next);
    const remembered = this.#rememberAuth();
    this.watchable.restore();
    this.revisionWaiters.arrived(next.currentRevision);
    await remembered;
    await old.close();
    await this.#directory.use(copy);
    logger.info('copied the upstream anew', { revision: next.currentRevision });
  }
}

/** Metadata of a call is plain ASCII. */
function introductionText(id: bigint, introduction: Introduction): string {
  const text = JSON.stringify({
    id: id.toString(16),
    version: SERVER_VERSION,
    release: WATCHRAFT_VERSION,
    ...introduction,
  });
  return text.replace(/[^ -~]/g, '?');
}

/** Whether auth was on at the upstream when the copy was last used; undefined if unknown. */
function wasAuthOn({ backend }: CopiedState): boolean | undefined {
  const state = backend.getState(AUTH_STATE);
  return state === undefined ? undefined : keyOf(state) === 'on';
}

/** Makes the first copy. Waits until the upstream can be reached. */
async function firstCopy(options: ReplicaOptions, directory: ReplicaDirectory): Promise<Copy> {
  for (;;) {
    try {
      return await makeCopy(options, directory, true);
    } catch (error) {
      if (error instanceof CallError && !isAway(error)) {
        const isDenied = error.status.code === Status.permissionDenied;
        const why = isDenied ? `${error.message}. Its user must be allowed to read all keys` : error.message;
        throw new Error(`the upstream does not let the replica copy it: ${why}`, { cause: error });
      }
      if (!(error instanceof CompactedUpstreamError || error instanceof CallError)) throw error;
      options.logger.warn('could not copy the upstream; trying again', { error });
      await pause(options.clock, COPY_RETRY_MS);
    }
  }
}

/** `isFirst`: copies that are there are of no use. They stay until the upstream has answered. */
async function makeCopy(options: ReplicaOptions, directory: ReplicaDirectory, isFirst = false): Promise<Copy> {
  const { upstream, logger, keys, memberId } = options;
  const connection = await upstream.link.connected();
  const source = { ...options, connection };
  const revision = await oldestRevision(source);
  if (isFirst) await directory.clear();
  logger.info('copying the upstream', { endpoint: upstream.link.endpoint, revision });
  const origin = { clusterId: upstream.clusterId, keys, memberId };
  return await directory.make(origin, (backend) => copyState(source, revision, backend));
}
