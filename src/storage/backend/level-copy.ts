/**
 * A copy of a LevelDB database that can no longer be written. Reads are synchronous, so they are served from the copy
 * while the original is closed and reopened.
 *
 * Table files never change, so the copy has hard links to them. On a file system without hard links they are copied,
 * which needs as much free space as they take. The logs and the manifest are small and are always copied. The order
 * matters: rows that LevelDB moves from a log to a table meanwhile are in a table that the manifest names.
 */

import { constants, copyFile, link, mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { errorCode } from '../disk/disk.ts';
import { freeBytesBelow } from '../disk/node-disk.ts';
import { BackendCorruptError } from './backend.ts';
import type { Level } from './level.ts';
import { filesInManifest } from './level-manifest.ts';

const LOG = /^\d+\.log$/;
/** How link() fails on FAT, SMB, FUSE and the shared folders of virtual machines. EISDIR is Node's code on Windows. */
const LINKS_UNSUPPORTED: ReadonlySet<unknown> = new Set(['EPERM', 'EACCES', 'ENOTSUP', 'ENOSYS', 'EXDEV', 'EISDIR']);

/** Rejects if there is no free space, or as `open` does, and leaves nothing behind then. */
export async function copyLevel(from: string, to: string, open: (path: string) => Promise<Level>): Promise<Level> {
  try {
    await rm(to, { recursive: true, force: true });
    await mkdir(to);
    for (const name of await readdir(from)) if (LOG.test(name)) await copyFile(`${from}/${name}`, `${to}/${name}`);
    await copyTables(from, to);
    return await open(to);
  } catch (error) {
    // The first error says more than one of the cleanup. The next attempt removes what is left.
    await Promise.allSettled([rm(to, { recursive: true, force: true })]);
    throw error;
  }
}

/** LevelDB may still compact and remove files. Then its manifest has a newer list, and this tries again. */
async function copyTables(from: string, to: string): Promise<void> {
  const done = new Set<string>();
  let previous: Buffer | undefined;
  for (;;) {
    const name = (await readFile(`${from}/CURRENT`, 'latin1')).trim();
    const manifest = await readFile(`${from}/${name}`);
    const files = filesInManifest(manifest);
    if (files === undefined) throw new BackendCorruptError(`${from}/${name}`, 'it is not as LevelDB wrote it');
    try {
      await linkOrCopy(from, to, new Set(files.filter((file) => !done.has(file))), done);
    } catch (error) {
      if (errorCode(error) !== 'ENOENT') throw error;
      // LevelDB takes a file off the list before it removes it.
      if (previous?.equals(manifest) === true)
        throw new BackendCorruptError(from, 'a file is missing', { cause: error });
      previous = manifest;
      continue;
    }
    await writeFile(`${to}/${name}`, manifest);
    await writeFile(`${to}/CURRENT`, `${name}\n`);
    return;
  }
}

/** Adds each file to `done` when `to` has it. */
async function linkOrCopy(from: string, to: string, files: Set<string>, done: Set<string>): Promise<void> {
  try {
    for (const file of files) {
      await link(`${from}/${file}`, `${to}/${file}`);
      files.delete(file);
      done.add(file);
    }
    return;
  } catch (error) {
    if (!LINKS_UNSUPPORTED.has(errorCode(error))) throw error;
  }
  let bytes = 0;
  for (const file of files) bytes += (await stat(`${from}/${file}`)).size;
  // An attempt that cannot succeed would fill the disk again, every few seconds.
  if ((await freeBytesBelow(to)) < bytes) {
    const message = `${from} is on a file system without hard links, so reopening it needs ${bytes} free bytes`;
    throw Object.assign(new Error(message), { code: 'ENOSPC' });
  }
  for (const file of files) {
    await copyFile(`${from}/${file}`, `${to}/${file}`, constants.COPYFILE_FICLONE);
    done.add(file);
  }
}
