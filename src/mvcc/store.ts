/**
 * The store: every key at every revision since the last compaction.
 *
 *     put a=1 -> 2    put b=2 -> 3    delete a -> 4        range at 3: a=1, b=2       range now: b=2
 *
 * The index is in memory (key-index.ts): which revisions changed which key. The records with the values are behind the
 * backend. Everything is synchronous. Work that may take long is returned as an object whose `step` does a bounded part
 * of it, or as Steps (steps.ts).
 *
 * The parts:
 *
 *     range.ts      reads                              write-txn.ts  puts and deletes, one revision a transaction
 *     txn.ts        chooses branches and runs them     compare.ts    evaluates comparisons
 *     history.ts    makes the events of a revision     hash.ts       hashes everything at a revision
 *     compaction.ts removes old revisions              restore.ts    builds the index from the records
 *     usage.ts      counts what fills it, by prefix
 */

import { assert, type Bytes, EMPTY_BYTES, type Key, RequestError } from '../base/index.ts';
import type { Backend, StoreMark } from './backend.ts';
import { CompactionJob } from './compaction.ts';
import type { Event, History, PinnedRevision, RevisionEvents } from './event.ts';
import { HashReading } from './hash.ts';
import { eventsOf, operationsOf, pinRevision, previousOf } from './history.ts';
import type { KeyValue } from './key-value.ts';
import type {
  DeleteRangeOperation,
  DeleteRangeResult,
  PutOperation,
  PutResult,
  RangeOperation,
  RangeResult,
  RangeView,
  TxnOperation,
  TxnResult,
} from './operation.ts';
import { collectRange, StoredRange } from './range.ts';
import { isStray, Restoration } from './restore.ts';
import type { KeyRevision } from './revision-numbers.ts';
import { SavedIndexReader, savedBlocks } from './saved-index.ts';
import { type LeaseBook, type MemoryUse, type StoreCounters, StoreState } from './state.ts';
import { finish, KEYS_PER_STEP, type Steps } from './steps.ts';
import { takeRevisionSteps } from './take-revision.ts';
import {
  checkPut,
  executePlan,
  keysLookedAt,
  mayWrite,
  operationsIn,
  planSteps,
  readPlan,
  type TxnPlan,
} from './txn.ts';
import { type UsageQuery, type UsageReport, usageSteps } from './usage.ts';
import { WriteTxn } from './write-txn.ts';

export interface AppliedOperation {
  readonly result: PutResult | DeleteRangeResult | TxnResult;
  /** The events, in order; none if nothing changed. All are of one revision, which is now the current one. */
  readonly events: RevisionEvents;
}

export const BEGINNING_KEY = '\0restored';

export class Store implements History {
  readonly #state: StoreState;
  readonly #restoration: Restoration;

  /**
   * A store whose records are in `backend`. If there are any, the store must be given them first: restore, then
   * restoreDone. A copy of another store (takeSteps) may be sparse: a revision without records changed nothing that
   * this copy holds.
   */
  constructor(backend: Backend, leases: LeaseBook, { isSparse = false }: { readonly isSparse?: boolean } = {}) {
    this.#state = new StoreState(backend, leases, isSparse);
    this.#restoration = new Restoration(this.#state);
  }

  // ---- Starting ----

  /**
   * Takes the next of the backend's records, in order of (main, sub). Its KeyValue is in `bytes`, between `from` and
   * `to`. Throws StoreCorruptError.
   */
  restore(main: number, sub: number, tombstone: boolean, bytes: Bytes, from = 0, to: number = bytes.length): void {
    this.#restoration.add(main, sub, tombstone, bytes, from, to);
  }

  /** To be called after the last record. Throws StoreCorruptError if some are missing. */
  restoreDone(mark: StoreMark): void {
    this.#restoration.done(mark);
  }

