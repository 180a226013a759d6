/**
 * The record sink: fills a new store. A restore from a file and a snapshot from another member both write to it.
 *
 * Records come in ascending order, so LevelDB's files do not overlap and are written once. The summary is written last:
 * a table with rows and without a summary is never opened as a store.
 */

import { assert, type Bytes, Slab } from '../../base/index.ts';
import type { StoreMark } from '../../mvcc/index.ts';
import type { AppliedPosition } from './backend.ts';
import type { OrderedTable, TableBatch } from './ordered-table.ts';
import {
  encodeChecked,
  encodeSummary,
  itemKey,
  RECORD_HEAD_BYTES,
  SUMMARY_KEY,
  stateKey,
  writeRecordValue,
} from './record-encoding.ts';
import { recordHash, recordKey } from './record-key.ts';
import { RecordTotals } from './record-totals.ts';
import { openLayout } from './table-layout.ts';

/** A batch is written at this size, while the next one is filled. */
const BATCH_BYTES = 1024 * 1024;

export interface RecordSink {
  /** Adds a record after all earlier ones. Copies its KeyValue, which is in `bytes` between `from` and `to`. */
  record(main: number, sub: number, tombstone: boolean, bytes: Bytes, from?: number, to?: number): void;
  /** As in DurableBackend. The last value under a name counts. */
  putState(name: string, value: Bytes): void;
  putItem(kind: string, name: string, value: Bytes): void;
  deleteItem(kind: string, name: string): void;
  /** Backpressure: to be awaited after every few hundred kilobytes. Rejects with the table's error. */
  drain(): Promise<void>;
}

/** Which state the records are. */
export interface FilledStore {
  readonly applied: AppliedPosition;
  readonly mark: StoreMark;
}

/** Writes a whole state to the sink. */
export type FillStore = (sink: RecordSink) => Promise<FilledStore>;

/** Fills an empty table. The caller flushes it. Rejects with the error of `fill` or of the table. */
export async function writeStore(table: OrderedTable, fill: FillStore): Promise<void> {
  const sink = new TableSink(await openLayout(table));
  await sink.finish(await fill(sink));
}

class TableSink implements RecordSink {
  readonly #table: OrderedTable;
  readonly #values = new Slab();
  readonly #totals = new RecordTotals();
  #recordBytes = 0;
  #main = 0;
  #sub = 0;
  #batch: TableBatch;
  #batchBytes = 0;
  /** The outcome of the batch in flight. */
  #writing: Promise<readonly PromiseSettledResult<void>[]> = Promise.resolve([]);

  constructor(table: OrderedTable) {
    this.#table = table;
    this.#batch = table.batch();
  }

  record(main: number, sub: number, tombstone: boolean, bytes: Bytes, from = 0, to: number = bytes.length): void {
    assert(main > this.#main || (main === this.#main && sub > this.#sub), 'records come in ascending order');
    this.#main = main;
    this.#sub = sub;
    const value = this.#values.cut(RECORD_HEAD_BYTES + to - from);
    writeRecordValue(value, 0, recordHash(main, sub), tombstone, bytes, from, to);
    this.#put(recordKey(main, sub), value);
    this.#totals.add(main, sub);
    this.#recordBytes += value.length;
  }

  putState(name: string, value: Bytes): void {
    const key = stateKey(name);
    this.#put(key, encodeChecked(key, value));
  }

  putItem(kind: string, name: string, value: Bytes): void {
    const key = itemKey(kind, name);
    this.#put(key, encodeChecked(key, value));
  }

  deleteItem(kind: string, name: string): void {
    const key = itemKey(kind, name);
    this.#batch.delete(key);
    this.#batchBytes += key.length;
  }

  async drain(): Promise<void> {
    if (this.#batchBytes >= BATCH_BYTES) await this.#writeBatch();
  }

  async finish({ applied, mark }: FilledStore): Promise<void> {
    const { count, hashSum } = this.#totals;
    this.#put(SUMMARY_KEY, encodeSummary({ applied, mark, count, hashSum, bytes: this.#recordBytes }));
    await this.#writeBatch();
    await this.#written();
  }

  #put(key: string, value: Bytes): void {
    this.#batch.put(key, value);
    this.#batchBytes += key.length + value.length;
  }

  async #writeBatch(): Promise<void> {
    await this.#written();
    this.#writing = Promise.allSettled([this.#batch.write()]);
    this.#batch = this.#table.batch();
    this.#batchBytes = 0;
  }

  async #written(): Promise<void> {
    const [outcome] = await this.#writing;
    if (outcome?.status === 'rejected') throw outcome.reason;
  }
}
