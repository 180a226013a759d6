/**
 * The memory that large responses of all clients may take together (--quota-response-bytes): their bytes, until the
 * client has taken them, and the tables of their sorts.
 *
 * Requests wait in order of arrival. A waiting request holds nothing, so requests cannot deadlock.
 */

import { assert } from '../../base/index.ts';

interface Waiter {
  readonly bytes: number;
  readonly granted: () => void;
}

export class ResponseBudget {
  readonly bytesMax: number;
  #usedBytes = 0;
  /** In order of arrival. Bounded by the number of open calls. */
  readonly #waiters = new Set<Waiter>();
  /** Requests that were rejected, or whose clients did not read, since the start. For the metrics. */
  readonly rejections = { tooLarge: 0, timedOut: 0, stalled: 0 };

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get waiting(): number {
    return this.#waiters.size;
  }

  /** Reserves the bytes if they are free and nobody waits. */
  tryReserve(bytes: number): boolean {
    if (this.#waiters.size > 0 || this.#usedBytes + bytes > this.bytesMax) return false;
    this.#usedBytes += bytes;
    return true;
  }

  /** Calls `granted` when the bytes are reserved, possibly at once. Returns a function that ends the wait. */
  reserve(bytes: number, granted: () => void): () => void {
    assert(bytes <= this.bytesMax, 'a reservation fits into the budget');
    const waiter = { bytes, granted };
    this.#waiters.add(waiter);
    this.#grant();
    return () => {
      if (this.#waiters.delete(waiter)) this.#grant();
    };
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes;
    this.#grant();
  }

  #grant(): void {
    for (const waiter of this.#waiters) {
      if (this.#usedBytes + waiter.bytes > this.bytesMax) return;
      this.#waiters.delete(waiter);
      this.#usedBytes += waiter.bytes;
      waiter.granted();
    }
  }
}
