/**
 * A response with events is encoded once for all watchers that get the same. server-watch-stream.test.ts checks the
 * content.
 */

import { expect, test } from 'vitest';
import { type EncodedMessage, fragmentsOf, joined, PART_BYTES_MIN } from '../../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../../src/gen/etcd.js';
import { ResponseEncoder } from '../../../src/rpc/watch/response-encoder.ts';
import {
  CHANNEL_RESPONSES_MAX,
  PLAIN,
  WATCH_LIMITS,
  WatchableStore,
  type WatcherOptions,
  type WatchResponse,
} from '../../../src/watch/index.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { type Change, FakeHistory } from '../../watch/fake-history.ts';

const HEADER = { clusterId: 1n, memberId: 2n, term: 3 };

class Bench {
  readonly clock = new SimulatedClock();
  readonly encoder = new ResponseEncoder(HEADER);
  readonly #history = new FakeHistory();
  readonly #store = new WatchableStore(this.#history, this.clock);

  /** The responses to watchers on different streams for one put. */
  received(value: string, watchers: readonly Partial<WatcherOptions>[]): WatchResponse[] {
    return this.responsesTo([{ type: 'put', key: 'k', value }], watchers);
  }

  responsesTo(changes: readonly Change[], watchers: readonly Partial<WatcherOptions>[]): WatchResponse[] {
    const streams = watchers.map((options) => {
      const stream = this.#store.newWatchStream({ peer: '', user: '', readable() {} });
      stream.watch({ id: 0, range: { key: 'k', end: 'l' }, startRev: 0, options: { ...PLAIN, ...options } });
      return stream;
    });
    this.#store.notify(this.#history.currentRevision + 1, this.#history.apply(changes));
    this.clock.advance(0);
    return streams.flatMap((stream) => stream.take() ?? []);
  }

  /** Two streams, on each of which these puts wait. `isMissed`: they come as history. */
  behind(values: readonly string[], isMissed = false): WatchResponse[][] {
    const streams = [1, 2].map(() => this.#store.newWatchStream({ peer: '', user: '', readable() {} }));
    const watch = { id: 0, range: { key: 'k', end: undefined }, startRev: 2, options: PLAIN };
    if (!isMissed) for (const stream of streams) stream.watch(watch);
    for (const value of values) this.responsesTo([{ type: 'put', key: 'k', value }], []);
    if (isMissed) for (const stream of streams) stream.watch(watch);
    this.#store.syncWatchers();
    return streams.map((stream) => values.flatMap(() => stream.take() ?? []));
  }

  bodies(responses: readonly WatchResponse[]): EncodedMessage[] {
    return responses.map((response) => this.encoder.message(response, 0));
  }
}

const PLAIN_ONE = { prevKv: false };
const WITH_PREVIOUS = { prevKv: true };

test('streams with the same events get the same bytes', () => {
  const bench = new Bench();
  bench.received('old', []);
  const [one, two, three] = bench.bodies(bench.received('new', [PLAIN_ONE, PLAIN_ONE, WITH_PREVIOUS]));
  expect(two).toBe(one);
  expect(three).not.toBe(one);
  const [plain, withPrevious] = [one, three].map((body) => pb.WatchResponse.decode(joined(body ?? [])));
  expect(plain?.events).toHaveLength(1);
  expect(plain?.events?.[0]?.prev_kv ?? undefined).toBeUndefined();
  expect(Buffer.from(withPrevious?.events?.[0]?.prev_kv?.value ?? []).toString()).toBe('old');
});

test('streams with a full channel get the same bytes, though each sends all of it before the next', () => {
  const bench = new Bench();
  const waiting = bench.behind(Array.from({ length: CHANNEL_RESPONSES_MAX }, (_, i) => `${i}`));
  const [one = [], two = []] = waiting.map((responses) => bench.bodies(responses));
  expect(one).toHaveLength(CHANNEL_RESPONSES_MAX / WATCH_LIMITS.coalescedMax);
  expect(two.map((body) => one.indexOf(body))).toEqual([...one.keys()]);
});

test('a batch of history is written to pooled memory for its first stream only', () => {
  const bench = new Bench();
  const responses = bench
    .behind(
      Array.from({ length: 100 }, () => 'v'.repeat(1000)),
      true,
    )
    .flat();
  expect(bench.bodies(responses).map((body) => 'chunks' in body)).toEqual([true, false]);
});

test('a kept body is not used in a later term', () => {
  const header = { ...HEADER };
  const encoder = new ResponseEncoder(header);
  const terms = new Bench().received('v', [PLAIN_ONE, PLAIN_ONE]).map((response) => {
    const body = encoder.message(response, 0);
    header.term++;
    return Number(pb.WatchResponse.decode(joined(body)).header?.raft_term);
  });
  expect(terms).toEqual([3, 4]);
});

test('each put has its own content', () => {
  const bench = new Bench();
  const bodies = ['a', 'b'].flatMap((value) => bench.bodies(bench.received(value, [PLAIN_ONE])));
  const values = bodies.map((body) => pb.WatchResponse.decode(joined(body)).events?.[0]?.kv?.value ?? []);
  expect(values.map((value) => Buffer.from(value).toString())).toEqual(['a', 'b']);
});

test('a large value is sent without a copy', () => {
  const bench = new Bench();
  const [response] = bench.received('x'.repeat(PART_BYTES_MIN), [PLAIN_ONE]);
  const kv = response?.list.events[0]?.event.kv;
  const [body] = response === undefined ? [] : bench.bodies([response]);
  expect(fragmentsOf(body ?? [])).toContain(kv);
});

test('watchers with ids share the body of a response', () => {
  const bench = new Bench();
  const responses = bench.received('v', [PLAIN_ONE]);
  const [body] = bench.bodies(responses);
  const message = responses.flatMap((response) => fragmentsOf(bench.encoder.message(response, 300)));
  expect(fragmentsOf(message)[0]).toBe(fragmentsOf(body ?? [])[0]);
  expect(Number(pb.WatchResponse.decode(joined(message)).watch_id)).toBe(300);
});
