/**
 * Returns the disk space of deleted records to the file system.
 *
 * LevelDB drops a deleted row when it merges the file of the deletion with the file of the row. New records never cause
 * a merge (table-layout.ts), so it would rarely do that by itself. Therefore the range of deleted revisions is merged
 * after a compaction, once enough is deleted to pay for rewriting the live records in that range. A defragmentation
 * merges the whole store.
 */

import { recordKey } from './record-key.ts';

/** How much is merged in one step. A step takes a thread of Node's pool, and closing the table waits for it. */
const STEP_BYTES = 64 * 1024 * 1024;
/** A merge is due when the deleted records have this size, and this share of the size of the live ones. */
export const MERGE_BYTES_MIN: number = 16 * 1024 * 1024;
const MERGE_SHARE_MIN = 1 / 2;
const BEFORE_ALL_KEYS = '!';
const AFTER_ALL_KEYS = '\u007f';

export type RowRange = readonly [from: string, to: string];

export class DeletedSpace {
  /** The size of the deleted records that may still be on disk. */
  bytes: number;
  /** Merges the ranges, after everything that is committed has been written. */
  readonly #merge: (ranges: Iterable<RowRange>) => Promise<void>;
  /** What was deleted since the last merge began: its size, and its first and last revision. */
  #recentBytes = 0;
  #first = Number.POSITIVE_INFINITY;
  #last = 0;
  #running = 0;

  constructor(bytes: number, merge: (ranges: Iterable<RowRange>) => Promise<void>) {
    this.bytes = bytes;
    this.#merge = merge;
  }

  deleted(main: number, bytes: number): void {
    this.bytes += bytes;
    this.#recentBytes += bytes;
    if (main < this.#first) this.#first = main;
    if (main > this.#last) this.#last = main;
  }

  /** Starts a merge if one is due. To be called when a compaction is committed. */
  compacted(liveBytes: number): void {
    const bytes = this.#recentBytes;
    if (this.#running > 0 || bytes < Math.max(MERGE_BYTES_MIN, liveBytes * MERGE_SHARE_MIN)) return;
    const [first, end] = [this.#first, this.#last + 1];
    const ranges = steps([recordKey(first, 0), recordKey(end, 0)], first, end, bytes);
    // It fails only if the table is closed or rejects writes, which the next batch reports.
    void Promise.allSettled([this.#run(ranges, bytes)]);
  }

  /** Merges a whole store of this size. */
  defragment(storeBytes: number, currentRevision: number): Promise<void> {
    return this.#run(steps([BEFORE_ALL_KEYS, AFTER_ALL_KEYS], 0, currentRevision, storeBytes), this.bytes);
  }

  async #run(ranges: Iterable<RowRange>, freedBytes: number): Promise<void> {
    this.#recentBytes = 0;
    this.#first = Number.POSITIVE_INFINITY;
    this.#last = 0;
    this.#running++;
    try {
      await this.#merge(ranges);
      this.bytes = Math.max(0, this.bytes - freedBytes);
    } finally {
      this.#running--;
    }
  }
}

/** Divides a range that has `bytes` between two revisions. */
function* steps([from, to]: RowRange, first: number, end: number, bytes: number): Iterable<RowRange> {
  const count = Math.ceil(bytes / STEP_BYTES);
  let next = from;
  for (let step = 1; step < count; step++) {
    const key = recordKey(first + Math.floor(((end - first) * step) / count), 0);
    yield [next, key];
    next = key;
  }
  yield [next, to];
}
