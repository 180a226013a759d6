/**
 * The store's port to its records. `storage` implements it.
 *
 * A record is the result of one operation: the key at one revision, encoded as mvccpb.KeyValue. A tombstone is a
 * KeyValue with only a key. Records are written once and never changed; compaction deletes them.
 *
 * Every call is synchronous, and a read sees all earlier writes, whether or not they are on disk. Writes are collected
 * in a batch that the node closes (`commit` in storage) after a run of applied entries, together with the applied
 * index. So the disk always has the state after some entry of the log.
 */

import type { Bytes } from '../base/index.ts';

/** Numbers about all records, changed in the same batch as the records. */
export interface StoreMark {
  /** Revision of the newest record's transaction; 1 for an empty store. */
  readonly currentRevision: number;
  /** Revisions below it may be gone; -1 before the first compaction. */
  readonly compactRevision: number;
  /**
   * The compact revision up to which everything unreachable has been removed. If it is behind compactRevision, some is
   * left to remove.
   */
  readonly finishedCompactRevision: number;
}

export interface Backend {
  /**
   * The record of operation `sub` of revision `main`, or undefined if there is none. The bytes never change, and may
   * be cached. With `isPassing` the record is one of a scan: it is not cached, and is valid only until the next call.
   */
  getRecord(main: number, sub: number, isPassing?: boolean): Bytes | undefined;
  /** Adds a record. The backend keeps `keyValue`: the caller must not change it afterwards. */
  putRecord(main: number, sub: number, tombstone: boolean, keyValue: Bytes): void;
  /** Whether a long read of the records is in flight. No record may be removed meanwhile. */
  readonly isPinned?: boolean;
  /** Whether so many removals wait for the disk that further ones should wait. */
  readonly isBacklogged?: boolean;
  /** Removes a record, which must be there. */
  deleteRecord(main: number, sub: number): void;
  putStoreMark(mark: StoreMark): void;
}

/** One record, as a scan at the start gives it, in order of (main, sub). */
export interface ScannedRecord {
  readonly main: number;
  readonly sub: number;
  readonly tombstone: boolean;
  readonly keyValue: Bytes;
}
