/**
 * The record source: the applied state at one entry, read while the member continues to write. Backup, HashKV, the
 * record check, the index build and peer snapshots all read it.
 *
 * It holds no LevelDB snapshot (table-lock.ts says why). Instead:
 *
 *     records                  never change, and are not deleted while a snapshot is open (Backend.isPinned).
 *                              Later ones have higher revisions. They are read from the table, a chunk at a time
 *     states, leases, summary  change in place. They are copied when the snapshot is taken, while writes wait
 */

import type { Bytes } from '../../base/index.ts';
import type { StoreMark } from '../../mvcc/index.ts';
import { BackendCorruptError } from './backend-error.ts';
import { free, type OrderedTable, type RowScanner, type TableShare, type TableView } from './ordered-table.ts';
import {
  decodeChecked,
  isRecordValue,
  isTombstone,
  RECORD_HEAD_BYTES,
  STATE_KEYS_FROM,
  STATE_KEYS_TO,
  type Summary,
} from './record-encoding.ts';
import { mainOfKey, RECORD_KEYS_FROM, RECORD_KEYS_TO, recordHash, recordKey, subOfKey } from './record-key.ts';
import type { AppliedPosition, Item, RecordSource, TakeRecord } from './record-source.ts';
import { RecordTotals } from './record-totals.ts';

/** Snapshots that are open for clients and peers. Each delays the removal of compacted records. */
export const SNAPSHOTS_OPEN_MAX = 4;

/** Copied states, outside of V8's heap. Each has the lengths of name and value (4 bytes each), then both. */
interface StateChunk {
  readonly firstName: string;
  readonly lastName: string;
  readonly memory: SharedArrayBuffer;
}

const LENGTHS_BYTES = 8;

/** What a snapshot has besides the table. It can be sent to another thread. */
export interface SnapshotContents {
  readonly summary: Summary;
  readonly states: readonly StateChunk[];
  /** At least the size of the records' values, if it is known (record-bytes-bound.ts). */
  readonly valueBytesMax: number | undefined;
}

export class StateSnapshot implements RecordSource {
  readonly contents: SnapshotContents;
  /** Undefined if other threads cannot read the table. */
  readonly share: (() => TableShare) | undefined;
  readonly #table: RowScanner;
  readonly #closing = new AbortController();
  #measuredBytes: number | undefined;
  /** The chunk that was read last. Users and roles are over a hundred states, mostly in one chunk. */
  #unpacked: { readonly memory: SharedArrayBuffer; readonly items: readonly Item[] } | undefined;

  constructor(table: RowScanner & Pick<OrderedTable, 'share'>, contents: SnapshotContents) {
    this.#table = table;
    this.share = table.share;
    this.contents = contents;
  }

  get path(): string {
    return this.#table.path;
  }

  get applied(): AppliedPosition {
    return this.contents.summary.applied;
  }

  get mark(): StoreMark {
    return this.contents.summary.mark;
  }

  get recordCount(): number {
    return this.contents.summary.count;
  }

  /** Aborted when the snapshot is closed. */
  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  /**
   * Passes the records of the revisions `from` to `through` to `take`, and yields after each chunk. Checks each record,
   * but does not notice a missing one. Undefined stands for the first or the last row in the table.
   */
  async *scanRecords(take: TakeRecord, from?: number, through?: number): AsyncIterable<void> {
    const first = from === undefined ? RECORD_KEYS_FROM : recordKey(from, 0);
    const end = through === undefined ? RECORD_KEYS_TO : recordKey(through + 1, 0);
    this.closed.throwIfAborted();
    for await (const rows of this.#table.scan(first, end)) {
      this.closed.throwIfAborted();
      for (const [key, value] of rows) {
        const main = mainOfKey(key);
        const sub = subOfKey(key);
        if (main < 0 || sub < 0 || !isRecordValue(recordHash(main, sub), value)) {
          throw new BackendCorruptError(this.path, `record "${key}" is not as it was written`);
        }
        take(main, sub, isTombstone(value, 0), value, RECORD_HEAD_BYTES, value.length);
        free(value);
      }
      yield;
    }
    this.closed.throwIfAborted();
  }

  async *eachRecord(take: TakeRecord): AsyncIterable<void> {
    const totals = new RecordTotals();
    const counted: TakeRecord = (main, sub, tombstone, bytes, from, to) => {
      totals.add(main, sub);
      take(main, sub, tombstone, bytes, from, to);
    };
    yield* this.scanRecords(counted, undefined, this.mark.currentRevision);
    this.checkTotals(totals);
  }

