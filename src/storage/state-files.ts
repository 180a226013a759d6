/** A snapshot of the state that is read from a copy of LevelDB's files, mostly in a thread of its own. */

import { isMainThread } from 'node:worker_threads';
import { BackendCorruptError, type StatePosition, type TakeEtcdRows, type TakeRecord } from './backend/backend.ts';
import {
  decodeSummary,
  isRecordValue,
  isTombstone,
  RECORD_HEAD_BYTES,
  SUMMARY_KEY,
  type Summary,
} from './backend/record-encoding.ts';
import { recordHash } from './backend/record-hash.ts';
import {
  mainInKey,
  RECORD_KEY_BYTES,
  RECORD_KEYS_FROM,
  RECORD_KEYS_TO,
  recordKey,
  subInKey,
} from './backend/record-key.ts';
import { RecordTotals } from './backend/record-totals.ts';
import { EMPTY_SUMMARY } from './backend/table-summary.ts';
import { etcdRows, takeEachRow } from './etcd-rows.ts';
import { KEY_TRAILER_BYTES, type LevelRows } from './level-block.ts';
import { type BlockTaker, LevelFiles } from './level-files.ts';
import { BLOCKS_BYTES_MAX } from './level-table-file.ts';
import { TableSnapshot } from './table-snapshot.ts';

/** A store with fewer records is read sooner through LevelDB. To copy its files takes as long as 5,000 records. */
export const FILES_RECORDS_MIN = 10_000;

/** Throws BackendCorruptError, or an error if the files do not have everything. To be closed. */
export function openStateFiles({ path, appliedIndex }: StatePosition): FilesSnapshot {
  const files = new LevelFiles(path);
  try {
    const value = files.get(SUMMARY_KEY);
    const summary = value === undefined ? EMPTY_SUMMARY : decodeSummary(value);
    if (summary === undefined || 'otherFormat' in summary) {
      throw new BackendCorruptError(path, 'the summary is not as it was written');
    }
    const { index } = summary.applied;
    if (index < appliedIndex) throw new Error(`the files in ${path} go up to entry ${index}, not ${appliedIndex}`);
    return new FilesSnapshot(path, files, summary);
  } catch (error) {
    // The first error tells more than one of the closing.
    void Promise.allSettled([files.close()]);
    throw error;
  }
}

/** A row in a block has three lengths, the trailer of its key and the head of its record besides the KeyValue. */
const ROW_BYTES_MIN: number = 3 + KEY_TRAILER_BYTES + RECORD_HEAD_BYTES;
/** Blocks that the main thread takes between two pauses: one or two thousand small records, which are compressed. */
const SLICE_BYTES = 16 * 1024;
/** Reading all records takes longer than sending a file that is larger by this factor. */
const DELETED_PART_MAX = 1.25;

export class FilesSnapshot extends TableSnapshot {
  readonly #path: string;
  readonly #files: LevelFiles;
  readonly #summary: Summary;

  constructor(path: string, files: LevelFiles, summary: Summary) {
    super(path, files, summary, () => undefined);
    this.#path = path;
    this.#files = files;
    this.#summary = summary;
  }

  override async *eachRecord(take: TakeRecord, takeRows?: TakeEtcdRows): AsyncIterable<void> {
    const totals = new RecordTotals();
    yield* this.#each(RECORD_KEYS_FROM, totals, take, takeRows);
    this.checkTotals(totals);
  }

  /** The same for the records of revision `from` on. Does not notice if one is missing. */
  eachRecordFrom(from: number, take: TakeRecord): Iterable<void> {
    return this.#each(recordKey(from, 0), new RecordTotals(), take);
  }

  *#each(from: string, totals: RecordTotals, take: TakeRecord, takeRows?: TakeEtcdRows): Iterable<void> {
    const taken = (row: LevelRows): void => {
      const main = mainInKey(row.key);
      const sub = subInKey(row.key);
      const { bytes, valueAt, valueEnd } = row;
      const isKey = row.keyBytes === RECORD_KEY_BYTES && main >= 0 && sub >= 0;
      if (!isKey || !isRecordValue(recordHash(main, sub), bytes, valueAt, valueEnd)) {
        throw new BackendCorruptError(this.#path, `"${row.keyText()}" is not as it was written`);
      }
      totals.add(main, sub);
      take(main, sub, isTombstone(bytes, valueAt), bytes, valueAt + RECORD_HEAD_BYTES, valueEnd);
    };
    const takeBlocks: BlockTaker['take'] = (blocks, last) => {
      const found = etcdRows(blocks, last);
      if (found === undefined) throw new BackendCorruptError(this.#path, 'a record is not as it was written');
      totals.addAll(found.count, found.hashSum);
      if (takeRows === undefined) takeEachRow(found, take);
      else takeRows(found.rows, found.lengths);
    };
    const bytesMax = isMainThread || takeRows === undefined ? SLICE_BYTES : BLOCKS_BYTES_MAX;
    yield* this.#files.each(from, RECORD_KEYS_TO, taken, { take: takeBlocks, bytesMax });
  }

  /** The files say how long their blocks are. If many records in them are deleted ones, the others are counted. */
  override async recordBytesMax(): Promise<number> {
    const { count, bytes } = this.#summary;
    const most = this.#files.blockBytes(RECORD_KEYS_FROM, RECORD_KEYS_TO) - count * ROW_BYTES_MIN;
    if (most <= bytes * DELETED_PART_MAX) return most;
    let found = 0;
    const take = ({ valueAt, valueEnd }: LevelRows): void => void (found += valueEnd - valueAt - RECORD_HEAD_BYTES);
    for (const _ of this.#files.each(RECORD_KEYS_FROM, RECORD_KEYS_TO, take));
    return found;
  }
}
