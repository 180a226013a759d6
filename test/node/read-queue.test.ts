import { expect, test } from 'vitest';
import { ReadQueue } from '../../src/node/read/read-queue.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

const LIMIT_MS = 1000;

test('a read whose request was rejected does not end the wait of a younger one', async () => {
  const clock = new SimulatedClock();
  let requests = 0;
  const queue = new ReadQueue(clock, LIMIT_MS, () => ++requests);
  const old = queue.readIndex();
  queue.sendRequest();
  clock.advance(900);
  const young = queue.readIndex();
  queue.resolve({ requestId: 1, index: undefined });
  queue.sendRequest();
  clock.advance(200);
  queue.expire();
  queue.resolve({ requestId: 2, index: 7 });
  expect(await Promise.all([old, young])).toEqual([7, 7]);
});

test('a read past its deadline is not retried with younger ones', async () => {
  const clock = new SimulatedClock();
  let requests = 0;
  const queue = new ReadQueue(clock, LIMIT_MS, () => ++requests);
  const reads: Promise<unknown>[] = [];
  for (let round = 0; round < 3; round++) {
    reads.push(queue.readIndex().catch((error: unknown) => error));
    queue.sendRequest();
    clock.advance(0.6 * LIMIT_MS);
    queue.expire();
    queue.resolve({ requestId: requests, index: undefined });
  }
  queue.sendRequest();
  queue.resolve({ requestId: requests, index: 7 });
  expect(await Promise.all(reads)).toMatchObject([{ code: 'timeout' }, { code: 'timeout' }, 7]);
});
