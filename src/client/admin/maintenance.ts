/** The state of a member. */

import type { etcdserverpb } from '../../gen/etcd.js';
import { bigintOf, numberOf } from '../message.ts';
import { withJson } from '../printing.ts';

/** The state of a member. `JSON.stringify` writes its ids as decimal text. */
export interface MemberStatus {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** The revision of the member's store. */
  readonly revision: number;
  /** The term of Raft. */
  readonly term: number;
  /** The version of etcd that the server is compatible with. */
  readonly version: string;
  /** The size of the store on the disk. */
  readonly sizeBytes: number;
  /** The size that the store would have after a defragmentation. */
  readonly sizeInUseBytes: number;
  /** The leader's id; 0n if there is none. */
  readonly leader: bigint;
  /** The index of the last committed entry of the Raft log. */
  readonly committedIndex: number;
  /** The index of the last entry that the store contains. */
  readonly appliedIndex: number;
  readonly isLearner: boolean;
  /** Alarms and other problems. */
  readonly errors: readonly string[];
}

/** The hash of a member's store. */
export interface HashKvResult {
  /** The revision of the member's store. */
  readonly revision: number;
  /** 32 bits, unsigned. */
  readonly hash: number;
  /** The revision of the last compaction; -1 if there was none. */
  readonly compactRevision: number;
}

/** @internal */
export function statusResult(response: etcdserverpb.StatusResponse): MemberStatus {
  return withJson({
    clusterId: bigintOf(response.header?.cluster_id),
    memberId: bigintOf(response.header?.member_id),
    revision: numberOf(response.header?.revision),
    term: numberOf(response.raftTerm),
    version: response.version,
    sizeBytes: numberOf(response.dbSize),
    sizeInUseBytes: numberOf(response.dbSizeInUse),
    leader: bigintOf(response.leader),
    committedIndex: numberOf(response.raftIndex),
    appliedIndex: numberOf(response.raftAppliedIndex),
    isLearner: response.isLearner,
    errors: response.errors,
  });
}

/** @internal */
export function hashKvResult(response: etcdserverpb.HashKVResponse): HashKvResult {
  return {
    revision: numberOf(response.header?.revision),
    hash: response.hash,
    compactRevision: numberOf(response.compact_revision),
  };
}
