import * as fc from 'fast-check';
import { beforeEach, expect, test } from 'vitest';
import { type Clock, SLICE_MS } from '../../src/base/index.ts';
import { Scheduler } from '../../src/scheduler/index.ts';

let now: number;
let immediates: (() => void)[];
let microtasks: (() => void)[];

const clock: Clock = {
  now: () => now,
  wall: () => 0,
  after(_, fire) {
    immediates.push(fire);
    return { cancel: () => undefined };
  },
};

const microtask = (callback: () => void): void => void microtasks.push(callback);

function fireAll(callbacks: (() => void)[]): void {
  for (const fire of callbacks.splice(0)) fire();
}

function reset(): void {
  now = 0;
  immediates = [];
  microtasks = [];
}

beforeEach(reset);

test.each(['run', 'defer', 'soon'] as const)('%s: tasks run in order, and none begins after its slice', (method) => {
  const durations = fc.array(fc.nat(9), { maxLength: 40 });
  fc.assert(
    fc.property(fc.array(durations, { maxLength: 5 }), (bursts) => {
      reset();
      const scheduler = new Scheduler(clock);
      let added = 0;
      let done = 0;
      let sliceBegun = 0;
      const add = (ms: number): void => {
        const number = added++;
        const task = (): void => {
          expect(number).toBe(done++);
          expect(now - sliceBegun).toBeLessThan(SLICE_MS);
          now += ms;
          if (ms % 3 === 1) add(ms - 1);
        };
        scheduler[method](task, microtask);
      };
      const iterate = (): void => {
        fireAll(microtasks);
        sliceBegun = now;
        fireAll(immediates);
      };
      for (const burst of bursts) {
        while (immediates.length > 0 && scheduler.size === 0) iterate();
        if (immediates.length === 0) sliceBegun = now;
        burst.forEach(add);
        iterate();
      }
      while (immediates.length > 0) iterate();
      expect(done).toBe(added);
    }),
  );
});

test('soon batches the tasks of a callback, and sets no timer if they fit into a slice', () => {
  const scheduler = new Scheduler(clock);
  const done: string[] = [];
  for (const name of 'ab') scheduler.soon(() => void done.push(name), microtask);
  expect([done, microtasks.length]).toEqual([[], 1]);
  fireAll(microtasks);
  expect([done, immediates]).toEqual([['a', 'b'], []]);
});

test('a task that checks the time progresses in every iteration, however slow the machine is', () => {
  const scheduler = new Scheduler({ ...clock, now: () => (now += 10 * SLICE_MS) });
  let left = 3;
  const work = (): void => {
    do left--;
    while (left > 0 && scheduler.hasTime());
    if (left > 0) scheduler.defer(work);
  };
  scheduler.defer(work);
  for (const expected of [2, 1, 0]) {
    fireAll(immediates);
    expect(left).toBe(expected);
  }
});
