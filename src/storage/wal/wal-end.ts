/**
 * The end of the log's last file. Behind the last valid record there may be nothing, a write that a crash has torn, or
 * damage. They must be distinguished: a torn write was never acknowledged and is cut off, but cutting off damage would
 * lose acknowledged data. What is known: a group of records is written at once, ends with a seal, and is synced before
 * the next one is written. Unwritten places are zero. Before a crash, a disk writes any subset of a group's 512-byte
 * sectors, a file system any subset of its pages.
 *
 *     clean    ... seal | 0 0 0 0 0 0 0 0                       only zeros follow
 *     torn     ... seal | 0 0 0 record seal | 0 0               the sector with the record's beginning was not written
 *     torn     ... seal | record bad 0 0 0                      nothing was written behind some place in the bad record
 *     torn     ... seal | record bad 0 0 0 record seal | 0 0    the bad record contains a sector of zeros
 *     corrupt  ... seal | record bad record seal | record       a record follows the group's seal: the group was synced
 *     corrupt  ... seal | record bad record seal | 0 0 0        all of the bad record was written, and yet it is bad
 *
 * Two cases cannot be told from the bytes. A synced group and all behind it may have become zeros. Or the bad record's
 * length has changed as well, and no seal is left. Such an end is cut and reported. If the store's applied index is
 * beyond the log's end, it reveals the loss. For the same reason a log is corrupt if it ends before the commit index in
 * its own hard state, or if its last file says that another one follows.
 */

import type { Bytes } from '../../base/index.ts';
import { findSeal, type WalRead } from '../../codec/index.ts';
import type { DiskFile } from '../disk/disk.ts';
import { WalCorruptError } from './wal-error.ts';

const SECTOR_BYTES = 512;
/** The end of a file is looked at in pieces of this size. */
const CHUNK_BYTES = 1024 * 1024;
const BLOCK_BYTES = 4096;
const ZEROS: Bytes = new Uint8Array(CHUNK_BYTES);

/** A torn write at the log's end, which was or must be cut off. It was not acknowledged. */
export interface WalCut {
  readonly file: string;
  readonly offset: number;
  /** Up to the last byte that is not zero. */
  readonly bytes: number;
  readonly reason: string;
}

/** What was found where no valid record begins. */
export type InvalidRecord = Exclude<WalRead, { kind: 'record' }>;

/**
 * What was torn at the end of `file`, whose records are valid up to `at`, where `read` was found. Undefined if the end
 * is clean. Throws WalCorruptError.
 */
export function judgeEnd(file: Bytes, at: number, read: InvalidRecord, path: string): WalCut | undefined {
  const written = writtenBytes(file);
  if (written <= at) return undefined;
  const reason = read.kind === 'bad' ? read.reason : 'nothing is written there, but there is behind it';
  const seal = findSeal(file, at);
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
 * How much of the file must be read: up to its last byte that is not zero, and a piece more, so that what follows can
 * be seen. Most of the current file is zeros, and to load them takes longer than to read the records.
 */
export async function bytesToRead(file: DiskFile, fileBytes: number): Promise<number> {
  const piece = new Uint8Array(CHUNK_BYTES);
  let end = fileBytes;
  while (end > 0) {
    const at = Math.max(0, end - CHUNK_BYTES);
    const read = await file.read(piece.subarray(0, end - at), at);
    if (!isZero(piece.subarray(0, read))) break;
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
