/**
 * Reads gRPC messages from the content of DATA frames, wherever that is split.
 *
 *     compressed 8 | length 32 | message
 *
 * A message in one chunk is a view of it. Others are collected in a buffer that grows with the data received, so a
 * client that announces much and sends little costs little.
 */

import { gunzipSync } from 'node:zlib';
import { type Bytes, Status } from '../../base/index.ts';
import type { CallStatus } from '../port.ts';
import { readUint32 } from './frame.ts';
import { PREFIX_BYTES } from './send-queue.ts';

/** The buffer has at most this many times the bytes received. So a message of 128 kB in full frames is copied once. */
const GROWTH = 8;

export interface ReadMessage {
  readonly bytes: Bytes;
  readonly isCompressed: boolean;
}

/** Whether this is exactly one uncompressed message. Requests are small, so it mostly is. */
export function isOneMessage(content: Buffer): boolean {
  return content.length >= PREFIX_BYTES && content[0] === 0 && readUint32(content, 1) === content.length - PREFIX_BYTES;
}

/** The message in it. Not by subarray: for a Buffer that makes another Buffer, which costs twice as much. */
export function messageIn(content: Buffer): Bytes {
  return new Uint8Array(content.buffer, content.byteOffset + PREFIX_BYTES, content.length - PREFIX_BYTES);
}

export class MessageReader {
  readonly #bytesMax: number;
  /** The input that is still to be read. */
  #input: Buffer;
  #at = 0;
  /** The part of a message that has arrived, with its prefix. */
  #collected: Buffer = EMPTY;
  #collectedBytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#input = EMPTY;
  }

  /** Bytes that wait for the rest of their message. */
  get waitingBytes(): number {
    return this.#collectedBytes;
  }

  /** The memory that holds them. */
  get allocatedBytes(): number {
    return this.#collected.length;
  }

  /** Adds input. Take all messages with next() first. */
  give(input: Buffer): void {
    this.#input = input;
    this.#at = 0;
  }

  /** The next complete message; only its announced length if that is over the limit. */
  next(): ReadMessage | number | undefined {
    return this.#collectedBytes > 0 ? this.#nextCollected() : this.#nextAsView();
  }

  /** Takes back the input that has not been read. Only right after next() has returned a message. */
  rest(): Buffer {
    const rest = this.#input.subarray(this.#at);
    this.#input = EMPTY;
    this.#at = 0;
    return rest;
  }

  /** The uncompressed message that has begun to arrive: its length, and its bytes so far. */
  get unfinished(): { readonly length: number; readonly head: Bytes } | undefined {
    if (this.#collectedBytes < PREFIX_BYTES || this.#collected[0] !== 0) return undefined;
    return {
      length: readUint32(this.#collected, 1),
      head: this.#collected.subarray(PREFIX_BYTES, this.#collectedBytes),
    };
  }

  #nextAsView(): ReadMessage | number | undefined {
    const from = this.#at;
    const there = this.#input.length - from;
    if (there >= PREFIX_BYTES) {
      const length = readUint32(this.#input, from + 1);
      if (length > this.#bytesMax) return length;
      if (there >= PREFIX_BYTES + length) {
        this.#at = from + PREFIX_BYTES + length;
        return {
          bytes: this.#input.subarray(from + PREFIX_BYTES, this.#at),
          isCompressed: this.#input[from] === 1,
        };
      }
    }
    if (there > 0) this.#collect(PREFIX_BYTES + (there < PREFIX_BYTES ? 0 : readUint32(this.#input, from + 1)));
    return undefined;
  }

  #nextCollected(): ReadMessage | number | undefined {
    if (this.#collectedBytes < PREFIX_BYTES) this.#collect(PREFIX_BYTES);
    if (this.#collectedBytes < PREFIX_BYTES) return undefined;
    const length = readUint32(this.#collected, 1);
    if (length > this.#bytesMax) return length;
    this.#collect(PREFIX_BYTES + length);
    if (this.#collectedBytes < PREFIX_BYTES + length) return undefined;
    const bytes = this.#collected.subarray(PREFIX_BYTES, PREFIX_BYTES + length);
    const isCompressed = this.#collected[0] === 1;
    this.#collected = EMPTY;
    this.#collectedBytes = 0;
    return { bytes, isCompressed };
  }

  /** Moves input to the collected part, until that has `total` bytes. */
  #collect(total: number): void {
    const moved = Math.min(total - this.#collectedBytes, this.#input.length - this.#at);
    const needed = this.#collectedBytes + moved;
    if (needed > this.#collected.length) {
      const grown = Buffer.allocUnsafe(Math.min(total, GROWTH * needed));
      this.#collected.copy(grown, 0, 0, this.#collectedBytes);
      this.#collected = grown;
    }
    this.#input.copy(this.#collected, this.#collectedBytes, this.#at, this.#at + moved);
    this.#collectedBytes = needed;
    this.#at += moved;
  }
}

const EMPTY: Buffer = Buffer.alloc(0);

/**
 * Decompresses a message, or returns the status if that fails. `bytesMax` bounds its size, and so the time that this
 * takes. Only gzip is accepted. Nothing is sent compressed: stored data rarely shrinks enough to be worth the time.
 */
export function inflated(message: Bytes, isGzip: boolean, bytesMax: number): Bytes | CallStatus {
  if (!isGzip) return { code: Status.internal, message: 'grpc: compressed flag set with identity or empty encoding' };
  try {
    return gunzipSync(message, { maxOutputLength: Math.max(bytesMax, 1) });
  } catch (error) {
    if (error instanceof RangeError) {
      const text = `grpc: received message after decompression larger than max ${bytesMax}`;
      return { code: Status.resourceExhausted, message: text };
    }
    return { code: Status.internal, message: 'grpc: failed to decompress the received message' };
  }
}
