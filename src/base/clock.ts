/**
 * Time is an argument. Code that waits or measures takes a Clock. The member passes the real one (clock/real-clock.ts),
 * tests and the simulation one that they advance themselves (test/support/simulated-clock.ts).
 */

/** A timer that has been set. Cancelling one that has fired or was cancelled does nothing. */
export interface Timer {
  cancel(): void;
}

export interface Clock {
  /** Milliseconds since some fixed moment; never goes back. For measuring and for deadlines. */
  now(): number;
  /** Milliseconds since 1970 by the host's clock, which may jump. For people to read, never for decisions. */
  wall(): number;
  /** Calls `fire` once, `delayMs` (0 or more) from now, never from within this call. */
  after(delayMs: number, fire: () => void): Timer;
}

/** The longest delay that the platform's timers take: 24.8 days. They fire at once for a longer one. */
export const TIMER_MS_MAX: number = 2 ** 31 - 1;

/** A timer for any delay, made of several platform timers in a row if it is long. `set` sets one of them. */
export function longTimer(delayMs: number, fire: () => void, set: Clock['after']): Timer {
  if (delayMs <= TIMER_MS_MAX) return set(delayMs, fire);
  let part = set(TIMER_MS_MAX, () => {
    part = longTimer(delayMs - TIMER_MS_MAX, fire, set);
  });
  return { cancel: () => part.cancel() };
}
