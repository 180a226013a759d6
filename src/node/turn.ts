/**
 * Turns of the event loop. A timer without delay fires at the end of the turn. Input of one turn is handled together at
 * its end: one write to the disk, one batch to the store. Long work lets others run between its slices.
 */

import type { Clock } from '../base/index.ts';

/**
 * How long one kind of work may hold the event loop. A turn may have a slice of each kind, socket writes, and a garbage
 * collection of 3 to 5 ms; all of it together must stay below 10 ms. With slices of 2 ms, turns over 10 ms were twice
 * as frequent.
 */
export const SLICE_MS = 1;

/** Resolves when so much time has passed. */
export function pause(clock: Clock, delayMs: number): Promise<void> {
  return new Promise((resolve) => void clock.after(delayMs, resolve));
}

/** Lets other work run before going on. */
export function nextTick(clock: Clock): Promise<void> {
  return pause(clock, 0);
}

/**
 * Divides long work into slices, between which other work runs:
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

  /** After each millisecond of work, `pauseFactor` milliseconds pass without. */
  constructor(clock: Clock, pauseFactor = 0) {
    this.#clock = clock;
    this.#pauseFactor = pauseFactor;
    this.#begun = clock.now();
  }

  /** Whether the slice has used up its time. */
  get isOver(): boolean {
    return this.#clock.now() >= this.#begun + SLICE_MS;
  }

  /** If the slice is over, lets other work run before the next one. */
  async next(): Promise<void> {
    if (!this.isOver) return;
    const pauseMs = this.#pauseFactor * (this.#clock.now() - this.#begun);
    await pause(this.#clock, pauseMs);
    this.#begun = this.#clock.now();
  }
}
