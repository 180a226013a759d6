/**
 * Makes the replica look like a member to the services. It can only read. Calls that need a vote or the log are
 * forwarded to the upstream before they get here; any that do get here are rejected.
 */

import { AuthStore } from '../auth/index.ts';
import { type Clock, RequestError } from '../base/index.ts';
import { Leases } from '../lease/index.ts';
import type { RangeOperation, RangeResult, TxnOperation, TxnResult } from '../mvcc/index.ts';
import {
  AuthTracker,
  type ClusterMember,
  type HashAt,
  type LeaseAccess,
  type Member,
  type MemberStatus,
  type MembershipChanges,
  type Outcome,
  Reader,
  type SavedSnapshot,
} from '../node/index.ts';
import type { WatchableStore } from '../watch/index.ts';
import type { UpstreamPermissions } from './auth/permissions.ts';
import type { CopiedState } from './copy/copied-state.ts';
import type { CopyDisk } from './copy/copy-disk.ts';
import type { Lag } from './copy/lag.ts';
import type { RevisionWaiters } from './copy/revision-waiters.ts';
import type { RevisionRequests } from './upstream/revision-requests.ts';
import type { Upstream } from './upstream/upstream.ts';

export interface ReplicaMemberOptions {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly clock: Clock;
  readonly state: CopiedState;
  readonly watchable: WatchableStore;
  readonly revisionWaiters: RevisionWaiters;
  readonly questions: RevisionRequests;
  readonly lag: Lag;
  readonly upstream: Pick<Upstream, 'leader' | 'link'>;
  readonly disk: CopyDisk;
  readonly rights: UpstreamPermissions;
}

const refused = (): Promise<never> => Promise.reject(new RequestError('notCapable'));

export class ReplicaMember implements Member {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly isLearner = false;
  /** Always off: permissions.ts asks the upstream what a caller may see. */
  readonly auth: AuthStore = new AuthStore({ getState: () => undefined, putState: () => undefined });
  readonly upstreamAuth: Pick<UpstreamPermissions, 'isOn'>;
  readonly authTracker: AuthTracker;
  readonly changes: MembershipChanges = {
    add: refused,
    remove: refused,
    promote: refused,
    update: refused,
    moveLeader: refused,
  };
  readonly leases: LeaseAccess = {
    grant: refused,
    revoke: refused,
    renew: refused,
    timeOf: refused,
    list: refused,
    here: new Leases(),
    keysOf: () => {
      throw new RequestError('notCapable');
    },
  };
  readonly watchable: WatchableStore;
  readonly #options: ReplicaMemberOptions;
  readonly #reader: Reader;

  constructor(options: ReplicaMemberOptions) {
    const { clock, questions, lag } = options;
    this.upstreamAuth = options.rights;
    this.#options = options;
    this.clusterId = options.clusterId;
    this.memberId = options.memberId;
    this.watchable = options.watchable;
    this.authTracker = new AuthTracker(clock, 0, () => this.auth);
    const readIndex = async (): Promise<number> => {
      const header = await questions.ask();
      lag.heard(header);
      return header.revision;
    };
    this.#reader = new Reader({
      clock,
      state: options.state,
      log: { readIndex },
      applier: options.revisionWaiters,
      observe: () => undefined,
    });
  }

  get revision(): number {
    return this.#options.state.currentRevision;
  }

  get term(): number {
    return this.#options.lag.term;
  }

  /** Checks for /readyz. */
  readonly readiness: ReadonlyMap<string, () => Promise<void>> = new Map([
    [
      'upstream',
      async () => {
        const behind = this.#behind();
        if (behind !== undefined) throw new Error(behind);
      },
    ],
  ]);

  /** The upstream's leader, as long as the copy is current. */
  get leader(): bigint {
    const { lag, upstream } = this.#options;
    return lag.isCurrent ? upstream.leader : 0n;
  }

  propose(): Promise<Outcome> {
    return refused();
  }

  readIndex(): Promise<void> {
    return this.#reader.readIndex();
  }

  range(operation: RangeOperation): RangeResult | Promise<RangeResult> {
    return this.#reader.range(operation);
  }

  readTxn(operation: TxnOperation): Promise<TxnResult> {
    return this.#reader.readTxn(operation);
  }

  hashKv(revision: number): Promise<HashAt> {
    return this.#reader.hashKv(revision);
  }

  status(): MemberStatus {
    const { state, lag } = this.#options;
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
      disks: [this.#options.disk.status],
      behind: this.#behind(),
    };
  }

  #behind(): string | undefined {
    const { lag, state, upstream } = this.#options;
    if (lag.isCurrent) return undefined;
    const revisions = Math.max(0, lag.upstreamRevision - state.currentRevision);
    const behind = `replica: ${revisions} revisions and ${lag.milliseconds} ms behind the upstream, as far as is known`;
    const { problem } = upstream.link;
    return problem === undefined ? behind : `${behind}. ${problem}`;
  }

  snapshot(): Promise<SavedSnapshot> {
    return refused();
  }

  async defragment(): Promise<void> {
    await this.#options.state.backend.defragment();
  }

  members(): readonly ClusterMember[] {
    return [];
  }

  /** The number of reads under way. */
  get openReads(): number {
    return this.#reader.open;
  }

  stop(): void {
    this.#reader.stop();
  }
}
