/**
 * Writes protobuf's wire format from back to front.
 *
 * An inner message is preceded by its length, which is known only after it is written. Written backwards, the length
 * comes when it is known. So one pass is enough for any nesting, and no sizes are computed beforehand.
 *
 *     TxnResponse { header, responses: [ PutResponse { prev_kv } ] }
 *
 *     order of writing:  <- header <- tag <- length <- [ tag <- length <- prev_kv ]
 *
 * Large values that exist as bytes (the KeyValues of a range) become fragments of their own, without copying. Small
 * ones are copied, because a fragment has a cost too.
 */

import { assert, type Bytes } from '../base/index.ts';
import { CHUNK_BYTES_MAX, takeChunk } from './chunk-pool.ts';

/** A message as one array, or as fragments to be sent one after the other. */
export type EncodedMessage = Bytes | Fragments;

export interface Fragments extends ReadonlyArray<Bytes> {
  /**
   * The pool chunks that hold the fragments, for a message that is sent once. The sender takes them out and returns
   * them.
   */
  readonly chunks?: Bytes[];
}

/**
 * A message whose length is known, and whose bytes are produced while it is sent. It has no fragments of its own. The
 * server pulls the parts at the client's pace, and stops when the call ends, possibly before the first part.
 */
export interface StreamedMessage extends Fragments {
  readonly streamedBytes: number;
  readonly parts: AsyncIterable<EncodedMessage>;
}

/** The parts must have `bytes` bytes together. An error of theirs fails the call. */
export function streamedMessage(bytes: number, parts: AsyncIterable<EncodedMessage>): StreamedMessage {
  return Object.assign([], { streamedBytes: bytes, parts });
}

export function isStreamed(message: EncodedMessage): message is StreamedMessage {
  return !(message instanceof Uint8Array) && (message as Partial<StreamedMessage>).parts !== undefined;
}

/** All parts as one message in memory, for a receiver that cannot take them one by one. */
export async function collected(message: EncodedMessage): Promise<EncodedMessage> {
  if (!isStreamed(message)) return message;
  const fragments: Bytes[] = [];
  for await (const part of message.parts) for (const fragment of fragmentsOf(part)) fragments.push(fragment);
  return fragments;
}

/** Bytes of this length or more are sent without copying. Copying less costs less than another fragment. */
export const PART_BYTES_MIN = 4096;

const CHUNK_BYTES_MIN = 128;

const TWO_32 = 0x1_0000_0000;

export class ProtoWriter {
  /** Filled from its end. The written part begins at #at. */
  #chunk: Bytes;
  #at: number;
  /** Finished fragments. The message's last fragment comes first. */
  readonly #fragments: Bytes[] = [];
  #partsBytes = 0;
  /** Chunks taken from the pool; undefined if it must not use the pool. */
  readonly #pooled: Bytes[] | undefined;

  /**
   * `bytesExpected`: an estimate that saves growing and memory. `isSentOnce`: the message goes to one client, so it may
   * use chunks of the pool.
   */
  constructor(bytesExpected: number = CHUNK_BYTES_MIN, isSentOnce = false) {
    this.#pooled = isSentOnce ? [] : undefined;
    this.#chunk = this.#newChunk(Math.min(Math.max(bytesExpected, CHUNK_BYTES_MIN), CHUNK_BYTES_MAX));
    this.#at = this.#chunk.length;
  }

  /** Bytes written so far. Take the difference to get the length of a part. */
  get length(): number {
    return this.#partsBytes + this.#chunk.length - this.#at;
  }

  /**
   * Writes a field of bytes or an encoded message, also if it is empty. Callers leave out empty fields where proto3
   * does.
   */
  bytesField(field: number, bytes: Bytes): void {
    this.raw(bytes);
    this.lengthPrefix(field, bytes.length);
  }

  /** Writes encoded fields as they are. */
  raw(bytes: Bytes): void {
    if (bytes.length >= PART_BYTES_MIN) {
      this.#closeChunk(CHUNK_BYTES_MIN);
      this.#fragments.push(bytes);
      this.#partsBytes += bytes.length;
    } else {
      this.#reserve(bytes.length);
      this.#at -= bytes.length;
      this.#chunk.set(bytes, this.#at);
    }
  }

