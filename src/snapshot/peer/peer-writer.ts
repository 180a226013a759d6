/**
 * Writes a snapshot of the applied state for another member. Every release reads this format:
 *
 *     head    "watchraft snapshot 1\n"
 *             4 length, summary           with its CRC: see Summary in storage/backend/record-encoding.ts
 *     row     2 length of the key, 4 length of the value, key, value
 *     ...                                 records, then states: keys ascending, values with their CRCs as in the table
 *     tail    2 zero, 8 number of rows, 4 CRC-32C of everything before it; zeros may follow
 *
 * Numbers are little-endian; the number of rows is a floating point one. The bytes are divided into chunks at any
 * offset.
 *
 * The CRCs reveal corruption on the way. The order of keys and the two counts reveal rows that are missing, repeated or
 * stale.
 */

import type { Bytes } from '../../base/index.ts';
import { quickCrc32c } from '../../codec/index.ts';
import {
  encodeChecked,
  encodeSummary,
  RECORD_HEAD_BYTES,
  recordHash,
  recordKey,
  type StateSnapshot,
  stateKey,
  type TakeRecord,
  writeRecordValue,
} from '../../storage/index.ts';

/** The largest chunk that the transport accepts. */
export const STATE_CHUNK_BYTES_MAX: number = 256 * 1024;

export const MAGIC: Bytes = new TextEncoder().encode('watchraft snapshot 1\n');
export const ROW_HEAD_BYTES = 6;
export const TAIL_BYTES = 14;

/** Each chunk has its own memory. Throws as the snapshot does. */
export async function* encodePeerSnapshot(snapshot: StateSnapshot): AsyncIterable<Bytes> {
  const writer = new ChunkWriter();
  const summary = encodeSummary(snapshot.contents.summary);
  const length = Buffer.alloc(4);
  length.writeUInt32LE(summary.length);
  for (const bytes of [MAGIC, length, summary]) writer.write(bytes);

  const take: TakeRecord = (main, sub, tombstone, bytes, from, to) => {
    const valueAt = writer.beginRow(recordKey(main, sub), RECORD_HEAD_BYTES + to - from);
    writeRecordValue(writer.memory, valueAt, recordHash(main, sub), tombstone, bytes, from, to);
  };
  for await (const _ of snapshot.eachRecord(take)) yield* writer.chunks(STATE_CHUNK_BYTES_MAX);
  for (const states of snapshot.states()) {
    for (const { name, value } of states) {
      const checked = encodeChecked(stateKey(name), value);
      const valueAt = writer.beginRow(stateKey(name), checked.length);
      writer.memory.set(checked, valueAt);
    }
    yield* writer.chunks(STATE_CHUNK_BYTES_MAX);
  }
  writer.writeTail();
  yield* writer.chunks(1);
}

/** Collects bytes and divides them into chunks. */
class ChunkWriter {
  /** Replaced when it grows. */
  memory: Buffer = Buffer.alloc(0);
  #used = 0;
  #rowCount = 0;
  /** The CRC of the chunks that were taken. */
  #crc = 0;

  write(bytes: Bytes): void {
    const at = this.#reserve(bytes.length);
    this.memory.set(bytes, at);
  }

  /** Returns the offset in `memory` at which the caller writes the value. Keys are ASCII. */
  beginRow(key: string, valueBytes: number): number {
    const at = this.#reserve(ROW_HEAD_BYTES + key.length + valueBytes);
    this.memory.writeUInt16LE(key.length, at);
    this.memory.writeUInt32LE(valueBytes, at + 2);
    this.memory.write(key, at + ROW_HEAD_BYTES, 'latin1');
    this.#rowCount++;
    return at + ROW_HEAD_BYTES + key.length;
  }

  writeTail(): void {
    const at = this.#reserve(TAIL_BYTES);
    this.memory.writeUInt16LE(0, at);
    const crcAt = this.memory.writeDoubleLE(this.#rowCount, at + 2);
    this.memory.writeUInt32LE(quickCrc32c(this.memory, this.#crc, 0, crcAt), crcAt);
  }

  /** Takes chunks as long as at least `bytesMin` are left. */
  chunks(bytesMin: number): Bytes[] {
    const chunks: Bytes[] = [];
    let at = 0;
    while (this.#used - at >= bytesMin) {
      const chunk = new Uint8Array(this.memory.subarray(at, Math.min(this.#used, at + STATE_CHUNK_BYTES_MAX)));
      this.#crc = quickCrc32c(chunk, this.#crc);
      chunks.push(chunk);
      at += chunk.length;
    }
    this.memory.copyWithin(0, at, this.#used);
    this.#used -= at;
    return chunks;
  }

  #reserve(bytes: number): number {
    const at = this.#used;
    this.#used += bytes;
    if (this.#used > this.memory.length) {
      const larger = Buffer.alloc(2 * this.#used);
      larger.set(this.memory.subarray(0, at));
      this.memory = larger;
    }
    return at;
  }
}
