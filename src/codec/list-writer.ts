/**
 * Writes the long lists of a response, front to back, into chunks of the pool. Each value is copied once.
 *
 * What surrounds the lists (header, counts, the lengths of nested messages) is known only afterwards. The writer leaves
 * a gap for each such frame, and the frames are put in when the parts are taken:
 *
 *     written     gap  kv kv kv  gap  kv kv  gap
 *     taken       f0   kv kv kv  f1   kv kv  f2
 */

import { type Bytes, EMPTY_BYTES, present } from '../base/index.ts';
import { CHUNK_BYTES_MAX, returnChunks, takeChunk } from './chunk-pool.ts';
import type { Fragments } from './proto-writer.ts';

/** The first buffers are small, because most responses are. */
const FIRST_BUFFER_BYTES = 128;
const BUFFER_GROWTH = 4;

/** A tag of one byte, and a length. */
const HEAD = new Uint8Array(6);

const GAP: Bytes = new Uint8Array(0);

export class ListWriter {
  /** The bytes of all lists so far, whether they are kept or not. */
  bytes = 0;
  #buffer: Bytes = EMPTY_BYTES;
  /** The open part of the buffer. */
  #from = 0;
  #at = 0;
  /** Closed parts and gaps, and how many of them have been taken. */
  #parts: Bytes[] = [];
  #taken = 0;
  #gapsTaken = 0;
  /** The full chunks, each with the number of parts up to its last one. */
  #chunks: { readonly chunk: Bytes; readonly parts: number }[] = [];
  #chunksTaken = 0;
  #isCounting = false;

  /** Writes a field of bytes or an encoded message. `field` is less than 16. It keeps no reference to `value`. */
  add(field: number, value: Bytes): void {
    HEAD[0] = field * 8 + 2;
    let headBytes = 1;
    let rest = value.length;
    for (; rest >= 0x80; rest >>>= 7) HEAD[headBytes++] = (rest & 0x7f) | 0x80;
    HEAD[headBytes++] = rest;
    this.bytes += headBytes + value.length;
    if (this.#isCounting) return;
    for (let i = 0; i < headBytes; i++) {
      if (this.#at === this.#buffer.length) this.#nextBuffer(headBytes + value.length);
      this.#buffer[this.#at++] = HEAD[i] as number;
    }
    for (let copied = 0; copied < value.length; ) {
      if (this.#at === this.#buffer.length) this.#nextBuffer(value.length - copied);
      const length = Math.min(value.length - copied, this.#buffer.length - this.#at);
      this.#buffer.set(length === value.length ? value : value.subarray(copied, copied + length), this.#at);
      this.#at += length;
      copied += length;
    }
  }

  /** The next frame goes here. */
  gap(): void {
    this.#closePart();
    this.#parts.push(GAP);
  }

  /** Nothing more is added: the last chunk is taken with its parts. */
  end(): void {
    this.#closeBuffer();
  }

  /** Frees all that has not been taken. From here on it only counts bytes. */
  discard(): void {
    this.#closeBuffer();
    // The receiver may still have an earlier part of the first chunk. That one is left to the garbage collector.
    const unused = this.#chunks.slice(this.#taken > 0 ? this.#chunksTaken + 1 : 0);
    returnChunks(unused.map(({ chunk }) => chunk));
    this.#chunks = [];
    this.#parts = [];
    this.#isCounting = true;
  }

  /** Whether there are parts to take. */
  get hasParts(): boolean {
    return this.#taken < this.#parts.length;
  }

  /**
   * Takes the next closed parts, until they have `bytesMax` bytes or none is left. `frames` has all frames of the
   * message. The receiver returns the chunks to the pool.
   */
  take(frames: readonly Bytes[], bytesMax: number = Number.POSITIVE_INFINITY): Fragments {
    const parts: Bytes[] = [];
    for (let bytes = 0; bytes < bytesMax && this.hasParts; ) {
      const written = this.#parts[this.#taken] as Bytes;
      this.#parts[this.#taken++] = EMPTY_BYTES;
      const part = written === GAP ? present(frames[this.#gapsTaken++], 'a frame for each gap') : written;
      if (part.length > 0) parts.push(part);
      bytes += part.length;
    }
    const chunks: Bytes[] = [];
    for (let next = this.#chunks[this.#chunksTaken]; next !== undefined && next.parts <= this.#taken; ) {
      chunks.push(next.chunk);
      this.#chunks[this.#chunksTaken] = TAKEN;
      next = this.#chunks[++this.#chunksTaken];
    }
    return chunks.length === 0 ? parts : Object.assign(parts, { chunks });
  }

  #closePart(): void {
    if (this.#at > this.#from) this.#parts.push(this.#buffer.subarray(this.#from, this.#at));
    this.#from = this.#at;
  }

  #closeBuffer(): void {
    this.#closePart();
    if (this.#buffer.length === CHUNK_BYTES_MAX) this.#chunks.push({ chunk: this.#buffer, parts: this.#parts.length });
    this.#buffer = EMPTY_BYTES;
    this.#from = 0;
    this.#at = 0;
  }

  #nextBuffer(bytesNeeded: number): void {
    const bytes = Math.max(FIRST_BUFFER_BYTES, BUFFER_GROWTH * this.#buffer.length, bytesNeeded);
    this.#closeBuffer();
    this.#buffer = bytes < CHUNK_BYTES_MAX / 2 ? Buffer.allocUnsafe(bytes) : takeChunk();
  }
}

const TAKEN = { chunk: EMPTY_BYTES, parts: 0 };
