/** Reads and checks a snapshot from another member. peer-writer.ts has the format. */

import type { Bytes } from '../../base/index.ts';
import { quickCrc32c } from '../../codec/index.ts';
import type { ScannedRecord } from '../../mvcc/index.ts';
import {
  BACKEND_FORMAT,
  DataDirectoryError,
  decodeChecked,
  decodeRecord,
  decodeSummary,
  type FillStore,
  RecordTotals,
  SnapshotCorruptError,
  STATE_KEYS_FROM,
  type Summary,
} from '../../storage/index.ts';
import { MAGIC, ROW_HEAD_BYTES, TAIL_BYTES } from './peer-writer.ts';

/** The largest valid lengths. A corrupt length must not make the reader wait for gigabytes. */
const SUMMARY_BYTES_MAX = 1024 * 1024;
const VALUE_BYTES_MAX = 512 * 1024 * 1024;

/** Filling rejects with SnapshotCorruptError, DataDirectoryError (another format), or the error of `chunks`. */
export function fromPeerSnapshot(chunks: AsyncIterable<Bytes>): FillStore {
  return async (sink) => {
    const reader = new SnapshotReader();
    for await (const chunk of chunks) {
      for (const { key, content } of reader.push(chunk)) {
        if (content instanceof Uint8Array) sink.putState(key.slice(STATE_KEYS_FROM.length), content);
        else sink.record(content.main, content.sub, content.tombstone, content.keyValue);
      }
      await sink.drain();
    }
    return reader.finish();
  };
}

export interface PeerSnapshotSummary {
  /** The newest revision. */
  readonly revision: number;
  /** Puts and deletes in the history. */
  readonly records: number;
  /** CRC-32C of the rows, each key and each value. */
  readonly crc: number;
}

/** Reads and checks all of it, without making a store. Rejects like fromPeerSnapshot. */
export async function summarizePeerSnapshot(chunks: AsyncIterable<Bytes>): Promise<PeerSnapshotSummary> {
  const reader = new SnapshotReader();
  let crc = 0;
  for await (const chunk of chunks) {
    for (const { key, value } of reader.push(chunk)) crc = quickCrc32c(value, quickCrc32c(Buffer.from(key), crc));
  }
  const { mark, count } = reader.finish();
  return { revision: mark.currentRevision, records: count, crc };
}

interface PeerRow {
  readonly key: string;
  readonly value: Bytes;
  /** The record, or the bytes of the state. */
  readonly content: ScannedRecord | Bytes;
}

/** Takes chunks and returns their rows, in order and as they were written. All methods throw SnapshotCorruptError. */
class SnapshotReader {
  readonly #input = new Input();
  readonly #totals = new RecordTotals();
  #summary: Summary | undefined;
  #crc = 0;
  #lastKey = '';
  #rowCount = 0;
  #ended = false;

  /**
   * Returns the rows that are complete. Their bytes are valid until the next call. Throws DataDirectoryError if the
   * snapshot has another format.
   */
  push(chunk: Bytes): readonly PeerRow[] {
    if (chunk.length === 0) return [];
    if (this.#ended) {
      checkPadding(chunk);
      return [];
    }
    this.#input.add(chunk);
    const rows: PeerRow[] = [];
    if (this.#summary === undefined && !this.#readHead()) return rows;
    for (let row = this.#readRow(); row !== undefined; row = this.#readRow()) rows.push(row);
    this.#crc = this.#input.checksum(this.#crc);
    return rows;
  }

  /** Must be called after the last chunk. */
  finish(): Summary {
    if (!this.#ended || this.#summary === undefined) throw new SnapshotCorruptError('it ends too soon');
    return this.#summary;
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
    const content = decodeSummary(input.take(length));
    if (content === undefined) throw new SnapshotCorruptError('the summary is not as it was written');
    if ('otherFormat' in content) {
      const reason = `it is of format ${content.otherFormat}; this version reads ${BACKEND_FORMAT}`;
      throw new DataDirectoryError('snapshot', reason);
    }
    this.#summary = content;
    return true;
  }

  /** The next row; undefined if it is incomplete, or if there are no more. */
  #readRow(): PeerRow | undefined {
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
    const content = key.startsWith(STATE_KEYS_FROM) ? decodeState(key, value) : decodeRecord(key, value);
    if (content === undefined) throw new SnapshotCorruptError(`"${key}" is not as it was written`);
    if (!(content instanceof Uint8Array)) this.#totals.add(content.main, content.sub);
    return { key, value, content };
  }

  #readTail(): void {
    const input = this.#input;
    if (input.length < TAIL_BYTES) return;
    checkPadding(input.peek(input.length).subarray(TAIL_BYTES));
    const rowCount = input.float64(2);
    const crc = input.uint32(10);
    input.skip(TAIL_BYTES - 4);
    this.#crc = input.checksum(this.#crc);
    if (this.#crc !== crc || this.#rowCount !== rowCount) throw new SnapshotCorruptError('it is not as it was sent');
    if (this.#summary === undefined || !this.#totals.equals(this.#summary)) {
      throw new SnapshotCorruptError('records are missing, or there are too many');
    }
    this.#ended = true;
  }
}

/** Names of states consist of visible ASCII characters. */
function decodeState(key: string, value: Bytes): Bytes | undefined {
  return /^state\/[!-~]+$/.test(key) ? decodeChecked(key, value) : undefined;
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
  /** The bytes before this one are in a CRC that `checksum` has returned. */
  #checked = 0;
  #isOwn = false;

  get length(): number {
    return this.#end - this.#at;
  }

  /** What was read before must be in a checksum. */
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
  checksum(crc: number): number {
    const read = this.#bytes.subarray(this.#checked, this.#at);
    this.#checked = this.#at;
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
    this.#checked = 0;
    this.#isOwn = isOwn;
  }
}
