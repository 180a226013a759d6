/**
 * What the backend needs of a database: a table of text keys and bytes, in key order, written in atomic batches.
 * LevelDatabase implements it with LevelDB; tests have one in memory.
 */

import type { MessagePort } from 'node:worker_threads';
import type { Bytes } from '../../base/index.ts';

export type Row = readonly [key: string, value: Bytes];

/** Writes that become visible together, or not at all. */
export interface TableBatch {
  /** The value must not be changed afterwards. */
  put(key: string, value: Bytes): void;
  delete(key: string): void;
  /** Resolves when the batch can be read. To be called once, or again after a failure and reopen(). */
  write(): Promise<void>;
}

/** The part of a table that another thread can use, too. */
export interface RowScanner {
  /** The path, for error messages. */
  readonly path: string;
  /**
   * The rows with from <= key < to, in chunks. Batches may be written between two chunks, so only rows that do not
   * change meanwhile are read consistently. Each value has memory of its own, which is the caller's. Throws
   * BackendCorruptError.
   */
  scan(from: string, to: string): AsyncIterable<readonly Row[]>;
}

/** A table that does not change: all writes wait until the view is closed. So it must not wait for a client. */
export interface TableView extends RowScanner {
  /** The bytes are the caller's. Throws BackendCorruptError. */
  get(key: string): Bytes | undefined;
  close(): void;
}

/** Lets one worker thread scan a table (level-share.ts). */
export interface TableShare {
  /** To be transferred to the thread, which passes it to sharedScanner. */
  readonly port: MessagePort;
  /** To be called when the thread has exited. */
  close(): void;
}

export interface OrderedTable extends RowScanner {
  /**
   * The value after the last written batch. The bytes are the caller's. `isPassing`: the read is part of a scan, and
   * should not evict others from a cache. Throws BackendCorruptError.
   */
  get(key: string, isPassing?: boolean): Bytes | undefined;
  batch(): TableBatch;
  /** Resolves when the batches that are being written have ended. */
  view(): Promise<TableView>;
  /** Undefined for a table that other threads cannot read. */
  readonly share?: (() => TableShare) | undefined;
  /** Resolves when all batches written before are durable. */
  flush(): Promise<void>;
  /**
   * Frees the disk space of deleted rows with from <= key < to. Reads and writes continue. The next flush reports a
   * failure.
   */
  compact(from: string, to: string): Promise<void>;
  /**
   * Makes the table writable again after a batch or a flush has failed; all others fail until then. The table then has
   * every written batch, and perhaps the failed one. It can be read all the time. If this rejects, the table can still
   * be read and reopened.
   */
  reopen(): Promise<void>;
  /** Bytes on disk, as of some batches ago. */
  sizeBytes(): number;
  /** Scans that are in flight fail. */
  close(): Promise<void>;
}

/** Opens tables by their path: a member's store, and the one that is to replace it. */
export interface Tables {
  /** The names of the tables in a directory. */
  list(directory: string): Promise<readonly string[]>;
  /**
   * Opens or creates the table in an existing directory. Rejects with DataDirectoryError (for instance because it is in
   * use) or BackendCorruptError.
   */
  open(path: string): Promise<OrderedTable>;
  /** Removes a table that is not open. A crash may leave a part of it. */
  remove(path: string): Promise<void>;
}

/** Smaller values are not worth the call. */
const FREED_BYTES_MIN = 2048;

/**
 * Frees a value from a table now, so that the next one gets the same memory. The garbage collector frees values in
 * bulk, the allocator returns their pages to the system, and faulting new ones in takes a third of a scan's time. Node
 * 20 has no ArrayBuffer.prototype.transfer.
 */
export function free(value: Bytes): void {
  if (value.length >= FREED_BYTES_MIN) (value.buffer as { transfer?: (length: number) => unknown }).transfer?.(0);
}

/**
 * Implements `scan`. `read` returns the first rows from a key on, and none at the end. It reads one chunk ahead, so
 * LevelDB works in its thread while the caller processes the rows.
 */
export async function* scanInChunks(
  from: string,
  read: (from: string) => Promise<readonly Row[]>,
): AsyncIterable<readonly Row[]> {
  let next = Promise.allSettled([read(from)]);
  try {
    for (;;) {
      const [chunk] = await next;
      if (chunk.status === 'rejected') throw chunk.reason;
      const last = chunk.value.at(-1);
      if (last === undefined) return;
      next = Promise.allSettled([read(`${last[0]}\0`)]);
      yield chunk.value;
    }
  } finally {
    // No iterator outlives the scan.
    await next;
  }
}
