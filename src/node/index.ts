/**
 * One member. boot.ts opens its data and creates the node (node.ts). A write goes through propose/proposer.ts,
 * log/raft-log.ts and apply/applier.ts, a read through read/reader.ts.
 */

export { ReplaceableStore, restoreAll } from './apply/replaceable-store.ts';
export { AuthTracker } from './auth/simple-tokens.ts';
export { type BootedNode, type BootOptions, boot, type DiskFailure, type PeerNetwork } from './boot.ts';
export { type EndedLease } from './lease/lease-keeper.ts';
export type { AutoCompactionMode } from './maintenance/auto-compaction.ts';
export { Compactor } from './maintenance/compactor.ts';
export * from './member.ts';
export { addCommand, DataLostError } from './membership/exclusion.ts';
export { type MemberReports, type Reported, reportOf } from './membership/member-reports.ts';
export type { PeerEndpoint } from './membership/peer-endpoint.ts';
export { Node } from './node.ts';
export type { NodeIdentity, NodeObserver, NodeSettings, RepairSettings } from './node-parts.ts';
export { IndexWaiters } from './read/index-waiters.ts';
export { Reader } from './read/reader.ts';
export { ResponseBudget } from './read/response-budget.ts';
export { runWithRejoin, type Start, type Volume } from './repair/rejoin.ts';
export { isAt } from './repair/rejoin-rules.ts';
export { restoreSnapshot } from './restore-directory.ts';
