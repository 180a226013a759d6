/**
 * A short hash of one revision. A cluster that was restored from a backup may reuse a revision number for other
 * changes. The archiver detects this by comparing fingerprints, which it can do without decrypting its own files.
 */

import { createHash } from 'node:crypto';
import type { Bytes } from '../../base/index.ts';

export interface Fingerprint {
  readonly all: string;
  /** The hash without deletes, which a compaction at this very revision may remove. */
  readonly puts: string;
}

const HEX_DIGITS = 8;

export function fingerprintOf(
  changes: Iterable<{ readonly isDelete: boolean; readonly keyValue: Bytes }>,
): Fingerprint {
  const [all, puts] = [createHash('sha256'), createHash('sha256')];
  for (const { isDelete, keyValue } of changes) {
    all.update(keyValue);
    if (!isDelete) puts.update(keyValue);
  }
  return { all: all.digest('hex').slice(0, HEX_DIGITS), puts: puts.digest('hex').slice(0, HEX_DIGITS) };
}

export const NO_CHANGES: Fingerprint = fingerprintOf([]);
