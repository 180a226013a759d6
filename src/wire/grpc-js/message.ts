/**
 * Messages as grpc-js takes them. It copies what a serializer returns behind gRPC's five-byte prefix:
 *
 *     output = allocate(5 + given.byteLength)     given.copy(output, 5)
 *
 * and uses nothing else of it. So the chunks of a message can copy themselves and need not be joined first. A response
 * of 60 MB is copied once instead of twice, and each event makes one buffer less.
 */

import type { Bytes } from '../../base/index.ts';
import { lengthOf } from '../../codec/index.ts';
import type { Message } from '../port.ts';

class Chunks {
  readonly byteLength: number;
  readonly #chunks: readonly Bytes[];

  constructor(chunks: readonly Bytes[]) {
    this.#chunks = chunks;
    this.byteLength = lengthOf(chunks);
  }

  copy(to: Uint8Array, begin: number): void {
    let at = begin;
    for (const chunk of this.#chunks) {
      to.set(chunk, at);
      at += chunk.length;
    }
  }
}

/** The serializer of every method. */
export function serialized(message: Message): Buffer {
  if (!(message instanceof Uint8Array)) {
    // grpc-js uses only those methods of a Buffer that Chunks has.
    return new Chunks(message) as unknown as Buffer;
  }
  return Buffer.isBuffer(message) ? message : Buffer.from(message.buffer, message.byteOffset, message.length);
}

/** The deserializer of every method. */
export const deserialized = (buffer: Buffer): Bytes => buffer;
