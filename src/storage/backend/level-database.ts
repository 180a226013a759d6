/**
 * LevelDB (classic-level) as an ordered table.
 *
 * LevelDB promises little: atomic batches, and order. It verifies no checksum when it reads. It skips corrupt parts of
 * its logs when it opens. It acknowledges writes that are only in the kernel's cache. So the layer above checks every
 * value, level-log.ts checks the logs before LevelDB opens them, and this file knows how to make rows durable:
 *
 *     a batch with sync: true   syncs LevelDB's current log file. An older log file, whose rows have not been
 *                               written to a table file yet, was never synced: its batches can still be lost.
 *     compactRange              writes the table in memory out to a file, and syncs that and the manifest. Everything
 *                               before it is durable, whatever becomes of the log files. Then it merges files downward,
 *                               but leaves the lowest level as it is, with all deleted rows in it: see compact().
 *
 * After a failed write LevelDB's log may end in the middle of a record, and after a failure in the background LevelDB
 * rejects all writes. So nothing is written until the database has been closed and reopened. Meanwhile reads are
 * served from a copy (level-copy.ts):
 *
 *     failed, still read      ->      closed, the copy is read      ->      reopened, the copy is removed
 *
 * Iterators, `get` and `getMany` take a LevelDB snapshot. They must run under the lock: see table-lock.ts.
 */

import { existsSync } from 'node:fs';
import { readdir, rm, stat, truncate } from 'node:fs/promises';
import { resolve } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { type Bytes, messageOf } from '../../base/index.ts';
import { errorCode, isOutOfSpace } from '../disk/disk.ts';
import { BackendCorruptError, DataDirectoryError } from './backend.ts';
import { causeOf, isCorruption, type Level, levelAt, readChunk, readError } from './level.ts';
import { LevelBatch } from './level-batch.ts';
import { copyLevel } from './level-copy.ts';
import { type LevelLogRest, restsOfLevelLogs } from './level-log.ts';
import { shareLevel } from './level-share.ts';
import {
  type OrderedTable,
  type Row,
  scanInChunks,
  type TableBatch,
  type TableShare,
  type Tables,
  type TableView,
} from './ordered-table.ts';
import { TableLock } from './table-lock.ts';

/** The size on disk is looked up again after so many bytes written. */
const SIZE_STALE_BYTES = 4 * 1024 * 1024;
/** How often the size is looked up when LevelDB turns a log into a table meanwhile. Then the last result is taken. */
const MEASUREMENTS_MAX = 3;
const IN_USE = 'it is in use by another process';
const BEFORE_ALL_KEYS = '';
/** Beyond all keys. */
const AFTER_ALL_KEYS = '\u007f';
/** Appended to a key, it makes the next key, which nobody uses. */
const MARK = '!';
/** With the encodings spelled out, abstract-level does not copy the options. */
const UNCACHED = { fillCache: false, keyEncoding: 'utf8', valueEncoding: 'view' } as const;
const AFTER_ALL_MARKS: string = AFTER_ALL_KEYS + AFTER_ALL_KEYS;

/**
 * Databases that this thread has open or is opening. With `multithreading`, a second open in the same process would
 * share the first one's database instead of failing on its lock.
 */
const inUse = new Set<string>();

export class LevelDatabase implements OrderedTable {
  readonly path: string;
  /** The database that is read. */
  #level: Level;
  /** Whether `#level` is the copy. */
  #isCopy = false;
  readonly #lock = new TableLock();
  #isClosed = false;
  /** The error of the first write that has failed since the database was opened. */
  #failure: Error | undefined;
  /** The size on disk when it was last measured, and how much had been written by then. */
  #measuredBytes: number;
  #measuredAt = 0;
  #writtenBytes = 0;
  #isMeasuring = false;
  /** The greatest key that was put since the database was opened. */
  #greatestKey = BEFORE_ALL_KEYS;

  private constructor(path: string, level: Level, sizeBytes: number) {
    this.path = path;
    this.#level = level;
    this.#measuredBytes = sizeBytes;
  }

  /**
   * Opens or makes the database in a directory. `cut` is called with what was truncated from LevelDB's logs
   * (level-log.ts). Rejects with DataDirectoryError or BackendCorruptError.
   */
  static async open(path: string, cut?: (rest: LevelLogRest) => void): Promise<LevelDatabase> {
    if (inUse.has(resolve(path))) throw new DataDirectoryError(path, IN_USE);
    inUse.add(resolve(path));
    try {
      return await LevelDatabase.#open(path, cut);
    } catch (error) {
      inUse.delete(resolve(path));
      throw error;
    }
  }

