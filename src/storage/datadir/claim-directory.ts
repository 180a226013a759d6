/**
 * Marks a directory as this program's with a file FORMAT, which has the number of the format. A directory that has
 * other files but no FORMAT belongs to something else.
 *
 * While a snapshot is restored into a directory, its FORMAT says so. If the restore is killed, a member must not start
 * there: it would find no keys and begin a new, empty cluster.
 */

import { bytesOf, equalBytes, messageOf } from '../../base/index.ts';
import { DataDirectoryError } from '../backend/backend.ts';
import { type Disk, errorCode } from '../disk/disk.ts';

const RESTORING = ', a snapshot is being restored';

/**
 * Checks that the directory has this format. Marks it if it is new; for a restore, until `restored` is called. Rejects
 * with DataDirectoryError.
 */
export async function claimDirectory(
  disk: Disk,
  directory: string,
  formatName: string,
  isForRestore = false,
): Promise<void> {
  const format = bytesOf(`${formatName}\n`);
  const names = await disk.list(directory);
  if (names.includes('FORMAT')) {
    const file = await disk.open(`${directory}/FORMAT`);
    try {
      const bytes = new Uint8Array(format.length + RESTORING.length + 1);
      const found = bytes.subarray(0, await file.read(bytes, 0));
      if (equalBytes(found, format)) return;
      if (equalBytes(found, bytesOf(`${formatName}${RESTORING}\n`))) {
        const remedy = 'Remove the directory and restore the snapshot again';
        throw new DataDirectoryError(directory, `a restore into it has not come to its end. ${remedy}`);
      }
    } finally {
      await file.close();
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
  await writeFormat(disk, directory, isForRestore ? `${formatName}${RESTORING}` : formatName);
}

/** The restore into the directory is complete and durable: a member may start there. */
export async function restored(disk: Disk, directory: string, formatName: string): Promise<void> {
  await writeFormat(disk, directory, formatName);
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
