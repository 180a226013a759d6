/**
 * The records of the write-ahead log, framed byte for byte as in etcd: docs/disk-format.md.
 *
 *     length word   8 bytes, little-endian: the low 56 bits are the record's length; if padded, 0x80 | padding above
 *     record        08 type | 10 crc | 1a length data
 *     padding       zeros up to a multiple of 8, so that every length word is at a multiple of 8
 *
 * `crc` is the CRC-32C of the data of all records so far, including this one. It forms a chain: after a record that is
 * missing, changed, or left from the file's earlier use, no CRC matches.
 *
 * A record of type `crc` adds nothing to the chain and only repeats its value. Without data it opens a file, and has
 * the last CRC of the previous file. With data it is a *seal*. A seal ends each group of records that were written
 * together, and one more follows the group's sync:
 *
 *     record record record seal | seal | record seal | seal | 0 0 0 | stale records of the file's earlier use
 *     one write, one sync         after the sync
 *
 * Every write ends with some zeros, which the next write overwrites. So a reader that stops at a zero length word, as
 * etcd's does, never sees stale records. A seal's data are 8-byte little-endian numbers:
 *
 *     offset          its own offset in the file
 *     synced offset   everything before this offset was on disk when the seal was written
 *     segment tag     distinguishes it from stale seals, and from look-alikes in users' data
 *     next sequence   only in the last seal of a file that has a successor
 *
 * Seals of format 1 have no synced offset and no segment tag.
 */

import { assert, type Bytes, EMPTY_BYTES, equalBytes } from '../base/index.ts';
import { quickCrc32c } from './quick-crc32c.ts';
import { ENTRY_HEAD_BYTES_MAX, type WalEntry, writeEntryHead } from './raft-entry.ts';
import { StrictReader, varintBytes, writeVarint } from './strict.ts';

export type WalRecordType = 'metadata' | 'entry' | 'hardState' | 'crc' | 'snapshotMark';

const TYPES: readonly (WalRecordType | undefined)[] = [
  undefined,
  'metadata',
  'entry',
  'hardState',
  'crc',
  'snapshotMark',
];
const TYPE_NUMBERS: Readonly<Record<WalRecordType, number>> = {
  metadata: 1,
  entry: 2,
  hardState: 3,
  crc: 4,
  snapshotMark: 5,
};

const FIELD_TYPE = 1 << 3;
const FIELD_CRC = 2 << 3;
const FIELD_DATA = (3 << 3) | 2;

/** Records, and so their length words, begin at multiples of this. */
export const WAL_ALIGNMENT_BYTES = 8;
const LENGTH_WORD_BYTES = 8;

/** The most bytes that framing adds to a record's data: length word, type, CRC, the data's tag and length, padding. */
const FRAME_BYTES_MAX = LENGTH_WORD_BYTES + 2 + (1 + 5) + (1 + 5) + (WAL_ALIGNMENT_BYTES - 1);

const SEAL_FIELD_BYTES = 8;
const SEAL_TAG_AT = 2 * SEAL_FIELD_BYTES;
/** The fewest bytes before a record's data: length word, type, CRC, the data's tag and length. */
const FRAME_HEAD_BYTES_MIN = LENGTH_WORD_BYTES + 2 + 2 + 2;
/** The zeros after each write. They are longer than a seal, so the seal after the sync has zeros behind it on disk. */
const TERMINATOR_BYTES = 64;

/** The most bytes that a record, an entry and a seal take in the file. */
export const walRecordBytesMax = (dataBytes: number): number => FRAME_BYTES_MAX + dataBytes;
export const walEntryBytesMax = (entry: WalEntry): number => FRAME_BYTES_MAX + ENTRY_HEAD_BYTES_MAX + entry.data.length;
export const WAL_SEAL_BYTES_MAX: number = FRAME_BYTES_MAX + 4 * SEAL_FIELD_BYTES + TERMINATOR_BYTES;

/**
 * Identifies one use of a file. Users cannot predict `openingCrc`, the chain's value where the segment begins. So a
 * value that they stored during an earlier use of the file cannot pass for a seal.
 */
export function walSegmentTag(sequence: number, openingCrc: number): Bytes {
  const tag = Buffer.alloc(SEAL_FIELD_BYTES);
  tag.writeUInt32LE((sequence + 1) % 2 ** 32);
  tag.writeUInt32LE(openingCrc, 4);
  return tag;
}

/** Where the next group goes in a segment. */
export interface WalPosition {
  readonly tag: Bytes;
  readonly offset: number;
  /** Everything before this offset is on disk. */
  readonly syncedOffset: number;
}

const TWO_32 = 0x1_0000_0000;
/** The first size of a group's buffer. */
const BUFFER_BYTES_MIN = 64 * 1024;
/** A larger buffer, left by a single large group, is released. */
const BUFFER_BYTES_KEPT_MAX = 16 * 1024 * 1024;

/** Encodes groups of records, one after the other, into the same buffer. */
export class WalRecordWriter {
  #bytes: Bytes = new Uint8Array(BUFFER_BYTES_MIN);
  #length = 0;
  #terminatorBytes = 0;
  #crc = 0;
  readonly #entryHead: Bytes = new Uint8Array(ENTRY_HEAD_BYTES_MAX);

