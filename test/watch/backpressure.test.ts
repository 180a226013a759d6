/** When the applier waits for events to be sent, and for how long. */

import { expect, test, vi } from 'vitest';
import { ApplyBackpressure } from '../../src/watch/backpressure.ts';
import {
  BACKLOG_EVENTS_MIN,
  BACKLOG_EVENTS_PER_STREAM,
  BACKLOG_WAIT_MS_MAX,
  LAG_MS_MAX,
  PLAIN,
  WatchableStore,
} from '../../src/watch/index.ts';
import { FakeHistory } from './fake-history.ts';
import { FiniteClock } from './finite-clock.ts';

class Bench {
  queued = 0;
  sent = 0;
  waiting = 1;
  applied = 0;
  committed = 0;
  readonly clock = new FiniteClock(1);
  readonly backpressure = new ApplyBackpressure(this.clock, {
    queued: () => this.queued,
    sent: () => this.sent,
    waiting: () => this.waiting,
  });

  /** The milliseconds that the applier waits, if so many events are sent in each. */
  waitedMs(sentPerMs: number): number {
    if (!this.backpressure.shouldWait(this.applied, this.committed)) return 0;
    const begun = this.clock.now();
    const done = vi.fn<() => void>();
    this.backpressure.onceSent(done);
    while (done.mock.calls.length === 0) {
      this.sent += sentPerMs;
      this.clock.advance(1);
    }
    return this.clock.now() - begun;
  }
}

test('the applier waits until the events beyond the limit are sent', () => {
  const bench = new Bench();
  bench.queued = BACKLOG_EVENTS_MIN;
  expect(bench.waitedMs(100)).toBe(0);
  bench.queued += 500;
  expect(bench.waitedMs(100)).toBe(5);
});

test('the limit grows with the streams that wait', () => {
  const bench = new Bench();
  bench.waiting = 1000;
  bench.queued = 1000 * BACKLOG_EVENTS_PER_STREAM + 200;
  expect(bench.waitedMs(100)).toBe(2);
});

test('a revision with very many watchers delays one slice, and later slices wait only for what they add', () => {
  const bench = new Bench();
  bench.queued = 1_000_000;
  expect(bench.waitedMs(100)).toBe(BACKLOG_WAIT_MS_MAX);
  expect(bench.waitedMs(100)).toBe(0);
  bench.queued += 300;
  expect(bench.waitedMs(100)).toBe(3);
});

test('entries that were held back for long are applied without waiting', () => {
  const bench = new Bench();
  bench.queued = BACKLOG_EVENTS_MIN;
  bench.committed = 10;
  const waits = Array.from({ length: 10 }, () => {
    bench.applied++;
    bench.queued += 100;
    return bench.waitedMs(4);
  });
  const slices = LAG_MS_MAX / 25;
  expect(waits.slice(0, 9)).toEqual(Array.from({ length: 9 }, (_, slice) => (slice < slices ? 25 : 0)));
  // It has caught up, so it may wait again.
  expect(waits[9]).toBe(BACKLOG_WAIT_MS_MAX);
});

test('events for clients that do not read are not waited for', () => {
  const bench = new Bench();
  bench.queued = 1_000_000;
  bench.waiting = 0;
  expect(bench.waitedMs(0)).toBe(0);
  bench.waiting = 1;
  bench.queued += 100;
  expect(bench.waitedMs(0)).toBe(0);
});

test('history that was sent does not raise the limit', () => {
  const bench = new Bench();
  bench.sent = 1_000_000;
  expect(bench.waitedMs(100)).toBe(0);
  bench.queued += BACKLOG_EVENTS_MIN + 100;
  expect(bench.waitedMs(100)).toBe(1);
});

test('a store counts an event for each of its watchers, until it is taken', () => {
  const history = new FakeHistory();
  const store = new WatchableStore(history, new FiniteClock(1));
  store.sendQueue = { size: 1 };
  const stream = store.newWatchStream({ peer: '', user: '', readable() {} });
  const watchers = 1024;
  for (let id = 1; id <= watchers; id++) {
    stream.watch({ id, range: { key: 'k', end: undefined }, startRev: 0, options: PLAIN });
  }
  const put = (): boolean => store.notify(store.rev() + 1, history.apply([{ type: 'put', key: 'k', value: 'v' }]));
  for (let i = 0; i < BACKLOG_EVENTS_MIN / watchers; i++) put();
  expect(store.backpressure.shouldWait(0, 0)).toBe(false);
  put();
  expect(store.backpressure.shouldWait(0, 0)).toBe(true);
  stream.take();
  expect(store.backpressure.shouldWait(0, 0)).toBe(false);
});