  static async #open(path: string, cut?: (rest: LevelLogRest) => void): Promise<LevelDatabase> {
    await checkCopyFree(path);
    const level = await openLevel(path, cut).catch(async (error: unknown) => {
      if (!isOutOfSpace(error)) throw error;
      // The copy that a crash has left may take the space. Nobody reads it, because LevelDB had the lock.
      await removeCopy(path);
      return await openLevel(path, cut);
    });
    await checkCopyFree(path).catch(async (error: unknown) => {
      await level.close();
      throw error;
    });
    await removeCopy(path);
    return new LevelDatabase(path, level, await levelBytes(path, level));
  }

  get(key: string, isPassing = false): Bytes | undefined {
    try {
      // It takes no LevelDB snapshot, so it needs no lock.
      return isPassing ? this.#level.getSync(key, UNCACHED) : this.#level.getSync(key);
    } catch (error) {
      throw readError(this.path, error);
    }
  }

  batch(): TableBatch {
    return new LevelBatch({
      level: () => (this.#failure === undefined ? this.#level : undefined),
      write: async (batch) => {
        await this.#write(() => {
          if (batch.greatestKey > this.#greatestKey) this.#greatestKey = batch.greatestKey;
          return batch.write();
        });
        this.#wrote(batch.bytes);
      },
    });
  }

  scan(from: string, to: string): AsyncIterable<readonly Row[]> {
    return scanInChunks(from, async (next) => {
      const release = await this.#lock.read();
      try {
        return await this.#readChunk(next, to);
      } finally {
        release();
      }
    });
  }

  async view(): Promise<TableView> {
    return {
      path: this.path,
      close: await this.#lock.read(),
      get: (key) => this.get(key),
      scan: (from, to) => scanInChunks(from, (next) => this.#readChunk(next, to)),
    };
  }

  readonly share = (): TableShare => shareLevel(this.#lock, () => (this.#isClosed ? null : this.#level.location));

  async #readChunk(from: string, to: string): Promise<readonly Row[]> {
    if (this.#isClosed) throw new Error('the store has been closed');
    return await readChunk(this.#level, this.path, from, to);
  }

  async flush(): Promise<void> {
    // There is no key in this range, so LevelDB only writes out what is in memory.
    await this.#level.compactRange(AFTER_ALL_KEYS, AFTER_ALL_KEYS);
    // compactRange reports no errors. The next write does: LevelDB rejects all writes after a failure in the
    // background. A key right after the newest record does not make the next file overlap others (table-layout.ts).
    await this.#write(() => this.#level.del(`${this.#greatestKey}${MARK}`, { sync: true }));
    await this.#measure();
  }

  /**
   * Only a merge drops deleted rows, and LevelDB merges a file only with files of the next level that it overlaps. So
   * files of the lowest level are left alone unless something above overlaps them. That is what the two deletions are
   * for, of keys that do not exist: the file that holds them spans the whole range. What is in memory is written out
   * before, else it would be in that same file.
   */
  async compact(from: string, to: string): Promise<void> {
    // The database is about to be reopened.
    if (this.#failure !== undefined) throw this.#failure;
    await this.#level.compactRange(AFTER_ALL_KEYS, AFTER_ALL_KEYS);
    await this.#write(() => this.#level.batch().del(`${from}${MARK}`).del(`${to}${MARK}`).write());
    await this.#level.compactRange(from, `${to}${MARK}${MARK}`);
    await this.#measure();
  }

  async reopen(): Promise<void> {
    if (!this.#isCopy) await this.#switchTo(await copyLevel(this.path, copyPath(this.path), openLevel), true);
    await this.#switchTo(await openLevel(this.path), false);
    await removeCopy(this.path);
  }

  /** Continues with another database, and closes the one before. No thread has that open while this holds the lock. */
  #switchTo(level: Level, isCopy: boolean): Promise<void> {
    return this.#lock.write(async () => {
      const before = this.#level;
      this.#level = level;
      this.#isCopy = isCopy;
      if (!isCopy) this.#failure = undefined;
      await before.close();
    });
  }

  sizeBytes(): number {
    return this.#measuredBytes + this.#writtenBytes - this.#measuredAt;
  }

  async close(): Promise<void> {
    await this.#lock.write(async () => {
      if (this.#isClosed) return;
      this.#isClosed = true;
      try {
        await this.#level.close();
        if (this.#isCopy) await removeCopy(this.path);
      } finally {
        inUse.delete(resolve(this.path));
      }
    });
  }

  /** Writes go one at a time, and never while a LevelDB snapshot exists. After one has failed, all do. */
  #write(write: () => Promise<void>): Promise<void> {
    return this.#lock.write(async () => {
      if (this.#failure !== undefined) throw this.#failure;
      try {
        await write();
      } catch (error) {
        this.#failure = error as Error;
        throw error;
      }
    });
  }

  #wrote(bytes: number): void {
    this.#writtenBytes += bytes;
    if (this.#writtenBytes - this.#measuredAt < SIZE_STALE_BYTES || this.#isMeasuring) return;
    this.#isMeasuring = true;
    void this.#measure().finally(() => {
      this.#isMeasuring = false;
    });
  }

  /** Never rejects. If the database is closed or reopened meanwhile, the last known size stays. */
  async #measure(): Promise<void> {
    const written = this.#writtenBytes;
    const bytes = await levelBytes(this.path, this.#level).catch(() => undefined);
    if (bytes === undefined || this.#isCopy) return;
    this.#measuredBytes = bytes;
    this.#measuredAt = written;
  }
}

