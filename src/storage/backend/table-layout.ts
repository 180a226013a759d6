/**
 * Places the backend's rows in LevelDB so that it writes each record into one table file, once.
 *
 * A table file spans the keys from its first to its last, and LevelDB rewrites files whose spans overlap. Records
 * arrive in key order, so their files never overlap unless other keys get between them. Two rules prevent that:
 *
 *     row                     stored as
 *     state/..., summary      astate/..., asummary    before all records, so no file spans the keys of future records
 *     record                  unchanged
 *     summary of a batch      the end of the value of the batch's last record (main, 0), if the batch only appends
 *                             records. A row of its own would put one distant key into every file
 *
 * A batch "only appends" if it has no other row and its revisions follow the previous summary's without a gap. So the
 * revisions after the summary row are dense, and a binary search finds the newest summary. Older ones are deleted with
 * their records.
 *
 * Format 1 stored every row under its own key. Opening such a table moves the rows that are not records.
 */

import type { Bytes } from '../../base/index.ts';
import type { OrderedTable, Row, RowScanner, TableBatch, TableView } from './ordered-table.ts';
import { decodeSummary, SUMMARY_KEY } from './record-encoding.ts';
import { mainOfKey, RECORD_KEYS_FROM, RECORD_KEYS_TO, recordKey, subOfKey } from './record-key.ts';

const MOVED_PREFIX = 'a';
const AFTER_ALL_KEYS = '\u007f';
/** Set in the first byte of a record's value if the value ends with a summary and its length. */
const HAS_SUMMARY = 0x80;
const LENGTH_BYTES = 4;

type Get = (key: string) => Bytes | undefined;

const isRecordKey = (key: string): boolean => key < RECORD_KEYS_TO;
/** The key under which a row is stored. */
export const storedKey = (key: string): string => (isRecordKey(key) ? key : MOVED_PREFIX + key);

/** Returns the table with the layout applied. Migrates a table of format 1 first. */
export async function openLayout(stored: OrderedTable): Promise<OrderedTable> {
  const isFormat1 = stored.get(storedKey(SUMMARY_KEY)) === undefined && stored.get(SUMMARY_KEY) !== undefined;
  if (isFormat1) await migrate(stored);
  return new LaidOutTable(stored);
}

/**
 * Each batch moves its rows atomically, and the summary is the last row. So after a crash the migration continues
 * unless the summary has been moved.
 */
async function migrate(stored: OrderedTable): Promise<void> {
  for await (const rows of stored.scan(RECORD_KEYS_TO, AFTER_ALL_KEYS)) {
    const batch = stored.batch();
    for (const [key, value] of rows) {
      batch.put(storedKey(key), value);
      batch.delete(key);
    }
    await batch.write();
  }
  // Drops the deletion markers. The file with them would overlap all new records.
  await stored.compact(RECORD_KEYS_TO, AFTER_ALL_KEYS);
  await stored.flush();
}

/** Scans a stored table as if it had no layout. */
export function laidOutScanner(stored: RowScanner): RowScanner {
  return { path: stored.path, scan: (from, to) => scan(stored, from, to) };
}

/** The summary row is among the rows, but may be outdated. */
async function* scan(stored: RowScanner, from: string, to: string): AsyncIterable<readonly Row[]> {
  if (isRecordKey(from)) {
    const first = from < RECORD_KEYS_FROM ? RECORD_KEYS_FROM : from;
    for await (const rows of stored.scan(first, isRecordKey(to) ? to : RECORD_KEYS_TO)) {
      yield rows.map((row) => (hasSummary(row[1]) ? [row[0], withoutSummary(new Uint8Array(row[1]))] : row));
    }
  }
  if (to <= RECORD_KEYS_TO) return;
  for await (const rows of stored.scan(storedKey(isRecordKey(from) ? RECORD_KEYS_TO : from), storedKey(to))) {
    yield rows.map(([key, value]) => [key.slice(MOVED_PREFIX.length), value]);
  }
}

function get(stored: Pick<OrderedTable, 'get'>, key: string, isPassing = false): Bytes | undefined {
  if (key === SUMMARY_KEY) return newestSummary((each) => stored.get(each));
  if (!isRecordKey(key)) return stored.get(storedKey(key));
  const value = stored.get(key, isPassing);
  return value !== undefined && hasSummary(value) ? withoutSummary(value) : value;
}

function newestSummary(getStored: Get): Bytes | undefined {
  const row = getStored(storedKey(SUMMARY_KEY));
  const base = revisionOf(row);
  if (base === undefined) return row;
  const last = lastDenseRevision(getStored, base);
  // The last revision has no summary if it is large and was being written in several batches.
  for (const main of [last, last - 1]) {
    const value = main > base ? getStored(recordKey(main, 0)) : undefined;
    if (value !== undefined && hasSummary(value)) return value.subarray(summaryOffset(value), -LENGTH_BYTES);
  }
  return row;
}

