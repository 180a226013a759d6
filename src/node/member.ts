/** The member as the services see it. */

import type { Author, AuthStore } from '../auth/index.ts';
import { type Bytes, type Clock, type ErrorCode, type KeysInOrder, RequestError } from '../base/index.ts';
import type { InternalKind, LeaseTtl } from '../codec/index.ts';
import type { Leases } from '../lease/index.ts';
import type {
  Alarm,
  AuthResult,
  ClusterMember,
  CompactionStarted,
  LeaseGrantResult,
  MachineRequest,
  MachineResult,
} from '../machine/index.ts';
import type { RangeOperation, RangeResult, RangeView, TxnOperation, TxnResult } from '../mvcc/index.ts';
import type { SavedSnapshot } from '../snapshot/index.ts';
import type { AuthTracker } from './auth/simple-tokens.ts';
import type { DiskStatus } from './quota/disk-space.ts';
import type { ResponseBudget } from './read/response-budget.ts';
import type { RepairStatus } from './repair/repair-journal.ts';

export type { LeaseTtl } from '../codec/index.ts';
export type { Alarm, AlarmResult, ClusterMember, LeaseGrantResult } from '../machine/index.ts';
export type { DiskStatus } from './quota/disk-space.ts';

/** A request for the log: the encoded request message, as it was received or rebuilt. */
export interface Proposal {
  readonly kind: InternalKind;
  readonly request: Bytes;
  /** The caller. Default: NOBODY. */
  readonly by?: Author;
  /**
   * The decoded request, if it was decoded already. It is not decoded again when it is applied here. Must not change.
   */
  readonly decoded?: MachineRequest;
  /** The waiting caller. If it has given up before the request is in a log, the request is dropped. */
  readonly caller?: { readonly cancelled: boolean } | undefined;
  /** Gets the outcome before any later entry is compacted, so that it can retain the views of the result. */
  readonly applied?: ((outcome: Outcome) => void) | undefined;
}

/** The result of applying an entry. */
export type Outcome =
  | {
      readonly ok: true;
      readonly result: Exclude<MachineResult, CompactionStarted | AuthResult> | CompactionResult | AuthOutcome;
    }
  | { readonly ok: false; readonly error: ErrorCode };

type Result = (Outcome & { readonly ok: true })['result'];

/** The result of an entry, which must be of one of these kinds. Throws RequestError if the entry was rejected. */
export function resultOf<Kind extends Result['kind']>(outcome: Outcome, ...kinds: Kind[]): Result & { kind: Kind } {
  if (!outcome.ok) throw new RequestError(outcome.error);
  const { result } = outcome;
  if (!kinds.includes(result.kind as Kind)) throw new Error(`a request came to a result of kind ${result.kind}`);
  return result as Result & { kind: Kind };
}

export interface CompactionResult {
  readonly kind: 'compaction';
  readonly revision: number;
  /** Resolves when the old revisions are removed from the disk. */
  readonly removed: Promise<void>;
}

export interface AuthOutcome extends AuthResult {
  /** The entry's index. */
  readonly index: number;
}

export interface MemoryStatus {
  /** Memory that keys, revisions and leases take. */
  readonly bytes: number;
  /** Writes are rejected above it; 0 for no limit. */
  readonly quotaBytes: number;
  /** The part of it that is in V8's heap, which has a limit of its own. */
  readonly heapBytes: number;
  readonly heapQuotaBytes: number;
  readonly isFull: boolean;
}

export interface MemberStatus {
  readonly leader: bigint;
  readonly term: number;
  readonly committedIndex: number;
  readonly appliedIndex: number;
  readonly sizeBytes: number;
  readonly sizeInUseBytes: number;
  readonly quotaBytes: number;
  /** Undefined for a replica, which has no quota. */
  readonly memory?: MemoryStatus;
  readonly isLearner: boolean;
  readonly alarms: readonly Alarm[];
  readonly disks: readonly DiskStatus[];
  /** Undefined for a replica. */
  readonly repairs?: RepairStatus;
  /** How far a replica is behind its upstream. Undefined for members. */
  readonly behind?: string | undefined;
}

