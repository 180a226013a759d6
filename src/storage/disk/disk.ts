/**
 * What the log needs of a file system. NodeDisk implements it. Tests have a disk in memory that can crash, fail and run
 * full.
 *
 * File systems make two things durable separately, and so does this interface:
 *
 *     bytes in a file         file.sync()
 *     a name in a directory   disk.syncDirectory(directory), after create, rename and remove
 *
 * Until then a crash may keep all of it, none of it, or any sectors and any names.
 *
 * Errors have Node's `code`: ENOENT, EEXIST, ENOSPC, EACCES, EIO.
 */

import { type Bytes, messageOf } from '../../base/index.ts';

export interface DiskFile {
  /**
   * Writes all of `bytes` at `position` and grows the file if needed. Synchronous: writing to the page cache takes a
   * few microseconds, a quarter of the cost of using another thread. When it throws, a part may have been written.
   */
  write(bytes: Bytes, position: number): void;
  /**
   * Fills `into` from `position` on. Resolves to the number of bytes read, which is lower only at the end of the file.
   */
  read(into: Bytes, position: number): Promise<number>;
  /**
   * Makes the bytes and the size durable as they are at the call. After a failure it is unknown what is on disk, for
   * good.
   */
  sync(): Promise<void>;
  truncate(sizeBytes: number): Promise<void>;
  sizeBytes(): Promise<number>;
  close(): Promise<void>;
}

export interface Disk {
  /** Creates a file for reading and writing, for the owner only. It must not exist. */
  create(path: string): Promise<DiskFile>;
  /** Opens an existing file for reading and writing. */
  open(path: string): Promise<DiskFile>;
  /** Renames a file within its directory. Replaces a file with the new name. */
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
  /** The names in a directory, sorted. */
  list(directory: string): Promise<readonly string[]>;
  /** Creates a directory and its parents where they are missing, for the owner only. Durable when it resolves. */
  makeDirectory(directory: string): Promise<void>;
  syncDirectory(directory: string): Promise<void>;
  /** How much this user can still write below the directory. */
  freeBytes(directory: string): Promise<number>;
}

/** The `code` of an error from the file system or from LevelDB; undefined if it has none. */
export function errorCode(error: unknown): string | undefined {
  if (typeof error !== 'object' || error === null || !('code' in error)) return undefined;
  return typeof error.code === 'string' ? error.code : undefined;
}

/** Whether an error means that the disk, or this user's share of it, is full. */
export function isOutOfSpace(error: unknown): boolean {
  const code = errorCode(error);
  if (code === 'ENOSPC' || code === 'EDQUOT') return true;
  // LevelDB has one code for all errors of the file system. The system's text is at the end of the message.
  return /(?:No space left on device|Disk quota exceeded)$/.test(messageOf(error));
}