/** The end of the run of revisions that follows `base`. */
function lastDenseRevision(getStored: Get, base: number): number {
  const exists = (main: number): boolean => getStored(recordKey(main, 0)) !== undefined;
  let last = base;
  let step = 1;
  for (; exists(last + step); step *= 2) last += step;
  for (step /= 2; step >= 1; step /= 2) if (exists(last + step)) last += step;
  return last;
}

/** The current revision in a summary; undefined if the summary is missing, corrupt or of another format. */
function revisionOf(value: Bytes | undefined): number | undefined {
  const summary = value === undefined ? undefined : decodeSummary(value);
  return summary === undefined || 'otherFormat' in summary ? undefined : summary.mark.currentRevision;
}

function hasSummary(value: Bytes): boolean {
  return value.length > LENGTH_BYTES && ((value[0] ?? 0) & HAS_SUMMARY) !== 0;
}

/** If the length is corrupt, the CRCs of both parts fail. */
function summaryOffset(value: Bytes): number {
  const end = value.length - LENGTH_BYTES;
  return Math.max(0, end - new DataView(value.buffer, value.byteOffset).getUint32(end, true));
}

/** Changes `value`. */
function withoutSummary(value: Bytes): Bytes {
  value[0] = (value[0] ?? 0) & ~HAS_SUMMARY;
  return value.subarray(0, summaryOffset(value));
}

function withSummary(record: Bytes, summary: Bytes): Bytes {
  const value = Buffer.allocUnsafe(record.length + summary.length + LENGTH_BYTES);
  value.set(record);
  value[0] = (record[0] ?? 0) | HAS_SUMMARY;
  value.set(summary, record.length);
  value.writeUInt32LE(summary.length, record.length + summary.length);
  return value;
}

/** The current revision of the last summary that was put. Batches are written in the order of their summaries. */
interface LastSummary {
  revision: number | undefined;
}

class LaidOutBatch implements TableBatch {
  readonly #stored: TableBatch;
  readonly #last: LastSummary;
  /** The last record (main, 0). It is held back until it is known whether it gets the summary. */
  #heldKey = '';
  #heldValue: Bytes | undefined;
  /** The revisions of the first and last such record. */
  #firstMain = 0;
  #heldMain = 0;
  #onlyAppends = true;

  constructor(stored: TableBatch, last: LastSummary) {
    this.#stored = stored;
    this.#last = last;
  }

  put(key: string, value: Bytes): void {
    if (key === SUMMARY_KEY) this.#putSummary(value);
    else if (!isRecordKey(key)) {
      this.#onlyAppends = false;
      this.#stored.put(storedKey(key), value);
    } else if (subOfKey(key) === 0) this.#hold(key, value);
    else this.#stored.put(key, value);
  }

  delete(key: string): void {
    this.#onlyAppends = false;
    this.#release();
    this.#stored.delete(storedKey(key));
  }

  write(): Promise<void> {
    this.#release();
    return this.#stored.write();
  }

  #hold(key: string, value: Bytes): void {
    const main = mainOfKey(key);
    if (this.#heldMain === 0) this.#firstMain = main;
    else if (main !== this.#heldMain + 1) this.#onlyAppends = false;
    this.#release();
    this.#heldKey = key;
    this.#heldValue = value;
    this.#heldMain = main;
  }

  #release(): void {
    if (this.#heldValue !== undefined) this.#stored.put(this.#heldKey, this.#heldValue);
    this.#heldValue = undefined;
  }

  #putSummary(summary: Bytes): void {
    const revision = revisionOf(summary);
    const isDense = this.#firstMain - 1 === this.#last.revision && this.#heldMain === revision;
    this.#last.revision = revision;
    if (this.#onlyAppends && isDense && this.#heldValue !== undefined) {
      this.#heldValue = withSummary(this.#heldValue, summary);
    } else this.#stored.put(storedKey(SUMMARY_KEY), summary);
  }
}

class LaidOutTable implements OrderedTable {
  readonly path: string;
  readonly share: OrderedTable['share'];
  readonly #stored: OrderedTable;
  readonly #last: LastSummary;

  constructor(stored: OrderedTable) {
    this.path = stored.path;
    this.share = stored.share;
    this.#stored = stored;
    this.#last = { revision: revisionOf(this.get(SUMMARY_KEY)) };
  }

  get(key: string, isPassing?: boolean): Bytes | undefined {
    return get(this.#stored, key, isPassing);
  }

  batch(): TableBatch {
    return new LaidOutBatch(this.#stored.batch(), this.#last);
  }

  scan(from: string, to: string): AsyncIterable<readonly Row[]> {
    return scan(this.#stored, from, to);
  }

  async view(): Promise<TableView> {
    const view = await this.#stored.view();
    return { ...laidOutScanner(view), get: (key) => get(view, key), close: () => view.close() };
  }

  flush(): Promise<void> {
    return this.#stored.flush();
  }

  /** Ranges are those of stored keys. */
  compact(from: string, to: string): Promise<void> {
    return this.#stored.compact(from, to);
  }

  reopen(): Promise<void> {
    return this.#stored.reopen();
  }

  sizeBytes(): number {
    return this.#stored.sizeBytes();
  }

  close(): Promise<void> {
    return this.#stored.close();
  }
}
