/** How long a large revision stays pinned. The property test checks its events. */

import { expect, test } from 'vitest';
import { PIN_IDLE_MS, PLAIN, WATCH_LIMITS, WatchableStore, type WatchStream } from '../../src/watch/index.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { takeResponse } from '../support/take-response.ts';
import { FakeHistory } from './fake-history.ts';

const KEYS = ['a', 'b', 'c', 'd', 'e'];

/** Two streams, on which the delete of all keys waits as revision 3. */
function deleted(): { history: FakeHistory; clock: SimulatedClock; store: WatchableStore; streams: WatchStream[] } {
  const history = new FakeHistory();
  const clock = new SimulatedClock();
  history.apply(KEYS.map((key) => ({ type: 'put', key, value: 'old' })));
  const store = new WatchableStore(history, clock, { limits: { ...WATCH_LIMITS, readMax: 2 } });
  const streams = [1, 2].map(() => store.newWatchStream({ peer: '', user: '', readable() {} }));
  const options = { ...PLAIN, prevKv: true };
  for (const stream of streams) stream.watch({ id: 0, range: { key: 'a', end: 'z' }, startRev: 0, options });
  history.apply(KEYS.map((key) => ({ type: 'delete', key })));
  store.notify(3, undefined);
  clock.advance(0);
  history.apply([{ type: 'put', key: 'z', value: '' }]);
  return { history, clock, store, streams };
}

test('a compaction does not take the events or previous values from a response that waits', () => {
  const { history, clock, streams } = deleted();
  history.compact(4);
  for (const stream of streams) {
    expect(history.pins).toBe(1);
    const events = takeResponse(stream)?.events ?? [];
    expect(events.filter(({ previous }) => previous !== undefined).map(({ event }) => event.key)).toEqual(KEYS);
  }
  expect([history.pins, clock.nextAt()]).toEqual([0, undefined]);
});

test('cancelled watchers and closed streams release the revision', () => {
  const { history, streams } = deleted();
  streams[0]?.cancel(0);
  expect(history.pins).toBe(1);
  streams[1]?.close();
  expect(history.pins).toBe(0);
});

test.each(['a stalled client', 'a snapshot'])('%s ends the pin; the events are lost only if compacted', (cause) => {
  const { history, clock, store, streams } = deleted();
  if (cause === 'a snapshot') store.restore();
  else clock.advance(PIN_IDLE_MS);
  expect(history.pins).toBe(0);
  const taken = streams.map((stream, i) => {
    history.compact(2 + i);
    return takeResponse(stream);
  });
  expect(taken.map((response) => [response?.isLost, response?.events.length])).toEqual([
    [false, KEYS.length],
    [true, 0],
  ]);
});
