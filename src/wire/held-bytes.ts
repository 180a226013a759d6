/**
 * The memory that all clients of a port make this process hold: responses that they do not read, and requests whose
 * rest does not come. Limits for each connection cannot bound it, because there may be thousands, and a limit meant for
 * the worst client would disconnect a good one that reads a single large response. So all share one limit. When it is
 * exceeded, the client with the most bytes is evicted.
 *
 *     a 3 MB, b 900 MB, c 120 MB; c is given 10 MB more, and 1 GB is the limit: b is evicted
 */

import { totalmem } from 'node:os';

/** A gigabyte, or a quarter of the memory of the machine or the container if that is less. */
export const HELD_BYTES_MAX: number = Math.min(2 ** 30, totalmem() / 4, (process.constrainedMemory() || Infinity) / 4);

export class HeldBytes {
  readonly #bytesMax: number;
  readonly #holders = new Set<Holder>();
  #bytes = 0;

  constructor(bytesMax: number = HELD_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  /** The bytes of all clients together. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Begins to count for one client. `evict` is called once if it must go: soon, but not within a call of this class.
   */
  open(evict: () => void): Holder {
    const holder = new Holder(
      (bytes) => this.#add(bytes),
      () => this.#holders.delete(holder),
      evict,
    );
    this.#holders.add(holder);
    return holder;
  }

  #add(bytes: number): void {
    this.#bytes += bytes;
    if (bytes <= 0) return;
    while (this.#bytes > this.#bytesMax && this.#holders.size > 0) this.#evictLargest();
  }

  /** Scans all clients. That happens once for each client that is evicted, so it is rare. */
  #evictLargest(): void {
    let largest: Holder | undefined;
    for (const holder of this.#holders) if (holder.bytes > (largest?.bytes ?? -1)) largest = holder;
    if (largest === undefined) return;
    largest.close();
    queueMicrotask(largest.evict);
  }
}

/** The bytes held for one client. */
export class Holder {
  readonly evict: () => void;
  readonly #total: (bytes: number) => void;
  readonly #leave: () => void;
  #bytes = 0;
  #isClosed = false;

  constructor(total: (bytes: number) => void, leave: () => void, evict: () => void) {
    this.#total = total;
    this.#leave = leave;
    this.evict = evict;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether the client is gone, or about to be. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Counts bytes that are held, or released if negative. */
  add(bytes: number): void {
    if (this.#isClosed || bytes === 0) return;
    this.#bytes += bytes;
    this.#total(bytes);
  }

  /** What is held for the client counts no more. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#leave();
    this.#total(-this.#bytes);
  }
}
