/**
 * Everything that a member stores on disk. Start at datadir/data-directory.ts. wal/ has the Raft log. backend/ has the
 * applied state, in LevelDB. Long reads use backend/state-snapshot.ts. backend/record-sink.ts fills a new store.
 */

export * from './backend/backend.ts';
export { BATCH_BYTES_ENOUGH, BATCH_INTERVAL_MS, BATCH_SOON_MS, DISK_FULL_RETRY_MS } from './backend/batch-writer.ts';
export * from './backend/level-database.ts';
export { sharedScanner } from './backend/level-share.ts';
export type { OrderedTable, TableShare, Tables } from './backend/ordered-table.ts';
export { RecordBackend } from './backend/record-backend.ts';
export {
  BACKEND_FORMAT,
  decodeChecked,
  decodeRecord,
  decodeSummary,
  encodeChecked,
  encodeSummary,
  RECORD_HEAD_BYTES,
  STATE_KEYS_FROM,
  type Summary,
  stateKey,
  writeRecordValue,
} from './backend/record-encoding.ts';
export { recordHash, recordKey } from './backend/record-key.ts';
export * from './backend/record-sink.ts';
export * from './backend/record-totals.ts';
export { SNAPSHOTS_OPEN_MAX, type SnapshotContents, StateSnapshot } from './backend/state-snapshot.ts';
export { claimDirectory, upgradeFormat, writable } from './datadir/claim-directory.ts';
export * from './datadir/data-directory.ts';
export type { IndexFile } from './datadir/index-file.ts';
export { replaceStore } from './datadir/replace-store.ts';
export { SNAPSHOTS_STAGED_MAX, type StagedSnapshot } from './datadir/store-directory.ts';
export * from './disk/disk.ts';
export * from './disk/node-disk.ts';
export * from './wal/wal.ts';
export * from './wal/wal-error.ts';
export { hasWal } from './wal/wal-reader.ts';