  /** Whether a record was removed by a compaction and has come back (restore.ts). */
  isStray(key: Key, main: number, sub: number, finishedCompactRevision: number): boolean {
    return isStray(this.#state.index, key, main, sub, finishedCompactRevision);
  }

  /**
   * The index as blocks, which a reader from `savedIndex` takes back in another process. The store may be written
   * meanwhile.
   */
  saveIndex(blockBytes?: number): Generator<Bytes, void, undefined> {
    return savedBlocks(this.#state, blockBytes);
  }

  /**
   * Starts the store with a saved index. What that has need not go through `restore`. `mark` is the mark of the
   * records.
   */
  savedIndex(mark: StoreMark): SavedIndexReader {
    return new SavedIndexReader(this.#state, mark, this.#restoration);
  }

  // ---- State ----

  /** The newest revision; 1 for an empty store. */
  get currentRevision(): number {
    return this.#state.currentRevision;
  }

  /** Revisions below it cannot be read; -1 before the first compaction. */
  get compactRevision(): number {
    return this.#state.compactRevision;
  }

  /** The compact revision up to which everything unreachable has been removed. */
  get finishedCompactRevision(): number {
    return this.#state.finishedCompactRevision;
  }

  /**
   * Whether the index may have revisions whose records are gone. It can be saved again after the next compaction job
   * has ended.
   */
  get mayLackRecords(): boolean {
    return this.#state.mayLackRecords;
  }

  /** Keys that exist. */
  get keys(): number {
    return this.#state.index.alive;
  }

  /** Memory that the data takes. */
  get memory(): MemoryUse {
    const { index, leases, operationCounts } = this.#state;
    const bytes = Math.round(index.bytes) + operationCounts.bytes + (leases.bytes ?? 0);
    return { bytes, heapBytes: index.heapBytes + (leases.heapBytes ?? 0) };
  }

  get counters(): Readonly<StoreCounters> {
    return this.#state.counters;
  }

  // ---- Reading ----

  /** Reads a small range into memory at once. Throws RequestError futureRevision, compacted. */
  range(operation: RangeOperation): RangeResult {
    return finish(collectRange(this.view(operation)));
  }

  /** The put of a key that is in effect at a revision that is not compacted. It reads no record. */
  keyRevision(key: Key, revision: number): KeyRevision | undefined {
    return this.#state.index.get(key, revision);
  }

  /**
   * A range at the revision that is the newest now, or at the requested one. Throws RequestError
   * futureRevision, compacted.
   */
  view(operation: RangeOperation): RangeView {
    return new StoredRange(this.#state, operation, this.#state.currentRevision);
  }

  /**
   * Carries out a transaction that only reads, at the revision that is the newest now. The store may be written
   * meanwhile. Throws RequestError.
   */
  *readTxnSteps(operation: TxnOperation): Steps<TxnResult> {
    const state = this.#state;
    assert(!mayWrite(operation), 'a transaction that only reads');
    const newest = state.currentRevision;
    const unpin = state.pins.acquire(newest);
    try {
      const plan = yield* planSteps(state, operation, newest);
      if (operationsIn(plan) > 1) state.counters.txns++;
      return readPlan(state, plan, newest);
    } finally {
      unpin();
    }
  }

  /**
   * Finds the records that the hash at `revision` (0 for the newest) covers, in slices. Throws RequestError
   * futureRevision, compacted.
   */
  hashKv(revision: number): HashReading {
    return new HashReading(this.#state, revision);
  }

  /** Counts keys, revisions and bytes by prefix, without reading a record. The store may be written meanwhile. */
  usageSteps(query: UsageQuery): Steps<UsageReport> {
    return usageSteps(this.#state, query);
  }

  // ---- Writing ----

  /** Whether the operation looks at more keys than one step may. */
  isLong(operation: PutOperation | DeleteRangeOperation | TxnOperation): boolean {
    return keysLookedAt(this.#state, operation, KEYS_PER_STEP + 1) > KEYS_PER_STEP;
  }

  /**
   * Carries out a request. Throws RequestError leaseNotFound, keyNotFound, futureRevision, compacted; then nothing has
   * changed.
   */
  apply(operation: PutOperation | DeleteRangeOperation | TxnOperation): AppliedOperation {
    return operation.kind === 'put' ? this.#put(operation) : finish(this.applySteps(operation));
  }

  /**
   * The same in steps. Its changes are visible after the last step. Nothing else may be written before, and it must be
   * carried to its end.
   */
  *applySteps(operation: DeleteRangeOperation | TxnOperation): Steps<AppliedOperation> {
    if (operation.kind === 'deleteRange') {
      const write = this.begin();
      const result = yield* write.deleteRangeSteps(operation);
      return { result, events: write.end() };
    }
    const write = this.begin();
    let plan: TxnPlan;
    try {
      plan = yield* planSteps(this.#state, operation, this.#state.currentRevision);
    } catch (error) {
      write.end();
      throw error;
    }
    const result = yield* executePlan(write, plan);
    return { result, events: write.end() };
  }

  /**
   * Takes over a revision of another store, later than all here. `changes` has the result of each operation, in order;
   * a version of 0 is a delete. Nothing else may be written meanwhile.
   */
  takeSteps(main: number, changes: Iterable<KeyValue>): Steps<RevisionEvents> {
    return takeRevisionSteps(this.#state, main, changes);
  }

  /**
   * Opens a write transaction. It must be ended before the store is used for anything else, and it does not check what
   * it is given.
   */
  begin(): WriteTxn {
    return new WriteTxn(this.#state);
  }

  // ---- History ----

  eventsOf(main: number, from?: number, to?: number): readonly Event[] {
    return eventsOf(this.#state, main, from, to);
  }

  operationsOf(main: number): number {
    return operationsOf(this.#state, main);
  }

  previousOf(event: Event): Bytes | undefined {
    return previousOf(this.#state, event);
  }

  /** For a revision that is read in many steps. Compactions remove nothing until it is released. */
  pin(main: number): PinnedRevision {
    return pinRevision(this.#state, main);
  }

  // ---- Compaction ----

  /**
   * Makes history begin `by` revisions later, for a store that was restored from a copy. Clients may have seen
   * changes after the copy was made, under revisions that would otherwise be used again. Nothing can be read below the
   * new beginning, which is a put and a delete of a key of its own.
   */
  restart(by: number): void {
    assert(by > 0, 'history restarts at a later revision');
    this.#state.currentRevision += by - 1;
    const write = this.begin();
    write.put({
      kind: 'put',
      key: BEGINNING_KEY,
      value: EMPTY_BYTES,
      lease: 0n,
      prevKv: false,
      ignoreValue: false,
      ignoreLease: false,
    });
    write.deleteRange({ kind: 'deleteRange', range: { key: BEGINNING_KEY, end: undefined }, prevKv: false });
    write.end();
    this.compact(this.#state.currentRevision);
  }

  /**
   * Rejects reads below `revision` from then on. The job that is returned removes, in slices, what only they needed.
   * Throws RequestError compacted, futureRevision.
   */
  compact(revision: number): CompactionJob {
    const state = this.#state;
    if (revision <= state.compactRevision) throw new RequestError('compacted');
    if (revision > state.currentRevision) throw new RequestError('futureRevision');
    state.compactRevision = revision;
    state.putMark();
    return new CompactionJob(state, revision);
  }

  /** A job for a removal that has not ended, for instance because of a crash; undefined if there is none. */
  pendingCompaction(): CompactionJob | undefined {
    const { compactRevision, finishedCompactRevision } = this.#state;
    return finishedCompactRevision < compactRevision ? new CompactionJob(this.#state, compactRevision) : undefined;
  }

  #put(operation: PutOperation): AppliedOperation {
    checkPut(this.#state, operation);
    const write = this.begin();
    const result = write.put(operation);
    return { result, events: write.end() };
  }
}
