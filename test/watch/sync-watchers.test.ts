/** One pass of syncWatchers. */

import { afterEach, expect, test, vi } from 'vitest';
import { SLICE_MS } from '../../src/base/index.ts';
import type { Event } from '../../src/mvcc/index.ts';
import {
  PLAIN,
  SYNC_REVISIONS_MAX,
  WATCH_LIMITS,
  WATCHERS_PER_SYNC_MAX,
  WatchableStore,
  type WatchLimits,
  type WatchStream,
} from '../../src/watch/index.ts';
import { WatchersById } from '../../src/watch/stream-watchers.ts';
import { WatcherGroup } from '../../src/watch/watcher-group.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { takeResponse } from '../support/take-response.ts';
import { FakeHistory } from './fake-history.ts';
import { FiniteClock } from './finite-clock.ts';

class Bench {
  readonly clock = new FiniteClock(1);
  readonly history: FakeHistory;
  readonly store: WatchableStore;

  constructor(revisions: number, history = new FakeHistory()) {
    this.history = history;
    for (let i = 0; i < revisions; i++) this.history.apply([{ type: 'put', key: 'k', value: 'v' }]);
    this.store = new WatchableStore(this.history, this.clock);
  }

  stream(name = ''): WatchStream {
    return this.store.newWatchStream({ peer: name, user: '', readable() {} });
  }
}

function watch(stream: WatchStream, startRev: number, key = 'k'): void {
  stream.watch({ id: 0, range: { key, end: undefined }, startRev, options: PLAIN });
}

/** Revisions of the last events taken, a response each. */
function taken(stream: WatchStream): number[] {
  const revisions: number[] = [];
  for (let response = takeResponse(stream); response !== undefined; response = takeResponse(stream)) {
    revisions.push(response.events.at(-1)?.event.main ?? 0);
  }
  return revisions;
}

test('watchers with the same range, cursor and options share a batch, and others do not', () => {
  const bench = new Bench(10);
  const kinds = [{}, {}, { fragment: true }, { startRev: 3 }, { prevKv: true }, { noDelete: true }];
  const streams = kinds.map(({ startRev = 2, ...options }) => {
    const stream = bench.stream();
    stream.watch({ id: 0, range: { key: 'k', end: undefined }, startRev, options: { ...PLAIN, ...options } });
    return stream;
  });
  bench.store.syncWatchers();
  const batches = streams.map((stream) => takeResponse(stream)?.events);
  expect(batches.map((batch) => batches.indexOf(batch))).toEqual([0, 0, 0, 3, 4, 5]);
  expect(batches.map((batch) => batch?.length)).toEqual([10, 10, 10, 9, 10, 10]);
});

test('reads history once for all watchers whose cursors are in the window', () => {
  const bench = new Bench(500);
  const streams = Array.from({ length: 50 }, () => bench.stream());
  for (const [i, stream] of streams.entries()) watch(stream, 2 + i);
  expect(bench.store.syncWatchers()).toBe(50);
  expect(bench.history.reads).toBe(500);
  for (const stream of streams) expect(taken(stream)).toEqual([501]);
});

test('reads at most its limit, and continues where it stopped', () => {
  const bench = new Bench(SYNC_REVISIONS_MAX * 2 + 100);
  const stream = bench.stream();
  // A key that never changes: there is much to read and nothing to send.
  watch(stream, 2, 'quiet');
  for (let pass = 1; pass <= 2; pass++) {
    bench.store.syncWatchers();
    expect(bench.history.reads).toBe(SYNC_REVISIONS_MAX * pass);
    expect(bench.store.gauges.slowWatchers).toBe(1);
  }
  bench.store.syncWatchers();
  expect(bench.history.reads).toBe(SYNC_REVISIONS_MAX * 2 + 100);
  expect(bench.store.gauges.slowWatchers).toBe(0);
});

test.each([
  { perRevision: 1, beyond: 16 },
  { perRevision: 50, beyond: 1 },
])(
  'stops when its time is over, but never without having read anything: $perRevision a revision',
  ({ perRevision, beyond }) => {
    const clock = new SimulatedClock();
    /** Every read takes a millisecond. */
    class SlowHistory extends FakeHistory {
      override eventsOf(main: number): ReturnType<FakeHistory['eventsOf']> {
        clock.advance(1);
        return super.eventsOf(main);
      }
    }
    const history = new SlowHistory();
    const changes = Array.from({ length: perRevision }, (_, i) => ({ type: 'put' as const, key: `k${i}`, value: 'v' }));
    for (let i = 0; i < 100; i++) history.apply(changes);
    const store = new WatchableStore(history, clock);
    const stream = store.newWatchStream({ peer: '', user: '', readable() {} });
    watch(stream, 2, 'k0');
    store.syncWatchers();
    // It looks at the clock after some events only.
    expect(history.reads).toBeGreaterThanOrEqual(SLICE_MS);
    expect(history.reads).toBeLessThan(SLICE_MS + beyond);
    expect(taken(stream)).toEqual([1 + history.reads]);
  },
);

