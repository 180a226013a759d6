/**
 * Where the store is in the data directory, and how another one replaces it.
 *
 *     member/db/       the store that the member began with
 *     member/db-3/     the store that came with the third snapshot
 *     member/DB        "db-3 4711 5 91ab02cd": db-3 is in use, the state after entry 4711 of term 5; then the CRC of
 *                      the text before. Without this file, db is in use
 *
 * A snapshot is written into a new directory while the old store serves. When it is complete, checked and durable, the
 * name in DB is changed by renaming another file over it. A crash leaves the old name or the new one, and both name a
 * complete store. LevelDB opens files by their paths, so its directories are never renamed.
 *
 *     stage        db-4 is written      DB says db-3     after a crash: db-3; db-4 is removed
 *     activate                          DB says db-4     after a crash: db-4; db-3 is removed
 *     the log restarts after the snapshot (wal.ts, resetTo)
 *     remove       db-3 is removed
 *
 * Between the last two steps the log does not know the snapshot. The position in DB shows that such a store is rightly
 * ahead of its log. Without it, the log has lost its end.
 */

import { type Bytes, bytesOf, crc32c } from '../../base/index.ts';
import type { Position } from '../../raft/index.ts';
import {
  BackendCorruptError,
  type BackendOptions,
  type DurableBackend,
  SnapshotRejectedError,
} from '../backend/backend.ts';
import type { OrderedTable, Tables } from '../backend/ordered-table.ts';
import { RecordBackend } from '../backend/record-backend.ts';
import { type FillStore, writeStore } from '../backend/record-sink.ts';
import type { Disk } from '../disk/disk.ts';
import { IndexFile } from './index-file.ts';

/** Snapshots that are being staged, or are staged and neither activated nor discarded. */
export const SNAPSHOTS_STAGED_MAX = 2;

const FIRST = 'db';
const FILE = 'DB';
const FILE_BYTES_MAX = 200;

/** A complete snapshot on disk, beside the store. */
export interface StagedSnapshot {
  /** Open for reading. It is the member's store once it is activated. */
  readonly backend: DurableBackend;
  /** Where its index is saved. */
  readonly indexFile: IndexFile;
  /**
   * Makes this the store that the next start opens; durable when it resolves. The old store stays open for reading and
   * must not be written. If it rejects, it is unknown which store the next start opens, and the member must stop.
   */
  activate(): Promise<void>;
  /** Closes it. Also removes it, unless activate() was called: then the next start may need it. */
  discard(): Promise<void>;
}

export interface StoreDirectoryOptions {
  readonly disk: Disk;
  readonly tables: Tables;
  /** <data-dir>/member */
  readonly member: string;
  readonly backend: BackendOptions;
}

export class StoreDirectory {
  readonly #options: StoreDirectoryOptions;
  #name: string;
  #installed: Position | undefined;
  /** The highest number seen in a directory's name. */
  #number = 0;
  readonly #staged = new Set<string>();
  /** Stores that the disk has no space for. */
  readonly #full = new Set<string>();
  #activating: Promise<void> = Promise.resolve();

  private constructor(options: StoreDirectoryOptions, name: string, installed: Position | undefined) {
    this.#options = options;
    this.#name = name;
    this.#installed = installed;
  }

  /** Finds the store. Changes nothing. Rejects with BackendCorruptError. */
  static async find(options: StoreDirectoryOptions): Promise<StoreDirectory> {
    const { disk, tables, member } = options;
    const path = `${member}/${FILE}`;
    const names = (await tables.list(member)).filter((name) => numberOf(name) !== undefined);
    const hasFile = (await disk.list(member)).includes(FILE);
    const inUse = hasFile ? decodeInUse(await readSmall(disk, path)) : undefined;
    if (hasFile && inUse === undefined) throw new BackendCorruptError(path, 'it is not as it was written');
    const name = inUse?.name ?? FIRST;
    // A missing store would otherwise be created, empty.
    if (!names.includes(name) && (names.length > 0 || inUse !== undefined)) {
      throw new BackendCorruptError(`${member}/${name}`, `it is missing; there is ${names.join(', ') || 'nothing'}`);
    }
    const directory = new StoreDirectory(options, name, inUse?.installed);
    directory.#number = Math.max(0, ...names.map((each) => numberOf(each) ?? 0));
    return directory;
  }

  /** For staging a store beside a missing or corrupt one, which must not be opened. Changes nothing. */
  static async besideCorrupt(options: StoreDirectoryOptions): Promise<StoreDirectory> {
    const directory = new StoreDirectory(options, FIRST, undefined);
    const names = await options.tables.list(options.member);
    directory.#number = Math.max(0, ...names.map((name) => numberOf(name) ?? 0));
    return directory;
  }

  /** The path of the store in use. */
  get path(): string {
    return `${this.#options.member}/${this.#name}`;
  }

  /** The position of the snapshot that the store in use came with, if any. */
  get installed(): Position | undefined {
    return this.#installed;
  }

  /**
   * Opens the store in use, or creates it. Calls `locked` before it changes anything. Rejects with DataDirectoryError
   * or BackendCorruptError, and leaves nothing open then.
   */
  async open(locked: () => Promise<void>): Promise<DurableBackend> {
    const { disk, tables } = this.#options;
    await disk.makeDirectory(this.path);
    return closedIfBad(await tables.open(this.path), async (table) => {
      await locked();
      return await this.#opened(table, this.#name);
    });
  }

