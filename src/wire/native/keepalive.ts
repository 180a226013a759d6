/**
 * Finds out whether the other end is still there. A connection that is silent for `intervalMs` gets a PING, and is
 * closed if it stays silent for `timeoutMs` more. Any data counts as a sign of life.
 *
 *     last data     + interval: PING    + timeout: close
 *     ----|----------------|------------------|
 *
 * Data only sets a mark. The timer checks it when it fires, and is not reset for each chunk.
 */

import type { Clock, Timer } from '../../base/index.ts';

export interface KeepaliveOptions {
  /** 0: no PINGs. */
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly ping: () => void;
  readonly cut: () => void;
}

export class Keepalive {
  readonly #clock: Clock;
  readonly #options: KeepaliveOptions;
  #hasReceived = false;
  #timer: Timer | undefined;

  constructor(clock: Clock, options: KeepaliveOptions) {
    this.#clock = clock;
    this.#options = options;
    if (options.intervalMs > 0) this.#watch();
  }

  received(): void {
    this.#hasReceived = true;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #watch(): void {
    this.#hasReceived = false;
    this.#timer = this.#clock.after(this.#options.intervalMs, () => {
      if (this.#hasReceived) this.#watch();
      else this.#probe();
    });
  }

  #probe(): void {
    this.#options.ping();
    this.#timer = this.#clock.after(this.#options.timeoutMs, () => {
      if (this.#hasReceived) this.#watch();
      else this.#options.cut();
    });
  }
}
