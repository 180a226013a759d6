/**
 * Reads one of LevelDB's table files (LevelDB's doc/table_format.md) without LevelDB. Its iterators make objects of
 * each key and value, which takes ten times as long. Reading is synchronous, so this is for a thread of its own.
 *
 *     blocks of rows …      compression 1 byte, CRC 4 bytes after each
 *     the index, a block    a key behind all keys of a block, and the block's place
 *     48 bytes              the places of another block and of the index; the last 8 say what file this is
 */

import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { type Bytes, EMPTY_BYTES, equalBytes } from '../base/index.ts';
import { BackendCorruptError } from './backend/backend.ts';
import { maskedCrc } from './backend/level-log.ts';
import { LevelRows, readUint32 } from './level-block.ts';
import { decompressSnappy } from './snappy.ts';
import { VarintReader } from './varint.ts';

export const FOOTER_BYTES = 48;
export const MAGIC = 0xdb4775248b80fb57n;
const BLOCK_TRAILER_BYTES = 5;
export const PLAIN = 0;
export const SNAPPY = 1;
/** How much is read at a time: whole blocks, up to this size. */
const CHUNK_BYTES: number = 256 * 1024;

/** The most that may be asked of blocksBefore(), and the largest block that it returns. */
export const BLOCKS_BYTES_MAX: number = 256 * 1024;
export const BLOCK_BYTES_MAX: number = 64 * 1024;

/** Blocks that follow each other. */
export interface Blocks {
  readonly bytes: Bytes;
  /** Where each begins and ends there. The byte behind it says how it is compressed. */
  readonly places: readonly number[];
}

/** Where a block is, without what follows it. */
interface Place {
  readonly at: number;
  readonly end: number;
}

/** Memory of the last file that was closed. New memory for each piece would keep the garbage collector running. */
let spare: Buffer = Buffer.alloc(0);

export class LevelTableFile {
  readonly #path: string;
  readonly #file: number;
  /** The index, and the row of it that names the next block. */
  readonly #index: Bytes;
  readonly #indexAt: number;
  readonly #blocks = new LevelRows();
  readonly #places: VarintReader;
  /** Where the next block begins and ends. */
  #nextAt = 0;
  #nextEnd = 0;
  #isAtEnd = false;
  /** A part of the file, and where it begins there. */
  #piece: Bytes = new Uint8Array(0);
  #pieceAt = 0;
  #pieceMemory: Buffer = spare;
  /** Takes each block that was compressed. */
  #room: Bytes = EMPTY_BYTES;

