/**
 * Writes changes to a table in batches, in the background and one batch at a time:
 *
 *     put put commit  put commit | put commit  put commit  put
 *     ~~~~~~~ being written ~~~~   open: written next, once its last change is committed
 *
 * The open batch is written when it is large enough, after a while, or as soon as somebody waits for it. Each batch
 * ends with the summary, so the table always has the state after some commit.
 *
 * An entry that is applied in steps may take seconds, or never end, because the member is stopped. It begins a batch of
 * its own, so that nobody who waits for what was committed before has to wait for it:
 *
 *     put commit  note | apart()  put put put | put put put | put  commit
 *     ~~~ written ~~~~   ~~ old summary ~~~~~   old summary   new summary
 *
 * It may delete millions of keys, so its records are written as they come. They belong to a revision that the summary
 * does not have yet. Readers of the table stop before it, and a start deletes it (table-summary.ts).
 *
 * A full disk. The batch that does not fit is kept, and later changes are collected behind it. Every DISK_FULL_RETRY_MS
 * the table is reopened and the batch written again. Callers that need the disk are rejected meanwhile.
 */

import { type Bytes, equalBytes, type Timer } from '../../base/index.ts';
import { BackendCorruptError, BackendFailedError, type BackendOptions } from './backend.ts';
import type { OrderedTable, TableBatch } from './ordered-table.ts';
import { SUMMARY_KEY } from './record-encoding.ts';
import { RECORD_KEYS_FROM } from './record-key.ts';
import { UNFINISHED_REVISION_KEY } from './table-summary.ts';

/** With more than this unwritten, pressure() makes the applier wait until half of it is written. */
const UNWRITTEN_BYTES_MAX = 16 * 1024 * 1024;
/** The same for large deletes and compactions. Their rows are small, and cost more in V8's heap than on disk. */
const BACKLOG_BYTES_MAX = 2 * 1024 * 1024;
/**
 * A batch is written at this size, or this time after the one before it, which is etcd's default of
 * --backend-batch-interval. After a crash, a tenth of a second is applied again from the log. A batch for each write
 * would cost more than everything else that a write does.
 */
export const BATCH_BYTES_ENOUGH: number = 256 * 1024;
export const BATCH_INTERVAL_MS = 100;
/**
 * The first change after a pause is written this soon: when it has been acknowledged, and mostly before the next one.
 */
export const BATCH_SOON_MS = 10;
/** How often a full disk is tried again. */
export const DISK_FULL_RETRY_MS = 2000;
/** The overhead of a row. */
const ROW_OVERHEAD_BYTES = 64;

export interface BatchWriterOptions
  extends Pick<
    BackendOptions,
    'batchIntervalMs' | 'clock' | 'failpoints' | 'onCommit' | 'onFailure' | 'onSpaceChange'
  > {
  /** Encodes the summary of everything that is committed. */
  readonly summary: () => Bytes;
  /** All batches up to this number are in the table. */
  readonly written: (number: number) => void;
}

/** A caller that waits for the disk. */
interface Waiter {
  readonly isDone: () => boolean;
  /** Rejects while the disk is full, because that may last for hours. */
  readonly failsIfFull: boolean;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

interface ClosedBatch {
  readonly batch: TableBatch;
  readonly number: number;
  readonly summary: Bytes;
  readonly bytes: number;
  readonly deletes: number;
}

export class BatchWriter {
  readonly #table: OrderedTable;
  readonly #options: BatchWriterOptions;
  /** The open batch: its number, its size, whether it has changes, and whether all of them are committed. */
  #batch: TableBatch;
  #number = 1;
  #bytes = 0;
  #isDirty = false;
  #isCommitted = true;
  /** The next change begins a new batch if the open one has anything that is committed. */
  #isApart = false;
  /** Whether the open batch has only uncommitted new records, which can be written before their commit. */
  #addsOnlyRecords = true;
  /** Whether the last closed batch has uncommitted records. */
  #isUnfinished = false;
  /** The summary of the last closed batch. */
  #closedSummary: Bytes | undefined;
  /** Batches that wait until the one before them is written, and the size of all that are closed and not written. */
  readonly #closed: ClosedBatch[] = [];
  #closedBytes = 0;
  /** The deletes in the open batch, and in all that are not written. */
  #deletes = 0;
  #unwrittenDeletes = 0;
  /** The numbers of the batch with the last commit, and of the last written batch. */
  #committedNumber = 0;
  #writtenNumber = 0;
  #isWriting = false;
  /** When the last batch was closed. */
  #closedAt = Number.NEGATIVE_INFINITY;
  /** Runs until the open batch is due. */
  #batchTimer: Timer | undefined;
  #isDue = false;
  #waiters: Waiter[] = [];
  /** The summary in the table. */
  #writtenSummary: Bytes | undefined;
  /** Set while the disk is full. */
  #full: Error | undefined;
  /** Runs until a full disk is tried again. */
  #retry: Timer | undefined;
  #reopening: Promise<void> = Promise.resolve();
  #failure: Error | undefined;
  #isClosed = false;

