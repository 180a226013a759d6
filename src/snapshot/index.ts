/**
 * The applied state as bytes, in two formats. Both are written from storage's record source and read into its record
 * sink.
 *
 *     peer/    between members: the rows of the store. Also the backups of 0.1.0
 *     etcd/    backups: a bbolt database, as `etcdctl snapshot save` writes it
 *
 * snapshot-file.ts opens a saved file of either format.
 */

export { KEY_BYTES_MAX as BOLT_KEY_BYTES_MAX } from './etcd/bolt-page.ts';
export { BoltCorruptError, BoltReader, type BoltRow, type BoltSource } from './etcd/bolt-reader.ts';
export { BoltWriter } from './etcd/bolt-writer.ts';
export * from './etcd/etcd-buckets.ts';
export { type SavedSnapshot, saveForEtcd } from './etcd/etcd-export.ts';
export { EtcdImport, RESTORED_POSITION } from './etcd/etcd-import.ts';
export { summarizeEtcd } from './etcd/etcd-summary.ts';
export { fromPeerSnapshot, summarizePeerSnapshot } from './peer/peer-reader.ts';
export { encodePeerSnapshot } from './peer/peer-writer.ts';
export { boltSourceOf, type SnapshotFile, unnamedFile, withSnapshotFile } from './snapshot-file.ts';