  /**
   * Writes a state into a new directory, makes it durable and opens it. Rejects with SnapshotRejectedError, or with an
   * error of `fill` or of the disk, and leaves nothing behind then.
   */
  async stage(fill: FillStore): Promise<StagedSnapshot> {
    if (this.#staged.size >= SNAPSHOTS_STAGED_MAX) {
      throw new SnapshotRejectedError(`${SNAPSHOTS_STAGED_MAX} snapshots are being received already`);
    }
    const { disk, member, tables } = this.#options;
    const name = `${FIRST}-${++this.#number}`;
    const path = `${member}/${name}`;
    this.#staged.add(name);
    try {
      await disk.makeDirectory(path);
      const backend = await closedIfBad(await tables.open(path), async (table) => {
        await this.#fill(table, fill);
        return await this.#opened(table, name);
      });
      const indexFile = new IndexFile(disk, path);
      let mayBeInUse = false;
      return {
        backend,
        indexFile,
        activate: () => {
          mayBeInUse = true;
          return this.#activate(name, backend.applied);
        },
        discard: async () => {
          // Nothing was added to the index, so a failure loses nothing.
          await Promise.allSettled([indexFile.close()]);
          try {
            await backend.close();
          } finally {
            if (!mayBeInUse) await this.#remove(name);
          }
        },
      };
    } catch (error) {
      // The first error says more than one from the cleanup. The next start removes what is left.
      await Promise.allSettled([this.#remove(name)]);
      throw error;
    }
  }

  /** Removes every store that is neither in use nor staged, such as the replaced one. It must be closed. */
  async removeOthers(): Promise<void> {
    const { disk, tables, member } = this.#options;
    const isOther = (name: string): boolean =>
      numberOf(name) !== undefined && name !== this.#name && !this.#staged.has(name);
    const others = (await tables.list(member)).filter(isOther);
    if (others.length === 0) return;
    // If the last process was killed during a change, only the kernel may know which store is in use.
    await disk.syncDirectory(member);
    for (const name of others) await tables.remove(`${member}/${name}`);
  }

  async #fill(table: OrderedTable, fill: FillStore): Promise<void> {
    await writeStore(table, fill);
    const begun = performance.now();
    await table.flush();
    this.#options.backend.onStagedSync?.((performance.now() - begun) / 1000);
  }

  #opened(table: OrderedTable, name: string): Promise<DurableBackend> {
    // A store that is not in use fails only for its reader.
    const onFailure = (error: Error): void => {
      if (this.#name === name) this.#options.backend.onFailure(error);
    };
    const onSpaceChange = (isFull: boolean): void => {
      if (isFull) this.#full.add(name);
      else this.#full.delete(name);
      if (this.#name === name) this.#options.backend.onSpaceChange?.(isFull);
    };
    return RecordBackend.open(table, { ...this.#options.backend, onFailure, onSpaceChange });
  }

  /** One at a time, and none after a failure. */
  #activate(name: string, position: Position): Promise<void> {
    this.#activating = this.#switchTo(this.#activating, name, position);
    return this.#activating;
  }

  async #switchTo(before: Promise<void>, name: string, { index, term }: Position): Promise<void> {
    await before;
    const { backend, disk, member } = this.#options;
    await writeInUse(disk, member, name, { index, term });
    const [wasFull, isFull] = [this.#full.has(this.#name), this.#full.has(name)];
    if (wasFull !== isFull) backend.onSpaceChange?.(isFull);
    this.#name = name;
    this.#installed = { index, term };
    this.#staged.delete(name);
  }

  async #remove(name: string): Promise<void> {
    try {
      await this.#options.tables.remove(`${this.#options.member}/${name}`);
    } finally {
      this.#staged.delete(name);
    }
  }
}

async function closedIfBad<T>(table: OrderedTable, use: (table: OrderedTable) => Promise<T>): Promise<T> {
  try {
    return await use(table);
  } catch (error) {
    await table.close();
    throw error;
  }
}

/** 0 for db, 3 for db-3, undefined for any other name. */
function numberOf(name: string): number | undefined {
  const match = /^db(?:-([1-9]\d{0,14}))?$/.exec(name);
  return match === null ? undefined : Number(match[1] ?? 0);
}

function encodeInUse(name: string, { index, term }: Position): Bytes {
  const text = `${name} ${index} ${term} `;
  return bytesOf(`${text}${crc32c(bytesOf(text)).toString(16).padStart(8, '0')}\n`);
}

function decodeInUse(bytes: Bytes): { readonly name: string; readonly installed: Position } | undefined {
  const match = /^((\S+) (\d+) (\d+) )([0-9a-f]{8})\n$/.exec(new TextDecoder('latin1').decode(bytes));
  const [, text = '', name = '', index, term, crc = ''] = match ?? [];
  if (match === null || crc32c(bytesOf(text)) !== Number.parseInt(crc, 16)) return undefined;
  return { name, installed: { index: Number(index), term: Number(term) } };
}

async function readSmall(disk: Disk, path: string): Promise<Bytes> {
  const file = await disk.open(path);
  try {
    const bytes = new Uint8Array(FILE_BYTES_MAX);
    return bytes.subarray(0, await file.read(bytes, 0));
  } finally {
    await file.close();
  }
}

async function writeInUse(disk: Disk, member: string, name: string, installed: Position): Promise<void> {
  const temporary = `${member}/${FILE}.tmp`;
  if ((await disk.list(member)).includes(`${FILE}.tmp`)) await disk.remove(temporary);
  const file = await disk.create(temporary);
  try {
    file.write(encodeInUse(name, installed), 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(temporary, `${member}/${FILE}`);
  await disk.syncDirectory(member);
}
