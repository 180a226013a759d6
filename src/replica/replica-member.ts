/** The replica as the read services and the probes see it. */

import type { Clock } from '../base/index.ts';
import type { RangeOperation, RangeResult } from '../mvcc/index.ts';
import { type HashAt, type MemberStatus, Reader, type Reads, type StoreReader } from '../node/index.ts';
import type { WatchableStore } from '../watch/index.ts';
import type { UpstreamPermissions } from './auth/permissions.ts';
import type { CopiedState } from './copy/copied-state.ts';
import type { CopyDisk } from './copy/directory.ts';
import type { Lag } from './copy/lag.ts';
import type { UpstreamLeader } from './upstream/leader.ts';
import type { Upstream } from './upstream/upstream.ts';

export interface ReplicaMemberOptions {
  readonly memberId: bigint;
  readonly clock: Clock;
  readonly responseBytesMax: number;
  readonly state: CopiedState;
  readonly watchable: WatchableStore;
  readonly lag: Lag;
  readonly upstream: Pick<Upstream, 'clusterId' | 'link'>;
  readonly upstreamLeader: UpstreamLeader;
  readonly copyDisk: CopyDisk;
  readonly permissions: UpstreamPermissions;
  /** Resolves when the copy has the revision. */
  readonly reached: (revision: number) => Promise<void>;
  readonly isFollowing: () => boolean;
}

export class ReplicaMember implements StoreReader {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly isLearner = false;
  readonly auth: { readonly enabled: boolean };
  readonly watchable: WatchableStore;
  readonly #options: ReplicaMemberOptions;
  readonly #reader: Reader;

  constructor(options: ReplicaMemberOptions) {
    this.#options = options;
    this.clusterId = options.upstream.clusterId;
    this.memberId = options.memberId;
    this.auth = options.permissions;
    this.watchable = options.watchable;
    this.#reader = new Reader({ ...options, log: options.lag, applier: options, observe: () => undefined });
  }

  get revision(): number {
    return this.#options.state.currentRevision;
  }

  get term(): number {
    return this.#options.lag.term;
  }

  /** Checks for /readyz, besides those of a member. */
  readonly readiness: ReadonlyMap<string, () => Promise<void>> = new Map([
    [
      'upstream',
      async () => {
        const problem = this.#lagText() ?? this.#otherProblem();
        if (problem !== undefined) throw new Error(problem);
      },
    ],
  ]);

  /** A current copy proves that the upstream has a leader. If its id is unknown, the cluster's id stands for it. */
  get leader(): bigint {
    const { lag, upstreamLeader } = this.#options;
    return lag.isCurrent ? upstreamLeader.id || this.clusterId : 0n;
  }

  readIndex(): Promise<void> {
    return this.#reader.readIndex();
  }

  range(operation: RangeOperation): Promise<RangeResult> {
    return this.#reader.range(operation);
  }

  get reads(): Reads {
    return this.#reader;
  }

  hashKv(revision: number): Promise<HashAt> {
    return this.#reader.hashKv(revision);
  }

  status(): MemberStatus {
    const { state, lag, copyDisk } = this.#options;
    const { backend, currentRevision } = state;
    return {
      leader: this.leader,
      term: this.term,
      committedIndex: Math.max(lag.upstreamRevision, currentRevision),
      appliedIndex: currentRevision,
      sizeBytes: backend.sizeBytes(),
      sizeInUseBytes: backend.sizeInUseBytes(),
      quotaBytes: 0,
      isLearner: false,
      alarms: [],
      disks: [copyDisk.status],
      behind: this.#lagText(),
    };
  }

  async defragment(): Promise<void> {
    await this.#options.state.backend.defragment();
  }

  /** The number of reads in flight. */
  get openReads(): number {
    return this.#reader.open;
  }

  stop(): void {
    this.#reader.stop();
  }

  #lagText(): string | undefined {
    const { lag, state, upstream } = this.#options;
    if (lag.isCurrent) return undefined;
    const revisions = Math.max(0, lag.upstreamRevision - state.currentRevision);
    const behind = `replica: ${revisions} revisions and ${lag.milliseconds} ms behind the upstream, as far as is known`;
    const problem = upstream.link.problem ?? lag.problem;
    return problem === undefined ? behind : `${behind}. ${problem}`;
  }

  /** What keeps a replica from serving although its copy is current. */
  #otherProblem(): string | undefined {
    const { isFollowing, permissions } = this.#options;
    if (!isFollowing()) return 'replica: it has no watch at the upstream';
    return permissions.problem && `replica: calls on behalf of clients fail at the upstream: ${permissions.problem}`;
  }
}
