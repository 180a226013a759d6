/**
 * How often a client may send PINGs (gRPC's keepalive, proposal A8).
 *
 * A PING is a strike if it comes sooner than `minMs` after the last one; with no call open, sooner than two hours.
 * After the server has sent data of a call, the client may estimate the bandwidth with a PING: that is no strike, and
 * earlier strikes are forgotten. After more than PING_STRIKES_MAX strikes the client gets "too_many_pings", which makes
 * gRPC clients ping half as often.
 */

import { PING_STRIKES_MAX } from './limits.ts';

const IDLE_MIN_MS: number = 2 * 60 * 60 * 1000;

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
