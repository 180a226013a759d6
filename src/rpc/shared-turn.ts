/**
 * Shares a turn of the event loop among many small pieces of work.
 *
 * When many clients come at once, for example after a member's start, each request is small, but together they hold the
 * loop: creating a thousand watchers takes a tenth of a second. So all of them together get SLICE_MS. What comes after
 * that waits for the next turn, in order of arrival.
 *
 *     turn       |a b c d e : f g|           : h|
 *     done in it |a b c d e      | f g h        |
 *                          slice       slice
 */

import { type Clock, Fifo } from '../base/index.ts';
import { SLICE_MS } from '../node/index.ts';

export class SharedTurn {
  readonly #clock: Clock;
  /** Whether this turn's slice has begun, and when it ends. */
  #isBegun = false;
  #until = 0;
  /** Bounded by the callers: each waits with one piece of work at a time. */
  readonly #waiting = new Fifo<() => void>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether there is time left in this turn and nothing else waits. */
  hasTime(): boolean {
    if (!this.#isBegun) this.#begin();
    return this.#waiting.length === 0 && this.#clock.now() < this.#until;
  }

  /** Runs `work` in one of the next turns. Only for callers whom hasTime() has rejected. */
  wait(work: () => void): void {
    this.#waiting.push(work);
  }

  #begin(): void {
    this.#isBegun = true;
    this.#until = this.#clock.now() + SLICE_MS;
    this.#clock.after(0, () => this.#end());
  }

  #end(): void {
    this.#isBegun = false;
    if (this.#waiting.length === 0) return;
    this.#begin();
    do this.#waiting.shift()?.();
    while (this.#waiting.length > 0 && this.#clock.now() < this.#until);
  }
}
