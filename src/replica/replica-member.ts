/** The replica as the read services and the probes see it. */

import type { Clock } from '../base/index.ts';
import type { RangeOperation, RangeResult } from '../mvcc/index.ts';
import { type HashAt, type MemberStatus, Reader, type Reads, type StoreReader } from '../node/index.ts';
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
  readonly responseBytesMax: number;
  readonly state: CopiedState;
  readonly watchable: WatchableStore;
  readonly revisionWaiters: RevisionWaiters;
  readonly questions: RevisionRequests;
  readonly lag: Lag;
  readonly upstream: Pick<Upstream, 'leader' | 'link'>;
  readonly disk: CopyDisk;
  readonly rights: UpstreamPermissions;
}

export class ReplicaMember implements StoreReader {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly isLearner = false;
  readonly watchable: WatchableStore;
  readonly #options: ReplicaMemberOptions;
  readonly #reader: Reader;

  constructor(options: ReplicaMemberOptions) {
    const { clock, questions, lag } = options;
    this.#options = options;
    this.clusterId = options.clusterId;
    this.memberId = options.memberId;
    this.watchable = options.watchable;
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
      responseBytesMax: options.responseBytesMax,
      observe: () => undefined,
    });
  }

  get auth(): { readonly enabled: boolean } {
    return { enabled: this.#options.rights.isOn };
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

  async defragment(): Promise<void> {
    await this.#options.state.backend.defragment();
  }

  /** The number of reads under way. */
  get openReads(): number {
    return this.#reader.open;
  }

  stop(): void {
    this.#reader.stop();
  }
}
