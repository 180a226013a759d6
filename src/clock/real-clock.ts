/** The system's clock and timers, behind the interface of base/clock.ts. */

import { performance } from 'node:perf_hooks';
import { type Clock, longTimer, type Timer } from '../base/index.ts';

export class RealClock implements Clock {
  now(): number {
    return performance.now();
  }

  wall(): number {
    return Date.now();
  }

  /** A delay of 0 fires at the end of this event-loop iteration: after pending input, and before any timer. */
  after(delayMs: number, fire: () => void): Timer {
    if (delayMs === 0) {
      const immediate = setImmediate(fire);
      return { cancel: () => clearImmediate(immediate) };
    }
    return longTimer(delayMs, fire, (partMs, next) => timerOf(setTimeout(next, partMs)));
  }
}

/** A timer that does not keep the process running. */
export function backgroundTimer(delayMs: number, fire: () => void): Timer {
  return longTimer(delayMs, fire, (partMs, next) => timerOf(setTimeout(next, partMs).unref()));
}

function timerOf(timeout: NodeJS.Timeout): Timer {
  return { cancel: () => clearTimeout(timeout) };
}
