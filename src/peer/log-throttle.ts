/** Limits how often a repeated problem is logged: it may occur many times a second. */

import type { Clock } from '../base/index.ts';
import { THROTTLE_MS, THROTTLED_MESSAGES_MAX } from './limits.ts';

export class LogThrottle {
  readonly #clock: Clock;
  /** When each was logged last. The oldest comes first. */
  readonly #saidAt = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Calls `say` unless this complaint was logged less than THROTTLE_MS ago. Beyond a number of different complaints,
   * new ones are dropped: someone may be inventing them.
   */
  make(complaint: string, say: () => void): void {
    const now = this.#clock.now();
    for (const [old, at] of this.#saidAt) {
      if (now - at < THROTTLE_MS) break;
      this.#saidAt.delete(old);
    }
    if (this.#saidAt.has(complaint) || this.#saidAt.size >= THROTTLED_MESSAGES_MAX) return;
    this.#saidAt.set(complaint, now);
    say();
  }
}
