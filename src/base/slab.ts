/**
 * Memory for small buffers that are allocated one after the other and dropped at about the same time. They are cut from
 * one chunk, because separate chunks cost more than filling them, and more again when they are collected.
 *
 *     slab  |kv    |kv      |kv  |kv       |....free....|
 *
 * A reference to one of them keeps the whole slab.
 */

import type { Bytes } from './key.ts';

export const SLAB_BYTES: number = 16 * 1024;

/** Larger things get memory of their own, so that little is left over at the end of a slab. */
export const SLAB_SHARE_BYTES_MAX: number = 4 * 1024;

export class Slab {
  #memory = new ArrayBuffer(SLAB_BYTES);
  #used = 0;

  /** This many zero bytes, for the caller alone. */
  cut(bytes: number): Bytes {
    if (bytes > SLAB_SHARE_BYTES_MAX) return new Uint8Array(bytes);
    if (this.#used + bytes > SLAB_BYTES) {
      this.#memory = new ArrayBuffer(SLAB_BYTES);
      this.#used = 0;
    }
    this.#used += bytes;
    return new Uint8Array(this.#memory, this.#used - bytes, bytes);
  }

  copy(bytes: Bytes): Bytes {
    const copy = this.cut(bytes.length);
    copy.set(bytes);
    return copy;
  }
}