export interface HashAt {
  readonly hash: number;
  readonly compactRevision: number;
  readonly hashRevision: number;
}

/** Changes of membership and of leadership. Each resolves when it is in force, or rejects with a RequestError. */
export interface MembershipAccess {
  add(peerUrls: readonly string[], isLearner: boolean): Promise<ClusterMember>;
  remove(id: bigint): Promise<void>;
  promote(id: bigint): Promise<void>;
  update(id: bigint, peerUrls: readonly string[]): Promise<void>;
  moveLeader(target: bigint): Promise<void>;
}

/** Leases, wherever the leader is. Ids are int64, times are seconds. Each method rejects with a RequestError. */
export interface LeaseAccess {
  /** Chooses an id if it is 0n. The TTL may be longer than requested. */
  grant(id: bigint, ttl: number, by: Author, caller?: Proposal['caller']): Promise<LeaseGrantResult>;
  /** Deletes the lease's keys with it. Resolves to the store's revision after that. */
  revoke(id: bigint, by: Author, caller?: Proposal['caller']): Promise<number>;
  /** Renews each lease. Resolves to the TTLs, 0 for a lease that does not exist. */
  renew(ids: readonly bigint[]): Promise<readonly number[]>;
  timeOf(id: bigint): Promise<LeaseTtl>;
  /** The ids of all leases, as a view: each loop over it sees those of its time. */
  list(): Promise<Iterable<bigint>>;
  /** The keys attached to a lease, as this member has applied them. */
  keysOf(id: bigint): KeysInOrder;
  /** All leases, as this member has applied them. */
  readonly here: Pick<Leases, 'size' | 'exists' | 'after'>;
}

/** What the services need to read a store and to build large responses. */
export interface Reads {
  readonly budget: ResponseBudget;
  readonly clock: Clock;
  /** Throws RequestError futureRevision, compacted. */
  view(operation: RangeOperation): RangeView;
  /**
   * Evaluates a transaction that only reads, at one revision. `use` gets the result before anything else can run, so
   * that it can retain the views. Rejects with RequestError.
   */
  txn<T>(operation: TxnOperation, use: (result: TxnResult) => T | Promise<T>): Promise<T>;
  /** Keeps the views readable, through compactions and a snapshot, until the returned function is called. */
  retain(views: readonly RangeView[]): () => void;
  /** To be called for each range of a client, with its latency. */
  observe(seconds: number, ok: boolean): void;
}

/** What members and replicas have in common: a store that clients can read. Methods reject with a RequestError. */
export interface StoreReader {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** The store's revision and the term, for headers. */
  readonly revision: number;
  readonly term: number;
  /** 0n while none is known. */
  readonly leader: bigint;
  readonly isLearner: boolean;
  /** Resolves when the store holds everything that had been acknowledged before the call. */
  readIndex(): Promise<void>;
  /** Reads a range with a small limit into memory. For a linearizable read, call readIndex first. */
  range(operation: RangeOperation): Promise<RangeResult>;
  /** For the reads of clients, whose results may have any size. */
  readonly reads: Reads;
  hashKv(revision: number): Promise<HashAt>;
  status(): MemberStatus;
  /** Returns the space that compactions have freed to the file system. Reads and writes continue meanwhile. */
  defragment(): Promise<void>;
}

/** A server with a Raft log. Methods reject with a RequestError. */
export interface Member extends StoreReader {
  /** Logs the request, applies it and resolves to its outcome. Rejects definitely if the request was never logged. */
  propose(proposal: Proposal): Promise<Outcome>;
  /** The current state as a file in etcd's format. The caller closes it. */
  snapshot(): Promise<SavedSnapshot>;
  members(): readonly ClusterMember[];
  readonly changes: MembershipAccess;
  readonly leases: LeaseAccess;
  /** Users, roles and permissions as this member has applied them. A snapshot replaces this object. */
  readonly auth: AuthStore;
  readonly authTracker: AuthTracker;
}
