/**
 * The backend: records and small state in an ordered table, which is LevelDB.
 *
 * A change goes into the cache and into a batch, which is written in the background (batch-writer.ts). Reads ask the
 * cache first, then the table. The cache has everything that is not written yet, so a read sees all earlier changes.
 *
 * At the start, scan() checks the CRC of each record, then the number of records and the sum of their hashes against
 * the summary.
 */

import { type Bytes, Slab } from '../../base/index.ts';
import type { ScannedRecord, StoreMark } from '../../mvcc/index.ts';
import { FILES_RECORDS_MIN, type FilesSnapshot, openStateFiles } from '../state-files.ts';
import { SNAPSHOTS_OPEN_MAX, TableSnapshot } from '../table-snapshot.ts';
import {
  type Applied,
  BackendCorruptError,
  BackendFailedError,
  type BackendOptions,
  type DurableBackend,
  type Item,
  SnapshotRejectedError,
  type StateFiles,
  type StateSnapshot,
  type TakeRecord,
} from './backend.ts';
import { BatchWriter } from './batch-writer.ts';
import type { OrderedTable, Row } from './ordered-table.ts';
import { CACHE_BYTES, RecordCache } from './record-cache.ts';
import {
  decodeChecked,
  decodeRecord,
  decodeSummary,
  encodeChecked,
  encodeSummary,
  isRecordValue,
  itemKey,
  itemKeys,
  noteKey,
  RECORD_HEAD_BYTES,
  SUMMARY_KEY,
  type Summary,
  stateKey,
} from './record-encoding.ts';
import { recordHash } from './record-hash.ts';
import { RECORD_KEYS_FROM, RECORD_KEYS_TO, recordKey } from './record-key.ts';
import { RecordTotals } from './record-totals.ts';
import { EMPTY_SUMMARY, readSummary } from './table-summary.ts';
import { deleteUnfinishedRevision } from './unfinished-revision.ts';

/** How much of the store is compacted in one step when it is defragmented. */
const DEFRAGMENTED_BYTES = 64 * 1024 * 1024;
/** The summary, which is in use even if no record is. */
const SUMMARY_BYTES = 80;
const BEFORE_ALL_KEYS = '!';
const AFTER_ALL_KEYS = '\u007f';

export class RecordBackend implements DurableBackend {
  readonly mark: StoreMark;
  readonly applied: Applied;
  readonly #table: OrderedTable;
  readonly #options: BackendOptions;
  readonly #cache: RecordCache;
  /** Records that the cache does not keep. As Buffers they would cost the garbage collector more than the copies. */
  readonly #passing = new Slab();
  readonly #found: Summary;
  readonly #writer: BatchWriter;
  /** The summary's parts: the mark after the last change, and the position of the last commit. */
  #mark: StoreMark;
  #applied: Applied;
  readonly #totals: RecordTotals;
  #bytes: number;
  /** The size of the records that were deleted since the table was last defragmented. */
  #deletedBytes: number;
  readonly #states = new Map<string, Bytes>();
  readonly #snapshots = new Set<TableSnapshot>();
  /** Snapshots that are being opened. */
  #snapshotsOpening = 0;
  /** Snapshots that other threads read. */
  #filesOpen = 0;
  #isClosed = false;

