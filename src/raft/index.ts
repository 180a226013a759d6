/** Consensus. Start at raft.ts. */

export type { ConfigurationChange, MemberChange } from './conf-change.ts';
export type { MemberId } from './configuration.ts';
export { type Configuration, configurationOf, EMPTY_CONFIGURATION, isJoint, membersOf } from './configuration.ts';
export { type Entry, type Position, type SnapshotMark } from './entry.ts';
export { EntriesLostError } from './follower.ts';
export { LIMITS_DEFAULT, type Limits } from './limits.ts';
export {
  addressed,
  type LeaderVerdict,
  type Message,
  type MessageBody,
  type MessageOf,
  type RaftProposal,
  type RequestId,
} from './message.ts';
export type { ProposeResult } from './proposal.ts';
export { majority } from './quorum.ts';
export { bootstrapped, JOINING, Raft } from './raft.ts';
export type * from './ready.ts';
export { REJECTIONS, type Rejection } from './rejection.ts';
export type { TransferResult } from './transfer.ts';
