/**
 * A snapshot of the applied state, as it is sent from one member to another:
 *
 *     head    "watchraft snapshot 1\n"
 *             4 length, summary           as in the table, with its CRC: see Summary in record-encoding.ts
 *     row     2 length of the key, 4 length of the value, key, value
 *     ...                                 records, then states: keys ascending, values with their CRCs as in the table
 *     tail    2 zero, 8 number of rows, 4 CRC-32C of everything before it; zeros may follow
 *
 * Numbers are little-endian; the number of rows is a floating point one. The bytes are divided into chunks at any
 * place.
 *
 * A row's own CRC, computed when the row was first written, reveals damage on the disk. The CRC at the end reveals
 * damage on the way. The order of keys and the two counts reveal rows that are missing, repeated or stale.
 */

import { assert, type Bytes } from '../base/index.ts';
import { quickCrc32c } from '../codec/index.ts';
import { DataDirectoryError, SnapshotCorruptError } from './backend/backend.ts';
import type { Row, TableView } from './backend/ordered-table.ts';
import {
  BACKEND_FORMAT,
  decodeChecked,
  decodeSummary,
  isRecordValue,
  STATE_KEYS_FROM,
  STATE_KEYS_TO,
  type Summary,
} from './backend/record-encoding.ts';
import { recordHash } from './backend/record-hash.ts';
import { mainOfKey, RECORD_KEYS_FROM, RECORD_KEYS_TO, recordKey, subOfKey } from './backend/record-key.ts';

/** The largest chunk that the transport accepts. */
export const STATE_CHUNK_BYTES_MAX: number = 256 * 1024;

const MAGIC = new TextEncoder().encode('watchraft snapshot 1\n');
const ROW_HEAD_BYTES = 6;
const TAIL_BYTES = 14;
/** The largest valid length. A corrupt length must not make the reader wait for gigabytes. */
const SUMMARY_BYTES_MAX = 1024 * 1024;
const VALUE_BYTES_MAX = 512 * 1024 * 1024;

/** The chunks of a snapshot. `summaryValue`: the summary in the view. */
export async function* encodeSnapshot(view: TableView, summaryValue: Bytes): AsyncIterable<Bytes> {
  const chunks = new ChunkWriter();
  const head = new Uint8Array(4);
  new DataView(head.buffer).setUint32(0, summaryValue.length, true);
  chunks.write(MAGIC);
  chunks.write(head);
  chunks.write(summaryValue);
  let rowCount = 0;
  for (const [from, to] of [
    [RECORD_KEYS_FROM, RECORD_KEYS_TO],
    [STATE_KEYS_FROM, STATE_KEYS_TO],
  ] as const) {
    for await (const rows of view.scan(from, to)) {
      for (const [key, value] of rows) chunks.row(key, value);
      rowCount += rows.length;
      yield* chunks.takeFull();
    }
  }
  chunks.write(tail(rowCount, chunks.crc));
  yield* chunks.takeAll();
}

/** Without its CRC, which also covers these ten bytes. */
function tail(rowCount: number, crc: number): Bytes {
  const bytes = new Uint8Array(TAIL_BYTES);
  const view = new DataView(bytes.buffer);
  view.setFloat64(2, rowCount, true);
  view.setUint32(10, quickCrc32c(bytes.subarray(0, 10), crc), true);
  return bytes;
}

/**
 * Joins bytes and divides them into chunks. The CRC is computed over large parts: for each small piece it would cost as
 * much as the piece itself.
 */
class ChunkWriter {
  #chunk = new Uint8Array(STATE_CHUNK_BYTES_MAX);
  #used = 0;
  /** The bytes of the chunk that #crc covers. */
  #summed = 0;
  #crc = 0;
  #full: Bytes[] = [];

  /** The CRC of everything written. */
  get crc(): number {
    this.#sum();
    return this.#crc;
  }

