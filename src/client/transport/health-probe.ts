/**
 * Finds out whether a member hangs. A member that hangs keeps its connections open and sends nothing, but so does a
 * healthy one that is slow. So if a call waits and nothing has come for a while, the client asks the member for its
 * health. A healthy member can answer that alone:
 *
 *     put ------- 2 s without a message: healthy? ------- any answer: the put waits on
 *                                                 ------- 2 s without one: the member hangs
 */

import type { Clock, Timer } from '../../base/index.ts';

export const SILENCE_MS = 2000;

export class HealthProbe {
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  /** Asks for the member's health. Resolves to whether there was any answer. */
  readonly #ask: () => Promise<boolean>;
  readonly #waiting = new Set<() => void>();
  #heardAt = 0;
  /** While a call waits, either the timer runs or the question does. */
  #timer: Timer | undefined;
  #isAsking = false;
  #isClosed = false;

  constructor(clock: Pick<Clock, 'now' | 'after'>, ask: () => Promise<boolean>) {
    this.#clock = clock;
    this.#ask = ask;
  }

  /** To be called for each message from the member. */
  heard(): void {
    this.#heardAt = this.#clock.now();
  }

  /** Calls `hangs` once if the member hangs. Returns a function that ends the wait. */
  wait(hangs: () => void): () => void {
    this.#waiting.add(hangs);
    this.#lookLater();
    return () => {
      this.#waiting.delete(hangs);
      if (this.#waiting.size > 0) return;
      this.#timer?.cancel();
      this.#timer = undefined;
    };
  }

  /** To be called when the connection is closed. */
  close(): void {
    this.#isClosed = true;
    this.#waiting.clear();
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #lookLater(): void {
    if (this.#isAsking || this.#isClosed) return;
    this.#timer ??= this.#clock.after(SILENCE_MS, () => {
      this.#timer = undefined;
      if (this.#clock.now() - this.#heardAt < SILENCE_MS) this.#lookLater();
      else void this.#askNow();
    });
  }

  async #askNow(): Promise<void> {
    this.#isAsking = true;
    const askedAt = this.#clock.now();
    const answers = await this.#ask();
    this.#isAsking = false;
    // On a slow link the answer may wait behind other messages.
    if (!answers && this.#heardAt < askedAt) {
      for (const hangs of this.#waiting) hangs();
      this.#waiting.clear();
    }
    if (this.#waiting.size > 0) this.#lookLater();
  }
}
