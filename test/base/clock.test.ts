import { expect, test, vi } from 'vitest';
import { longTimer, TIMER_MS_MAX } from '../../src/base/index.ts';
import { RealClock } from '../../src/clock/index.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

const HOURS_1000_MS = 1000 * 3_600_000;

test('a long delay is divided into parts that a timer takes', () => {
  const clock = new SimulatedClock();
  const set = vi.fn((delayMs: number, fire: () => void) => clock.after(delayMs, fire));
  const firedAt: number[] = [];
  longTimer(HOURS_1000_MS, () => firedAt.push(clock.now()), set);
  clock.advance(2 * HOURS_1000_MS);
  expect(firedAt).toEqual([HOURS_1000_MS]);
  expect(set.mock.calls.map(([delayMs]) => delayMs)).toEqual([TIMER_MS_MAX, HOURS_1000_MS - TIMER_MS_MAX]);
});

test('a long delay can be cancelled in each of its parts', () => {
  for (const afterMs of [0, TIMER_MS_MAX + 1]) {
    const clock = new SimulatedClock();
    const fire = vi.fn();
    const timer = longTimer(HOURS_1000_MS, fire, (delayMs, then) => clock.after(delayMs, then));
    clock.advance(afterMs);
    timer.cancel();
    clock.advance(2 * HOURS_1000_MS);
    expect(fire).not.toHaveBeenCalled();
    expect(clock.nextAt()).toBeUndefined();
  }
});

test('the real clock does not fire at once for a delay of 1000 hours', () => {
  const clock = new RealClock();
  vi.useFakeTimers();
  try {
    const fire = vi.fn();
    clock.after(HOURS_1000_MS, fire);
    vi.advanceTimersByTime(HOURS_1000_MS - 1);
    expect(fire).not.toHaveBeenCalled();
    vi.advanceTimersByTime(1);
    expect(fire).toHaveBeenCalledTimes(1);
  } finally {
    vi.useRealTimers();
  }
});
