/**
 * What is on the disk. Start at data-directory.ts. `wal*` is Raft's log. `record-*` is the applied state in LevelDB,
 * whose files `level-*` also reads and writes itself, because that is quicker. `snapshot-*` is that state on its way to
 * others.
 */

export * from './backend/backend.ts';
export { BATCH_BYTES_ENOUGH, BATCH_INTERVAL_MS, BATCH_SOON_MS, DISK_FULL_RETRY_MS } from './backend/batch-writer.ts';
export * from './backend/level-database.ts';
export * from './backend/level-databases.ts';
export type { OrderedTable, Tables } from './backend/ordered-table.ts';
export { RecordBackend } from './backend/record-backend.ts';
export { BACKEND_FORMAT } from './backend/record-encoding.ts';
export * from './backend/record-totals.ts';
export { claimDirectory, writable } from './datadir/claim-directory.ts';
export * from './datadir/data-directory.ts';
export type { IndexFile } from './datadir/index-file.ts';
export { type ReplacementSource, replaceStore } from './datadir/replace-store.ts';
export { SNAPSHOTS_STAGED_MAX, type StagedSnapshot } from './datadir/store-directory.ts';
export * from './disk/disk.ts';
export * from './disk/node-disk.ts';
export { crcOfRows, mainOfRow, takeEachRow } from './etcd-rows.ts';
export { STATE_CHUNK_BYTES_MAX } from './snapshot-encoding.ts';
export type { PackedState } from './snapshot-files.ts';
export type { ImportedState, ImportedStates } from './snapshot-rows.ts';
export { type SnapshotSummary, summarize } from './snapshot-summary.ts';
export { FILES_RECORDS_MIN, openStateFiles } from './state-files.ts';
export { SNAPSHOTS_OPEN_MAX } from './table-snapshot.ts';
export * from './wal/wal.ts';
export type { WalCut } from './wal/wal-end.ts';
export * from './wal/wal-error.ts';
export { hasWal } from './wal/wal-reader.ts';
