import { expect, test } from 'vitest';
import { bytesOf, type Clock, STEP_RECORDS } from '../../src/base/index.ts';
import { Store } from '../../src/mvcc/index.ts';
import { Compactor } from '../../src/node/maintenance/compactor.ts';
import { leasesOf } from '../support/lease-book.ts';
import { RecordMap } from '../support/record-map.ts';

const KEYS = 2000;

/** Each look at it takes a millisecond. Timers fire at once, in a tick of their own. */
function slowClock(pauses: number[]): Clock {
  let now = 0;
  return {
    now: () => ++now,
    wall: () => now,
    after: (delayMs, fire) => {
      pauses.push(delayMs);
      const immediate = setImmediate(fire);
      return { cancel: () => clearImmediate(immediate) };
    },
  };
}

test('a batch of any size yields to the event loop, and is followed by a pause', async () => {
  const store = new Store(new RecordMap(), leasesOf());
  const options = { lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };
  for (let i = 0; i < 2 * KEYS; i++) {
    store.apply({ kind: 'put', key: `key-${i % KEYS}`, value: bytesOf('value'), ...options });
  }
  const [pauses, removed]: [number[], number[]] = [[], []];
  const compactor = new Compactor({
    clock: slowClock(pauses),
    batchKeysMax: KEYS / 2,
    pauseMs: 10,
    commit: () => removed.push(store.counters.removedRecords),
    stepped: () => undefined,
    finished: () => undefined,
    failed: (error) => {
      throw error;
    },
  });
  await compactor.run(store.compact(store.currentRevision));
  expect(removed.at(-1)).toBe(KEYS);
  expect(Math.max(...removed.map((count, i) => count - (removed[i - 1] ?? 0)))).toBeLessThanOrEqual(STEP_RECORDS);
  expect(pauses.filter((pauseMs) => pauseMs === 0).length).toBeGreaterThan(KEYS / STEP_RECORDS / 2);
  expect(pauses.filter((pauseMs) => pauseMs > 0)).toEqual([10, 10]);
});
