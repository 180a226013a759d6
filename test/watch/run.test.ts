/** Revisions in a row that are told together. The property test checks that nothing is lost or told twice. */

import { expect, test } from 'vitest';
import {
  CHANNEL_RESPONSES_MAX,
  GATHERED_BYTES_MAX,
  GATHERED_EVENTS_MAX,
  PLAIN,
  REVISION_LIMITS,
  UNSENT_BYTES_MAX,
  WatchableStore,
  type WatcherOptions,
  type WatchStream,
} from '../../src/watch/index.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { FakeHistory } from './fake-history.ts';

class Bench {
  readonly clock = new SimulatedClock();
  readonly history = new FakeHistory();
  readonly store: WatchableStore;
  readonly stream: WatchStream;

  constructor(toldMax = REVISION_LIMITS.toldMax) {
    this.store = new WatchableStore(this.history, this.clock, { limits: { ...REVISION_LIMITS, toldMax } });
    this.stream = this.store.newWatchStream({ peer: '', user: '', readable() {} });
  }

  watch(id: number, key: string, startRev = 0, options: Partial<WatcherOptions> = {}): void {
    this.stream.watch({ id, range: { key, end: undefined }, startRev, options: { ...PLAIN, ...options } });
  }

  collect(key: string, value = 'v'): boolean {
    const events = this.history.apply([{ type: 'put', key, value }]);
    return this.store.collect(this.history.currentRevision, events);
  }

  /** A put of each letter, in one slice. */
  putAll(keys: string, value?: string): void {
    for (const key of keys) this.collect(key, value);
    this.store.notifyCollected();
  }

  /** 'w1 2,3' for each response and watcher. */
  taken(): string[] {
    const all: string[] = [];
    for (let response = this.stream.take(); response !== undefined; response = this.stream.take()) {
      const revisions = response.events.map(({ event }) => event.main).join(',');
      for (const { id } of response.watchers) all.push(`w${id} ${revisions}`);
    }
    return all;
  }
}

test('puts for the same watchers take one place in the channel, whatever nobody watches between them', () => {
  const bench = new Bench();
  bench.watch(1, 'a');
  bench.putAll('aaxa');
  expect(bench.stream.queued).toBe(1);
  expect(bench.taken()).toEqual(['w1 2,3,5']);
});

test('the watchers of a stream hear of revisions in their order', () => {
  const bench = new Bench();
  bench.watch(1, 'a');
  bench.watch(2, 'b');
  bench.putAll('aabba');
  expect(bench.taken()).toEqual(['w1 2,3', 'w2 4,5', 'w1 6']);
});

test('a run ends at its limits of events and bytes', () => {
  const bench = new Bench();
  bench.watch(1, 'a');
  bench.putAll('a'.repeat(GATHERED_EVENTS_MAX + 1));
  expect(bench.taken().at(-1)).toBe(`w1 ${GATHERED_EVENTS_MAX + 2}`);
  bench.putAll('aaa', 'v'.repeat(GATHERED_BYTES_MAX * 0.4));
  expect(bench.taken()).toEqual(['w1 19,20', 'w1 21']);
});

test('previous pairs count for the limit of bytes', () => {
  const bench = new Bench();
  bench.watch(1, 'a', 0, { prevKv: true });
  bench.putAll('aaa', 'v'.repeat(GATHERED_BYTES_MAX * 0.3));
  expect(bench.taken()).toEqual(['w1 2,3', 'w1 4']);
});

test('a watcher that starts within a run gets the rest of it', () => {
  const bench = new Bench();
  bench.watch(1, 'a', 3);
  bench.putAll('aaa');
  expect(bench.taken()).toEqual(['w1 3,4']);
});

test.for([
  ['keeps it', 0],
  ['may not keep it, and reads it again', UNSENT_BYTES_MAX],
] as const)('a victim gets the whole run if it %s', ([, unsentBytes]) => {
  const bench = new Bench();
  bench.stream.unsentBytes = unsentBytes;
  bench.watch(1, 'a');
  for (let i = 0; i < CHANNEL_RESPONSES_MAX; i++) bench.putAll('a');
  bench.putAll('aaa');
  bench.taken();
  bench.store.moveVictims();
  bench.store.syncWatchers();
  expect(bench.taken()).toEqual(['w1 130,131,132']);
  expect(bench.store.gauges.slowWatchers).toBe(0);
});

test('the revisions of a slice share its limit of watchers', () => {
  const bench = new Bench(3);
  for (const id of [1, 2]) bench.watch(id, 'a');
  for (const id of [3, 4]) bench.watch(id, 'b');
  expect([bench.collect('a'), bench.collect('b'), bench.collect('a')]).toEqual([true, true, false]);
  expect(bench.taken()).toEqual(['w1 2', 'w2 2', 'w4 3']);
  bench.clock.advance(0);
  expect(bench.taken()).toEqual(['w3 3', 'w1 4', 'w2 4']);
});
