import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { Channel } from '../../src/watch/channel.ts';
import { PLAIN, WatchableStore, watchIdOf } from '../../src/watch/index.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { FakeHistory } from './fake-history.ts';

test('cancelling or describing a watcher does not walk the bookmarks of others', () => {
  const store = new WatchableStore(new FakeHistory(), new SimulatedClock());
  const stream = store.newWatchStream({ peer: '', user: '', readable() {} });
  const pushed = vi.spyOn(Channel.prototype, 'push');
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
  expect([stream.take(), stream.take()].map((response) => watchIdOf(response?.watchers[0]))).toEqual([1, 100]);
});

test('bookmarks are queued, dropped and taken as in an array', () => {
  const step = fc.tuple(fc.constantFrom('ask', 'ask', 'cancel', 'take'), fc.integer({ min: 1, max: 8 }));
  fc.assert(
    fc.property(fc.array(step, { minLength: 60 }), (steps) => {
      const store = new WatchableStore(new FakeHistory(), new SimulatedClock());
      const stream = store.newWatchStream({ peer: '', user: '', readable() {} });
      let naive: number[] = [];
      for (const [what, id] of steps) {
        if (what === 'ask') {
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
