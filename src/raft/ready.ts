/**
 * What the owner has to do for the core, and in which order. The owner's loop:
 *
 *     on a message, a tick, a proposal:   raft.step(..) / raft.tick() / raft.propose(..)
 *     then, while raft.flush():           ready = raft.ready()
 *                                         if ready.write: begin writing it, and install its snapshot if it has one;
 *                                                         when it is synced, raft.persisted(write.number)
 *                                         send ready.messages
 *                                         apply ready.committed in order, raft.appliedTo(index)
 *                                         pass on ready.reads and ready.proposals
 *
 * Only writes wait for the disk. They are numbered and done in this order. Any number may be in progress, and the owner
 * may sync several at once and report the last one. The core holds back messages that must not be sent before a write
 * is done (outbox.ts), and returns them in a later Ready. So a leader sends its appends during its own write, and
 * counts itself for the commit only when that write is done (thesis 10.2.1).
 *
 *     leader      propose x -> ready {write 1: x, messages: append x to 2, 3}
 *                 2 and 3 accept -> commit x (a majority without the leader itself: safe)
 *                 persisted(1)   -> ready {committed: x}                 applied only once it is on this disk too
 */

import type { Configuration, MemberId } from './configuration.ts';
import type { Entry, SnapshotMark } from './entry.ts';
import type { LeaderVerdict, Message, RequestId } from './message.ts';
import type { ProgressState } from './progress.ts';

/**
 * What a member must keep durably (thesis figure 3.1). The commit index is only an aid: it saves time after a restart.
 */
export interface HardState {
  readonly term: number;
  /** The member that it voted for in this term. */
  readonly vote: MemberId | undefined;
  readonly commit: number;
}

/** The content of a member's disk at its start. */
export interface Stored {
  readonly hardState: HardState;
  /** Where the log begins: the newest snapshot, or index 0, term 0 and the initial configuration. */
  readonly snapshot: SnapshotMark;
  /** Without gaps, from snapshot.index + 1. */
  readonly entries: readonly Entry[];
}

/**
 * A write to the log on disk. Each must be synced before `persisted`, because something that was promised depends on
 * it. The order within is snapshot, entries, hard state. A crash may tear it anywhere, because nothing was promised
 * yet.
 */
export interface LogWrite {
  readonly number: number;
  /**
   * Replaces the log and the owner's state, which the owner has received already. Both must be durable before the write
   * is reported; then `appliedTo(snapshot.index)`.
   */
  readonly snapshot: SnapshotMark | undefined;
  /** To be appended. If the first index is within the log, they replace everything from there on. */
  readonly entries: readonly Entry[];
  /** Undefined: unchanged. */
  readonly hardState: HardState | undefined;
}

export type RaftRole = 'follower' | 'preCandidate' | 'candidate' | 'leader';

export interface SoftState {
  readonly role: RaftRole;
  readonly term: number;
  readonly leader: MemberId | undefined;
}

/** A read that may be served once `index` is applied. Undefined: rejected; retry. */
export interface ReadOutcome {
  readonly requestId: RequestId;
  readonly index: number | undefined;
}

/**
 * The result of a forwarded proposal. Unknown: the leader has changed or has not responded, and the proposal may be in
 * the log.
 */
export interface ForwardOutcome {
  readonly requestId: RequestId;
  readonly verdict: LeaderVerdict | { readonly kind: 'unknown' };
}

export interface Ready {
  /** Set if role, term or leader have changed. May be handled at any time. */
  readonly softState: SoftState | undefined;

  /** To be written and synced after all earlier writes; then `persisted(write.number)`. */
  readonly write: LogWrite | undefined;

  /**
   * May be sent at once, before the write. Their order matters only for speed. With `installSnapshot` the owner sends
   * the state, and reports the result with `reportSnapshot`. It may send a later state than the named one, up to what
   * it has applied, if it changes `snapshot` in the message accordingly. The receiver steps the message when it has the
   * whole state.
   */
  readonly messages: readonly Message[];

  /** To be applied in order, at the owner's pace. They are on this member's disk already. */
  readonly committed: readonly Entry[];

  readonly reads: readonly ReadOutcome[];

  /** The results of proposals that this member has forwarded. */
  readonly proposals: readonly ForwardOutcome[];
}

/** What a leader knows of a member. */
export interface MemberProgress {
  readonly id: MemberId;
  readonly state: ProgressState;
  readonly match: number;
  readonly next: number;
  /** Heard from since the last check of the quorum. */
  readonly active: boolean;
  readonly inflightMessages: number;
}

/** A member's state, for status requests, metrics and traces. */
export interface RaftStatus {
  readonly id: MemberId;
  readonly role: RaftRole;
  readonly term: number;
  readonly vote: MemberId | undefined;
  readonly leader: MemberId | undefined;
  readonly offset: number;
  readonly applied: number;
  readonly commit: number;
  readonly stable: number;
  readonly lastIndex: number;
  readonly configuration: Configuration;
  /** On the leader: all members including itself, sorted by id. Empty on others. */
  readonly progress: readonly MemberProgress[];
  readonly transferee: MemberId | undefined;
}