  /** The same with a copy of them, in chunks of the pool if the message is sent once. */
  copied(bytes: Bytes): void {
    for (let left = bytes.length; left > 0; ) {
      if (this.#at === 0) this.#closeChunk(CHUNK_BYTES_MAX);
      const part = Math.min(left, this.#at);
      this.#at -= part;
      this.#chunk.set(bytes.subarray(left - part, left), this.#at);
      left -= part;
    }
  }

  /** Writes tag and length before `bytes` bytes that were written already. */
  lengthPrefix(field: number, bytes: number): void {
    this.#varint(bytes);
    this.#varint(field * 8 + 2);
  }

  /**
   * Completes a message that was just written: writes tag and length before it. `lengthBefore`: the writer's length
   * before the message.
   */
  messageField(field: number, lengthBefore: number): void {
    this.lengthPrefix(field, this.length - lengthBefore);
  }

  /** An integer. 0 is left out. */
  numberField(field: number, value: number): void {
    if (value === 0) return;
    if (value < 0 || value > Number.MAX_SAFE_INTEGER) this.#bigVarint(BigInt(value));
    else this.#varint(value);
    this.#varint(field * 8);
  }

  /** An integer of 64 bits, signed or not. 0 is left out. */
  bigintField(field: number, value: bigint): void {
    if (value === 0n) return;
    this.#bigVarint(value);
    this.#varint(field * 8);
  }

  /** An integer of 64 bits, by its halves. 0 is left out. */
  halvesField(field: number, low: number, high: number): void {
    if (low === 0 && high === 0) return;
    this.#halvesVarint(low, high);
    this.#varint(field * 8);
  }

  /** False is left out. */
  boolField(field: number, value: boolean): void {
    if (value) this.numberField(field, 1);
  }

  /** Returns the message. The writer must not be used after this. */
  finish(): EncodedMessage {
    const chunks = this.#pooled;
    const isPooled = chunks !== undefined && chunks.length > 0;
    if (this.#fragments.length === 0 && !isPooled) return this.#chunk.subarray(this.#at);
    this.#closeChunk(0);
    const fragments = this.#fragments.toReversed();
    return isPooled ? Object.assign(fragments, { chunks }) : fragments;
  }

  #newChunk(bytes: number): Bytes {
    if (this.#pooled === undefined || bytes !== CHUNK_BYTES_MAX) return Buffer.allocUnsafe(bytes);
    const chunk = takeChunk();
    this.#pooled.push(chunk);
    return chunk;
  }

  /** Writes a varint backwards: its first byte has the lowest bits. */
  #varint(value: number): void {
    this.#reserve(8);
    if (value < 0x80) {
      this.#chunk[--this.#at] = value;
      return;
    }
    let bytes = 1;
    for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes++;
    this.#at -= bytes;
    let at = this.#at;
    let rest = value;
    while (rest >= TWO_32) {
      this.#chunk[at++] = (rest % 0x80) | 0x80;
      rest = Math.floor(rest / 0x80);
    }
    while (rest >= 0x80) {
      this.#chunk[at++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    this.#chunk[at] = rest;
  }

  #bigVarint(value: bigint): void {
    this.#halvesVarint(Number(BigInt.asIntN(32, value)), Number(BigInt.asIntN(32, value >> 32n)));
  }

  /** Two halves: there is a number of 64 bits in every header, and arithmetic with bigints is slow. */
  #halvesVarint(lowHalf: number, highHalf: number): void {
    let low = lowHalf;
    let high = highHalf;
    if (high === 0) return this.#varint(low >>> 0);
    const bytes = Math.ceil((64 - Math.clz32(high)) / 7);
    this.#reserve(bytes);
    this.#at -= bytes;
    for (let at = this.#at; at < this.#at + bytes; at++) {
      const isLast = at === this.#at + bytes - 1;
      this.#chunk[at] = isLast ? low : (low & 0x7f) | 0x80;
      low = (low >>> 7) | (high << 25);
      high >>>= 7;
    }
  }

  #reserve(bytes: number): void {
    if (this.#at >= bytes) return;
    this.#closeChunk(Math.max(bytes, Math.min(this.#chunk.length * 2, CHUNK_BYTES_MAX)));
  }

  #closeChunk(nextBytes: number): void {
    const written = this.#chunk.length - this.#at;
    if (written > 0) {
      this.#fragments.push(this.#chunk.subarray(this.#at));
      this.#partsBytes += written;
    }
    // The unused front part of the chunk is used for the next fragment.
    if (this.#at >= nextBytes) {
      this.#chunk = this.#chunk.subarray(0, this.#at);
    } else {
      this.#chunk = this.#newChunk(nextBytes);
      this.#at = nextBytes;
    }
  }
}

/** Joins the fragments. A message in one fragment is returned as it is. */
export function joined(message: EncodedMessage): Bytes {
  if (message instanceof Uint8Array) return message;
  assert(!isStreamed(message), 'a streamed message must be collected first');
  return message.length === 1 && message[0] !== undefined ? message[0] : Buffer.concat(message);
}

export function fragmentsOf(message: EncodedMessage): readonly Bytes[] {
  assert(!isStreamed(message), 'a streamed message must be collected first');
  return message instanceof Uint8Array ? [message] : message;
}

/** Bytes of the whole message. */
export function lengthOf(message: EncodedMessage): number {
  if (message instanceof Uint8Array) return message.length;
  if (isStreamed(message)) return message.streamedBytes;
  let length = 0;
  for (const fragment of message) length += fragment.length;
  return length;
}

/** The byte at an offset of the message; 0 beyond its end, and in a streamed message. */
export function byteAt(message: EncodedMessage, offset: number): number {
  if (message instanceof Uint8Array) return offset < message.length ? (message[offset] as number) : 0;
  let at = offset;
  for (const fragment of message) {
    if (at < fragment.length) return fragment[at] as number;
    at -= fragment.length;
  }
  return 0;
}
