/**
 * The backend: records and small state in an ordered table, which is LevelDB.
 *
 * A change goes into the cache and into a batch, which is written in the background (batch-writer.ts). Reads try the
 * cache first, then the table. The cache has everything that is not written yet, so a read sees all earlier changes.
 *
 * Long reads use a snapshot (state-snapshot.ts). While one is open, no record is deleted.
 */

import { assert, type Bytes, EMPTY_BYTES } from '../../base/index.ts';
import type { StoreMark } from '../../mvcc/index.ts';
import {
  type AppliedPosition,
  BackendCorruptError,
  BackendFailedError,
  type BackendOptions,
  type DurableBackend,
  type Item,
  type RecordPosition,
  SnapshotRejectedError,
} from './backend.ts';
import { BatchWriter } from './batch-writer.ts';
import { DeletedSpace, type RowRange } from './deleted-space.ts';
import { free, type OrderedTable } from './ordered-table.ts';
import { RecordBytesBound } from './record-bytes-bound.ts';
import { CACHE_BYTES, RecordCache } from './record-cache.ts';
import {
  decodeChecked,
  encodeChecked,
  encodeSummary,
  isRecordValue,
  itemKey,
  itemKeys,
  keyValueOf,
  noteKey,
  RECORD_HEAD_BYTES,
  type Summary,
  stateKey,
} from './record-encoding.ts';
import { recordHash, recordKey } from './record-key.ts';
import { RecordTotals } from './record-totals.ts';
import { copyStates, SNAPSHOTS_OPEN_MAX, StateSnapshot } from './state-snapshot.ts';
import { openLayout } from './table-layout.ts';
import { deleteUnfinishedRevision, readSummary } from './table-summary.ts';

/**
 * A larger value from the table is returned as it is. A copy in the cache would cost as much as reading it again from
 * LevelDB's block cache, and would evict many small records.
 */
const COPIED_BYTES_MAX = 2048;
/** The summary, which is in use even if no record is. */
const SUMMARY_BYTES = 80;
/** How often a snapshot checks whether the last deletions of a compaction have been committed. */
const COMMIT_POLL_MS = 10;

export class RecordBackend implements DurableBackend {
  readonly mark: StoreMark;
  readonly applied: AppliedPosition;
  readonly #table: OrderedTable;
  readonly #options: BackendOptions;
  readonly #cache: RecordCache;
  /** The last record that a scan has read from the table. The next one frees it. */
  #passing: Bytes = EMPTY_BYTES;
  readonly #writer: BatchWriter;
  /** The summary's parts: the mark after the last change, and the position of the last commit. */
  #mark: StoreMark;
  #applied: AppliedPosition;
  readonly #totals: RecordTotals;
  #bytes: number;
  readonly #bound: RecordBytesBound;
  readonly #deleted: DeletedSpace;
  /** A compaction has finished since the last commit. */
  #hasCompacted = false;
  readonly #states = new Map<string, Bytes>();
  readonly #snapshots = new Set<StateSnapshot>();
  /** Snapshots that are open or being opened: all, and those for clients and peers. */
  #pins = 0;
  #sentSnapshots = 0;
  /** The numbers of the last batch that deletes a record, and of the last batch that was written. */
  #deletingBatch = 0;
  #writtenBatch = 0;
  #isClosed = false;

