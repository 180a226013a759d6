/**
 * The messages of one stream that wait to be sent, and how much of the first one is gone.
 *
 *     messages   [a1 a2 a3] [b] [c1 c2]
 *     bytes      P a1a1a1 a2 a3 P b P c1 c2       P: gRPC's five bytes, not compressed and the length
 *                        ^ sent so far: in the message, in the chunk
 *
 * Data is split wherever a window or a frame ends. Frames need not begin or end where messages do.
 */

import type { Bytes } from '../../base/index.ts';
import { type EncodedMessage, isStreamed, lengthOf } from '../../codec/index.ts';
import { writeUint32 } from './frame.ts';
import type { Output } from './output.ts';

export const PREFIX_BYTES = 5;

/** What a waiting message costs beside its bytes, so that empty ones count, too. */
const MESSAGE_COST_BYTES = 256;

const NO_PREFIX = -1;

export class SendQueue {
  readonly #messages: EncodedMessage[] = [];
  /** For each: the length in its prefix, or NO_PREFIX. */
  readonly #lengths: number[] = [];
  #first = 0;
  #bytes = 0;
  /** How far the first message is sent: bytes of its prefix, the next chunk, and bytes of that chunk. */
  #prefixSent = 0;
  #chunk = 0;
  #chunkSent = 0;

  /** Bytes that are still to be sent. */
  get bytes(): number {
    return this.#bytes;
  }

  /** What it costs to keep them. */
  get cost(): number {
    return this.#bytes + (this.#messages.length - this.#first) * MESSAGE_COST_BYTES;
  }

  /** Whether the first message has been sent in part. */
  get isWithinMessage(): boolean {
    return this.#prefixSent > 0 || this.#lengths[this.#first] === NO_PREFIX;
  }

  /** Adds a message. Of a streamed message it adds only the prefix: the parts must follow. */
  add(message: EncodedMessage): void {
    const length = lengthOf(message);
    this.#messages.push(message);
    this.#lengths.push(length);
    this.#bytes += PREFIX_BYTES + (isStreamed(message) ? 0 : length);
  }

  /** Adds the next part of a streamed message. */
  addPart(part: EncodedMessage): void {
    this.#messages.push(part);
    this.#lengths.push(NO_PREFIX);
    this.#bytes += lengthOf(part);
  }

  /** Moves the next `bytes` bytes to the output. There must be that many. */
  moveTo(output: Output, bytes: number): void {
    this.#bytes -= bytes;
    let left = bytes;
    while (left > 0 || this.#isFirstDone()) {
      const message = this.#messages[this.#first];
      if (message === undefined) return;
      if (this.#needsPrefix) {
        left -= this.#movePrefix(output, left);
        continue;
      }
      const chunk = chunkOf(message, this.#chunk);
      if (chunk === undefined) {
        if ('chunks' in message && message.chunks !== undefined) output.returnWhenWritten(message.chunks.splice(0));
        this.#next();
        continue;
      }
      const moved = Math.min(left, chunk.length - this.#chunkSent);
      output.add(chunk, this.#chunkSent, this.#chunkSent + moved);
      left -= moved;
      this.#chunkSent += moved;
      if (this.#chunkSent === chunk.length) {
        this.#chunk++;
        this.#chunkSent = 0;
      }
    }
  }

  /** Whether the first message has been sent completely. */
  #isFirstDone(): boolean {
    const message = this.#messages[this.#first];
    if (message === undefined || this.#needsPrefix) return false;
    const chunk = chunkOf(message, this.#chunk);
    return chunk === undefined || chunk.length === 0;
  }

  get #needsPrefix(): boolean {
    return this.#prefixSent < PREFIX_BYTES && this.#lengths[this.#first] !== NO_PREFIX;
  }

  #movePrefix(output: Output, left: number): number {
    const prefix = new Uint8Array(PREFIX_BYTES);
    writeUint32(prefix, 1, this.#lengths[this.#first] as number);
    const moved = Math.min(left, PREFIX_BYTES - this.#prefixSent);
    output.add(prefix, this.#prefixSent, this.#prefixSent + moved);
    this.#prefixSent += moved;
    return moved;
  }

  #next(): void {
    this.#prefixSent = 0;
    this.#chunk = 0;
    this.#chunkSent = 0;
    this.#messages[this.#first++] = NOTHING;
    // Sent messages are removed now and then, not one by one.
    if (this.#first * 2 >= this.#messages.length) {
      this.#messages.splice(0, this.#first);
      this.#lengths.splice(0, this.#first);
      this.#first = 0;
    }
  }
}

const NOTHING: EncodedMessage = [];

function chunkOf(message: EncodedMessage, index: number): Bytes | undefined {
  if (message instanceof Uint8Array) return index === 0 ? message : undefined;
  return message[index];
}
