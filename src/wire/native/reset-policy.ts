/**
 * Which resets count against a client. Calls that are begun and reset at once, without end, make the server work for
 * nothing (CVE-2023-44487). But a client whose thousand calls reach their deadline together also resets a thousand at
 * once, and so does one that ends its watches. The lifetime of the calls distinguishes them:
 *
 *     lived for RESET_EARLY_MS or longer      does not count
 *     reset earlier, or after its response    does not count while there are no more of them than completed calls
 *     all others                              count: only so many in a second are allowed
 */

import { RateLimit, RESET_EARLY_MS, RESETS_PER_SECOND_MAX } from './limits.ts';

export class ResetPolicy {
  readonly #resets = new RateLimit(RESETS_PER_SECOND_MAX);
  /** Completed calls that have not excused a reset yet. */
  #completed = 0;

  completed(): void {
    this.#completed++;
  }

  /**
   * The client has reset a call at `now`. `begunAt` is its beginning if it was still open. Returns true beyond the
   * limit.
   */
  isTooManyAt(now: number, begunAt: number | undefined): boolean {
    if (begunAt !== undefined && now - begunAt >= RESET_EARLY_MS) return false;
    if (this.#completed === 0) return this.#resets.isExceededAt(now);
    this.#completed--;
    return false;
  }

  /** The client has broken the rules of a call at `now`. Returns true beyond the limit. */
  isBrokenTooOftenAt(now: number): boolean {
    return this.#resets.isExceededAt(now);
  }
}
