/** The time of this process. */

import { performance } from 'node:perf_hooks';
import { type Clock, longTimer, type Timer } from '../base/index.ts';

export const REAL_CLOCK: Pick<Clock, 'now' | 'after'> = {
  now: () => performance.now(),
  /** Without a delay it fires at the end of this turn of the event loop, after the messages that have come by then. */
  after(delayMs, fire) {
    if (delayMs === 0) {
      const immediate = setImmediate(fire);
      return { cancel: () => clearImmediate(immediate) };
    }
    return longTimer(delayMs, fire, setTimer);
  },
};

function setTimer(delayMs: number, fire: () => void): Timer {
  const timer = setTimeout(fire, delayMs);
  return { cancel: () => clearTimeout(timer) };
}

/** A timer that does not keep the process running. */
export function inBackground(delayMs: number, fire: () => void): Timer {
  return longTimer(delayMs, fire, (partMs, next) => {
    const timer = setTimeout(next, partMs).unref();
    return { cancel: () => clearTimeout(timer) };
  });
}
