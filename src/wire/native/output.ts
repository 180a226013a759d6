/**
 * What goes to a socket next: everything since the last flush, written with cork() as one writev.
 *
 *     slab  | frame header | prefix | small payload | frame header | prefix |           | trailers |
 *     large                                                                  | payload |
 *     chunks ------------------------ 1 ------------------------------------ -- 2 ----- --- 3 ----
 *
 * Small parts are copied next to each other into slabs, because another buffer in a writev costs more than copying a
 * few kilobytes. Large parts are not copied, however many streams share them. Slabs begin small, because most
 * connections have little to send at a time, and grow. They are used again once the socket is done with them.
 */

import type { Duplex } from 'node:stream';
import type { Bytes } from '../../base/index.ts';
import { returnChunks } from '../../codec/index.ts';

/** Parts of this size and larger are not copied. */
export const UNCOPIED_BYTES_MIN = 8192;

/** A loop copies so few bytes, such as a watcher's id, faster than set(). */
const LOOP_BYTES_MAX = 8;

const SLAB_BYTES: readonly number[] = [2 * 1024, 16 * 1024, 64 * 1024];

const SLABS_KEPT_MAX = 64;

const keptSlabs: readonly Buffer[][] = SLAB_BYTES.map(() => []);

function takeSlab(size: number): Buffer {
  return keptSlabs[size]?.pop() ?? Buffer.allocUnsafeSlow(SLAB_BYTES[size] ?? 0);
}

/** Takes back the memory of output that is written. */
function reuse(slabs: readonly Buffer[], chunks: readonly Bytes[]): void {
  for (const slab of slabs) {
    const kept = keptSlabs[SLAB_BYTES.indexOf(slab.length)];
    if (kept !== undefined && kept.length < SLABS_KEPT_MAX) kept.push(slab);
  }
  returnChunks(chunks);
}

const NO_SLAB: Buffer = Buffer.alloc(0);

export class Output {
  #slab: Buffer = NO_SLAB;
  #at = 0;
  /** Where the buffer that ends at #at begins. */
  #from = 0;
  #slabs: Buffer[] = [];
  #buffers: Bytes[] = [];
  /** Chunks of the messages that end in this output. */
  #chunks: Bytes[] = [];
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  /** Reserves up to UNCOPIED_BYTES_MIN contiguous bytes. The caller writes them to `slab`, at the returned offset. */
  reserve(bytes: number): number {
    if (this.#slab.length - this.#at < bytes) this.#nextSlab(bytes);
    const at = this.#at;
    this.#at += bytes;
    this.#bytes += bytes;
    return at;
  }

  get slab(): Buffer {
    return this.#slab;
  }

  /** Adds bytes[from, to). They must not change after this. */
  add(bytes: Bytes, from: number, to: number): void {
    const length = to - from;
    if (length === 0) return;
    if (length >= UNCOPIED_BYTES_MIN) {
      this.#closeBuffer();
      this.#buffers.push(length === bytes.length ? bytes : bytes.subarray(from, to));
      this.#bytes += length;
      return;
    }
    const at = this.reserve(length);
    if (length <= LOOP_BYTES_MAX) for (let i = 0; i < length; i++) this.#slab[at + i] = bytes[from + i] as number;
    else this.#slab.set(length === bytes.length ? bytes : bytes.subarray(from, to), at);
  }

  /** The last part of a message in these chunks has been added: they go back to the pool when it is written. */
  returnWhenWritten(chunks: readonly Bytes[]): void {
    this.#chunks.push(...chunks);
  }

  /**
   * Hands everything to the socket, which must not have been ended. `done` is called when it is written or the socket
   * is gone. Returns the number of bytes.
   */
  writeTo(socket: Duplex, done: () => void): number {
    this.#closeBuffer();
    const slabs = this.#slabs;
    const buffers = this.#buffers;
    const chunks = this.#chunks;
    const bytes = this.#bytes;
    this.#clear();
    const written = (error?: Error | null): void => {
      // After an error, the system may still read the slabs.
      if (error === undefined || error === null) reuse(slabs, chunks);
      done();
    };
    if (buffers.length > 1) socket.cork();
    buffers.forEach((buffer, index) => {
      if (index === buffers.length - 1) socket.write(buffer, written);
      else socket.write(buffer);
    });
    if (buffers.length > 1) socket.uncork();
    return bytes;
  }

  #clear(): void {
    this.#slab = NO_SLAB;
    this.#at = 0;
    this.#from = 0;
    this.#slabs = [];
    this.#buffers = [];
    this.#chunks = [];
    this.#bytes = 0;
  }

  #closeBuffer(): void {
    if (this.#at > this.#from) this.#buffers.push(this.#slab.subarray(this.#from, this.#at));
    this.#from = this.#at;
  }

  #nextSlab(bytesMin: number): void {
    this.#closeBuffer();
    const size = Math.min(this.#slabs.length, SLAB_BYTES.length - 1);
    this.#slab = takeSlab(bytesMin > (SLAB_BYTES[size] as number) ? size + 1 : size);
    this.#slabs.push(this.#slab);
    this.#at = 0;
    this.#from = 0;
  }
}
