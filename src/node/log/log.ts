/**
 * The replicated log as the node sees it. It separates consensus from the state machine.
 *
 *     proposer --propose--> log --committed--> applier --applied--> log
 *     reader   --readIndex-> log
 *
 * RaftLog implements it, for clusters of any size.
 */

import type { Bytes, RequestError } from '../../base/index.ts';
import type { OutgoingSnapshot } from '../../peer/index.ts';
import type { Entry, MemberId, Position, SnapshotMark, SoftState } from '../../raft/index.ts';

/** A snapshot of the state after an entry. */
export interface TakenSnapshot extends OutgoingSnapshot {
  readonly position: Position;
}

export interface LogOwner {
  /** These entries are committed and on this member's disk. Called in order, each entry once. */
  committed(entries: readonly Entry[]): void;
  /** These entries are in the log and on their way to the disk. Some may still be replaced. */
  logged(entries: readonly Entry[]): void;
  /** The whole state after some applied entry, for a member that needs entries that the log has dropped. */
  takeSnapshot(): Promise<TakenSnapshot>;
  /** Raft has accepted a snapshot: install it, durably. */
  installSnapshot(mark: SnapshotMark): Promise<void>;
  snapshotNotSent(to: MemberId, error: Error): void;
  /** Whether a client of this member waits for entries to be committed. If not, it allows a lazy commit. */
  readonly awaitsCommits: boolean;
  /** Role, term or leader have changed. */
  leadershipChanged(state: SoftState): void;
  /** The content of this member's disk is unknown: the member must stop. */
  failed(error: Error): void;
}

/** The caller of a proposal, as the log sees it. */
export interface Proposed {
  /** False once the outcome is known or nobody waits for it. The proposal is then dropped if it is in no log yet. */
  readonly isAwaited: boolean;
  failed(error: RequestError): void;
}

export interface ReplicatedLog {
  readonly term: number;
  /** 0n while there is none. */
  readonly leader: bigint;
  readonly isLeader: boolean;
  readonly committedIndex: number;
  /**
   * Appends one entry with this data, once. Fails with a definite error if the entry is not and never will be in the
   * log, with an indefinite one if that cannot be known. Otherwise the entry is among the committed ones later.
   */
  propose(data: Bytes, proposed: Proposed): void;
  /** Like propose, but only if this member leads in this term. Otherwise fails definitely, with notLeader. */
  proposeAsLeader(term: number, data: Bytes, proposed: Proposed): void;
  /**
   * Resolves to an index. Once this member has applied it, reads see everything that was acknowledged before the call.
   * Rejects with RequestError.
   */
  readIndex(): Promise<number>;
  /** The entry of this index and term and all before it are applied, and their proposers have their outcomes. */
  applied(index: number, term: number): void;
  /** The store has everything up to here on disk: the log may drop it. */
  release(stored: Position): Promise<void>;
  close(): Promise<void>;
}
