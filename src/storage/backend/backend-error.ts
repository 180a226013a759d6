/** The errors of the store and of its data directory. */

import { messageOf } from '../../base/index.ts';
import { isOutOfSpace } from '../disk/disk.ts';

/** The store on disk is not what was written. Nothing was changed; the member must not continue with it. */
export class BackendCorruptError extends Error {
  override readonly name = 'BackendCorruptError';
  readonly path: string;
  readonly reason: string;
  readonly remedy: string;

  constructor(path: string, reason: string, options: { remedy?: string; cause?: unknown } = {}) {
    const remedy =
      options.remedy ??
      'Restore the data directory from a backup; or, in a cluster, remove the member, delete its data directory and add it again.';
    super(`the store is damaged: ${path}: ${reason}. ${remedy}`, { cause: options.cause });
    this.path = path;
    this.reason = reason;
    this.remedy = remedy;
  }
}

/**
 * A batch could not be written. Nothing is lost, because the log has the entries. If the disk was full, the table is
 * reopened when there is free space; every other error ends the backend.
 */
export class BackendFailedError extends Error {
  override readonly name = 'BackendFailedError';
  /** The disk is full, and nothing else is wrong. */
  readonly isOutOfSpace: boolean;

  constructor(cause: unknown) {
    super(`the store cannot be written: ${messageOf(cause)}`, { cause });
    this.isOutOfSpace = isOutOfSpace(cause);
  }
}

/** The bytes received are not a snapshot, or not a whole one. None of them are kept. */
export class SnapshotCorruptError extends Error {
  override readonly name = 'SnapshotCorruptError';

  constructor(reason: string) {
    super(`the snapshot is damaged: ${reason}`);
  }
}

/** Too many snapshots are open. Try again later. */
export class SnapshotRejectedError extends Error {
  override readonly name = 'SnapshotRejectedError';
}

/** The data directory cannot be used, but need not be corrupt: it is in use, not writable, or of another format. */
export class DataDirectoryError extends Error {
  override readonly name = 'DataDirectoryError';
  readonly path: string;

  constructor(path: string, reason: string, options?: { cause?: unknown }) {
    super(`the data directory cannot be used: ${path}: ${reason}`, options);
    this.path = path;
  }
}
