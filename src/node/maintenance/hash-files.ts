/** Hashes the records in a copy of LevelDB's files: here, or in a thread of its own (threaded-hash.ts). */

import { type PositionBatch, RecordsHash } from '../../mvcc/index.ts';
import {
  crcOfRows,
  mainOfRow,
  openStateFiles,
  type StatePosition,
  type TakeEtcdRows,
  type TakeRecord,
  takeEachRow,
} from '../../storage/index.ts';

export interface FilesToHash {
  readonly place: StatePosition;
  readonly revision: number;
  readonly compactRevision: number;
}

/**
 * `kept` are the records up to the compact revision that count. Calls `pause` often. Rejects if the files cannot be
 * read.
 */
export async function hashFiles(
  { place, revision, compactRevision }: FilesToHash,
  kept: readonly PositionBatch[],
  pause: () => Promise<void> | undefined,
): Promise<number> {
  const hash = new RecordsHash(revision, compactRevision);
  for (const places of kept) hash.keep(places);
  const add: TakeRecord = (main, sub, tombstone, bytes, from, to) => hash.add(main, sub, tombstone, bytes, from, to);
  const addRows: TakeEtcdRows = (rows, lengths) => {
    if (lengths.length === 0) return;
    const lastAt = rows.length - (lengths.at(-1) as number) - (lengths.at(-2) as number);
    const crcAfter = (before: number): number => crcOfRows(rows, before);
    if (!hash.addAll(mainOfRow(rows, 0), mainOfRow(rows, lastAt), crcAfter)) takeEachRow({ rows, lengths }, add);
  };
  const snapshot = openStateFiles(place);
  try {
    if (snapshot.mark.currentRevision < revision) throw new Error(`the files have nothing of revision ${revision}`);
    for await (const _ of snapshot.eachRecord(add, addRows)) await pause();
  } finally {
    snapshot.close();
  }
  return hash.result();
}
