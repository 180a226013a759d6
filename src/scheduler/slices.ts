/** Waiting in async code, and time slices for one long task. */

import { type Clock, SLICE_MS } from '../base/index.ts';

export function pause(clock: Clock, delayMs: number): Promise<void> {
  return new Promise((resolve) => void clock.after(delayMs, resolve));
}

/** Settles like `work`, or rejects with `timedOut()` after `limitMs`. The work continues, and its result is ignored. */
export function withTimeout<T>(clock: Clock, limitMs: number, work: Promise<T>, timedOut: () => Error): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = clock.after(limitMs, () => reject(timedOut()));
    work.finally(() => timer.cancel()).then(resolve, reject);
  });
}

/** Yields to the event loop: resolves after pending I/O was handled. */
export function nextTick(clock: Clock): Promise<void> {
  return pause(clock, 0);
}

/**
 * Divides a long task into time slices, between which other work runs:
 *
 *     const slices = new Slices(clock);
 *     for (const item of items) {
 *       visit(item);
 *       if (slices.isOver) await slices.next();
 *     }
 */
export class Slices {
  readonly #clock: Clock;
  readonly #pauseFactor: number;
  #begun: number;

  /** A background task sleeps `pauseFactor` milliseconds for each millisecond of work. */
  constructor(clock: Clock, pauseFactor = 0) {
    this.#clock = clock;
    this.#pauseFactor = pauseFactor;
    this.#begun = clock.now();
  }

  /** Whether the slice has used up its time. */
  get isOver(): boolean {
    return this.#clock.now() >= this.#begun + SLICE_MS;
  }

  /** If the slice is over, yields to the event loop and begins the next one. */
  async next(): Promise<void> {
    if (!this.isOver) return;
    const pauseMs = this.#pauseFactor * (this.#clock.now() - this.#begun);
    await pause(this.#clock, pauseMs);
    this.#begun = this.#clock.now();
  }
}
