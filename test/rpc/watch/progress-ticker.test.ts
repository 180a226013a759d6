import { expect, test } from 'vitest';
import { SeededPrng } from '../../../src/base/index.ts';
import { ProgressTicker } from '../../../src/rpc/watch/progress-ticker.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

test('many watchers are visited in slices, each once a tick', () => {
  const clock = new SimulatedClock();
  const due: number[] = [];
  const ticker = new ProgressTicker(clock, new SeededPrng(1), 1000, (id) => void due.push(id));
  const ids = Array.from({ length: 5000 }, (_, id) => id);
  for (const id of ids) ticker.add(id);
  clock.step();
  expect(due.length).toBeLessThan(ids.length);
  ticker.delete(4999);
  clock.advance(0);
  expect(due).toEqual(ids.slice(0, -1));
  clock.step();
  expect(due[4999]).toBe(0);
  ticker.stop();
  expect(clock.nextAt()).toBeUndefined();
});
