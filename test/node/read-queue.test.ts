import { expect, test } from 'vitest';
import { ReadQueue } from '../../src/node/read/read-queue.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

const LIMIT_MS = 1000;

test('a read whose question was rejected does not end the wait of a younger one', async () => {
  const clock = new SimulatedClock();
  let tickets = 0;
  const queue = new ReadQueue(clock, LIMIT_MS, () => ++tickets);
  const old = queue.ask();
  queue.putQuestion();
  clock.advance(900);
  const young = queue.ask();
  queue.answered({ requestId: 1, index: undefined });
  queue.putQuestion();
  clock.advance(200);
  queue.expire();
  queue.answered({ requestId: 2, index: 7 });
  expect(await Promise.all([old, young])).toEqual([7, 7]);
});

test('a read past its deadline is not asked again with younger ones', async () => {
  const clock = new SimulatedClock();
  let tickets = 0;
  const queue = new ReadQueue(clock, LIMIT_MS, () => ++tickets);
  const reads: Promise<unknown>[] = [];
  for (let round = 0; round < 3; round++) {
    reads.push(queue.ask().catch((error: unknown) => error));
    queue.putQuestion();
    clock.advance(0.6 * LIMIT_MS);
    queue.expire();
    queue.answered({ requestId: tickets, index: undefined });
  }
  queue.putQuestion();
  queue.answered({ requestId: tickets, index: 7 });
  expect(await Promise.all(reads)).toMatchObject([{ code: 'timeout' }, { code: 'timeout' }, 7]);
});
