/**
 * What the parts of the store share: the index in memory, the records behind the backend, and the revisions where
 * history begins and ends.
 */

import { type Bytes, InvariantError, type Key, RequestError } from '../base/index.ts';
import type { Backend } from './backend.ts';
import { KeyIndex } from './key-index.ts';
import { OperationCounts } from './operation-counts.ts';
import { Pins } from './pins.ts';
import type { KeyRevision } from './revision-numbers.ts';
import { BYTES_PER_KEY, KEYS_PER_STEP } from './steps.ts';

/**
 * The store's port to the leases: which key is attached to which lease. `lease` implements it. It is notified of every
 * put and delete, and at the start of what the records say.
 */
export interface LeaseBook {
  /** Whether a lease of this id is granted and not revoked. */
  exists(id: bigint): boolean;
  /** Attaches the key to this lease, and to no other; 0n for none. */
  attach(key: Key, lease: bigint): void;
  /** The key was deleted. */
  detach(key: Key): void;
  /** All keys that are attached to a lease. */
  leased?(): Iterable<readonly [key: Key, lease: bigint]>;
  /** About the memory that leases and their keys take, and the part of it that is in V8's heap. */
  readonly bytes?: number;
  readonly heapBytes?: number;
}

/** Memory that grows with the data, bytes. */
export interface MemoryUse {
  readonly bytes: number;
  /** The part of it that is in V8's heap. */
  readonly heapBytes: number;
}

/** Numbers since the start of the process, for the metrics. */
export interface StoreCounters {
  /** Operations, also those in transactions. */
  puts: number;
  deletes: number;
  ranges: number;
  /** Transactions of more than one operation. */
  txns: number;
  /** Bytes of keys and values put. */
  putBytes: number;
  /** Records that compactions removed. */
  removedRecords: number;
}

export class StoreState {
  readonly backend: Backend;
  readonly leases: LeaseBook;
  readonly index: KeyIndex = new KeyIndex();
  /** Without the revisions that compaction has removed. */
  readonly operationCounts: OperationCounts = new OperationCounts();
  readonly pins: Pins = new Pins();
  readonly counters: StoreCounters = { puts: 0, deletes: 0, ranges: 0, txns: 0, putBytes: 0, removedRecords: 0 };
  currentRevision = 1;
  compactRevision = -1;
  finishedCompactRevision = -1;
  /** A write transaction is open. */
  writing = false;
  /** The index was saved during a compaction, so records of some of its revisions may be gone. */
  mayLackRecords = false;
  /** There may be revisions without records: they changed nothing that this copy of another store holds. */
  readonly isSparse: boolean;

  constructor(backend: Backend, leases: LeaseBook, isSparse: boolean) {
    this.backend = backend;
    this.leases = leases;
    this.isSparse = isSparse;
  }

  /** The record of a revision that the index has. `isPassing` as in Backend.getRecord. */
  record({ main, sub }: Pick<KeyRevision, 'main' | 'sub'>, isPassing = false): Bytes {
    const record = this.backend.getRecord(main, sub, isPassing);
    if (record === undefined) throw new InvariantError(`missing: the record of revision ${main}.${sub}`);
    return record;
  }

  /** Writes the revisions where history begins and ends, in the batch that changed them. */
  putMark(): void {
    const { currentRevision, compactRevision, finishedCompactRevision } = this;
    this.backend.putStoreMark({ currentRevision, compactRevision, finishedCompactRevision });
  }

  /**
   * The revision to read at, if `revision` (0 or less for the newest) was requested and `newest` is the newest that can
   * be seen. Throws RequestError futureRevision, compacted.
   */
  revisionToRead(revision: number, newest: number): number {
    if (revision > newest) throw new RequestError('futureRevision');
    if (revision <= 0) return newest;
    if (revision < this.compactRevision) throw new RequestError('compacted');
    return revision;
  }
}

/** A scan stops filling the cache after so many bytes, and after a record of more than so many. */
const CACHED_SCAN_BYTES_MAX = 1024 * 1024;
const CACHED_RECORD_BYTES_MAX = 2048;

/** Reads many records for one request: measures its steps, and keeps it from flushing the cache. */
export class RecordScan {
  readonly #state: StoreState;
  #bytes = 0;
  #isPassing = false;
  /** Keys that can still be looked at in this step. */
  #left = KEYS_PER_STEP;

  constructor(state: StoreState) {
    this.#state = state;
  }

  /** The bytes are valid until the next read. */
  record(position: Pick<KeyRevision, 'main' | 'sub'>): Bytes {
    const record = this.#state.record(position, this.#isPassing);
    this.#bytes += record.length;
    this.#isPassing = this.#bytes > CACHED_SCAN_BYTES_MAX || record.length > CACHED_RECORD_BYTES_MAX;
    this.#left -= 0.5;
    this.countBytes(record.length);
    return record;
  }

  countBytes(bytes: number): void {
    this.#left -= bytes / BYTES_PER_KEY;
  }

  /** Counts a key that is looked at. True if the step is over instead: the caller yields, and the next one begins. */
  countKey(): boolean {
    if (this.#left-- > 0) return false;
    this.#left = KEYS_PER_STEP;
    return true;
  }
}
