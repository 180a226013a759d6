/**
 * The messages between members, with the thesis's names (figure 3.1, 4.2.1, 6.4, 9.6, 3.10).
 *
 * Messages may be lost, delayed, reordered and repeated. Only `propose` must not arrive twice, because its entries
 * would be in the log twice. A TCP stream that is not resent after a break satisfies this.
 */

import type { Bytes } from '../base/index.ts';
import type { ConfigurationChange } from './conf-change.ts';
import type { MemberId } from './configuration.ts';
import type { Entry, SnapshotMark } from './entry.ts';
import type { Rejection } from './rejection.ts';

/**
 * Identifies a forwarded proposal or a read until its response arrives. A restarted member begins with other request
 * IDs.
 */
export type RequestId = number;

/**
 * Requests a vote (3.4), or, as a pre-vote, whether it would be given (9.6). The term of a pre-vote is the one to come.
 */
export interface RequestVote {
  readonly kind: 'requestVote' | 'requestPreVote';
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The leader itself wants this election (3.10): the lease of 4.2.3 does not protect it. */
  readonly transfer: boolean;
}

/** A granted pre-vote has the term of its request; a rejection has the voter's own. */
export interface RequestVoteResponse {
  readonly kind: 'requestVoteResponse' | 'requestPreVoteResponse';
  readonly granted: boolean;
}

/** The entries after (prevIndex, prevTerm), possibly none, and the leader's commit index. */
export interface AppendEntries {
  readonly kind: 'appendEntries';
  readonly prevIndex: number;
  readonly prevTerm: number;
  readonly entries: readonly Entry[];
  readonly commit: number;
  /** The message only brings the commit index. It gets a response only if the logs disagree. */
  readonly quiet: boolean;
}

/** The sender's log agrees with the leader's up to `index`, and is on disk up to there. */
export interface AppendEntriesAccepted {
  readonly kind: 'appendEntriesAccepted';
  readonly index: number;
  /** No client of the sender waits for the commit index, so it may come later. The sender's owner sets this. */
  lazyCommit?: boolean;
}

/**
 * The sender does not have the previous entry. The logs may agree at `agreeIndex`, where the sender has `agreeTerm`
 * (Log.agreeingIndex).
 */
export interface AppendEntriesRejected {
  readonly kind: 'appendEntriesRejected';
  readonly prevIndex: number;
  readonly agreeIndex: number;
  readonly agreeTerm: number;
}

/**
 * Keeps followers from calling an election, brings the commit index as far as the follower has the log, and requests a
 * confirmation of `round` (6.4).
 */
export interface Heartbeat {
  readonly kind: 'heartbeat';
  readonly commit: number;
  readonly round: number;
}

export interface HeartbeatResponse {
  readonly kind: 'heartbeatResponse';
  readonly round: number;
}

/** The log has no longer what the member needs (5). The state itself is sent separately; see Ready.messages. */
export interface InstallSnapshot {
  readonly kind: 'installSnapshot';
  readonly snapshot: SnapshotMark;
}

/** Makes the receiver begin an election at once (3.10). */
export interface TimeoutNow {
  readonly kind: 'timeoutNow';
}

export interface TransferLeadership {
  readonly kind: 'transferLeadership';
  readonly target: MemberId;
}

/** The content of an entry that a member requests. */
export type RaftProposal =
  | { readonly kind: 'normal'; readonly data: Bytes }
  | { readonly kind: 'configuration'; readonly change: ConfigurationChange; readonly data: Bytes };

/** Proposals on their way to the leader. */
export interface Propose {
  readonly kind: 'propose';
  readonly requestId: RequestId;
  readonly proposals: readonly RaftProposal[];
}

/** The position of the first proposal, which the others follow, or why all were rejected. */
export type LeaderVerdict =
  | { readonly kind: 'appended'; readonly index: number; readonly term: number }
  | { readonly kind: 'rejected'; readonly reason: Rejection };

export interface ProposeResponse {
  readonly kind: 'proposeResponse';
  readonly requestId: RequestId;
  readonly verdict: LeaderVerdict;
}

/** Requests a read index from the leader (6.4). */
export interface ReadIndex {
  readonly kind: 'readIndex';
  readonly requestId: RequestId;
}

/** Once the receiver has applied `index`, it may serve the read. Undefined: rejected; retry. */
export interface ReadIndexResponse {
  readonly kind: 'readIndexResponse';
  readonly requestId: RequestId;
  readonly index: number | undefined;
}

export type MessageBody =
  | RequestVote
  | RequestVoteResponse
  | AppendEntries
  | AppendEntriesAccepted
  | AppendEntriesRejected
  | Heartbeat
  | HeartbeatResponse
  | InstallSnapshot
  | TimeoutNow
  | TransferLeadership
  | Propose
  | ProposeResponse
  | ReadIndex
  | ReadIndexResponse;

/** From, to, and the sender's term. */
export interface MessageHeader {
  readonly from: MemberId;
  readonly to: MemberId;
  readonly term: number;
}

export type Message = MessageHeader & MessageBody;

/** The message of one kind. */
export type MessageOf<Kind extends MessageBody['kind']> = MessageHeader & Extract<MessageBody, { kind: Kind }>;

/**
 * Turns the body itself into the message, without a copy. Before Node 22, V8 gives each object that is spread and
 * extended a hidden class of its own. That took 7 us a message, and slowed down everything that reads messages.
 */
export function addressed(body: MessageBody, from: MemberId, to: MemberId, term: number): Message {
  const message = body as MessageBody & { -readonly [Field in keyof MessageHeader]: MessageHeader[Field] };
  message.from = from;
  message.to = to;
  message.term = term;
  return message;
}