  constructor(table: OrderedTable, options: BatchWriterOptions) {
    this.#table = table;
    this.#options = options;
    this.#writtenSummary = table.get(SUMMARY_KEY);
    this.#closedSummary = this.#writtenSummary;
    this.#batch = table.batch();
  }

  /** The number of the open batch. */
  get number(): number {
    return this.#number;
  }

  /** Must be called before every change, also of the summary. Throws the failure if there was one. */
  change(): void {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#isApart && this.#isDirty && this.#isCommitted) {
      this.#closed.push(this.#closeBatch());
      this.#writeNext();
    }
    this.#isDirty = true;
    this.#isCommitted = false;
  }

  /** See DurableBackend. */
  apart(): void {
    this.#isApart = true;
  }

  put(key: string, value: Bytes): void {
    this.#addsOnlyRecords &&= key.startsWith(RECORD_KEYS_FROM);
    this.#put(key, value);
  }

  #put(key: string, value: Bytes): void {
    this.#batch.put(key, value);
    this.#bytes += value.length + ROW_OVERHEAD_BYTES;
  }

  delete(key: string): void {
    this.#addsOnlyRecords = false;
    this.#batch.delete(key);
    this.#deletes++;
    this.#unwrittenDeletes++;
    this.#bytes += ROW_OVERHEAD_BYTES;
  }

  /** Everything put or deleted so far is the state after an entry: the open batch may be written. */
  commit(): void {
    this.#isApart = false;
    this.#addsOnlyRecords = false;
    this.#committed();
  }

  #committed(): void {
    this.#isCommitted = true;
    this.#committedNumber = this.#number;
    this.#writeNext();
  }

  /** Puts a row that is not part of the state. It needs no commit. */
  putBeside(key: string, value: Bytes): void {
    if (this.#failure !== undefined) throw this.#failure;
    this.#put(key, value);
    this.#isDirty = true;
    if (this.#isCommitted) this.#committed();
  }

  /** See DurableBackend. */
  pressure(): Promise<void> | undefined {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (this.#isApart && !this.#isCommitted) return this.#midEntryPressure();
    if (this.#bytes + this.#closedBytes <= UNWRITTEN_BYTES_MAX) return undefined;
    return this.#until(() => this.#bytes + this.#closedBytes <= UNWRITTEN_BYTES_MAX / 2);
  }

  /** Writes the records of the unfinished entry if there are enough. Waits only for batches that can be written. */
  #midEntryPressure(): Promise<void> | undefined {
    if (this.#addsOnlyRecords && this.#bytes >= BATCH_BYTES_ENOUGH && this.#closedSummary !== undefined) {
      this.#closed.push(this.#closeBatch(this.#closedSummary));
      this.#writeNext();
    }
    return this.#closedBytes <= BACKLOG_BYTES_MAX
      ? undefined
      : this.#until(() => this.#closedBytes <= BACKLOG_BYTES_MAX / 2);
  }

  /**
   * Whether so many deletes are unwritten that a compaction should wait. Puts do not count, or they could starve it.
   */
  get isBacklogged(): boolean {
    return this.#unwrittenDeletes * ROW_OVERHEAD_BYTES > BACKLOG_BYTES_MAX;
  }

  /** Resolves when the table has everything that is committed. Rejects while the disk is full. */
  async written(): Promise<void> {
    const number = this.#committedNumber;
    await this.#until(() => this.#writtenNumber >= number, true);
  }

  /** Throws if the table cannot be written: after a failure or close(), and while the disk is full. */
  checkWritable(): void {
    const problem =
      this.#failure ?? this.#full ?? (this.#isClosed ? new BackendFailedError('it is closed') : undefined);
    if (problem !== undefined) throw problem;
  }

  /** Ends all writing. The first failure counts; returns it. */
  fail(error: Error): Error {
    if (this.#failure === undefined) {
      this.#failure = error;
      this.#wake();
      this.#options.onFailure(error);
    }
    return this.#failure;
  }

  /** Writes what is committed, and ends. The table may be closed after this. */
  async close(): Promise<void> {
    this.#isClosed = true;
    // A failure here is reported through onFailure.
    const isIdle = (): boolean =>
      !this.#isWriting && this.#closed.length === 0 && !(this.#isDirty && this.#isCommitted);
    await Promise.allSettled([this.#until(isIdle, true)]);
    this.#batchTimer?.cancel();
    this.#retry?.cancel();
    await Promise.allSettled([this.#reopening]);
    this.#failure ??= new BackendFailedError('it is closed');
  }

  /** Writes the next batch, unless one is being written: a closed one, or the open one if it is committed and due. */
  #writeNext(): void {
    if (this.#isWriting || this.#failure !== undefined) return;
    const isOpenDue = (): boolean => this.#isDirty && this.#isCommitted && !this.#waitsForMore();
    const next = this.#closed.shift() ?? (isOpenDue() ? this.#closeBatch() : undefined);
    if (next === undefined) return;
    this.#isWriting = true;
    void this.#write(next);
  }

  /** With `oldSummary` for a batch whose records are not committed. */
  #closeBatch(oldSummary?: Bytes): ClosedBatch {
    const { clock, failpoints } = this.#options;
    const batch = this.#batch;
    const bytes = this.#bytes;
    const deletes = this.#deletes;
    this.#deletes = 0;
    this.#batchTimer?.cancel();
    this.#batchTimer = undefined;
    this.#isDue = false;
    this.#closedAt = clock.now();
    failpoints?.hit('commitBeforePreCommitHook');
    const summary = oldSummary ?? this.#options.summary();
    this.#closedSummary = summary;
    if (oldSummary !== undefined && !this.#isUnfinished) batch.put(UNFINISHED_REVISION_KEY, Uint8Array.of(1));
    if (oldSummary === undefined && this.#isUnfinished) batch.delete(UNFINISHED_REVISION_KEY);
    this.#isUnfinished = oldSummary !== undefined;
    batch.put(SUMMARY_KEY, summary);
    failpoints?.hit('commitAfterPreCommitHook');
    failpoints?.hit('beforeStartDBTxn');
    this.#batch = this.#table.batch();
    failpoints?.hit('afterStartDBTxn');
    this.#closedBytes += bytes;
    this.#bytes = 0;
    this.#addsOnlyRecords = true;
    this.#isDirty = false;
    return { batch, number: this.#number++, summary, bytes, deletes };
  }

  /** Whether the open batch waits for more changes. Begins the wait, which a timer ends. */
  #waitsForMore(): boolean {
    const { batchIntervalMs = BATCH_INTERVAL_MS, clock } = this.#options;
    if (batchIntervalMs === 0 || this.#isDue || this.#waiters.length > 0 || this.#bytes >= BATCH_BYTES_ENOUGH) {
      return false;
    }
    if (this.#batchTimer !== undefined) return true;
    const delayMs = Math.max(BATCH_SOON_MS, this.#closedAt + batchIntervalMs - clock.now());
    this.#batchTimer = clock.after(delayMs, () => {
      this.#batchTimer = undefined;
      this.#isDue = true;
      this.#writeNext();
    });
    return true;
  }

  /** Never rejects: an error becomes the failure. */
  async #write(closed: ClosedBatch): Promise<void> {
    const begun = performance.now();
    const { failpoints } = this.#options;
    try {
      const text = await failpoints?.reach('beforeCommit');
      if (text !== undefined) throw new Error(`failpoint beforeCommit: ${text}`);
      await closed.batch.write();
      await failpoints?.reach('afterCommit');
    } catch (error) {
      this.#writeFailed(closed, error);
      return;
    }
    this.#options.onCommit?.((performance.now() - begun) / 1000);
    this.#done(closed);
  }

  #writeFailed(closed: ClosedBatch, error: unknown): void {
    const failure = new BackendFailedError(error);
    if (!failure.isOutOfSpace) {
      this.#isWriting = false;
      this.fail(error instanceof BackendCorruptError ? error : failure);
      return;
    }
    this.#setFull(failure);
    if (this.#isClosed) return;
    this.#retry = this.#options.clock.after(DISK_FULL_RETRY_MS, () => {
      this.#reopening = this.#writeAgain(closed);
    });
  }

  /** Never rejects. */
  async #writeAgain(closed: ClosedBatch): Promise<void> {
    try {
      await this.#table.reopen();
      // The failed batch may be in the table all the same. All batches before it must be.
      const found = this.#table.get(SUMMARY_KEY);
      if (!isSame(found, this.#writtenSummary) && !isSame(found, closed.summary)) {
        throw new BackendCorruptError(this.#table.path, 'after the disk had been full it was not as it was written');
      }
      await closed.batch.write();
    } catch (error) {
      this.#writeFailed(closed, error);
      return;
    }
    this.#setFull(undefined);
    this.#done(closed);
  }

  #setFull(failure: Error | undefined): void {
    const isChange = (this.#full === undefined) !== (failure === undefined);
    this.#full = failure;
    if (!isChange) return;
    this.#wake();
    this.#options.onSpaceChange?.(failure !== undefined);
  }

  #done({ number, summary, bytes, deletes }: ClosedBatch): void {
    this.#isWriting = false;
    this.#closedBytes -= bytes;
    this.#unwrittenDeletes -= deletes;
    this.#writtenNumber = number;
    this.#writtenSummary = summary;
    this.#options.written(number);
    this.#writeNext();
    this.#wake();
  }

  #until(isDone: () => boolean, failsIfFull = false): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (isDone()) return Promise.resolve();
    if (failsIfFull && this.#full !== undefined) return Promise.reject(this.#full);
    const done = new Promise<void>((resolve, reject) => this.#waiters.push({ isDone, failsIfFull, resolve, reject }));
    this.#writeNext();
    return done;
  }

  #wake(): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters) {
      if (this.#failure !== undefined) waiter.reject(this.#failure);
      else if (waiter.isDone()) waiter.resolve();
      else if (waiter.failsIfFull && this.#full !== undefined) waiter.reject(this.#full);
      else this.#waiters.push(waiter);
    }
  }
}

function isSame(a: Bytes | undefined, b: Bytes | undefined): boolean {
  return a === undefined || b === undefined ? a === b : equalBytes(a, b);
}
