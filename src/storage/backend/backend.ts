/**
 * The applied state of one member on disk: the store's records, the applied index, and the small state of the machine.
 *
 * It is written without sync, in batches. Each batch holds the state after some entry of the log. A crash may lose the
 * newest batches, never half of one, and the entries are applied again from the log. checkpoint() returns which entries
 * are no longer needed for that.
 */

import type { Bytes, Clock, Failpoints } from '../../base/index.ts';
import type { Backend, StoreMark } from '../../mvcc/index.ts';
import type { BackendCorruptError } from './backend-error.ts';
import type { AppliedPosition, Item, RecordPosition } from './record-source.ts';
import type { RecordTotals } from './record-totals.ts';
import type { StateSnapshot } from './state-snapshot.ts';

export * from './backend-error.ts';
export type * from './record-source.ts';

export interface DurableBackend extends Backend {
  /** The mark in the table when it was opened. */
  readonly mark: StoreMark;
  readonly applied: AppliedPosition;
  /** The totals of all records. `changes` counts from when it was opened. */
  readonly totals: Pick<RecordTotals, 'count' | 'hashSum' | 'changes'>;

  /**
   * Puts small state under a name, such as the alarms or the members. It is part of the batch, like the records. Copies
   * `value`.
   */
  putState(name: string, value: Bytes): void;
  /** The value put last, whether it has been written yet or not; undefined if there is none. Must not be changed. */
  getState(name: string): Bytes | undefined;

  /**
   * Puts a note about this copy of the store. It is not part of the state, and not in snapshots. It is written in the
   * background, together with what was committed before.
   */
  putNote(name: string, value: Bytes): void;
  /** The note as last written; undefined if there is none, or if it is corrupt. */
  getNote(name: string): Bytes | undefined;

  /**
   * Puts one of possibly very many things of a kind, such as leases. Each is a row of its own, and is read at the start
   * only. Names consist of visible ASCII characters without '/'.
   */
  putItem(kind: string, name: string, value: Bytes): void;
  deleteItem(kind: string, name: string): void;
  /**
   * All items of a kind as found when it was opened, in order of their names, in chunks. Throws BackendCorruptError.
   */
  items(kind: string): AsyncIterable<readonly Item[]>;

  /**
   * Ends the batch: everything put or deleted since the last commit is the state after entry `applied`. It is written
   * in the background.
   */
  commit(applied: AppliedPosition): void;
  /** A promise to wait for before more is applied, if too much is not written yet. */
  pressure(): Promise<void> | undefined;
  /**
   * To be called before an entry that is applied in steps. What is committed already can be written before the entry
   * ends, and even if it never does.
   */
  apart(): void;

  /**
   * Makes everything committed so far durable, and resolves with the entry up to which it is. Rejects while the disk is
   * full.
   */
  checkpoint(): Promise<AppliedPosition>;

  /**
   * The whole state as of the last commit or a later one, for a client or a peer. Writes continue, but no record is
   * deleted until it is closed. Closing the backend closes it. Rejects with SnapshotRejectedError if SNAPSHOTS_OPEN_MAX
   * are open, and with BackendFailedError if a commit cannot be written, also because the disk is full.
   */
  snapshot(): Promise<StateSnapshot>;
  /** The same for the member's own reads: without states and items, without a limit, and not reported to onSnapshot. */
  records(): Promise<StateSnapshot>;

  /** The KeyValues in this snapshot, which is still open, have exactly this size. It spares later backups a scan. */
  measured(snapshot: StateSnapshot, keyValueBytes: number): void;

  /** Deletes rows of records that were deleted before and have come back (table-lock.ts). The totals do not change. */
  deleteStrays(records: readonly RecordPosition[]): Promise<void>;
  /** A reader of a snapshot has found corruption. The backend fails as if it had found it itself. */
  reportCorruption(error: BackendCorruptError): void;

  /**
   * Returns the space of deleted records to the file system. Reads and writes continue meanwhile. Rejects while the
   * disk is full, and when the backend is closed.
   */
  defragment(): Promise<void>;

  /** Bytes on disk, with the deleted records that LevelDB has not dropped yet. As of some batches ago. */
  sizeBytes(): number;
  /**
   * An estimate of how much of sizeBytes() defragmenting would give back. It may be less, because LevelDB drops some by
   * itself.
   */
  reclaimableBytes(): number;
  /**
   * The estimated size of the records and the summary. A record that is not in the cache when it is deleted counts as
   * an average one. Never more than sizeBytes(), because clients subtract the two to see what defragmenting would give
   * back.
   */
  sizeInUseBytes(): number;

  /** Writes what was committed and closes. What was not committed is dropped. */
  close(): Promise<void>;
}

export interface BackendOptions {
  /**
   * Called once, when a batch could not be written or a record is corrupt. The member must stop; every later call
   * fails.
   */
  readonly onFailure: (error: Error) => void;
  /** Called when the disk has no space for a batch, and when the batch was written after all. */
  readonly onSpaceChange?: (isFull: boolean) => void;
  /** Called with how long each batch took to write. */
  readonly onCommit?: (seconds: number) => void;
  /** Called with how long each snapshot was open. */
  readonly onSnapshot?: (seconds: number) => void;
  /** Called with how long the sync of each snapshot that was received took. */
  readonly onStagedSync?: (seconds: number) => void;
  /** How much the cache of encoded records may hold. */
  readonly cacheBytes?: number;
  readonly failpoints?: Failpoints | undefined;
  /** For the time between batches, and between attempts to write to a full disk. */
  readonly clock: Clock;
  /**
   * Commits are collected until this long after the last batch. 0: each is written at once. Default:
   * BATCH_INTERVAL_MS.
   */
  readonly batchIntervalMs?: number;
}
