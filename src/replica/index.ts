/** A copy of another cluster without a vote. Start at replica.ts; copy/replicator.ts keeps the copy up to date. */

export { replicaConsoleCalls } from './console-calls.ts';
export { CopiedKeys } from './copy/copied-keys.ts';
export { copyForEtcd } from './copy/copy-for-etcd.ts';
export { OtherHistoryError } from './copy/history-check.ts';
export * from './replica.ts';
export * from './replica-methods.ts';
export type { UpstreamConnection } from './upstream/connection.ts';
export type { Problem } from './upstream/link.ts';
export type { UpstreamUser } from './upstream/login.ts';
export { isStaleToken, Upstream } from './upstream/upstream.ts';
export { CompactedUpstreamError, UpstreamWatch } from './upstream/upstream-watch.ts';