  /** Throws BackendCorruptError unless these are the totals in the summary. */
  checkTotals({ count, hashSum }: Pick<RecordTotals, 'count' | 'hashSum'>): void {
    const { summary } = this.contents;
    if (count !== summary.count) {
      throw new BackendCorruptError(this.path, `it should hold ${summary.count} records, but there are ${count}`);
    }
    if (hashSum !== summary.hashSum) {
      throw new BackendCorruptError(this.path, 'some records are missing and others, long deleted, have come back');
    }
  }

  /** Without a known bound, the first call reads all records, and the result is exact. */
  async recordBytesMax(): Promise<number> {
    const { summary, valueBytesMax } = this.contents;
    if (valueBytesMax !== undefined) return valueBytesMax - summary.count * RECORD_HEAD_BYTES;
    this.#measuredBytes ??= await this.#measure();
    return this.#measuredBytes;
  }

  async #measure(): Promise<number> {
    let bytes = 0;
    for await (const rows of this.#table.scan(RECORD_KEYS_FROM, recordKey(this.mark.currentRevision + 1, 0))) {
      this.closed.throwIfAborted();
      for (const [, value] of rows) {
        bytes += value.length - RECORD_HEAD_BYTES;
        free(value);
      }
    }
    return bytes;
  }

  /** The states and items whose names begin with `prefix`, in order and in chunks. An item's name is kind/name. */
  *states(prefix = ''): Iterable<readonly Item[]> {
    for (const { firstName, lastName, memory } of this.contents.states) {
      this.closed.throwIfAborted();
      if (lastName < prefix || firstName.slice(0, prefix.length) > prefix) continue;
      if (this.#unpacked?.memory !== memory) this.#unpacked = { memory, items: unpackStates(memory) };
      yield this.#unpacked.items.filter(({ name }) => name.startsWith(prefix));
    }
  }

  *items(kind: string): Iterable<readonly Item[]> {
    for (const items of this.states(`${kind}/`)) {
      yield items.map(({ name, value }) => ({ name: name.slice(kind.length + 1), value }));
    }
  }

  getState(name: string): Bytes | undefined {
    const [items] = this.states(name);
    return items?.[0]?.name === name ? items[0].value.slice() : undefined;
  }

  close(): void {
    this.#closing.abort(new Error('the snapshot has been closed'));
  }
}

/** Copies all states and items. Rejects with BackendCorruptError. */
export async function copyStates(view: TableView): Promise<readonly StateChunk[]> {
  const chunks: StateChunk[] = [];
  for await (const rows of view.scan(STATE_KEYS_FROM, STATE_KEYS_TO)) {
    const items = rows.map(([key, stored]): Item => {
      const value = decodeChecked(key, stored);
      if (value === undefined) throw new BackendCorruptError(view.path, `"${key}" is not as it was written`);
      return { name: key.slice(STATE_KEYS_FROM.length), value };
    });
    chunks.push(packStates(items));
  }
  return chunks;
}

function packStates(items: readonly Item[]): StateChunk {
  const size = items.reduce((sum, { name, value }) => sum + LENGTHS_BYTES + name.length + value.length, 0);
  const memory = new SharedArrayBuffer(size);
  const buffer = Buffer.from(memory);
  let at = 0;
  for (const { name, value } of items) {
    at = buffer.writeUInt32LE(name.length, at);
    at = buffer.writeUInt32LE(value.length, at);
    at += buffer.write(name, at, 'latin1');
    buffer.set(value, at);
    at += value.length;
  }
  return { firstName: items[0]?.name ?? '', lastName: items.at(-1)?.name ?? '', memory };
}

function unpackStates(memory: SharedArrayBuffer): Item[] {
  const buffer = Buffer.from(memory);
  const items: Item[] = [];
  for (let at = 0; at < buffer.length; ) {
    const valueAt = at + LENGTHS_BYTES + buffer.readUInt32LE(at);
    const value = new Uint8Array(memory, valueAt, buffer.readUInt32LE(at + 4));
    items.push({ name: buffer.toString('latin1', at + LENGTHS_BYTES, valueAt), value });
    at = valueAt + value.length;
  }
  return items;
}