/** Rejects with DataDirectoryError or BackendCorruptError. */
async function openLevel(path: string, cut?: (rest: LevelLogRest) => void): Promise<Level> {
  const rests = await restsOfLevelLogs(path);
  // Also finds another thread that has it open.
  await checkFree(path);
  for (const rest of rests) {
    await truncate(rest.file, rest.offset);
    cut?.(rest);
  }
  const level = levelAt(path, true);
  try {
    await level.open();
  } catch (error) {
    throw openError(path, error);
  }
  return level;
}

/** Rejects with DataDirectoryError if another process has the database open, or the one in `locked`. */
async function checkFree(path: string, locked: string = path): Promise<void> {
  try {
    // LevelDB looks at the lock first, and then rejects because of one of these.
    await new ClassicLevel(locked).open({ createIfMissing: false, errorIfExists: true });
  } catch (error) {
    if (errorCode(causeOf(error)) === 'LEVEL_LOCKED') throw openError(path, error);
  }
}

/**
 * Rejects with DataDirectoryError if another process has the copy open. While that one reopens the database, it has no
 * lock on it for a moment.
 */
async function checkCopyFree(path: string): Promise<void> {
  if (existsSync(`${copyPath(path)}/LOCK`)) await checkFree(path, copyPath(path));
}

/** The copy is in the table's directory. LevelDB ignores files that are not named like its own. */
function copyPath(path: string): string {
  return `${path}/reading`;
}

async function removeCopy(path: string): Promise<void> {
  await rm(copyPath(path), { recursive: true, force: true });
}

/**
 * Bytes of the files that hold the rows. The directory may hold twice as much: files that are being written, and files
 * that were merged into others and not deleted yet. LevelDB knows the size of the tables in use. Its logs are added,
 * for they hold the rows that are in memory.
 */
async function levelBytes(path: string, level: Level): Promise<number> {
  for (let measurement = 1; ; measurement++) {
    const before = await logSizes(path);
    const tables = await level.approximateSize(BEFORE_ALL_KEYS, AFTER_ALL_MARKS);
    const after = await logSizes(path);
    // The rows of a log that is gone are in a table by now, and may have been counted twice.
    const isSettled = [...before.keys()].every((name) => after.has(name));
    if (isSettled || measurement === MEASUREMENTS_MAX) return tables + sum(after.values());
  }
}

async function logSizes(path: string): Promise<ReadonlyMap<string, number>> {
  const sizes = new Map<string, number>();
  for (const name of await readdir(path)) {
    if (!name.endsWith('.log')) continue;
    try {
      sizes.set(name, (await stat(`${path}/${name}`)).size);
    } catch (error) {
      if (errorCode(error) !== 'ENOENT') throw error;
    }
  }
  return sizes;
}

function sum(numbers: Iterable<number>): number {
  let total = 0;
  for (const number of numbers) total += number;
  return total;
}

function openError(path: string, error: unknown): Error {
  const cause = causeOf(error);
  if (errorCode(cause) === 'LEVEL_LOCKED') {
    return new DataDirectoryError(path, IN_USE, { cause });
  }
  // LevelDB reports an I/O error both for a missing file and for one that may not be opened.
  const text = messageOf(cause);
  if (isCorruption(error) || /no such file|does not exist|not a regular file/i.test(text)) {
    return new BackendCorruptError(path, text, { cause });
  }
  return new DataDirectoryError(path, `it cannot be opened for reading and writing: ${text}`, { cause });
}

/** LevelDB's tables in the file system: each in a directory of its own. */
export class LevelDatabases implements Tables {
  readonly #cut: ((rest: LevelLogRest) => void) | undefined;

  /** `cut` is called with what was truncated from LevelDB's logs (level-log.ts). */
  constructor(cut?: (rest: LevelLogRest) => void) {
    this.#cut = cut;
  }

  async list(directory: string): Promise<readonly string[]> {
    const entries = await readdir(directory, { withFileTypes: true });
    return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
  }

  open(path: string): Promise<OrderedTable> {
    return LevelDatabase.open(path, this.#cut);
  }

  remove(path: string): Promise<void> {
    return rm(path, { recursive: true, force: true });
  }
}