  /** Begins before the first block. Throws BackendCorruptError, or the system's error. To be closed. */
  constructor(path: string) {
    this.#path = path;
    spare = Buffer.alloc(0);
    this.#file = openSync(path, 'r');
    try {
      const { at, end } = this.#indexPlace();
      this.#indexAt = at;
      const read = this.#read(at, end + BLOCK_TRAILER_BYTES);
      const length = end - at;
      if (maskedCrc(read.subarray(0, length + 1)) !== readUint32(read, length + 1)) this.damaged();
      this.#index = this.#plain(read, 0, length, EMPTY_BYTES) ?? read.subarray(0, length);
      this.#places = new VarintReader(this.#index);
      this.seek(EMPTY_BYTES);
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Goes to the first block that may have a key that is not less than `from`. */
  seek(from: Bytes): void {
    if (!this.#blocks.open(this.#index, 0, this.#index.length)) this.damaged();
    this.#isAtEnd = false;
    do this.#advance();
    while (!this.#isAtEnd && this.#blocks.isBefore(from));
  }

  /** Opens the next block. False if there is none. Throws BackendCorruptError. */
  next(rows: LevelRows): boolean {
    if (this.#isAtEnd) return false;
    const length = this.#nextEnd - this.#nextAt;
    const from = this.#nextBlock();
    const to = from + length;
    const plain = this.#plain(this.#piece, from, to, this.#room);
    if (plain !== undefined && plain.buffer !== this.#room.buffer) this.#room = new Uint8Array(plain.buffer);
    const isOpen = plain === undefined ? rows.open(this.#piece, from, to) : rows.open(plain, 0, plain.length);
    if (!isOpen) this.damaged();
    return true;
  }

  /**
   * Goes behind the next blocks whose keys are all less than `until`. Returns some of them, of about `bytesMax`, or
   * none.
   */
  blocksBefore(until: Bytes, untilBytes: number, bytesMax: number): Blocks {
    const places: number[] = [];
    while (!this.#isAtEnd && this.#blocks.isBefore(until, untilBytes)) {
      const [at, end] = [this.#nextAt - this.#pieceAt, this.#nextEnd - this.#pieceAt];
      const isNear = end + BLOCK_TRAILER_BYTES <= this.#piece.length && end - (places[0] ?? at) <= bytesMax;
      if (end - at > BLOCK_BYTES_MAX || (places.length > 0 && !isNear)) break;
      const from = this.#nextBlock();
      places.push(from, from + end - at);
    }
    return { bytes: this.#piece, places };
  }

  /** The size, when decompressed, of all blocks that may have rows with from <= key < to. */
  blockBytes(from: Bytes, to: Bytes): number {
    let bytes = 0;
    this.seek(from);
    for (let isBefore = true; isBefore && !this.#isAtEnd; ) {
      // The last one of them ends behind `to`.
      isBefore = this.#blocks.isBefore(to);
      const length = this.#nextEnd - this.#nextAt;
      const at = this.#nextBlock();
      bytes += this.#piece[at + length] === PLAIN ? length : new VarintReader(this.#piece, at).next();
    }
    return bytes;
  }

  /** Goes to the newest row of this key. False if there is none. Throws BackendCorruptError. */
  find(key: Bytes, rows: LevelRows): boolean {
    this.seek(key);
    while (this.next(rows)) {
      while (rows.hasNext) {
        if (!rows.next()) this.damaged();
        if (!rows.isBefore(key))
          return rows.keyBytes === key.length && equalBytes(rows.key.subarray(0, key.length), key);
      }
    }
    return false;
  }

  /** The rows of its blocks cannot be read any more. */
  close(): void {
    spare = this.#pieceMemory;
    this.#pieceMemory = Buffer.alloc(0);
    closeSync(this.#file);
  }

  damaged(): never {
    throw new BackendCorruptError(this.#path, 'it is not as LevelDB wrote it');
  }

  #indexPlace(): Place {
    const { size } = fstatSync(this.#file);
    if (size < FOOTER_BYTES) this.damaged();
    const footer = this.#read(size - FOOTER_BYTES, size);
    if (footer.readBigUInt64LE(FOOTER_BYTES - 8) !== MAGIC) this.damaged();
    const [, other] = this.#placeAt(footer, 0);
    const [index] = this.#placeAt(footer, other);
    if (index.end + BLOCK_TRAILER_BYTES > size) this.damaged();
    return index;
  }

  /** Goes behind the next block, and returns where it begins in the piece that has it. */
  #nextBlock(): number {
    const [at, end] = [this.#nextAt, this.#nextEnd];
    this.#advance();
    if (at < this.#pieceAt || end + BLOCK_TRAILER_BYTES > this.#pieceAt + this.#piece.length) {
      const enough = Math.max(end + BLOCK_TRAILER_BYTES, Math.min(at + CHUNK_BYTES, this.#indexAt));
      if (this.#pieceMemory.length < enough - at) {
        this.#pieceMemory = Buffer.allocUnsafeSlow(Math.max(enough - at, CHUNK_BYTES));
      }
      this.#piece = this.#read(at, enough, this.#pieceMemory);
      this.#pieceAt = at;
    }
    return at - this.#pieceAt;
  }

  #advance(): void {
    if (!this.#blocks.hasNext) {
      this.#isAtEnd = true;
      return;
    }
    if (!this.#blocks.next()) this.damaged();
    this.#places.at = this.#blocks.valueAt;
    this.#nextAt = this.#places.next();
    this.#nextEnd = this.#nextAt + this.#places.next();
  }

  /** The block between `from` and `to`, if it is compressed. It lies in `room` if that is large enough. */
  #plain(bytes: Bytes, from: number, to: number, room: Bytes): Bytes | undefined {
    const compression = bytes[to];
    if (compression === PLAIN) return undefined;
    const plain = compression === SNAPPY ? decompressSnappy(bytes, from, to, room) : undefined;
    return plain ?? this.damaged();
  }

  /** Two numbers, offset and length, as varints. Also returns where they end. */
  #placeAt(bytes: Bytes, from: number): readonly [place: Place, next: number] {
    const numbers = new VarintReader(bytes, from);
    const at = numbers.next();
    return [{ at, end: at + numbers.next() }, numbers.at];
  }

  #read(from: number, to: number, memory: Buffer = Buffer.allocUnsafeSlow(to - from)): Buffer {
    const buffer = memory.subarray(0, to - from);
    for (let read = 0; read < buffer.length; ) {
      const more = readSync(this.#file, buffer, read, buffer.length - read, from + read);
      if (more === 0) this.damaged();
      read += more;
    }
    return buffer;
  }
}
