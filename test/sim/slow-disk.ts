/**
 * Disk and tables as one process sees them: MemoryDisk and MemoryTables, with the time that a sync and a batch take,
 * and with the failures that the nemesis arms. They belong to a process: once its clock has stopped, nothing that it
 * began comes to an end.
 */

import { type Bytes, below, type Prng } from '../../src/base/index.ts';
import { mainOfKey } from '../../src/storage/backend/record-key.ts';
import { openLayout } from '../../src/storage/backend/table-layout.ts';
import { readSummary } from '../../src/storage/backend/table-summary.ts';
import type { Disk, DiskFile, OrderedTable, Tables } from '../../src/storage/index.ts';
import { type MemoryDisk } from '../support/memory-disk.ts';
import { type MemoryTables } from '../support/memory-tables.ts';
import type { ProcessClock } from './clock.ts';

/** How the disk behaves; the nemesis changes it. */
export interface DiskMood {
  syncMsMax: number;
  batchMsMax: number;
  /** The next sync fails. */
  syncFails: boolean;
  /** The next flush of a table fails: of the store, or of a snapshot that is being received. */
  flushFails: boolean;
  /** Every batch of the store fails. */
  batchesFail: boolean;
  /** The disk has no space for batches of the store. */
  storeIsFull: boolean;
  /** Makes a compacted record come back at a later start; undefined for a disk that does not. */
  stray?: StrayRecord;
}

/** What google/leveldb#320 does to the files of an earlier release: a deleted record is read again. Happens once. */
export class StrayRecord {
  readonly #rows = new Map<string, Bytes>();
  #hasComeBack = false;

  deleted(table: OrderedTable, key: string): void {
    const value = this.#hasComeBack || mainOfKey(key) < 0 ? undefined : table.get(key);
    if (value !== undefined) this.#rows.set(key, value);
  }

  async opened(table: OrderedTable, prng: Prng): Promise<void> {
    if (this.#rows.size === 0) return;
    const { finishedCompactRevision } = (await readSummary(await openLayout(table))).mark;
    const gone = [...this.#rows].filter(([key]) => mainOfKey(key) < finishedCompactRevision && !table.get(key));
    const row = gone[below(prng, gone.length + 1)];
    if (row === undefined) return;
    this.#hasComeBack = true;
    this.#rows.clear();
    const batch = table.batch();
    batch.put(...row);
    await batch.write();
  }
}

export interface SlowDiskOptions {
  readonly clock: ProcessClock;
  readonly prng: Prng;
  readonly mood: DiskMood;
  /** A failure that was armed has struck. */
  readonly failed: (what: 'sync' | 'batch') => void;
}

function takes({ clock, prng }: SlowDiskOptions, msMax: number): Promise<void> {
  // Tenths of a millisecond: seldom the same moment as something else.
  return new Promise((resolve) => void clock.after(below(prng, msMax * 10 + 1) / 10, resolve));
}

function noSpace(): Error {
  return Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
}

/** For what takes no time: a process that has ended in the middle of an event-loop iteration goes no further. */
function stillAlive({ clock }: SlowDiskOptions): Promise<void> {
  return clock.isAlive ? Promise.resolve() : new Promise(() => undefined);
}

export class SlowDisk implements Disk {
  readonly #disk: MemoryDisk;
  readonly #options: SlowDiskOptions;

  constructor(disk: MemoryDisk, options: SlowDiskOptions) {
    this.#disk = disk;
    this.#options = options;
  }

  async create(path: string): Promise<DiskFile> {
    return this.#slow(await this.#disk.create(path));
  }

  async open(path: string): Promise<DiskFile> {
    return this.#slow(await this.#disk.open(path));
  }

  rename(from: string, to: string): Promise<void> {
    return this.#disk.rename(from, to);
  }

  remove(path: string): Promise<void> {
    return this.#disk.remove(path);
  }

  freeBytes(): Promise<number> {
    return this.#disk.freeBytes();
  }

  list(directory: string): Promise<readonly string[]> {
    return this.#disk.list(directory);
  }

  makeDirectory(directory: string): Promise<void> {
    return this.#disk.makeDirectory(directory);
  }

  async syncDirectory(directory: string): Promise<void> {
    await takes(this.#options, this.#options.mood.syncMsMax);
    await this.#disk.syncDirectory(directory);
  }

  #slow(file: DiskFile): DiskFile {
    return { ...file, sync: () => this.#sync(file) };
  }

  /** Makes the present content of the file durable, after some time. */
  async #sync(file: DiskFile): Promise<void> {
    const { mood, failed } = this.#options;
    if (mood.syncFails) {
      mood.syncFails = false;
      this.#disk.failNextSync();
      failed('sync');
    }
    const finish = this.#disk.holdSyncs();
    const synced = file.sync();
    // It may fail at once, with nobody left to wait for it.
    synced.catch(() => undefined);
    await takes(this.#options, mood.syncMsMax);
    finish();
    await synced;
  }
}

export class SlowTables implements Tables {
  readonly #tables: MemoryTables;
  readonly #options: SlowDiskOptions;

  constructor(tables: MemoryTables, options: SlowDiskOptions) {
    this.#tables = tables;
    this.#options = options;
  }

  async list(directory: string): Promise<readonly string[]> {
    await stillAlive(this.#options);
    return await this.#tables.list(directory);
  }

  async open(path: string): Promise<OrderedTable> {
    await stillAlive(this.#options);
    const table = await this.#tables.open(path);
    const options = this.#options;
    await options.mood.stray?.opened(table, options.prng);
    // As LevelDB does, it rejects everything once something has failed.
    let failure: Error | undefined;
    // Also as in LevelDB, deleted rows take space until they are compacted.
    let deletedBytes = 0;
    const write = async (msMax: number, what: () => Promise<void>): Promise<void> => {
      await takes(options, msMax);
      if (options.mood.storeIsFull) failure ??= noSpace();
      if (failure !== undefined) throw failure;
      await what();
    };
    return {
      path,
      get: (key) => table.get(key),
      async *scan(from, to) {
        for await (const rows of table.scan(from, to)) {
          await takes(options, options.mood.batchMsMax);
          yield rows;
        }
      },
      view: () => table.view(),
      sizeBytes: () => table.sizeBytes() + deletedBytes,
      close: () => table.close(),
      batch: () => {
        const batch = table.batch();
        return {
          put: (key, value) => batch.put(key, value),
          delete: (key) => {
            options.mood.stray?.deleted(table, key);
            deletedBytes += key.length + (table.get(key)?.length ?? 0);
            batch.delete(key);
          },
          write: () =>
            write(options.mood.batchMsMax, async () => {
              if (options.mood.batchesFail) {
                options.failed('batch');
                throw new Error('input/output error');
              }
              await batch.write();
            }),
        };
      },
      compact: async (from, to) => {
        await table.compact(from, to);
        deletedBytes = 0;
      },
      flush: () =>
        write(options.mood.syncMsMax, async () => {
          if (options.mood.flushFails) {
            options.mood.flushFails = false;
            options.failed('batch');
            failure = new Error('input/output error');
            throw failure;
          }
          await table.flush();
        }),
      reopen: async () => {
        await takes(options, options.mood.syncMsMax);
        if (options.mood.storeIsFull) throw noSpace();
        await table.reopen();
        failure = undefined;
      },
    };
  }

  async remove(path: string): Promise<void> {
    await stillAlive(this.#options);
    await this.#tables.remove(path);
  }
}