  /** Begins a group of at most `bytesMax` bytes. `crc`: the chain's value so far. */
  begin(crc: number, bytesMax: number): void {
    if (this.#bytes.length < bytesMax) this.#bytes = new Uint8Array(Math.max(bytesMax, 2 * this.#bytes.length));
    else if (this.#bytes.length > BUFFER_BYTES_KEPT_MAX) {
      this.#bytes = new Uint8Array(Math.max(bytesMax, BUFFER_BYTES_MIN));
    }
    this.#length = 0;
    this.#terminatorBytes = 0;
    this.#crc = crc;
  }

  /** The chain's value after the last record. */
  get crc(): number {
    return this.#crc;
  }

  /** The bytes of the group's records. The next group begins at this offset from the start of this one. */
  get length(): number {
    return this.#length;
  }

  /** The bytes to write, with the zeros behind the seal. A view of the buffer, valid until the next group begins. */
  get written(): Bytes {
    return this.#bytes.subarray(0, this.#length + this.#terminatorBytes);
  }

  /** Adds an entry. Its data is copied once. */
  entry(entry: WalEntry): void {
    const head = this.#entryHead;
    const headBytes = writeEntryHead(head, 0, entry);
    this.#crc = quickCrc32c(entry.data, quickCrc32c(head, this.#crc, 0, headBytes));
    let at = this.#frame('entry', headBytes + entry.data.length);
    // A loop: set() is slower for so few bytes.
    for (let i = 0; i < headBytes; i++) this.#bytes[at++] = head[i] as number;
    this.#bytes.set(entry.data, at);
    this.#pad(at + entry.data.length);
  }

  record(type: Exclude<WalRecordType, 'entry' | 'crc'>, data: Bytes): void {
    this.#crc = quickCrc32c(data, this.#crc);
    const at = this.#frame(type, data.length);
    this.#bytes.set(data, at);
    this.#pad(at + data.length);
  }

  /** The record that opens a file. */
  opening(): void {
    this.#pad(this.#frame('crc', 0));
  }

  /** Ends a group that will be written at `position`. `nextSequence` is set for the last group of a file. */
  seal(position: WalPosition, nextSequence?: number): void {
    const bytes = this.#bytes;
    const dataBytes = (nextSequence === undefined ? 3 : 4) * SEAL_FIELD_BYTES;
    const at = this.#frame('crc', dataBytes);
    writeUint64(bytes, at, position.offset + this.#length);
    writeUint64(bytes, at + SEAL_FIELD_BYTES, position.syncedOffset);
    bytes.set(position.tag, at + SEAL_TAG_AT);
    if (nextSequence !== undefined) writeUint64(bytes, at + 3 * SEAL_FIELD_BYTES, nextSequence);
    this.#pad(at + dataBytes);
    assert(this.#length + TERMINATOR_BYTES <= bytes.length, 'a group outgrew its bound');
    bytes.fill(0, this.#length, this.#length + TERMINATOR_BYTES);
    this.#terminatorBytes = TERMINATOR_BYTES;
  }

  /** Writes the length word, type, CRC and the data's length. Returns the offset of the data. */
  #frame(type: WalRecordType, dataBytes: number): number {
    const bytes = this.#bytes;
    const dataFieldBytes = dataBytes === 0 ? 0 : 1 + varintBytes(dataBytes) + dataBytes;
    const recordBytes = 2 + 1 + varintBytes(this.#crc) + dataFieldBytes;
    const padding = paddingOf(recordBytes);
    assert(this.#length + LENGTH_WORD_BYTES + recordBytes + padding <= bytes.length, 'a group outgrew its bound');
    let at = this.#length;
    writeUint64(bytes, at, recordBytes);
    if (padding > 0) bytes[at + 7] = 0x80 | padding;
    at += LENGTH_WORD_BYTES;
    bytes[at++] = FIELD_TYPE;
    bytes[at++] = TYPE_NUMBERS[type];
    bytes[at++] = FIELD_CRC;
    at = writeVarint(bytes, at, this.#crc);
    if (dataBytes === 0) return at;
    bytes[at++] = FIELD_DATA;
    return writeVarint(bytes, at, dataBytes);
  }

  #pad(end: number): void {
    this.#length = end + paddingOf(end);
    for (let at = end; at < this.#length; at++) this.#bytes[at] = 0;
  }
}

/** What is at an offset of a file. */
export type WalRead =
  | {
      readonly kind: 'record';
      readonly type: WalRecordType;
      readonly crc: number;
      /** A view of the file's bytes. */
      readonly data: Bytes;
      /** The offset of the next record. */
      readonly end: number;
    }
  /** The length word is zero: nothing was written here. */
  | { readonly kind: 'unwritten' }
  /** Not a valid record. `end`: where it would end according to its length word. */
  | { readonly kind: 'bad'; readonly reason: string; readonly end: number };

/** Reads the record at `at`. Checks its form only; the caller checks the chain. */
export function readWalRecord(file: Bytes, at: number): WalRead {
  if (at + LENGTH_WORD_BYTES > file.length) return { kind: 'unwritten' };
  const recordBytes = readUint64(file, at, 7);
  const top = file[at + 7] as number;
  if (recordBytes === 0 && top === 0) return { kind: 'unwritten' };

  const begin = at + LENGTH_WORD_BYTES;
  const padding = paddingOf(recordBytes);
  const end = begin + recordBytes + padding;
  if (end > file.length) return bad(`a record of ${recordBytes} bytes, beyond the end of the file`, file.length);
  if (top !== (padding === 0 ? 0 : 0x80 | padding)) return bad('a length word with wrong padding', end);
  for (let i = begin + recordBytes; i < end; i++) if (file[i] !== 0) return bad('padding that is not zero', end);

  const reader = new StrictReader(file.subarray(begin, begin + recordBytes));
  const type = TYPES[reader.number(FIELD_TYPE)];
  const crc = reader.number(FIELD_CRC);
  const bare = reader.done;
  const data = bare ? EMPTY_BYTES : reader.bytes(FIELD_DATA);
  if (!reader.done || type === undefined || crc >= TWO_32 || bare !== (data.length === 0)) {
    return bad('not a record', end);
  }
  return { kind: 'record', type, crc, data, end };
}

function bad(reason: string, end: number): WalRead {
  return { kind: 'bad', reason, end };
}

export interface WalSeal {
  readonly offset: number;
  readonly end: number;
  /** Everything before this offset was on disk when the seal was written. Undefined in a seal of format 1. */
  readonly syncedOffset: number | undefined;
  /** In the last seal of a file: the sequence number of the next file. */
  readonly nextSequence: number | undefined;
}

/** Decodes `record`, found at `offset`. Undefined if it is not a seal, or belongs to another offset or segment. */
export function sealAt(offset: number, record: WalRead, tag: Bytes): WalSeal | undefined {
  if (record.kind !== 'record' || record.type !== 'crc') return undefined;
  const { data, end } = record;
  const fields = data.length / SEAL_FIELD_BYTES;
  const field = (at: number): number | undefined =>
    at < fields ? readUint64(data, at * SEAL_FIELD_BYTES, SEAL_FIELD_BYTES) : undefined;
  if (!Number.isInteger(fields) || fields > 4 || field(0) !== offset) return undefined;
  if (fields <= 2) return { offset, end, syncedOffset: undefined, nextSequence: field(1) };
  const syncedOffset = readUint64(data, SEAL_FIELD_BYTES, SEAL_FIELD_BYTES);
  const isOwn = equalBytes(data.subarray(SEAL_TAG_AT, SEAL_TAG_AT + SEAL_FIELD_BYTES), tag);
  return isOwn && syncedOffset <= offset ? { offset, end, syncedOffset, nextSequence: field(3) } : undefined;
}

/** The seals with this tag at or after `from`, whatever lies between them. */
export function* taggedSeals(file: Bytes, from: number, tag: Bytes): Iterable<WalSeal> {
  const buffer = Buffer.from(file.buffer, file.byteOffset, file.length);
  const tagAtMin = FRAME_HEAD_BYTES_MIN + SEAL_TAG_AT;
  for (let found = buffer.indexOf(tag, from + tagAtMin); found >= 0; found = buffer.indexOf(tag, found + 1)) {
    // The CRC is a varint, so the seal may begin up to four bytes earlier. It begins at an aligned offset.
    const offset = found - tagAtMin - ((found - tagAtMin) % WAL_ALIGNMENT_BYTES);
    const seal = sealAt(offset, readWalRecord(file, offset), tag);
    if (seal?.syncedOffset !== undefined) yield seal;
  }
}

/** The first seal of either format at or after `from`, which must be a multiple of 8. Much slower than taggedSeals. */
export function findSeal(file: Bytes, from: number, tag: Bytes): WalSeal | undefined {
  for (let at = from; at + LENGTH_WORD_BYTES + 4 <= file.length; at += WAL_ALIGNMENT_BYTES) {
    if (file[at + LENGTH_WORD_BYTES] !== FIELD_TYPE || file[at + LENGTH_WORD_BYTES + 1] !== TYPE_NUMBERS.crc) continue;
    const seal = sealAt(at, readWalRecord(file, at), tag);
    if (seal !== undefined) return seal;
  }
  return undefined;
}

function paddingOf(bytes: number): number {
  return (WAL_ALIGNMENT_BYTES - (bytes % WAL_ALIGNMENT_BYTES)) % WAL_ALIGNMENT_BYTES;
}

function writeUint64(to: Bytes, at: number, value: number): void {
  const high = Math.floor(value / TWO_32);
  for (let i = 0; i < 4; i++) {
    to[at + i] = value >> (8 * i);
    to[at + 4 + i] = high >> (8 * i);
  }
}

/** The lowest `count` bytes of a little-endian number. Inexact above 53 bits, which no length or offset here has. */
function readUint64(from: Bytes, at: number, count: number): number {
  let value = 0;
  for (let i = count - 1; i >= 0; i--) value = value * 256 + (from[at + i] as number);
  return value;
}