test('a full batch ends the pass', () => {
  const bench = new Bench(5000);
  const stream = bench.stream();
  watch(stream, 2);
  bench.store.syncWatchers();
  expect(bench.history.reads).toBe(1001);
  expect(taken(stream)).toEqual([1001]);
});

test('watchers near the present do not wait for those far behind', () => {
  const bench = new Bench(12_000);
  const far = Array.from({ length: 8 }, () => bench.stream());
  // Each alone in its window.
  for (const [i, stream] of far.entries()) watch(stream, 2 + i * 1400);
  const near = bench.stream();
  watch(near, 11_950);
  bench.store.syncWatchers();
  bench.store.syncWatchers();
  expect(taken(near)).toEqual([12_001]);
  // And those far behind are served as well: every other pass is theirs.
  const passes = far.length * 12 * 2 + 10;
  let done = 0;
  while (done < passes && bench.store.syncWatchers() > 0) done++;
  expect(done).toBeLessThan(passes);
  for (const stream of far) expect(taken(stream).at(-1)).toBe(12_001);
});

test('handles 512 watchers in a pass, and all of them in several', () => {
  const bench = new Bench(10);
  const streams = Array.from({ length: 1100 }, () => bench.stream());
  for (const stream of streams) watch(stream, 2);
  expect(bench.store.syncWatchers()).toBe(WATCHERS_PER_SYNC_MAX);
  expect(bench.store.gauges.slowWatchers).toBe(1100 - WATCHERS_PER_SYNC_MAX);
  expect(bench.store.syncWatchers()).toBe(WATCHERS_PER_SYNC_MAX);
  expect(bench.store.syncWatchers()).toBe(1100 - 2 * WATCHERS_PER_SYNC_MAX);
  expect(bench.store.syncWatchers()).toBe(0);
  for (const stream of streams) expect(taken(stream)).toEqual([11]);
});

test('every compacted watcher is cancelled once, in several passes', () => {
  const bench = new Bench(20);
  bench.history.compact(15);
  const stream = bench.stream();
  const alive = bench.stream();
  for (let i = 0; i < 1300; i++) watch(stream, 3);
  watch(alive, 15);
  for (let pass = 0; pass < 10; pass++) bench.store.syncWatchers();
  const received = new Set<number>();
  for (let response = takeResponse(stream); response !== undefined; response = takeResponse(stream)) {
    expect(response).toMatchObject({ kind: 'compacted', compactRevision: 15, revision: 0 });
    const id = response.watchers[0]?.id ?? -1;
    expect(received.has(id)).toBe(false);
    received.add(id);
  }
  expect(received.size).toBe(1300);
  expect(taken(alive)).toEqual([21]);
  expect(bench.store.gauges).toMatchObject({ watchers: 1, slowWatchers: 0 });
});

test('thousands of watchers on full streams do not delay the others', () => {
  const bench = new Bench(1);
  const stuck = bench.stream('stuck');
  // A key each: those of one key would share one response.
  const keys = Array.from({ length: 2000 }, (_, i) => `k${i}`);
  for (const key of keys) watch(stuck, 0, key);
  const free = bench.stream('free');
  const apply = (): void => {
    const events = bench.history.apply(['k', ...keys].map((key) => ({ type: 'put', key, value: 'v' })));
    bench.store.notify(bench.history.currentRevision, events);
  };
  apply();
  bench.clock.advance(20);
  expect(bench.store.gauges.slowWatchers).toBe(2000 - 128);
  watch(free, 2);
  // A revision of so many events takes some passes to read.
  const received: number[] = [];
  while (received.at(-1) !== 3) {
    expect(bench.store.syncWatchers()).toBe(1);
    received.push(...taken(free));
  }
  const reads = bench.history.reads;
  for (let i = 0; i < 5; i++) {
    expect(bench.store.moveVictims()).toBe(false);
    expect(bench.store.syncWatchers()).toBe(0);
  }
  expect(bench.history.reads).toBe(reads);
});

