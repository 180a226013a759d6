/**
 * What the backend needs of a database: a table of text keys and bytes, in order of the keys, written in atomic
 * batches. LevelDatabase implements it with LevelDB; tests have one in memory.
 */

import type { Bytes } from '../../base/index.ts';
import type { BoltPosition } from '../../codec/index.ts';
import type { LeafRecords } from '../leaf-records.ts';

export type Row = readonly [key: string, value: Bytes];

/** Writes that become visible together, or not at all. */
export interface TableBatch {
  /** The value must not be changed afterwards. */
  put(key: string, value: Bytes): void;
  delete(key: string): void;
  /**
   * Resolves when the batch can be read. One batch at a time. To be called once, or again after a failure and reopen().
   */
  write(): Promise<void>;
}

/** A table as it was at one moment. */
export interface TableView {
  /** The value at that moment. The bytes are the caller's. Throws BackendCorruptError. */
  get(key: string): Bytes | undefined;
  /** The rows with from <= key < to, in chunks, as they were at that moment. */
  scan(from: string, to: string): AsyncIterable<readonly Row[]>;
  /** Frees the view. A running scan fails. */
  close(): Promise<void>;
}

/** A copy of a table's files, which takes no room of its own. */
export interface TableFiles {
  /** The directory of the copy. */
  readonly path: string;
  remove(): Promise<void>;
}

export interface OrderedTable {
  /** The path, for error messages. */
  readonly path: string;
  /** The value after the last written batch. The bytes are the caller's. Throws BackendCorruptError. */
  get(key: string): Bytes | undefined;
  batch(): TableBatch;
  /** The rows with from <= key < to, in chunks, as they were when the scan began. */
  scan(from: string, to: string): AsyncIterable<readonly Row[]>;
  /** The table after the last written batch. It must be closed; closing the table closes it, too. */
  view(): TableView;
  /** The files, with all batches written before, for LevelFiles. Undefined for a table without files. */
  readonly files?: () => Promise<TableFiles>;
  /** Resolves when all batches written before are durable. */
  flush(): Promise<void>;
  /**
   * Frees the disk space of deleted rows with from <= key < to. Reads and writes go on. The next flush reports a
   * failure.
   */
  compact(from: string, to: string): Promise<void>;
  /**
   * Makes the table writable again after a batch or a flush has failed; all others fail until then. The table then has
   * every written batch, and perhaps the failed one. It can be read all the time, but its views end. If this rejects,
   * the table can still be read and reopened.
   */
  reopen(): Promise<void>;
  /** Bytes on disk, as of some batches ago. */
  sizeBytes(): number;
  close(): Promise<void>;
}

/** Where the records of an etcd snapshot are. */
export interface RecordSource {
  /** An open file. */
  readonly fd: number;
  /** The leaf pages of its bucket "key", in order. Can be called once. */
  readonly leaves: () => Iterable<BoltPosition>;
  /** Up to this revision some records are missing. */
  readonly compacted: number;
}

/** Makes a new table of rows in ascending order of their keys. */
export interface TableLoader {
  /**
   * Adds the records of etcd's bucket "key", before any row. Resolves with what was found, part by part. Rejects with
   * SnapshotCorruptError.
   */
  records(source: RecordSource): Promise<readonly LeafRecords[]>;
  /** Adds a row; copies it. */
  row(key: Bytes, value: Bytes): void;
  /** A promise to wait for before more rows, if too much is not written yet. */
  room(): Promise<unknown> | undefined;
}

/** Opens tables by their path: a member's store, and the one that is to replace it. */
export interface Tables {
  /** The names of the tables in a directory. */
  list(directory: string): Promise<readonly string[]>;
  /**
   * Opens or creates the table in an existing directory. Rejects with DataDirectoryError (for instance because it is in
   * use) or BackendCorruptError.
   */
  open(path: string): Promise<OrderedTable>;
  /**
   * Creates a table with the rows that `fill` gives, in an existing, empty directory; durable when this resolves. Much
   * faster than batches. Undefined if the tables have no files.
   */
  readonly load?: (path: string, fill: (rows: TableLoader) => Promise<void>) => Promise<void>;
  /** Removes a table that is not open. A crash may leave a part of it. */
  remove(path: string): Promise<void>;
}
