/** The work that a progress request causes on a stream with many watchers. */

import { expect, test, vi } from 'vitest';
import { PLAIN, WatchableStore } from '../../src/watch/index.ts';
import { WATCH_LIMITS } from '../../src/watch/limits.ts';
import { WatchersById } from '../../src/watch/stream-watchers.ts';
import { FakeHistory } from './fake-history.ts';
import { FiniteClock } from './finite-clock.ts';

const SLICE = 10;
const IDS = Array.from({ length: 45 }, (_, at) => at + 1);

/** An event-loop iteration takes a millisecond. */
function streamOf(startOf: (id: number) => number) {
  const [history, clock] = [new FakeHistory(), new FiniteClock(1)];
  const store = new WatchableStore(history, clock, { limits: { ...WATCH_LIMITS, notifiedMax: 5, movedMax: SLICE } });
  const stream = store.newWatchStream({ peer: '', user: '', readable() {} });
  for (const id of IDS)
    stream.watch({ id, range: { key: 'k', end: undefined }, startRev: startOf(id), options: PLAIN });
  /** The revision of the last progress notification, by watch id. */
  const marks = new Map<number, number>();
  /** Returns how many progress notifications were queued. */
  const read = (): number => {
    let count = 0;
    for (let response = stream.take(); response !== undefined; response = stream.take()) {
      if (response.kind !== 'progress') continue;
      marks.set(response.watchers[0]?.id ?? -1, response.revision);
      count++;
    }
    return count;
  };
  const put = (key: string): boolean => store.notify(store.rev() + 1, history.apply([{ type: 'put', key, value: '' }]));
  return { clock, stream, marks, read, put };
}

test.each(['k', 'other'])(
  'watchers get their own progress notifications in slices, and again after a put of %s',
  (key) => {
    const { clock, stream, marks, read, put } = streamOf((id) => (id === 1 ? 1 : 0));
    stream.requestProgressAll();
    expect(read()).toBeLessThanOrEqual(SLICE);
    put(key);
    stream.requestProgressAll();
    for (let iteration = 0; iteration < 30; iteration++) {
      expect(read()).toBeLessThanOrEqual(SLICE);
      clock.advance(1);
    }
    expect([...marks]).toEqual(IDS.slice(1).map((id) => [id, 2]));
  },
);

test('the progress notification for all ends those for each', () => {
  const { clock, stream, marks, read } = streamOf((id) => (id === 1 ? 1 : 0));
  stream.requestProgressAll();
  stream.cancel(1);
  clock.advance(30);
  expect([read(), marks.get(-1)]).toEqual([SLICE, 1]);
});

test('cancelling the watcher that starts last does not walk the others', () => {
  const { stream, marks, read, put } = streamOf((id) => 3 + (id >> 1));
  stream.requestProgressAll();
  using walks = vi.spyOn(WatchersById.prototype, Symbol.iterator);
  for (const id of IDS.slice(2).toReversed()) stream.cancel(id);
  expect(walks.mock.calls.length).toBe(0);
  // Watcher 2 starts at revision 4.
  put('other');
  expect(read()).toBe(0);
  put('other');
  expect([read(), marks.get(-1)]).toEqual([1, 3]);
});
