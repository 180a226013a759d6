/** A LevelDB database with text keys: how every thread opens it, reads a chunk of rows, and interprets its errors. */

import { ClassicLevel } from 'classic-level';
import { messageOf } from '../../base/index.ts';
import { errorCode } from '../disk/disk.ts';
import { BackendCorruptError } from './backend.ts';
import type { Row } from './ordered-table.ts';

export type Level = ClassicLevel<string, Uint8Array>;

/** Rows and bytes in one chunk of a scan. Writes wait while it is read, for a few milliseconds. */
const SCAN_ROWS = 1000;
const SCAN_BYTES = 1024 * 1024;
/** A chunk is read in parts, because a closed iterator keeps 64 bytes for each row of its largest read. */
const SCAN_PARTS = 4;
/** LevelDB's own cache of blocks. It serves repeated reads of large values; RecordCache has the small ones. */
const BLOCK_CACHE_BYTES = 8 * 1024 * 1024;
/** How much is collected in memory, and in one log file, before it becomes a table file. */
export const WRITE_BUFFER_BYTES: number = 8 * 1024 * 1024;

/** The caller opens it. All instances in this process with the same path share one database. */
export function levelAt(path: string, createIfMissing: boolean): Level {
  return new ClassicLevel<string, Uint8Array>(path, {
    keyEncoding: 'utf8',
    valueEncoding: 'view',
    // Snappy halves the tables of typical objects. It passes quickly over encrypted ones, which are stored as they are.
    compression: true,
    cacheSize: BLOCK_CACHE_BYTES,
    writeBufferSize: WRITE_BUFFER_BYTES,
    multithreading: true,
    createIfMissing,
  });
}

/** The first rows with from <= key < to. The caller holds the table's lock. `path` is for error messages. */
export async function readChunk(level: Level, path: string, from: string, to: string): Promise<readonly Row[]> {
  const iterator = level.iterator({ gte: from, lt: to, highWaterMarkBytes: SCAN_BYTES / SCAN_PARTS });
  try {
    const rows: Row[] = [];
    for (let part = 0, bytes = 0; part < SCAN_PARTS && bytes < SCAN_BYTES; part++) {
      for (const row of await iterator.nextv(SCAN_ROWS / SCAN_PARTS)) {
        rows.push(row);
        bytes += row[1].length;
      }
    }
    // classic-level keeps a copy of the last result outside of V8's heap, until a full garbage collection finalizes
    // the iterator. A scan would accumulate the whole store that way, so the last result is a single row.
    return rows.concat(await iterator.nextv(1));
  } catch (error) {
    throw readError(path, error);
  } finally {
    await iterator.close();
  }
}

/** BackendCorruptError if LevelDB has found corruption, otherwise the error itself. */
export function readError(path: string, error: unknown): unknown {
  return isCorruption(error) ? new BackendCorruptError(path, messageOf(causeOf(error)), { cause: error }) : error;
}

/** LevelDB's own error is the cause of classic-level's. */
export function causeOf(error: unknown): unknown {
  return error instanceof Error && error.cause !== undefined ? error.cause : error;
}

export function isCorruption(error: unknown): boolean {
  return errorCode(error) === 'LEVEL_CORRUPTION' || errorCode(causeOf(error)) === 'LEVEL_CORRUPTION';
}