test('a watcher whose batch did not fit reads it again only when the channel has drained', () => {
  const bench = new Bench(0);
  const keys = ['a', 'b', 'c'];
  // Two of these fill most of a channel.
  for (const key of keys) bench.history.apply([{ type: 'put', key, value: 'v'.repeat(3 * 2 ** 20) }]);
  bench.store.restore();
  const stream = bench.stream();
  for (const key of keys) watch(stream, 2, key);
  for (let i = 0; i < 5; i++) bench.store.syncWatchers();
  expect([stream.queued, stream.victims.size]).toEqual([2, 1]);
  expect(stream.freeSlots).toBeGreaterThan(0);
  const reads = bench.history.reads;
  for (let i = 0; i < 5; i++) {
    expect(bench.store.moveVictims()).toBe(false);
    expect(bench.store.syncWatchers()).toBe(0);
  }
  expect(bench.history.reads).toBe(reads);
  takeResponse(stream);
  bench.store.moveVictims();
  expect(bench.store.syncWatchers()).toBe(1);
  expect(taken(stream)).toHaveLength(2);
});

afterEach(() => {
  vi.restoreAllMocks();
});

test('ending a stream looks at its watchers once, also if all start in the future', () => {
  const bench = new Bench(0);
  const stream = bench.stream();
  for (let i = 0; i < 100; i++) watch(stream, 1000 + i);
  stream.requestProgressAll();
  const gone = vi.spyOn(WatchersById.prototype, Symbol.iterator);
  stream.cancel(3);
  stream.close();
  expect(gone).toHaveBeenCalledTimes(1);
  expect(bench.store.gauges).toMatchObject({ watchers: 0, watchStreams: 0 });
});

test('a stream with very many watchers ends in several steps', () => {
  const bench = new Bench(3);
  const [many, other] = [bench.stream(), bench.stream()];
  for (let i = 0; i < 3 * WATCH_LIMITS.movedMax; i++) watch(many, i % 2 === 0 ? 0 : 2);
  watch(other, 0);
  many.requestProgressAll();
  const left = [bench.store.gauges.watchers];
  many.close();
  other.close();
  expect(bench.store.gauges.watchStreams).toBe(0);
  bench.store.notify(5, bench.history.apply([{ type: 'put', key: 'k', value: 'v' }]));
  bench.store.syncWatchers();
  bench.history.compact(5);
  while ((left.at(-1) ?? 0) > 0) {
    left.push(bench.store.gauges.watchers);
    expect((left.at(-2) ?? 0) - (left.at(-1) ?? 0)).toBeLessThanOrEqual(WATCH_LIMITS.movedMax);
    bench.store.syncWatchers();
    bench.clock.advance(1);
  }
  expect([many.queued, other.queued]).toEqual([0, 0]);
  expect(bench.store.gauges).toMatchObject({ watchers: 0, slowWatchers: 0, pendingEvents: 0 });
});

/** Each pass, or slice, is to do no more than so much. */
const LIMITS: WatchLimits = { ...WATCH_LIMITS, notifiedMax: 1000, readMax: 20, movedMax: 100 };

test('the events of a revision with many keys are handled in slices, once for all watchers', () => {
  const history = new FakeHistory();
  const clock = new FiniteClock(1);
  const store = new WatchableStore(history, clock, { limits: LIMITS });
  const range = { key: 'a', end: 'z' };
  const keys = Array.from({ length: 500 }, (_, i) => `k${i}`);
  history.apply(keys.map((key) => ({ type: 'put', key, value: 'old' })));
  store.restore();
  const streams = Array.from({ length: 40 }, (_, i) => {
    const stream = store.newWatchStream({ peer: '', user: '', readable() {} });
    stream.watch({ id: 0, range, startRev: 0, options: { ...PLAIN, prevKv: i % 2 === 0, noPut: i % 3 === 0 } });
    return stream;
  });
  const matched = vi.spyOn(WatcherGroup.prototype, 'bucketsOf');
  const read = vi.spyOn(history, 'pinnedPreviousOf');
  const expectSlice = (): void => {
    expect(matched.mock.calls.length).toBeLessThanOrEqual(LIMITS.readMax);
    expect(read).not.toHaveBeenCalled();
    for (const each of [matched, read]) each.mockClear();
  };
  const events = history.apply(keys.map((key) => ({ type: 'delete', key })));
  expect(store.notify(3, events)).toBe(false);
  const done: string[] = [];
  store.afterNotified(() => done.push('all notified'));
  for (expectSlice(); done.length === 0; expectSlice()) clock.advance(1);
  for (const stream of streams) expect(takeResponse(stream)?.events).toHaveLength(keys.length);
  read.mockClear();

  // And the same for those who read it from history.
  for (const stream of streams) {
    stream.cancel(0);
    stream.watch({ id: 7, range, startRev: 3, options: { ...PLAIN, prevKv: true } });
  }
  while (store.syncWatchers() > 0) expectSlice();
  const responses = streams.map(takeResponse);
  expect(responses[0]?.events.map(({ event }) => event.key)).toEqual(keys);
  for (const response of responses) expect(response?.list).toBe(responses[0]?.list);
});

