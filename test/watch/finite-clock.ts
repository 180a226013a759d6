/**
 * A simulated clock on which a loop that makes no progress is an error, and not a test that never ends. An event-loop
 * iteration takes no time, or as long as is said: then a test can inspect the state between two iterations.
 */

import { assert, type Timer } from '../../src/base/index.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

const TIMERS_PER_INSTANT_MAX = 2000;

export class FiniteClock extends SimulatedClock {
  readonly #iterationMs: number;
  #instant = -1;
  #timers = 0;

  constructor(iterationMs = 0) {
    super();
    this.#iterationMs = iterationMs;
  }

  override after(delayMs: number, fire: () => void): Timer {
    if (this.now() !== this.#instant) {
      this.#instant = this.now();
      this.#timers = 0;
    }
    assert(++this.#timers <= TIMERS_PER_INSTANT_MAX, 'a loop spins while time stands still');
    return super.after(Math.max(delayMs, this.#iterationMs), fire);
  }
}
