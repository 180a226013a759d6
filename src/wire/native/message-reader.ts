/**
 * Reads gRPC messages from the content of DATA frames, wherever that is split.
 *
 *     compressed 8 | length 32 | message
 *
 * A message in one chunk is a view of it. Others are collected in a buffer that grows with the data received, so a
 * client that announces much and sends little costs little.
 */

import type { Bytes } from '../../base/index.ts';
import { readUint32 } from './frame.ts';
import { PREFIX_BYTES } from './send-queue.ts';

const GATHERED_BYTES_MIN = 1024;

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
  #gathered: Buffer = EMPTY;
  #gatheredBytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#input = EMPTY;
  }

  /** Bytes that wait for the rest of their message. */
  get waitingBytes(): number {
    return this.#gatheredBytes;
  }

  /** Gives more input. Take all messages with next() first. */
  give(input: Buffer): void {
    this.#input = input;
    this.#at = 0;
  }

  /** The next complete message; only its announced length if that is over the limit. */
  next(): ReadMessage | number | undefined {
    return this.#gatheredBytes > 0 ? this.#nextGathered() : this.#nextInPlace();
  }

  /** Takes back the input that has not been read. Only right after next() has returned a message. */
  rest(): Buffer {
    const rest = this.#input.subarray(this.#at);
    this.#input = EMPTY;
    this.#at = 0;
    return rest;
  }

  #nextInPlace(): ReadMessage | number | undefined {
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
    if (there > 0) this.#gather(there);
    return undefined;
  }

  #nextGathered(): ReadMessage | number | undefined {
    if (this.#gatheredBytes < PREFIX_BYTES) this.#gather(PREFIX_BYTES - this.#gatheredBytes);
    if (this.#gatheredBytes < PREFIX_BYTES) return undefined;
    const length = readUint32(this.#gathered, 1);
    if (length > this.#bytesMax) return length;
    this.#gather(PREFIX_BYTES + length - this.#gatheredBytes);
    if (this.#gatheredBytes < PREFIX_BYTES + length) return undefined;
    const bytes = this.#gathered.subarray(PREFIX_BYTES, PREFIX_BYTES + length);
    const isCompressed = this.#gathered[0] === 1;
    this.#gathered = EMPTY;
    this.#gatheredBytes = 0;
    return { bytes, isCompressed };
  }

  /** Moves at most `bytes` of the input to the collected part. */
  #gather(bytes: number): void {
    const moved = Math.min(bytes, this.#input.length - this.#at);
    const needed = this.#gatheredBytes + moved;
    if (needed > this.#gathered.length) {
      const grown = Buffer.allocUnsafe(
        Math.max(needed, Math.min(this.#gathered.length * 2, this.#bytesMax + PREFIX_BYTES), GATHERED_BYTES_MIN),
      );
      this.#gathered.copy(grown, 0, 0, this.#gatheredBytes);
      this.#gathered = grown;
    }
    this.#input.copy(this.#gathered, this.#gatheredBytes, this.#at, this.#at + moved);
    this.#gatheredBytes = needed;
    this.#at += moved;
  }
}

const EMPTY: Buffer = Buffer.alloc(0);
