/**
 * Copies of a LevelDB database, made while LevelDB works on.
 *
 * Table files never change, so a copy links to them. The logs and the manifest are small and are copied. The order
 * matters: rows that LevelDB moves from a log to a table meanwhile are in a table that the manifest names.
 */

import { copyFile, link, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { errorCode } from '../disk/disk.ts';
import { filesInManifest, levelFilePath } from '../level-manifest.ts';
import { BackendCorruptError } from './backend.ts';
import type { Level } from './level.ts';

const LOG = /^\d+\.log$/;

/**
 * Makes a whole copy of a database that can no longer be written, to read from while the original is closed and
 * reopened. Rejects when there is no room, or as `open` does, and leaves nothing behind then.
 */
export async function copyLevel(from: string, to: string, open: (path: string) => Promise<Level>): Promise<Level> {
  try {
    await rm(to, { recursive: true, force: true });
    await mkdir(to);
    for (const name of await readdir(from)) if (LOG.test(name)) await copyFile(`${from}/${name}`, `${to}/${name}`);
    await linkTables(from, to);
    return await open(to);
  } catch (error) {
    await Promise.allSettled([rm(to, { recursive: true, force: true })]);
    throw error;
  }
}

/**
 * Makes a database in the directory `to` with the rows that are in table files of `from`. LevelDB removes files that it
 * has merged into others. Then its manifest has a newer list. Rejects with BackendCorruptError, or with the system's
 * error.
 */
export async function linkTables(from: string, to: string): Promise<void> {
  await mkdir(to, { recursive: true });
  const linked = new Set<number>();
  let gone: number | undefined;
  for (;;) {
    const name = (await readFile(`${from}/CURRENT`, 'latin1')).trim();
    const manifest = await readFile(`${from}/${name}`);
    const files = filesInManifest(manifest);
    if (files === undefined) throw new BackendCorruptError(`${from}/${name}`, 'it is not as LevelDB wrote it');
    const missing = await linkAll(from, to, new Set(files.map(({ number }) => number)), linked);
    if (missing === undefined) {
      await writeFile(`${to}/${name}`, manifest);
      await writeFile(`${to}/CURRENT`, `${name}\n`);
      return;
    }
    // LevelDB takes a file off the list before it removes it.
    if (missing === gone) throw new BackendCorruptError(levelFilePath(from, gone), 'it is missing');
    gone = missing;
  }
}

/** Links the files that are not in `linked`, and adds them there. Resolves with the first that is missing. */
async function linkAll(
  from: string,
  to: string,
  numbers: ReadonlySet<number>,
  linked: Set<number>,
): Promise<number | undefined> {
  for (const number of numbers) {
    if (linked.has(number)) continue;
    try {
      await link(levelFilePath(from, number), levelFilePath(to, number));
    } catch (error) {
      if (errorCode(error) === 'ENOENT') return number;
      throw error;
    }
    linked.add(number);
  }
  return undefined;
}
