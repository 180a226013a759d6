/**
 * Marks a log outside of the data directory (--wal-dir) with its owner. LevelDB's lock covers the data directory only.
 * Two members with the same --wal-dir would both write there, or the second would take over the first one's name and
 * votes.
 *
 *     <wal-dir>/OWNER     /var/lib/n1.etcd
 */

import { resolve } from 'node:path';
import { DataDirectoryError } from '../backend/backend.ts';
import { type Disk, type DiskFile, errorCode } from '../disk/disk.ts';
import { hasWal } from './wal-reader.ts';

const FILE = 'OWNER';
const PATH_BYTES_MAX = 4096;

/** The data directory must be locked. Rejects with DataDirectoryError if the log belongs to another one. */
export async function claimWal(disk: Disk, walPath: string, dataPath: string): Promise<void> {
  const path = `${walPath}/${FILE}`;
  const own = resolve(dataPath);
  const made = await create(disk, path);
  // Written at once: another member may start at the same time, and must find it.
  made?.write(new TextEncoder().encode(own), 0);
  const file = made ?? (await disk.open(path));
  try {
    const owner = await textOf(file);
    if (owner === own) return await file.sync();
    // A power failure has left a part of the name, or nothing of it. The log is begun later.
    const isUnfinished = owner === '' || (own.startsWith(owner) && !(await hasWal(disk, walPath)));
    if (!isUnfinished) {
      const remedy = `Give --wal-dir another place; or, if that data directory is now ${own}, remove this file`;
      throw new DataDirectoryError(path, `the log here belongs to ${owner}. ${remedy}`);
    }
    file.write(new TextEncoder().encode(own), 0);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Undefined if the file exists. */
async function create(disk: Disk, path: string): Promise<DiskFile | undefined> {
  try {
    return await disk.create(path);
  } catch (error) {
    if (errorCode(error) === 'EEXIST') return undefined;
    throw error;
  }
}

async function textOf(file: DiskFile): Promise<string> {
  const bytes = new Uint8Array(PATH_BYTES_MAX);
  const length = await file.read(bytes, 0);
  const end = bytes.subarray(0, length).indexOf(0);
  return new TextDecoder().decode(bytes.subarray(0, end < 0 ? length : end));
}
