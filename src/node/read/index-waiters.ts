/**
 * Calls that wait until a member has applied the log up to an index, or until a replica has a revision. That usually
 * takes milliseconds, but a full disk may delay it for hours.
 */

import { type Clock, RequestError, type Timer } from '../../base/index.ts';

/** How often reads past their deadline are swept. */
const SWEEP_MS = 250;

interface Waiter {
  readonly index: number;
  readonly deadline: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export class IndexWaiters {
  readonly #clock: Clock;
  readonly #limitMs: () => number;
  /** Ascending by index: a later read never waits for an earlier index. */
  #waiters: Waiter[] = [];
  #sweep: Timer | undefined;

  /** `limitMs`: how long a new read may wait. */
  constructor(clock: Clock, limitMs: () => number) {
    this.#clock = clock;
    this.#limitMs = limitMs;
  }

  /** Resolves once `index` is reached. Rejects with RequestError timeout. */
  until(index: number): Promise<void> {
    return new Promise((resolve, reject) => {
      // The new index is nearly always the highest. Two responses can overtake each other only if they take
      // different paths.
      const position = this.#waiters.findLastIndex((waiter) => waiter.index <= index) + 1;
      this.#waiters.splice(position, 0, { index, deadline: this.#clock.now() + this.#limitMs(), resolve, reject });
      this.#armSweep();
    });
  }

  /** Everything up to `index` is applied. */
  reached(index: number): void {
    let count = 0;
    for (const waiter of this.#waiters) {
      if (waiter.index > index) break;
      waiter.resolve();
      count++;
    }
    if (count > 0) this.#waiters = this.#waiters.slice(count);
  }

  /** Rejects all waiters with RequestError stopped. */
  stop(): void {
    this.#sweep?.cancel();
    this.#sweep = undefined;
    for (const { reject } of this.#waiters.splice(0)) reject(new RequestError('stopped'));
  }

  #armSweep(): void {
    if (this.#sweep !== undefined || this.#waiters.length === 0) return;
    this.#sweep = this.#clock.after(SWEEP_MS, () => {
      this.#sweep = undefined;
      const now = this.#clock.now();
      const [over, waiting] = [[] as Waiter[], [] as Waiter[]];
      for (const waiter of this.#waiters) (waiter.deadline <= now ? over : waiting).push(waiter);
      this.#waiters = waiting;
      for (const { reject } of over) reject(new RequestError('timeout'));
      this.#armSweep();
    });
  }
}