test('when a snapshot replaces the store, watchers become unsynced in several steps', () => {
  const history = new FakeHistory();
  const clock = new FiniteClock(1);
  const store = new WatchableStore(history, clock, { limits: LIMITS });
  const stream = store.newWatchStream({ peer: '', user: '', readable() {} });
  const put = (): readonly Event[] => history.apply([{ type: 'put', key: 'k', value: 'v' }]);
  for (let i = 0; i < 950; i++) watch(stream, 0, i % 2 === 0 ? 'k' : `k${i}`);
  put();
  store.restore();
  stream.requestProgressAll();
  const slow = [0, store.gauges.slowWatchers];
  // No watcher gets this one before the one that came with the snapshot.
  store.notify(3, put());
  for (; (slow.at(-1) ?? 0) < 950; slow.push(store.gauges.slowWatchers)) {
    expect((slow.at(-1) ?? 0) - (slow.at(-2) ?? 0)).toBe(LIMITS.movedMax);
    expect(stream.queued).toBe(0);
    clock.advance(1);
  }
  const received = new Map<number, number[]>();
  let hasResponse = false;
  while (!hasResponse) {
    store.moveVictims();
    store.syncWatchers();
    for (let response = takeResponse(stream); response !== undefined; response = takeResponse(stream)) {
      const { events, kind, revision, watchers } = response;
      const revisions = events.map(({ event }) => event.main);
      if (kind === 'events')
        for (const { id } of watchers) received.set(id, [...(received.get(id) ?? []), ...revisions]);
      else if (watchers.length === 0) hasResponse = revision === 3;
    }
  }
  expect(Array.from(received.values(), String)).toEqual(Array.from({ length: 475 }, () => '2,3'));
});

test('notify must be called for every revision', () => {
  const bench = new Bench(3);
  const events = bench.history.apply([{ type: 'put', key: 'k', value: 'v' }]);
  expect(() => bench.store.notify(6, events)).toThrow('watchers would miss some');
  bench.store.notify(5, events);
});

test('watchers of the same event share it', () => {
  const bench = new Bench(0);
  const [one, two] = [bench.stream(), bench.stream()];
  watch(one, 0);
  watch(two, 0);
  watch(two, 0);
  const range = { key: 'a', end: 'z' };
  two.watch({ id: 0, range, startRev: 0, options: { ...PLAIN, prevKv: true } });
  const events = bench.history.apply([{ type: 'put', key: 'k', value: 'v' }]);
  bench.store.notify(2, events);
  const responses = [takeResponse(one), takeResponse(two), takeResponse(two)];
  // Watchers that get the same share the response.
  expect(responses.map((response) => response?.watchers.length)).toEqual([1, 2, 1]);
  const received = responses.map((response) => response?.events);
  expect(received[0]).toHaveLength(1);
  for (const each of received) expect(each).toBe(received[0]);
});

test('describe lists lagging watchers with their lag and its beginning', () => {
  const bench = new Bench(100);
  const slow = bench.store.newWatchStream({ peer: '10.0.0.1:5', user: 'ada', readable() {} });
  watch(slow, 41);
  watch(slow, 0);
  bench.clock.advance(250);
  const common = { peer: '10.0.0.1:5', user: 'ada', range: { key: 'k', end: undefined } };
  expect(bench.store.describe(10)).toEqual([
    { ...common, watchId: 0, state: 'unsynced', revisionsBehind: 61, bytesQueued: 0, behindMs: 250 },
    { ...common, watchId: 1, state: 'synced', revisionsBehind: 0, bytesQueued: 0, behindMs: 0 },
  ]);
  expect(bench.store.describe(1)).toHaveLength(1);
});
