/**
 * Classifies the end of the last segment. After the last valid record there may be nothing, a write that a crash has
 * torn, or corruption. A torn write was never acknowledged and is truncated. Truncating corruption would lose
 * acknowledged data.
 *
 * A crash persists any subset of the sectors written since the last sync. The others keep their old content, which in a
 * recycled segment is arbitrary. So the bad bytes say nothing, and the seals after them decide. Each records the offset
 * up to which the file was synced, and one is written right after every sync:
 *
 *     clean    ... seal | 0 0 0 stale                       a zero length word, and no seal of this segment follows
 *     torn     ... seal | record bad stale                  no seal follows
 *     torn     ... seal | record bad record seal | stale    only the group's own seal follows
 *     corrupt  ... seal | record bad record seal | seal     a seal says that the bad record was synced
 *
 * Corruption passes for a torn write only if every later seal is lost with it. The seal after the last sync is not
 * synced itself, so a power failure can take it. Such an end is truncated and reported. Other checks may still reveal
 * the loss: the log must not end before the store's applied index or its own commit index, and its last segment must
 * not name a successor.
 */

import type { Bytes } from '../../base/index.ts';
import { findSeal, taggedSeals, type WalRead } from '../../codec/index.ts';
import type { DiskFile } from '../disk/disk.ts';
import { WalCorruptError } from './wal-error.ts';

const SECTOR_BYTES = 512;
/** The end of a file is read in chunks of this size. */
const CHUNK_BYTES = 1024 * 1024;
const BLOCK_BYTES = 4096;
const ZEROS: Bytes = new Uint8Array(CHUNK_BYTES);

/** A torn write at the log's end, which is truncated. It was not acknowledged. */
export interface WalCut {
  readonly file: string;
  readonly offset: number;
  /** How much of the write was recognized. */
  readonly bytes: number;
  readonly reason: string;
}

/** What was found where no valid record begins. */
export type InvalidRecord = Exclude<WalRead, { kind: 'record' }>;

/** The last segment, and the offset up to which its records are valid. */
export interface SegmentEnd {
  readonly path: string;
  readonly file: Bytes;
  readonly tag: Bytes;
  readonly at: number;
  readonly read: InvalidRecord;
}

const reasonOf = (read: InvalidRecord): string =>
  read.kind === 'bad' ? read.reason : 'nothing is written there, but there is behind it';

/** The torn write at the end, or undefined if the end is clean. Throws WalCorruptError. */
export function classifyEnd({ path, file, tag, at, read }: SegmentEnd): WalCut | undefined {
  let end = read.kind === 'bad' ? read.end : at;
  for (const seal of taggedSeals(file, at, tag)) {
    if ((seal.syncedOffset ?? 0) > at) {
      throw new WalCorruptError(path, at, `${reasonOf(read)}; records that were written later follow`);
    }
    end = seal.end;
  }
  return end === at ? undefined : { file: path, offset: at, bytes: end - at, reason: reasonOf(read) };
}

/**
 * The same for a segment that was begun in format 1. Its seals have no synced offset, but it was zero-filled. So any
 * data after a seal prove that the seal's group was synced, and a torn record contains a sector of zeros.
 */
export function classifyFormat1End({ path, file, tag, at, read }: SegmentEnd): WalCut | undefined {
  const written = writtenBytes(file);
  if (written <= at) return undefined;
  const reason = reasonOf(read);
  const seal = findSeal(file, at, tag);
  if (seal !== undefined && written > seal.end) {
    throw new WalCorruptError(path, at, `${reason}; records that were written later follow`);
  }
  const isTorn =
    read.kind === 'unwritten' ||
    (seal === undefined && written <= read.end) ||
    hasUnwrittenSector(file, at, read.end, seal?.offset ?? file.length);
  if (!isTorn) throw new WalCorruptError(path, at, `${reason}, although all of it was written`);
  return { file: path, offset: at, bytes: written - at, reason };
}

/**
 * How much of the file must be read: up to its last non-zero byte, and one chunk more. Most of a new segment is zeros,
 * and loading them takes longer than reading its records.
 */
export async function bytesToRead(file: DiskFile, fileBytes: number): Promise<number> {
  const chunk = new Uint8Array(Math.min(CHUNK_BYTES, fileBytes));
  let end = fileBytes;
  while (end > 0) {
    const at = Math.max(0, end - CHUNK_BYTES);
    const read = await file.read(chunk.subarray(0, end - at), at);
    if (!isZero(chunk.subarray(0, read))) break;
    end = at;
  }
  return Math.min(fileBytes, end + CHUNK_BYTES);
}

/** The file's length up to its last byte that is not zero. */
function writtenBytes(file: Bytes): number {
  let end = file.length;
  while (end > 0) {
    const at = Math.max(0, end - BLOCK_BYTES);
    if (!isZero(file.subarray(at, end))) break;
    end = at;
  }
  while (end > 0 && file[end - 1] === 0) end--;
  return end;
}

/** `bytes` are at most CHUNK_BYTES. In a process that has just started, a loop over a megabyte takes 20 ms. */
function isZero(bytes: Bytes): boolean {
  return Buffer.compare(bytes, ZEROS.subarray(0, bytes.length)) === 0;
}

/**
 * Whether a sector within the bad record [from, to) was never written, that is, contains only zeros. The sector at
 * `from` was written, because it has the record's length word. So was the one with the beginning of the group's seal,
 * if there is a seal.
 */
function hasUnwrittenSector(file: Bytes, from: number, to: number, sealOffset: number): boolean {
  const first = Math.ceil(from / SECTOR_BYTES) * SECTOR_BYTES;
  for (let sector = first; sector < to && sector + SECTOR_BYTES <= sealOffset; sector += SECTOR_BYTES) {
    if (file.subarray(sector, sector + SECTOR_BYTES).every((byte) => byte === 0)) return true;
  }
  return false;
}