  private constructor(table: OrderedTable, options: BackendOptions, found: Summary) {
    this.#table = table;
    this.#options = options;
    this.#cache = new RecordCache(options.cacheBytes ?? CACHE_BYTES);
    this.#found = found;
    this.mark = found.mark;
    this.applied = found.applied;
    this.#mark = found.mark;
    this.#applied = found.applied;
    this.#totals = new RecordTotals(found.count, found.hashSum);
    this.#bytes = found.bytes;
    // An earlier run may have left deleted records.
    this.#deletedBytes = Math.max(0, this.sizeBytes() - found.bytes);
    this.#writer = new BatchWriter(table, {
      ...options,
      summary: () => encodeSummary(this.#summary()),
      written: (number) => this.#cache.written(number),
    });
  }

  /**
   * Opens the backend on a table, which it then owns. Throws BackendCorruptError if its summary is corrupt,
   * DataDirectoryError if it is of another format.
   */
  static async open(table: OrderedTable, options: BackendOptions): Promise<RecordBackend> {
    const summary = await readSummary(table);
    await deleteUnfinishedRevision(table, summary.mark);
    return new RecordBackend(table, options, summary);
  }

  get totals(): DurableBackend['totals'] {
    return this.#totals;
  }

  getRecord(main: number, sub: number, isPassing = false): Bytes | undefined {
    const cached = this.#cache.get(main, sub);
    if (cached === 'deleted') return undefined;
    if (cached !== undefined) return cached;
    const value = this.#table.get(recordKey(main, sub));
    if (value === undefined) return undefined;
    if (!isRecordValue(recordHash(main, sub), value)) {
      throw this.#writer.fail(
        new BackendCorruptError(this.#table.path, `record (${main}, ${sub}) is not as it was written`),
      );
    }
    return isPassing ? this.#passing.copy(value, RECORD_HEAD_BYTES) : this.#cache.putRead(main, sub, value);
  }

  putRecord(main: number, sub: number, tombstone: boolean, keyValue: Bytes): void {
    this.#writer.change();
    const value = this.#cache.put(main, sub, tombstone, keyValue, this.#writer.number);
    this.#writer.put(recordKey(main, sub), value);
    this.#totals.add(main, sub);
    this.#bytes += value.length;
  }

  deleteRecord(main: number, sub: number): void {
    this.#writer.change();
    const cached = this.#cache.get(main, sub);
    const bytes =
      cached instanceof Uint8Array ? cached.length + RECORD_HEAD_BYTES : this.#bytes / Math.max(1, this.#totals.count);
    this.#cache.putDeleted(main, sub, this.#writer.number);
    this.#writer.delete(recordKey(main, sub));
    this.#totals.remove(main, sub);
    this.#bytes = Math.max(0, this.#bytes - bytes);
    this.#deletedBytes += bytes;
  }

  putStoreMark(mark: StoreMark): void {
    this.#writer.change();
    this.#mark = mark;
  }

  putState(name: string, value: Bytes): void {
    this.#writer.change();
    this.#states.set(name, new Uint8Array(value));
    this.#writer.put(stateKey(name), encodeChecked(stateKey(name), value));
  }

  getState(name: string): Bytes | undefined {
    const known = this.#states.get(name);
    if (known !== undefined) return known;
    const value = this.#table.get(stateKey(name));
    if (value === undefined) return undefined;
    const state = decodeChecked(stateKey(name), value);
    if (state === undefined) {
      throw this.#writer.fail(
        new BackendCorruptError(this.#table.path, `the state "${name}" is not as it was written`),
      );
    }
    this.#states.set(name, state);
    return state;
  }

  putNote(name: string, value: Bytes): void {
    this.#writer.putBeside(noteKey(name), encodeChecked(noteKey(name), value));
  }

  getNote(name: string): Bytes | undefined {
    const value = this.#table.get(noteKey(name));
    return value === undefined ? undefined : decodeChecked(noteKey(name), value);
  }

  putItem(kind: string, name: string, value: Bytes): void {
    this.#writer.change();
    const key = itemKey(kind, name);
    this.#writer.put(key, encodeChecked(key, value));
  }

  deleteItem(kind: string, name: string): void {
    this.#writer.change();
    this.#writer.delete(itemKey(kind, name));
  }

  async *items(kind: string): AsyncIterable<readonly Item[]> {
    const [from, to] = itemKeys(kind);
    for await (const rows of this.#table.scan(from, to)) {
      yield rows.map(([key, value]): Item => {
        const item = decodeChecked(key, value);
        if (item === undefined) {
          throw this.#writer.fail(
            new BackendCorruptError(this.#table.path, `the item "${key}" is not as it was written`),
          );
        }
        return { name: key.slice(from.length), value: item };
      });
    }
  }

  commit(applied: Applied): void {
    this.#options.failpoints?.hit('beforeWritebackBuf');
    this.#writer.change();
    this.#applied = applied;
    this.#options.failpoints?.hit('afterWritebackBuf');
    this.#writer.commit();
  }

  pressure(): Promise<void> | undefined {
    return this.#writer.pressure();
  }

  get isBacklogged(): boolean {
    return this.#writer.isBacklogged;
  }

  apart(): void {
    this.#writer.apart();
  }

  async *scan(from = 0): AsyncIterable<readonly ScannedRecord[]> {
    const totals = new RecordTotals();
    let bytes = 0;
    for await (const rows of this.#table.scan(from === 0 ? RECORD_KEYS_FROM : recordKey(from, 0), RECORD_KEYS_TO)) {
      const records: ScannedRecord[] = [];
      for (const row of rows) {
        const record = this.#scanned(row);
        totals.add(record.main, record.sub);
        bytes += row[1].length;
        records.push(record);
      }
      yield records;
    }
    if (from > 0) return;
    const found = this.#found;
    if (!totals.equals(found)) {
      const reason =
        totals.count === found.count
          ? 'some records are missing and others, long deleted, have come back'
          : `it should hold ${found.count} records, but there are ${totals.count}`;
      throw this.#writer.fail(new BackendCorruptError(this.#table.path, reason));
    }
    this.#bytes = bytes;
    this.#deletedBytes = Math.max(0, this.sizeBytes() - bytes);
  }

  async *eachRecord(take: TakeRecord, from = 0, count: number = this.#totals.count): AsyncIterable<void> {
    // Without room on the disk there can be no copy of the files.
    const files = count < FILES_RECORDS_MIN ? undefined : await this.files(true).catch(() => undefined);
    if (files === undefined) {
      for await (const records of this.scan(from)) {
        for (const { main, sub, tombstone, keyValue } of records) {
          take(main, sub, tombstone, keyValue, 0, keyValue.length);
        }
        yield;
      }
      return;
    }
    let snapshot: FilesSnapshot | undefined;
    try {
      snapshot = openStateFiles(files.place);
      yield* from === 0 ? snapshot.eachRecord(take) : snapshot.eachRecordFrom(from, take);
    } catch (error) {
      if (!(error instanceof BackendCorruptError)) throw error;
      // It names the copy.
      throw this.#writer.fail(new BackendCorruptError(this.#table.path, error.reason, { cause: error }));
    } finally {
      snapshot?.close();
      await files.close();
    }
  }

  async checkpoint(): Promise<Applied> {
    const applied = this.#applied;
    await this.#writer.written();
    try {
      await this.#table.flush();
    } catch (error) {
      const failure = new BackendFailedError(error);
      // The next batch will fail in the same way, and begin the retries.
      if (failure.isOutOfSpace) throw failure;
      throw this.#writer.fail(failure);
    }
    return applied;
  }

  async snapshot(staysHere = false): Promise<StateSnapshot> {
    this.#checkSnapshots();
    this.#snapshotsOpening++;
    try {
      await this.#writer.written();
    } finally {
      this.#snapshotsOpening--;
    }
    const view = this.#table.view();
    // The table may have later commits already. Its summary says which.
    const value = view.get(SUMMARY_KEY);
    const summary = value === undefined ? EMPTY_SUMMARY : decodeSummary(value);
    if (summary === undefined || 'otherFormat' in summary) {
      await view.close();
      throw this.#writer.fail(new BackendCorruptError(this.#table.path, 'the summary is not as it was written'));
    }
    const opened = performance.now();
    const snapshot: TableSnapshot = new TableSnapshot(this.#table.path, view, summary, () => {
      this.#snapshots.delete(snapshot);
      if (!staysHere) this.#options.onSnapshot?.((performance.now() - opened) / 1000);
    });
    this.#snapshots.add(snapshot);
    return snapshot;
  }

  async files(staysHere = false): Promise<StateFiles | undefined> {
    if (this.#table.files === undefined) return undefined;
    this.#checkSnapshots();
    this.#filesOpen++;
    const appliedIndex = this.#applied.index;
    const opened = performance.now();
    let isOpen = true;
    const closed = (): void => {
      if (isOpen) this.#filesOpen--;
      isOpen = false;
    };
    try {
      await this.#writer.written();
      const files = await this.#table.files();
      return {
        place: { path: files.path, appliedIndex },
        close: async () => {
          if (!isOpen) return;
          closed();
          if (!staysHere) this.#options.onSnapshot?.((performance.now() - opened) / 1000);
          await files.remove();
        },
      };
    } catch (error) {
      closed();
      throw error;
    }
  }

  async defragment(): Promise<void> {
    const deletedBytes = this.#deletedBytes;
    await this.#writer.written();
    for (const [from, to] of piecesOf(this.sizeBytes(), this.#mark.currentRevision)) {
      this.#writer.checkWritable();
      await this.#table.compact(from, to);
    }
    await this.checkpoint();
    this.#deletedBytes -= deletedBytes;
  }

  sizeBytes(): number {
    // The table of a new store says 0 until it is measured again.
    return Math.max(this.#table.sizeBytes(), SUMMARY_BYTES);
  }

  reclaimableBytes(): number {
    const deleted = this.#deletedBytes;
    // LevelDB compresses, so only the ratio of deleted to all records is known.
    return deleted === 0 ? 0 : Math.round((this.sizeBytes() * deleted) / (this.#bytes + deleted));
  }

  sizeInUseBytes(): number {
    // Records are counted uncompressed, so this could be more than what is on disk.
    return Math.min(Math.round(this.#bytes) + SUMMARY_BYTES, this.sizeBytes());
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.#writer.close();
    for (const snapshot of this.#snapshots) snapshot.close();
    await this.#table.close();
  }

  #checkSnapshots(): void {
    if (this.#snapshots.size + this.#snapshotsOpening + this.#filesOpen < SNAPSHOTS_OPEN_MAX) return;
    throw new SnapshotRejectedError(`${SNAPSHOTS_OPEN_MAX} snapshots are open already`);
  }

  #scanned([key, value]: Row): ScannedRecord {
    const record = decodeRecord(key, value);
    if (record !== undefined) return record;
    throw this.#writer.fail(new BackendCorruptError(this.#table.path, `record "${key}" is not as it was written`));
  }

  #summary(): Summary {
    return {
      applied: this.#applied,
      mark: this.#mark,
      count: this.#totals.count,
      hashSum: this.#totals.hashSum,
      bytes: Math.round(this.#bytes),
    };
  }
}

/**
 * Divides the keys of a store of this size into ranges of about DEFRAGMENTED_BYTES. Compacting one takes a thread of
 * Node's pool, which also syncs the log, and closing the table waits for it.
 */
function* piecesOf(bytes: number, currentRevision: number): Iterable<readonly [from: string, to: string]> {
  const count = Math.ceil(bytes / DEFRAGMENTED_BYTES);
  let from = BEFORE_ALL_KEYS;
  for (let piece = 1; piece < count; piece++) {
    const to = recordKey(Math.floor((currentRevision * piece) / count), 0);
    yield [from, to];
    from = to;
  }
  yield [from, AFTER_ALL_KEYS];
}
