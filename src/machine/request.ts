/** The decoded requests that the state machine applies, one for each log entry. */

import type { AuthRequest } from '../auth/index.ts';
import type { Bytes } from '../base/index.ts';
import type { Checkpoint } from '../lease/index.ts';
import type { DeleteRangeOperation, Operation, PutOperation, TxnOperation } from '../mvcc/index.ts';
import type { AlarmType } from './alarm.ts';
import type { MembershipChange } from './membership.ts';

export interface CompactionRequest {
  readonly kind: 'compaction';
  readonly revision: number;
  /** The caller waits until the old revisions are removed from disk. The machine ignores it. */
  readonly physical: boolean;
}

export interface AlarmRequest {
  readonly kind: 'alarm';
  readonly action: 'get' | 'activate' | 'deactivate';
  readonly memberId: bigint;
  readonly alarm: AlarmType | 'none';
}

/** Members have changed, together with Raft's configuration. */
export interface ConfigurationRequest {
  readonly kind: 'configuration';
  readonly change: MembershipChange;
  /** Raft's encoded configuration from here on. It is kept with the state, for snapshots. */
  readonly configuration: Bytes;
}

/** What a member reports about itself when it starts. */
export interface MemberAttributesRequest {
  readonly kind: 'memberAttributes';
  readonly id: bigint;
  readonly name: string;
  readonly clientUrls: readonly string[];
}

/** New peer URLs of a member. */
export interface MemberUpdateRequest {
  readonly kind: 'memberUpdate';
  readonly id: bigint;
  readonly peerUrls: readonly string[];
}

export interface LeaseGrantRequest {
  readonly kind: 'leaseGrant';
  /** In a client's request, 0n lets the proposer choose one. */
  readonly id: bigint;
  /** Seconds. */
  readonly ttl: number;
}

export interface LeaseRevokeRequest {
  readonly kind: 'leaseRevoke';
  readonly id: bigint;
  /** The index of the entry that granted the lease: a later lease with the same id is kept. Undefined: any lease. */
  readonly grantedAt?: number | undefined;
}

/** The seconds left of some leases when the leader looked. */
export interface LeaseCheckpointRequest {
  readonly kind: 'leaseCheckpoint';
  readonly checkpoints: readonly Checkpoint[];
}

export type MachineRequest =
  | PutOperation
  | DeleteRangeOperation
  | TxnOperation
  | CompactionRequest
  | AlarmRequest
  | ConfigurationRequest
  | MemberAttributesRequest
  | MemberUpdateRequest
  | LeaseGrantRequest
  | LeaseRevokeRequest
  | LeaseCheckpointRequest
  | AuthRequest;

/** The frame of a record, its entry in the index, and so on. */
const PUT_OVERHEAD_BYTES = 256;
const LEASE_BYTES = 64;

/**
 * The bytes that a request would add to the store, by etcd's estimate: key, value and a constant for each put, and the
 * more expensive branch of a transaction. Deletes and reads add nothing, so they pass when space is short.
 *
 * Bytes that `request` would add, 0 for one that adds nothing.
 */
export function costBytes(request: MachineRequest): number {
  if (request.kind === 'put') return costOfPut(request);
  if (request.kind === 'txn') return costOfTxn(request);
  if (request.kind === 'leaseGrant') return LEASE_BYTES;
  return 0;
}

function costOfPut(put: PutOperation): number {
  return put.key.length + put.value.length + PUT_OVERHEAD_BYTES;
}

function costOfTxn(txn: TxnOperation): number {
  return Math.max(costOfBranch(txn.success), costOfBranch(txn.failure));
}

function costOfBranch(operations: readonly Operation[]): number {
  let cost = 0;
  for (const operation of operations) {
    if (operation.kind === 'put') cost += costOfPut(operation);
    else if (operation.kind === 'txn') cost += costOfTxn(operation);
  }
  return cost;
}
