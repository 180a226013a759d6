/**
 * The store of all revisions. Start at store.ts. `key-index` and `revision-chains` are its index in memory;
 * the records themselves are in a backend (backend.ts).
 */

export * from './backend.ts';
export { CompactionJob } from './compaction.ts';
export * from './event.ts';
export { type HashedRecords, HashReading, RecordsHash } from './hash.ts';
export * from './key-value.ts';
export * from './operation.ts';
export { collectRange } from './range.ts';
export { StoreCorruptError } from './restore.ts';
export type { LeaseBook, MemoryUse } from './state.ts';
export { finish, KEYS_PER_STEP, type Steps } from './steps.ts';
export * from './store.ts';
export { mayWrite } from './txn.ts';
export type { Usage, UsageQuery, UsageReport } from './usage.ts';
