/** Limits how often a repeated problem is logged: it may occur many times a second. */

import type { Clock } from '../base/index.ts';
import { THROTTLE_MS, THROTTLED_MESSAGES_MAX } from './limits.ts';

export class LogThrottle {
  readonly #clock: Clock;
  /** When each was logged last. The oldest comes first. */
  readonly #loggedAt = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Calls `log` unless this problem was logged less than THROTTLE_MS ago. Beyond THROTTLED_MESSAGES_MAX different
   * problems, new ones are dropped, because a peer can cause any number of them.
   */
  make(problem: string, log: () => void): void {
    const now = this.#clock.now();
    for (const [old, at] of this.#loggedAt) {
      if (now - at < THROTTLE_MS) break;
      this.#loggedAt.delete(old);
    }
    if (this.#loggedAt.has(problem) || this.#loggedAt.size >= THROTTLED_MESSAGES_MAX) return;
    this.#loggedAt.set(problem, now);
    log();
  }
}
