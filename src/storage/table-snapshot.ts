/** A snapshot of a table's state: a view of the table, and its chunks made as they are read. */

import type { Bytes } from '../base/index.ts';
import type { ScannedRecord, StoreMark } from '../mvcc/index.ts';
import {
  type Applied,
  BackendCorruptError,
  type Item,
  type StateSnapshot,
  type TakeRecord,
} from './backend/backend.ts';
import type { Row, TableView } from './backend/ordered-table.ts';
import {
  decodeChecked,
  decodeRecord,
  encodeSummary,
  itemKeys,
  RECORD_HEAD_BYTES,
  type Summary,
  stateKey,
} from './backend/record-encoding.ts';
import { RECORD_KEYS_FROM, RECORD_KEYS_TO } from './backend/record-key.ts';
import { RecordTotals } from './backend/record-totals.ts';
import { encodeSnapshot } from './snapshot-encoding.ts';

/** Open snapshots. Each keeps LevelDB from freeing what was deleted meanwhile. */
export const SNAPSHOTS_OPEN_MAX = 4;

export class TableSnapshot implements StateSnapshot {
  readonly applied: Applied;
  readonly mark: StoreMark;
  readonly chunks: AsyncIterable<Bytes>;
  readonly #path: string;
  readonly #view: TableView;
  readonly #summary: Summary;
  readonly #closed: () => void;
  #isOpen = true;

  /** `closed` is called once, when the snapshot is closed. */
  constructor(path: string, view: TableView, summary: Summary, closed: () => void) {
    this.#path = path;
    this.applied = summary.applied;
    this.mark = summary.mark;
    this.#view = view;
    this.#summary = summary;
    this.#closed = closed;
    this.chunks = this.#read(encodeSummary(summary));
  }

  async *records(): AsyncIterable<readonly ScannedRecord[]> {
    const totals = new RecordTotals();
    for await (const rows of this.#scan(RECORD_KEYS_FROM, RECORD_KEYS_TO)) {
      const records = rows.map(([key, value]) => decodeRecord(key, value) ?? this.#damaged(key));
      for (const { main, sub } of records) totals.add(main, sub);
      yield records;
    }
    this.checkTotals(totals);
  }

  async *eachRecord(take: TakeRecord): AsyncIterable<void> {
    for await (const records of this.records()) {
      for (const { main, sub, tombstone, keyValue } of records)
        take(main, sub, tombstone, keyValue, 0, keyValue.length);
      yield;
    }
  }

  get recordCount(): number {
    return this.#summary.count;
  }

  async recordBytesMax(): Promise<number> {
    let bytes = 0;
    for await (const rows of this.#scan(RECORD_KEYS_FROM, RECORD_KEYS_TO)) {
      for (const [, value] of rows) bytes += value.length - RECORD_HEAD_BYTES;
    }
    return bytes;
  }

  async *items(kind: string): AsyncIterable<readonly Item[]> {
    const [from, to] = itemKeys(kind);
    for await (const rows of this.#scan(from, to)) {
      yield rows.map(([key, value]) => ({
        name: key.slice(from.length),
        value: decodeChecked(key, value) ?? this.#damaged(key),
      }));
    }
  }

  getState(name: string): Bytes | undefined {
    this.#check();
    const key = stateKey(name);
    const value = this.#view.get(key);
    return value === undefined ? undefined : (decodeChecked(key, value) ?? this.#damaged(key));
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#closed();
    // Nothing waits for this. If it fails, closing the table frees the rest.
    void Promise.allSettled([this.#view.close()]);
  }

  async *#scan(from: string, to: string): AsyncIterable<readonly Row[]> {
    this.#check();
    for await (const rows of this.#view.scan(from, to)) {
      this.#check();
      yield rows;
      this.#check();
    }
  }

  protected checkTotals(totals: RecordTotals): void {
    const { count } = this.#summary;
    if (totals.equals(this.#summary)) return;
    throw new BackendCorruptError(this.#path, `it should hold ${count} records; it holds ${totals.count}`);
  }

  #damaged(key: string): never {
    throw new BackendCorruptError(this.#path, `"${key}" is not as it was written`);
  }

  async *#read(summaryValue: Bytes): AsyncIterable<Bytes> {
    this.#check();
    for await (const chunk of encodeSnapshot(this.#view, summaryValue)) {
      this.#check();
      yield chunk;
      this.#check();
    }
  }

  #check(): void {
    if (!this.#isOpen) throw new Error('the snapshot has been closed');
  }
}
