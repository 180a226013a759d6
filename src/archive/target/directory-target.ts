/** An archive in a directory. A file is written under a temporary name, synced, and renamed. */

import { randomBytes } from 'node:crypto';
import { open, opendir, readFile, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Bytes } from '../../base/index.ts';
import { errorCode, NodeDisk } from '../../storage/index.ts';
import { type Listed, type Target, UNFINISHED_SUFFIX } from './target.ts';

/** How many files a listing examines at a time. */
const STATS_MAX = 256;

export class DirectoryTarget implements Target {
  readonly location: string;

  constructor(path: string) {
    this.location = path;
  }

  async put(name: string, content: Bytes): Promise<void> {
    const disk = new NodeDisk();
    const path = join(this.location, name);
    const unfinished = `${path}.${randomBytes(4).toString('hex')}${UNFINISHED_SUFFIX}`;
    await disk.makeDirectory(dirname(path)).catch((cause: unknown) => {
      if (errorCode(cause) !== 'EEXIST' && errorCode(cause) !== 'ENOTDIR') throw cause;
      throw new Error(`an archive is a directory, but ${dirname(path)} is a file or lies below one`, { cause });
    });
    const file = await open(unfinished, 'wx', 0o600);
    try {
      try {
        await file.writeFile(content);
        await file.datasync();
      } finally {
        await file.close();
      }
      await rename(unfinished, path);
    } catch (error) {
      await rm(unfinished, { force: true });
      throw error;
    }
    await disk.syncDirectory(dirname(path));
  }

  get(name: string): Promise<Bytes | undefined> {
    return unlessMissing(readFile(join(this.location, name)));
  }

  list(): AsyncIterable<Listed> {
    return this.#listBelow('');
  }

  remove(name: string): Promise<void> {
    return rm(join(this.location, name), { force: true });
  }

  async *#listBelow(folder: string): AsyncIterable<Listed> {
    let names: string[] = [];
    for await (const entry of (await unlessMissing(opendir(join(this.location, folder)))) ?? []) {
      // A new ext4 volume has lost+found, which only root may read.
      if (entry.name === 'lost+found') continue;
      if (entry.isDirectory()) yield* this.#listBelow(`${folder}${entry.name}/`);
      else names.push(folder + entry.name);
      if (names.length < STATS_MAX) continue;
      yield* await this.#withSizes(names);
      names = [];
    }
    yield* await this.#withSizes(names);
  }

  /** Leaves out files that have been removed since they were listed. */
  async #withSizes(names: readonly string[]): Promise<readonly Listed[]> {
    const stats = await Promise.all(names.map((name) => unlessMissing(stat(join(this.location, name)))));
    return names.flatMap((name, index) => (stats[index] === undefined ? [] : [{ name, bytes: stats[index].size }]));
  }
}

async function unlessMissing<T>(work: Promise<T>): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (errorCode(error) === 'ENOENT' || errorCode(error) === 'ENOTDIR') return undefined;
    throw error;
  }
}
