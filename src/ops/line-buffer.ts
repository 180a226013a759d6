/**
 * Lines of ASCII, written as bytes into a buffer that is used again and again. For the audit log, where joining strings
 * would cost more, mostly in garbage collection.
 */

import type { Bytes } from '../base/index.ts';

/** A buffer that has grown beyond this size is not used again. */
const INITIAL_BYTES: number = 1024 * 1024;
const ZERO = 0x30;

export class LineBuffer {
  #buffer = new Uint8Array(INITIAL_BYTES);
  /** Lower it to take back the last bytes. */
  length = 0;

  /** Valid until the next write after clear(). */
  get content(): Bytes {
    return this.#buffer.subarray(0, this.length);
  }

  clear(): void {
    this.length = 0;
    if (this.#buffer.length > INITIAL_BYTES) this.#buffer = new Uint8Array(INITIAL_BYTES);
  }

  bytes(bytes: Bytes): void {
    const from = this.#extend(bytes.length);
    this.#buffer.set(bytes, from);
  }

  text(ascii: string): void {
    const from = this.#extend(ascii.length);
    const buffer = this.#buffer;
    for (let at = 0; at < ascii.length; at++) buffer[from + at] = ascii.charCodeAt(at);
  }

  /** A safe integer that is not negative. As a string it would survive young collections in V8's cache of numbers. */
  integer(value: number): void {
    let digits = 1;
    for (let limit = 10; limit <= value; limit *= 10) digits++;
    const from = this.#extend(digits);
    for (let rest = value; digits > 0; rest = Math.floor(rest / 10)) this.#buffer[from + --digits] = ZERO + (rest % 10);
  }

  /** Returns the offset of the new bytes. */
  #extend(bytes: number): number {
    const from = this.length;
    this.length += bytes;
    if (this.length <= this.#buffer.length) return from;
    const larger = new Uint8Array(2 * this.length);
    larger.set(this.#buffer);
    this.#buffer = larger;
    return from;
  }
}
