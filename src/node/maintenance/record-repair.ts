/**
 * Repairs a store in which compacted records have come back. Releases up to 0.2.0 exposed a bug of LevelDB that does
 * this (storage/backend/table-lock.ts), and their files can still show it later.
 *
 * The summary has the number of records and the sum of their hashes, so it says how many are strays, and their sum.
 * Strays are at or below the compact revision. Two things identify them:
 *
 *     the index       Store.isStray: the record is not in it, or cannot be part of its key's history
 *     the sum         if one stray is left, its hash is the remaining difference
 *
 * The second finds the put of a deleted key when the index was built from the records, stray included. Nothing is
 * deleted unless the totals are then exactly those of the summary.
 */

import type { Clock, Logger } from '../../base/index.ts';
import { decodeKeyValue, type Store } from '../../mvcc/index.ts';
import { Slices } from '../../scheduler/index.ts';
import {
  type DurableBackend,
  type RecordPosition,
  RecordTotals,
  recordHash,
  type StateSnapshot,
  type TakeRecord,
} from '../../storage/index.ts';
import { readRecords } from './long-read.ts';
import type { Totals } from './read-jobs.ts';

/** The bug brings back one record for each boundary between two files. Far more than that is other corruption. */
const STRAYS_MAX = 100_000;

export interface RepairOptions {
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * `found` are the totals of the records in `snapshot`. Resolves to whether strays were deleted. Rejects with
 * BackendCorruptError if the totals are wrong and strays do not explain it.
 */
export async function repairRecords(
  { backend, store }: { readonly backend: DurableBackend; readonly store: Store },
  snapshot: StateSnapshot,
  found: Totals,
  { clock, logger }: RepairOptions,
): Promise<boolean> {
  const { count, hashSum, mark } = snapshot.contents.summary;
  const totals = new RecordTotals(found.count, found.hashSum);
  const strays = new Map<string, RecordPosition>();
  const add = ({ main, sub }: RecordPosition): void => {
    strays.set(`${main}.${sub}`, { main, sub });
    totals.remove(main, sub);
  };
  const scan = async (take: TakeRecord): Promise<void> => {
    const slices = new Slices(clock);
    for await (const _ of readRecords(snapshot, { through: Math.max(0, mark.compactRevision) }, take)) {
      await slices.next();
    }
  };

  if (totals.count > count + 1) {
    await scan((main, sub, _tombstone, bytes, from, to) => {
      if (strays.size === STRAYS_MAX) return;
      const { key } = decodeKeyValue(bytes.subarray(from, to));
      if (store.isStray(key, main, sub, mark.finishedCompactRevision)) add({ main, sub });
    });
  }
  if (totals.count === count + 1) {
    const wanted = (totals.hashSum - hashSum) >>> 0;
    const matches: RecordPosition[] = [];
    await scan((main, sub) => {
      if (recordHash(main, sub) === wanted && !strays.has(`${main}.${sub}`)) matches.push({ main, sub });
    });
    if (matches.length === 1) matches.forEach(add);
  }

  snapshot.checkTotals(totals.equals({ count, hashSum }) ? totals : found);
  if (strays.size === 0) return false;
  await backend.deleteStrays([...strays.values()]);
  logger.warn('repaired the store: deleted compacted records that had come back', {
    records: strays.size,
    revisions: [...strays.keys()].slice(0, 10).join(' '),
  });
  return true;
}
