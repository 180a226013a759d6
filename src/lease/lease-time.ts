/**
 * The time by which leases end: the clock's, without the time in which the process was stopped.
 *
 *     clock    0   100   200            9 200   9 300        the process was stopped for nine seconds
 *     leases   0   100   200            1 200   1 300
 *
 * A process that is stopped, or whose event loop is blocked, cannot receive keepalives. If that time counted, leases
 * would end although their owners did everything right. So between two clock readings at most one step counts, and the
 * lessor must read the clock often. This time never runs faster than the clock, so no lease ends early.
 */

import { LEASE_TIME_STEP_MS_MAX } from './limits.ts';

export class LeaseClock {
  #clockMs: number;
  #timeMs = 0;

  /** `clockMs` comes from a monotonic clock, here and below. */
  constructor(clockMs: number) {
    this.#clockMs = clockMs;
  }

  /** Milliseconds since the beginning. */
  at(clockMs: number): number {
    this.#timeMs += Math.min(Math.max(clockMs - this.#clockMs, 0), LEASE_TIME_STEP_MS_MAX);
    this.#clockMs = clockMs;
    return this.#timeMs;
  }
}
