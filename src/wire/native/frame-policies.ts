/** Limits on frames that cost a client little and the server more: PINGs and resets. */

import { PING_STRIKES_MAX, RateLimit, RESET_EARLY_MS, RESETS_PER_SECOND_MAX } from './limits.ts';

const IDLE_MIN_MS: number = 2 * 60 * 60 * 1000;

/**
 * How often a client may send PINGs (gRPC's keepalive, proposal A8).
 *
 * A PING is a strike if it comes sooner than `minMs` after the last one; with no call open, sooner than two hours.
 * After the server has sent data of a call, the client may estimate the bandwidth with a PING: that is no strike, and
 * earlier strikes are forgotten. After more than PING_STRIKES_MAX strikes the client gets "too_many_pings", which makes
 * gRPC clients ping half as often.
 */
export class PingPolicy {
  readonly #minMs: number;
  #lastAt = Number.NEGATIVE_INFINITY;
  #strikes = 0;
  #isForgiven = false;

  constructor(minMs: number) {
    this.#minMs = minMs;
  }

  /** The server has sent data of a call. */
  forgive(): void {
    this.#isForgiven = true;
  }

  /**
   * Whether a PING that arrives now follows data from the server. There are never more of these than the server sends.
   */
  get isForgiven(): boolean {
    return this.#isForgiven;
  }

  /** Counts a PING at `now` (milliseconds). Returns true if the client must be disconnected. */
  isTooManyAt(now: number, hasCalls: boolean): boolean {
    const sinceLast = now - this.#lastAt;
    this.#lastAt = now;
    if (this.#isForgiven) {
      this.#isForgiven = false;
      this.#strikes = 0;
      return false;
    }
    if (sinceLast < (hasCalls ? this.#minMs : Math.max(this.#minMs, IDLE_MIN_MS))) this.#strikes++;
    return this.#strikes > PING_STRIKES_MAX;
  }
}

/**
 * Which resets count against a client. Calls that are begun and reset at once, without end, make the server work for
 * nothing (CVE-2023-44487). But a client whose thousand calls reach their deadline together also resets a thousand at
 * once, and so does one that ends its watches. The lifetime of the calls distinguishes them:
 *
 *     lived for RESET_EARLY_MS or longer      does not count
 *     reset earlier, or after its response    does not count while there are no more of them than completed calls
 *     all others                              count: only so many in a second are allowed
 */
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
