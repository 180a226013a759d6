/** What the log writes at the beginning and at the end of its files, besides what its callers append. */

import {
  encodeHardState,
  encodeSnapshotMark,
  encodeWalMetadata,
  type HardState,
  type SnapshotMark,
  WAL_SEAL_BYTES_MAX,
  type WalMetadata,
  WalRecordWriter,
  walRecordBytesMax,
} from '../../codec/index.ts';
import type { DiskFile } from '../disk/disk.ts';
import { EMPTY_HARD_STATE, type WalContents } from './wal-reader.ts';
import { fillWithZeros } from './wal-zeros.ts';

/** The most bytes that a hard state takes. */
export const HARD_STATE_BYTES_MAX = 40;

/** The group at the beginning of each file. With it the file can be read when those before it are gone. */
export function writeHeader(
  writer: WalRecordWriter,
  crc: number,
  metadata: WalMetadata,
  hardState: HardState,
  mark: SnapshotMark,
): void {
  writer.begin(crc, WAL_SEAL_BYTES_MAX + 4 * walRecordBytesMax(HARD_STATE_BYTES_MAX) + mark.confState.length);
  writer.opening();
  writer.record('metadata', encodeWalMetadata(metadata));
  if (hardState !== EMPTY_HARD_STATE) writer.record('hardState', encodeHardState(hardState));
  writer.record('snapshotMark', encodeSnapshotMark(mark));
  writer.seal(0);
}

/**
 * Makes sure that the log's end is on disk as it was found, because other members will rely on it. It may exist in the
 * kernel only, and a sync has no effect if an earlier one has failed. So the end is written again, and nothing behind
 * it is synced before. What is cut off is returned to the file system: zeros written over it could be lost in the same
 * way, and it would reappear.
 */
export async function makeDurable(file: DiskFile, { position, unsynced, cut, fileBytes }: WalContents): Promise<void> {
  if (cut !== undefined) await file.truncate(position);
  file.write(unsynced, position - unsynced.length);
  await file.sync();
  if (cut !== undefined) await fillWithZeros(file, position, fileBytes);
}

/** Writes and syncs a single seal. Returns its end. */
export async function writeSeal(file: DiskFile, position: number, crc: number, nextSequence?: number): Promise<number> {
  const writer = new WalRecordWriter();
  writer.begin(crc, WAL_SEAL_BYTES_MAX);
  writer.seal(position, nextSequence);
  file.write(writer.written, position);
  await file.sync();
  return position + writer.written.length;
}