  write(bytes: Bytes): void {
    for (let at = 0; at < bytes.length; ) {
      const part = Math.min(bytes.length - at, this.#chunk.length - this.#used);
      this.#chunk.set(part === bytes.length ? bytes : bytes.subarray(at, at + part), this.#used);
      this.#used += part;
      at += part;
      if (this.#used === this.#chunk.length) this.#end();
    }
  }

  row(key: string, value: Bytes): void {
    const headBytes = ROW_HEAD_BYTES + key.length;
    if (headBytes < this.#chunk.length - this.#used) {
      writeRowHead(this.#chunk, this.#used, key, value.length);
      this.#used += headBytes;
    } else {
      const head = new Uint8Array(headBytes);
      writeRowHead(head, 0, key, value.length);
      this.write(head);
    }
    this.write(value);
  }

  takeFull(): readonly Bytes[] {
    return this.#full.splice(0);
  }

  takeAll(): readonly Bytes[] {
    if (this.#used > 0) this.#end();
    return this.takeFull();
  }

  #sum(): void {
    this.#crc = quickCrc32c(this.#chunk.subarray(this.#summed, this.#used), this.#crc);
    this.#summed = this.#used;
  }

  #end(): void {
    this.#sum();
    this.#full.push(this.#chunk.subarray(0, this.#used));
    this.#chunk = new Uint8Array(STATE_CHUNK_BYTES_MAX);
    this.#used = 0;
    this.#summed = 0;
  }
}

function writeRowHead(to: Bytes, at: number, key: string, valueLength: number): void {
  to[at] = key.length;
  to[at + 1] = key.length >>> 8;
  to[at + 2] = valueLength;
  to[at + 3] = valueLength >>> 8;
  to[at + 4] = valueLength >>> 16;
  to[at + 5] = valueLength >>> 24;
  for (let i = 0; i < key.length; i++) {
    const code = key.charCodeAt(i);
    assert(code < 0x80, 'a key is ASCII');
    to[at + ROW_HEAD_BYTES + i] = code;
  }
}

/** Takes chunks and returns their rows, in order and as they were written. All methods throw SnapshotCorruptError. */
export class SnapshotReader {
  readonly #input = new Input();
  #summary: { readonly value: Bytes; readonly content: Summary } | undefined;
  #crc = 0;
  #lastKey = '';
  #rowCount = 0;
  #recordCount = 0;
  #hashSum = 0;
  #ended = false;

  /**
   * Returns the rows that are complete. Their bytes are valid until the next call. Throws DataDirectoryError if the
   * snapshot has another format.
   */
  push(chunk: Bytes): readonly Row[] {
    if (chunk.length === 0) return [];
    if (this.#ended) {
      checkPadding(chunk);
      return [];
    }
    this.#input.add(chunk);
    const rows: Row[] = [];
    if (this.#summary === undefined && !this.#readHead()) return rows;
    for (let row = this.#readRow(); row !== undefined; row = this.#readRow()) rows.push(row);
    this.#crc = this.#input.sum(this.#crc);
    return rows;
  }

  /**
   * Must be called after the last chunk. Returns the summary's value. It goes into the table last, because it says that
   * everything is there.
   */
  finish(): Bytes {
    if (!this.#ended || this.#summary === undefined) throw new SnapshotCorruptError('it ends too soon');
    return this.#summary.value;
  }

  #readHead(): boolean {
    const input = this.#input;
    if (input.length < MAGIC.length + 4) return false;
    if (input.peek(MAGIC.length).some((byte, at) => byte !== MAGIC[at])) {
      throw new SnapshotCorruptError('it does not begin as one does');
    }
    const length = input.uint32(MAGIC.length);
    if (length > SUMMARY_BYTES_MAX) throw new SnapshotCorruptError('the summary is too long');
    if (input.length < MAGIC.length + 4 + length) return false;
    input.take(MAGIC.length + 4);
    const value = input.take(length).slice();
    const content = decodeSummary(value);
    if (content === undefined) throw new SnapshotCorruptError('the summary is not as it was written');
    if ('otherFormat' in content) {
      const reason = `it is of format ${content.otherFormat}; this version reads ${BACKEND_FORMAT}`;
      throw new DataDirectoryError('snapshot', reason);
    }
    this.#summary = { value, content };
    return true;
  }

  /** The next row; undefined if it is incomplete, or if there are no more. */
  #readRow(): Row | undefined {
    const input = this.#input;
    if (input.length < ROW_HEAD_BYTES) return undefined;
    const keyLength = input.uint16(0);
    if (keyLength === 0) {
      this.#readTail();
      return undefined;
    }
    const valueLength = input.uint32(2);
    if (valueLength > VALUE_BYTES_MAX) throw new SnapshotCorruptError(`a value is too long, after "${this.#lastKey}"`);
    if (input.length < ROW_HEAD_BYTES + keyLength + valueLength) return undefined;
    const key = input.text(ROW_HEAD_BYTES, keyLength);
    input.skip(ROW_HEAD_BYTES + keyLength);
    const value = input.take(valueLength);
    if (key <= this.#lastKey) throw new SnapshotCorruptError(`"${key}" follows "${this.#lastKey}"`);
    this.#lastKey = key;
    this.#rowCount++;
    this.#check(key, value);
    return [key, value];
  }

  #check(key: string, value: Bytes): void {
    if (key >= STATE_KEYS_FROM && key < STATE_KEYS_TO) {
      if (decodeChecked(key, value) !== undefined) return;
    } else if (key >= RECORD_KEYS_FROM && key < RECORD_KEYS_TO) {
      const main = mainOfKey(key);
      const sub = subOfKey(key);
      const hash = recordHash(main, sub);
      this.#recordCount++;
      this.#hashSum = (this.#hashSum + hash) >>> 0;
      if (recordKey(main, sub) === key && isRecordValue(hash, value)) return;
    }
    throw new SnapshotCorruptError(`"${key}" is not as it was written`);
  }

  #readTail(): void {
    const input = this.#input;
    if (input.length < TAIL_BYTES) return;
    checkPadding(input.peek(input.length).subarray(TAIL_BYTES));
    const rowCount = input.float64(2);
    const crc = input.uint32(10);
    input.skip(TAIL_BYTES - 4);
    this.#crc = input.sum(this.#crc);
    const content = this.#summary?.content;
    if (this.#crc !== crc || this.#rowCount !== rowCount) throw new SnapshotCorruptError('it is not as it was sent');
    if (this.#recordCount !== content?.count || this.#hashSum !== content.hashSum) {
      throw new SnapshotCorruptError('records are missing, or there are too many');
    }
    this.#ended = true;
  }
}

/** A snapshot may be followed by zeros, to fill the last page of a file. */
function checkPadding(bytes: Bytes): void {
  if (bytes.some((byte) => byte !== 0)) throw new SnapshotCorruptError('it goes on behind its end');
}

/** Received bytes that were not read. Only a value that spans several chunks is copied. */
class Input {
  /** Not a Buffer: its views are slow to make, and its slice() does not copy. */
  #bytes: Bytes = new Uint8Array(0);
  /** The same bytes, to read text from. */
  #buffer: Buffer = Buffer.alloc(0);
  #at = 0;
  #end = 0;
  /** The bytes before this one are in a CRC that `sum` has returned. */
  #summed = 0;
  #isOwn = false;

  get length(): number {
    return this.#end - this.#at;
  }

  /** What was read before must be summed. */
  add(chunk: Bytes): void {
    const rest = this.length;
    if (rest === 0) this.#use(chunk, chunk.length, false);
    else {
      if (!this.#isOwn || this.#end + chunk.length > this.#bytes.length) {
        // Twice the needed size: a long value spans many chunks and must not be copied for each of them.
        const own = new Uint8Array(2 * (rest + chunk.length));
        own.set(this.peek(rest));
        this.#use(own, rest, true);
      }
      this.#bytes.set(chunk, this.#end);
      this.#end += chunk.length;
    }
  }

  peek(length: number): Bytes {
    return this.#bytes.subarray(this.#at, this.#at + length);
  }

  take(length: number): Bytes {
    const bytes = this.peek(length);
    this.#at += length;
    return bytes;
  }

  skip(length: number): void {
    this.#at += length;
  }

  /** Continues `crc` with everything that was read since the last call. One call for many rows is much faster. */
  sum(crc: number): number {
    const read = this.#bytes.subarray(this.#summed, this.#at);
    this.#summed = this.#at;
    return quickCrc32c(read, crc);
  }

  // ---- Numbers and text, `from` bytes ahead ----

  uint16(from: number): number {
    return this.#buffer.readUInt16LE(this.#at + from);
  }

  uint32(from: number): number {
    return this.#buffer.readUInt32LE(this.#at + from);
  }

  float64(from: number): number {
    return this.#buffer.readDoubleLE(this.#at + from);
  }

  text(from: number, length: number): string {
    return this.#buffer.toString('latin1', this.#at + from, this.#at + from + length);
  }

  #use({ buffer, byteOffset, length }: Bytes, end: number, isOwn: boolean): void {
    this.#bytes = new Uint8Array(buffer, byteOffset, length);
    this.#buffer = Buffer.from(buffer, byteOffset, length);
    this.#at = 0;
    this.#end = end;
    this.#summed = 0;
    this.#isOwn = isOwn;
  }
}
