import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { CHANNEL_RESPONSES_MAX, PLAIN, WATCH_LIMITS, WatchableStore } from '../../src/watch/index.ts';
import { Notices } from '../../src/watch/notices.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { FakeHistory } from './fake-history.ts';

test('cancelling or describing a watcher does not walk the progress notifications of others', () => {
  const store = new WatchableStore(new FakeHistory(), new SimulatedClock());
  const stream = store.newWatchStream({ peer: '', user: '', readable() {} });
  const pushed = vi.spyOn(Notices.prototype, 'push');
  for (let id = 1; id <= 100; id++) {
    stream.watch({ id, range: { key: 'k', end: undefined }, startRev: 0, options: PLAIN });
    stream.requestProgress(id);
  }
  const last = pushed.mock.lastCall?.[0];
  const watchers = last?.watchers;
  const look = vi.fn<() => unknown>(() => watchers);
  Object.defineProperty(last, 'watchers', { get: look });
  pushed.mockRestore();
  for (const watcher of stream.watchers()) stream.queuedBytesOf(watcher);
  for (let id = 2; id < 100; id++) stream.cancel(id);
  // Once each time that the queue has halved.
  expect(look.mock.calls.length).toBeLessThan(8);
  expect(stream.queued).toBe(2);
  expect([stream.take(), stream.take()].map((response) => response?.watchers[0]?.id)).toEqual([1, 100]);
});

test('progress notifications are queued, dropped and taken as in an array', () => {
  const step = fc.tuple(fc.constantFrom('request', 'request', 'cancel', 'take'), fc.integer({ min: 1, max: 8 }));
  fc.assert(
    fc.property(fc.array(step, { minLength: 60 }), (steps) => {
      const store = new WatchableStore(new FakeHistory(), new SimulatedClock());
      const stream = store.newWatchStream({ peer: '', user: '', readable() {} });
      let naive: number[] = [];
      for (const [what, id] of steps) {
        if (what === 'request') {
          stream.watch({ id, range: { key: 'k', end: undefined }, startRev: 0, options: PLAIN });
          stream.requestProgress(id);
          if (!naive.includes(id)) naive.push(id);
        } else if (what === 'cancel') {
          stream.cancel(id);
          naive = naive.filter((other) => other !== id);
        }
        const [taken, expected] = what === 'take' ? [stream.take()?.watchers[0]?.id, naive.shift()] : [];
        expect([taken, stream.queued]).toEqual([expected, naive.length]);
      }
    }),
  );
});

test('a coalesced response takes one slot, and streams with the same events share its list', () => {
  const history = new FakeHistory();
  const store = new WatchableStore(history, new SimulatedClock());
  const streams = [1, 3].map((watchers) => {
    const stream = store.newWatchStream({ peer: '', user: '', readable() {} });
    const range = { key: 'k', end: undefined };
    for (let i = 0; i < watchers; i++) stream.watch({ id: 0, range, startRev: 0, options: PLAIN });
    return stream;
  });
  for (let i = 0; i < (CHANNEL_RESPONSES_MAX - 1) * WATCH_LIMITS.coalescedMax; i++) {
    store.notify(store.rev() + 1, history.apply([{ type: 'put', key: 'k', value: 'v' }]));
  }
  expect(store.gauges.slowWatchers).toBe(0);
  for (let i = 0; i < CHANNEL_RESPONSES_MAX - 1; i++) {
    const [one, other] = streams.map((stream) => stream.take());
    expect([one?.list.count, other?.watchers.length]).toEqual([WATCH_LIMITS.coalescedMax, 3]);
    expect(other?.list).toBe(one?.list);
  }
});
