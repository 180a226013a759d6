/**
 * A member's files as --auto-rejoin sees them. Data that cannot be used is moved aside, never deleted:
 *
 *     <data-dir>/member      ->  <data-dir>/lost-1                one rename
 *     <wal-dir>/*            ->  <wal-dir>/lost-1/*               with --wal-dir, which may be a mount point
 *
 * A log in --wal-dir is moved file by file, so the data directory has the name lost-1.moving until that is done. The
 * next start finishes the move before it looks for a log.
 */

import { readdir, rename } from 'node:fs/promises';
import { REAL_CLOCK } from '../../clock/index.ts';
import type { ServerConfig } from '../../config/index.ts';
import type { Volume } from '../../node/index.ts';
import { DataDirectoryError, errorCode, hasWal, isStoreUnused, LevelDatabases, NodeDisk } from '../../storage/index.ts';

const SET_ASIDE = /^lost-(\d+)(?:\.moving)?$/;
const MOVING = '.moving';

type Paths = Pick<ServerConfig, 'dataDirectory' | 'walDirectory'>;

export class DataVolume implements Volume {
  readonly #data: string;
  readonly #wal: string | undefined;
  readonly #disk = new NodeDisk();

  constructor({ dataDirectory, walDirectory }: Paths) {
    this.#data = dataDirectory;
    this.#wal = walDirectory;
  }

  /** Rejects with DataDirectoryError if the log's directory cannot be read. */
  async hasLog(): Promise<boolean> {
    const directory = this.#wal ?? `${this.#data}/member/wal`;
    try {
      if (this.#wal !== undefined) await this.#finishMove();
      return await hasWal(this.#disk, directory);
    } catch (error) {
      // Other problems are reported when the directory is opened.
      if (isMissing(error)) return false;
      const user = process.getuid?.() ?? '';
      const reason =
        errorCode(error) === 'EACCES'
          ? `user ${user} may not read it. Start the member as the owner of its data, or give them to this user with chown -R`
          : 'it cannot be read';
      throw new DataDirectoryError(directory, reason, { cause: error });
    }
  }

  async hasHadData(): Promise<boolean> {
    if ((await this.#lastNumber()) > 0) return true;
    if (!(await this.#isClaimed())) return false;
    // Nothing is written, so a failure can only be a rejection.
    const backend = { clock: REAL_CLOCK, onFailure: () => undefined };
    return !(await isStoreUnused({ disk: this.#disk, path: this.#data, tables: new LevelDatabases(), backend }));
  }

  async setAside(): Promise<string | undefined> {
    if (!(await this.#isClaimed())) return undefined;
    const path = `${this.#data}/lost-${(await this.#lastNumber()) + 1}`;
    await rename(`${this.#data}/member`, this.#wal === undefined ? path : `${path}${MOVING}`);
    await this.#disk.syncDirectory(this.#data);
    await this.#finishMove();
    return path;
  }

  /** Without FORMAT the directory is new, or not watchraft's. Opening it says so. */
  async #isClaimed(): Promise<boolean> {
    return (await namesIn(`${this.#data}/member`)).includes('FORMAT');
  }

  async #lastNumber(): Promise<number> {
    const names = [...(await namesIn(this.#data)), ...(this.#wal === undefined ? [] : await namesIn(this.#wal))];
    return Math.max(0, ...names.map((name) => Number(SET_ASIDE.exec(name)?.[1] ?? 0)));
  }

  async #finishMove(): Promise<void> {
    const wal = this.#wal;
    const moving = (await namesIn(this.#data)).find((name) => SET_ASIDE.test(name) && name.endsWith(MOVING));
    if (wal === undefined || moving === undefined) return;
    const name = moving.slice(0, -MOVING.length);
    await this.#disk.makeDirectory(`${wal}/${name}`);
    for (const entry of await readdir(wal, { withFileTypes: true })) {
      if (entry.isFile()) await rename(`${wal}/${entry.name}`, `${wal}/${name}/${entry.name}`);
    }
    await this.#disk.syncDirectory(`${wal}/${name}`);
    await this.#disk.syncDirectory(wal);
    await rename(`${this.#data}/${moving}`, `${this.#data}/${name}`);
    await this.#disk.syncDirectory(this.#data);
  }
}

const isMissing = (error: unknown): boolean => ['ENOENT', 'ENOTDIR'].includes(errorCode(error) ?? '');

/** None if the directory does not exist. */
async function namesIn(directory: string): Promise<readonly string[]> {
  try {
    return await readdir(directory);
  } catch (error) {
    if (isMissing(error)) return [];
    throw error;
  }
}
