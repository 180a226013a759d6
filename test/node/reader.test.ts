import { expect, test } from 'vitest';
import type { RangeResult, RangeView } from '../../src/mvcc/index.ts';
import { Reader, type ReaderOptions } from '../../src/node/read/reader.ts';
import { rangeOperation } from '../support/range-operation.ts';
import { viewOf } from '../support/read-results.ts';
import { SteppedClock } from '../support/stepped-clock.ts';

const EMPTY: RangeResult = { kind: 'range', kvs: [], more: false, count: 0, revision: 1 };

/** A millisecond passes from one look to the next. */
class BusyClock extends SteppedClock {
  #looks = 0;

  override now(): number {
    return super.now() + this.#looks++;
  }
}

/** A store whose ranges take as long as the test wants. */
class SlowStore {
  readonly reads: { isDone: boolean }[] = [];

  view(): RangeView {
    const read = { isDone: false };
    this.reads.push(read);
    return {
      ...viewOf(EMPTY),
      *read() {
        while (!read.isDone) yield;
        return { rows: 0, count: 0, more: false };
      },
    };
  }
}

test('reads that begin later do not hold up those who wait for the earlier ones', async () => {
  const store = new SlowStore();
  const clock = new BusyClock();
  const state = { store } as unknown as ReaderOptions['state'];
  const log = { readIndex: () => Promise.resolve(0) };
  const applier = { reached: () => Promise.resolve() };
  const reader = new Reader({ responseBytesMax: 0, clock, log, applier, state, observe: () => undefined });
  const [first, ended] = [reader.range(rangeOperation('a')), reader.ended()];
  const second = reader.range(rangeOperation('a'));
  expect(reader.open).toBe(2);
  for (const read of store.reads.slice(0, 1)) read.isDone = true;
  expect(await first).toEqual(EMPTY);
  clock.advance(100);
  await ended;
  expect(reader.open).toBe(1);
  for (const read of store.reads) read.isDone = true;
  await second;
  expect(reader.open).toBe(0);
});
