/**
 * Marks a directory as this program's with a file FORMAT, which has the number of the format. A directory that has
 * other files but no FORMAT belongs to something else.
 *
 * While a snapshot is restored into a directory, its FORMAT says so. If the restore is killed, a member must not start
 * there: it would find no keys and begin a new, empty cluster.
 */

import { bytesOf, keyOf, messageOf } from '../../base/index.ts';
import { DataDirectoryError } from '../backend/backend.ts';
import { type Disk, errorCode } from '../disk/disk.ts';

const RESTORING = ', a snapshot is being restored';
/** The format that is written, and the one that is migrated to it: docs/disk-format.md. */
const FORMAT = 2;
const OLD_FORMAT = 1;
const FORMAT_BYTES_MAX = 200;

/**
 * Checks that the directory belongs to `owner` and has a known format. Marks it if it is new; for a restore, until
 * `restored` is called. Rejects with DataDirectoryError.
 */
export async function claimDirectory(
  disk: Disk,
  directory: string,
  owner: string,
  isForRestore = false,
): Promise<void> {
  const names = await disk.list(directory);
  if (names.includes('FORMAT')) {
    const found = await readFormat(disk, directory);
    const known = [FORMAT, OLD_FORMAT].map((format) => `${owner} ${format}`);
    if (known.some((text) => found === `${text}\n`)) return;
    if (known.some((text) => found === `${text}${RESTORING}\n`)) {
      const remedy = 'Remove the directory and restore the snapshot again';
      throw new DataDirectoryError(directory, `a restore into it has not come to its end. ${remedy}`);
    }
    throw new DataDirectoryError(directory, 'the file FORMAT is of another version, or damaged');
  }
  const others = names.filter((name) => name !== 'FORMAT.tmp');
  if (others.includes('snap') && others.includes('wal')) {
    const restore = `watchraft snapshot restore ${directory}/snap/db --skip-hash-check --data-dir <new>`;
    throw new DataDirectoryError(
      directory,
      `it is etcd's. Give --data-dir another one. With the data of this etcd, when it has stopped: ${restore}`,
    );
  }
  if (others.length > 0) {
    throw new DataDirectoryError(
      directory,
      `it holds ${others.join(', ')}, but not of this program. Give --data-dir another one`,
    );
  }
  await writeFormat(disk, directory, `${owner} ${FORMAT}${isForRestore ? RESTORING : ''}`);
}

/**
 * Marks a claimed directory with the current format, so that older releases reject it. Call it before anything is
 * written in that format, and after the store is locked: an older release may still be running there.
 */
export async function upgradeFormat(disk: Disk, directory: string, owner: string): Promise<void> {
  if ((await readFormat(disk, directory)) !== `${owner} ${OLD_FORMAT}\n`) return;
  await writeFormat(disk, directory, `${owner} ${FORMAT}`);
}

/** The restore into the directory is complete and durable: a member may start there. */
export async function restored(disk: Disk, directory: string, owner: string): Promise<void> {
  await writeFormat(disk, directory, `${owner} ${FORMAT}`);
}

async function readFormat(disk: Disk, directory: string): Promise<string> {
  const file = await disk.open(`${directory}/FORMAT`);
  try {
    const bytes = new Uint8Array(FORMAT_BYTES_MAX);
    return keyOf(bytes.subarray(0, await file.read(bytes, 0)));
  } finally {
    await file.close();
  }
}

async function writeFormat(disk: Disk, directory: string, text: string): Promise<void> {
  const temporary = `${directory}/FORMAT.tmp`;
  // Under another name first: a crash must not leave half of the file.
  if ((await disk.list(directory)).includes('FORMAT.tmp')) await disk.remove(temporary);
  const file = await disk.create(temporary);
  try {
    file.write(bytesOf(`${text}\n`), 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(temporary, `${directory}/FORMAT`);
  await disk.syncDirectory(directory);
}

const ACCESS_CODES = new Set(['EACCES', 'EPERM', 'EROFS', 'ENOTDIR', 'EEXIST', 'ENOSPC', 'EDQUOT']);

/** Runs `work`. An error of the file system becomes a DataDirectoryError. */
export async function writable<T>(path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const code = errorCode(error);
    if (code === undefined || !ACCESS_CODES.has(code)) throw error;
    const text = messageOf(error);
    const reason = code === 'EACCES' ? `user ${process.getuid?.() ?? ''} may not write there` : 'it cannot be written';
    throw new DataDirectoryError(path, `${reason}: ${text}`, { cause: error });
  }
}
