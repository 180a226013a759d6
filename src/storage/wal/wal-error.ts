/** The three ways in which the log fails. Callers must distinguish them. */

import { messageOf } from '../../base/index.ts';

const REMEDY =
  'What it held was acknowledged and cannot be read any more. Restore the data directory from a backup; or, in a cluster, ' +
  'remove the member, delete its data directory and add it again.';

/** The log on disk is corrupt. Nothing was changed. The member must not start. */
export class WalCorruptError extends Error {
  override readonly name = 'WalCorruptError';
  /** The path of the file, and the first byte in doubt. */
  readonly file: string;
  readonly offset: number;
  readonly reason: string;
  readonly remedy: string = REMEDY;

  constructor(file: string, offset: number, reason: string) {
    super(`the write-ahead log is damaged: ${file} at byte ${offset}: ${reason}. ${REMEDY}`);
    this.file = file;
    this.offset = offset;
    this.reason = reason;
  }
}

/** The append was not written and never will be. The log is as it was before, and later appends may succeed. */
export class WalWriteError extends Error {
  override readonly name = 'WalWriteError';

  constructor(why: string, options?: { cause?: unknown }) {
    super(`nothing was appended to the write-ahead log: ${why}`, options);
  }
}

/**
 * It is unknown, for good, whether the last appends are on disk. The log accepts nothing more, and the member must
 * stop.
 */
export class WalFailedError extends Error {
  override readonly name = 'WalFailedError';

  constructor(cause: unknown) {
    super(`the write-ahead log failed: ${messageOf(cause)}`, { cause });
  }
}
