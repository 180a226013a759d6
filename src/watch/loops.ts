/**
 * When syncWatchers and moveVictims run. Neither has a timer while there is nothing to do.
 *
 *     SyncLoop     a pass at most every SYNC_PERIOD_MS, so that watchers created together are served together;
 *                  while passes make progress and work remains, again after as long as the last pass took
 *     VictimLoop   at once when a channel has drained, else every VICTIM_RETRY_MS while there are victims: a channel
 *                  with a few free slots reports nothing
 */

import type { Clock, Timer } from '../base/index.ts';
import { SYNC_PERIOD_MS, VICTIM_RETRY_MS } from './limits.ts';

export interface LoopWork {
  /** Runs one pass. Returns whether it made progress. */
  pass(): boolean;
  /** Whether there is work, or may be soon. */
  hasWork(): boolean;
  /** The failpoint before a pass: undefined, or a promise that the pass waits for. */
  readonly reach?: (() => PromiseLike<unknown> | undefined) | undefined;
}

/** Runs its next pass at the earliest of the requested times. */
abstract class Loop {
  protected readonly clock: Clock;
  protected readonly rounds: LoopWork;
  #running = false;
  #timer: Timer | undefined = undefined;
  #at = 0;
  /** Whether the failpoint delays a pass. */
  #isHeld = false;

  constructor(clock: Clock, rounds: LoopWork) {
    this.clock = clock;
    this.rounds = rounds;
  }

  start(): void {
    this.#running = true;
    this.wake();
  }

  stop(): void {
    this.#running = false;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** There is new work. */
  abstract wake(): void;

  /** Work can continue at once. */
  hurry(): void {
    this.runWithin(0);
  }

  /** Runs one pass, and schedules the next one. */
  protected abstract round(): void;

  protected runWithin(delayMs: number): void {
    if (!this.#running || this.#isHeld || !this.rounds.hasWork()) return;
    const at = this.clock.now() + delayMs;
    if (this.#timer !== undefined) {
      if (this.#at <= at) return;
      this.#timer.cancel();
    }
    this.#at = at;
    this.#timer = this.clock.after(delayMs, () => {
      this.#timer = undefined;
      const held = this.rounds.reach?.();
      if (held === undefined) this.round();
      else this.#roundAfter(held);
    });
  }

  #roundAfter(held: PromiseLike<unknown>): void {
    this.#isHeld = true;
    held.then(() => {
      this.#isHeld = false;
      if (this.#running) this.round();
    });
  }
}

export class SyncLoop extends Loop {
  #lastPassAt = Number.NEGATIVE_INFINITY;

  wake(): void {
    this.runWithin(Math.max(0, this.#lastPassAt + SYNC_PERIOD_MS - this.clock.now()));
  }

  protected round(): void {
    const began = this.clock.now();
    const madeProgress = this.rounds.pass();
    this.#lastPassAt = this.clock.now();
    if (madeProgress) this.runWithin(this.#lastPassAt - began);
    else this.wake();
  }
}

export class VictimLoop extends Loop {
  wake(): void {
    this.runWithin(VICTIM_RETRY_MS);
  }

  protected round(): void {
    if (this.rounds.pass()) this.hurry();
    else this.wake();
  }
}
