/** Segment headers and seals, and the repair of the WAL's tail at startup. */

import {
  encodeHardState,
  encodeSnapshotMark,
  encodeWalMetadata,
  WAL_SEAL_BYTES_MAX,
  type WalHardState,
  type WalMetadata,
  type WalPosition,
  WalRecordWriter,
  type WalSnapshotMark,
  walRecordBytesMax,
  walSegmentTag,
} from '../../codec/index.ts';
import type { DiskFile } from '../disk/disk.ts';
import { EMPTY_HARD_STATE, type WalContents } from './wal-reader.ts';
import { fillWithZeros } from './wal-zeros.ts';

/** The most bytes that a hard state takes. */
export const HARD_STATE_BYTES_MAX = 40;

export interface SegmentHeader {
  readonly sequence: number;
  /** The chain's value at the end of the previous segment. */
  readonly crc: number;
  readonly metadata: WalMetadata;
  readonly hardState: WalHardState;
  readonly mark: WalSnapshotMark;
}

/**
 * Encodes the first group of a segment, which makes it readable without the earlier ones. Returns the position that
 * follows once it is written and synced.
 */
export function encodeHeader(writer: WalRecordWriter, header: SegmentHeader): WalPosition {
  const { sequence, crc, metadata, hardState, mark } = header;
  const tag = walSegmentTag(sequence, crc);
  writer.begin(crc, WAL_SEAL_BYTES_MAX + 4 * walRecordBytesMax(HARD_STATE_BYTES_MAX) + mark.confState.length);
  writer.opening();
  writer.record('metadata', encodeWalMetadata(metadata));
  if (hardState !== EMPTY_HARD_STATE) writer.record('hardState', encodeHardState(hardState));
  writer.record('snapshotMark', encodeSnapshotMark(mark));
  writer.seal({ tag, offset: 0, syncedOffset: 0 });
  return { tag, offset: writer.length, syncedOffset: writer.length };
}

/**
 * Makes sure that the log's end is on disk as it was found, because other members will rely on it. It may exist in the
 * kernel only, and a sync has no effect if an earlier one has failed. So the end is written again, and nothing behind
 * it is synced before. A torn tail is returned to the file system: zeros written over it could be lost in the same
 * way, and it would reappear.
 */
export async function makeDurable(file: DiskFile, { position, unsynced, cut, fileBytes }: WalContents): Promise<void> {
  if (cut !== undefined) await file.truncate(position);
  file.write(unsynced, position - unsynced.length);
  await file.sync();
  if (cut !== undefined) await fillWithZeros(file, position, fileBytes);
}

/** Writes and syncs a single seal. Returns the position behind it. */
export async function writeSeal(
  file: DiskFile,
  position: WalPosition,
  crc: number,
  nextSequence?: number,
): Promise<WalPosition> {
  const writer = new WalRecordWriter();
  writer.begin(crc, WAL_SEAL_BYTES_MAX);
  writer.seal(position, nextSequence);
  file.write(writer.written, position.offset);
  await file.sync();
  const offset = position.offset + writer.length;
  return { tag: position.tag, offset, syncedOffset: offset };
}