  private constructor(table: OrderedTable, options: BackendOptions, found: Summary) {
    this.#table = table;
    this.#options = options;
    this.#cache = new RecordCache(options.cacheBytes ?? CACHE_BYTES);
    this.mark = found.mark;
    this.applied = found.applied;
    this.#mark = found.mark;
    this.#applied = found.applied;
    this.#totals = new RecordTotals(found.count, found.hashSum);
    this.#bytes = found.bytes;
    this.#bound = new RecordBytesBound(found);
    // An earlier run may have left deleted records.
    this.#deleted = new DeletedSpace(Math.max(0, this.sizeBytes() - found.bytes), (ranges) => this.#merge(ranges));
    this.#writer = new BatchWriter(table, {
      ...options,
      summary: () => encodeSummary(this.#summary()),
      written: (number) => {
        this.#writtenBatch = number;
        this.#cache.written(number);
      },
    });
  }

  /**
   * Opens the backend on a table, which it then owns. Migrates a table of format 1: see upgradeFormat. Throws
   * BackendCorruptError if its summary is corrupt, DataDirectoryError if it is of another format.
   */
  static async open(stored: OrderedTable, options: BackendOptions): Promise<RecordBackend> {
    const table = await openLayout(stored);
    const summary = await readSummary(table);
    await deleteUnfinishedRevision(table, summary.mark);
    return new RecordBackend(table, options, summary);
  }

  get totals(): DurableBackend['totals'] {
    return this.#totals;
  }

  get isPinned(): boolean {
    return this.#pins > 0;
  }

  getRecord(main: number, sub: number, isPassing = false): Bytes | undefined {
    const cached = this.#cache.get(main, sub);
    if (cached === 'deleted') return undefined;
    if (cached !== undefined) return cached;
    const value = this.#table.get(recordKey(main, sub), isPassing);
    if (value === undefined) return undefined;
    if (!isRecordValue(recordHash(main, sub), value)) {
      throw this.#writer.fail(
        new BackendCorruptError(this.#table.path, `record (${main}, ${sub}) is not as it was written`),
      );
    }
    if (isPassing) {
      free(this.#passing);
      this.#passing = value;
    }
    return isPassing || value.length > COPIED_BYTES_MAX ? keyValueOf(value) : this.#cache.putRead(main, sub, value);
  }

  putRecord(main: number, sub: number, tombstone: boolean, keyValue: Bytes): void {
    this.#writer.change();
    const value = this.#cache.put(main, sub, tombstone, keyValue, this.#writer.number);
    this.#writer.put(recordKey(main, sub), value);
    this.#totals.add(main, sub);
    this.#bytes += value.length;
  }

  deleteRecord(main: number, sub: number): void {
    assert(!this.isPinned, 'no record is deleted while a snapshot is open');
    this.#writer.change();
    this.#deletingBatch = this.#writer.number;
    const cached = this.#cache.get(main, sub);
    const bytes =
      cached instanceof Uint8Array ? cached.length + RECORD_HEAD_BYTES : this.#bytes / Math.max(1, this.#totals.count);
    this.#cache.putDeleted(main, sub, this.#writer.number);
    this.#writer.delete(recordKey(main, sub));
    this.#totals.remove(main, sub);
    this.#bytes = Math.max(0, this.#bytes - bytes);
    if (!(cached instanceof Uint8Array)) this.#bound.guessed(bytes);
    this.#deleted.deleted(main, bytes);
  }

  putStoreMark(mark: StoreMark): void {
    this.#writer.change();
    this.#hasCompacted ||= mark.finishedCompactRevision > this.#mark.finishedCompactRevision;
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

  commit(applied: AppliedPosition): void {
    this.#options.failpoints?.hit('beforeWritebackBuf');
    this.#writer.change();
    this.#applied = applied;
    this.#options.failpoints?.hit('afterWritebackBuf');
    this.#writer.commit();
    if (this.#hasCompacted) this.#deleted.compacted(this.#bytes);
    this.#hasCompacted = false;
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

  async checkpoint(): Promise<AppliedPosition> {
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

  async snapshot(): Promise<StateSnapshot> {
    if (this.#sentSnapshots >= SNAPSHOTS_OPEN_MAX) {
      throw new SnapshotRejectedError(`${SNAPSHOTS_OPEN_MAX} snapshots are open already`);
    }
    this.#sentSnapshots++;
    const snapshot = await this.#openSnapshot(true, () => this.#sentSnapshots--);
    const opened = performance.now();
    snapshot.closed.addEventListener('abort', () => this.#options.onSnapshot?.((performance.now() - opened) / 1000));
    return snapshot;
  }

  records(): Promise<StateSnapshot> {
    return this.#openSnapshot(false);
  }

  async deleteStrays(records: readonly RecordPosition[]): Promise<void> {
    const batch = this.#table.batch();
    for (const { main, sub } of records) batch.delete(recordKey(main, sub));
    await batch.write();
    await this.checkpoint();
  }

  reportCorruption(error: BackendCorruptError): void {
    this.#writer.fail(error);
  }

  measured({ contents: { summary } }: StateSnapshot, keyValueBytes: number): void {
    this.#bound.measured(summary, keyValueBytes + summary.count * RECORD_HEAD_BYTES);
  }

  defragment(): Promise<void> {
    this.#bound.defragmented();
    return this.#deleted.defragment(this.sizeBytes(), this.#mark.currentRevision);
  }

  async #merge(ranges: Iterable<RowRange>): Promise<void> {
    await this.#writer.written();
    for (const [from, to] of ranges) {
      this.#writer.checkWritable();
      await this.#table.compact(from, to);
    }
    await this.checkpoint();
  }

  sizeBytes(): number {
    // The table of a new store says 0 until it is measured again.
    return Math.max(this.#table.sizeBytes(), SUMMARY_BYTES);
  }

  reclaimableBytes(): number {
    const deleted = this.#deleted.bytes;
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

  /** `ended` is called once: when the snapshot is closed, or cannot be opened. */
  async #openSnapshot(withStates: boolean, ended?: () => void): Promise<StateSnapshot> {
    this.#pins++;
    const unpin = (): void => {
      this.#pins--;
      ended?.();
    };
    try {
      const snapshot = await this.#readSnapshot(withStates);
      if (this.#isClosed) throw new BackendFailedError('it is closed');
      this.#snapshots.add(snapshot);
      snapshot.closed.addEventListener('abort', () => {
        this.#snapshots.delete(snapshot);
        unpin();
      });
      return snapshot;
    } catch (error) {
      unpin();
      throw error instanceof BackendCorruptError ? this.#writer.fail(error) : error;
    }
  }

  async #readSnapshot(withStates: boolean): Promise<StateSnapshot> {
    await this.#writer.written();
    // Deletions made during a long entry are committed with it. They must not reach the table after the snapshot.
    while (this.#writtenBatch < this.#deletingBatch) {
      await new Promise<void>((resolve) => void this.#options.clock.after(COMMIT_POLL_MS, resolve));
      await this.#writer.written();
    }
    const view = await this.#table.view();
    try {
      // The table may have later commits already. Its summary says which.
      const summary = await readSummary(view);
      const states = withStates ? await copyStates(view) : [];
      return new StateSnapshot(this.#table, { summary, states, valueBytesMax: this.#bound.of(summary) });
    } finally {
      view.close();
    }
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
