/** A store that takes over another one's revisions is its copy. */

import { expect, test } from 'vitest';
import { below, bytesOf, SeededPrng } from '../../src/base/index.ts';
import { decodeKeyValue, type Event, finish, type KeyValue, RecordsHash, Store } from '../../src/mvcc/index.ts';
import { FRESH_SEED } from '../support/fresh-seed.ts';
import { leasesOf } from '../support/lease-book.ts';
import { rangeOperation } from '../support/range-operation.ts';
import { RecordMap } from '../support/record-map.ts';

const put = (key: string, value: string, lease = 0n) =>
  ({ kind: 'put', key, value: bytesOf(value), lease, prevKv: false, ignoreValue: false, ignoreLease: false }) as const;
const del = (key: string, end?: string) => ({ kind: 'deleteRange', range: { key, end }, prevKv: false }) as const;

/** As a watch upstream tells of it. */
function changeOf({ type, key, main, kv }: Event): KeyValue {
  const pair = decodeKeyValue(kv);
  return type === 'put' ? pair : { ...pair, key, modRevision: main };
}

function copy(): Store {
  return new Store(new RecordMap(), leasesOf(7n), { isSparse: true });
}

function hashOf(store: Store): unknown {
  const hash = store.hashKv(0);
  while (!hash.step(1000)) continue;
  return hash.result();
}

test('a copy has the same pairs, events and hash', () => {
  const prng = new SeededPrng(FRESH_SEED);
  const original = new Store(new RecordMap(), leasesOf(7n));
  const taken = copy();
  const key = (): string => `k${below(prng, 8)}`;
  for (let i = 0; i < 500; i++) {
    const writes = [put(key(), `v${i}`, below(prng, 2) === 0 ? 7n : 0n), del('k', `k${below(prng, 8)}`)] as const;
    const kind = below(prng, 4);
    const one = writes[kind === 1 ? 1 : 0];
    const { events = [] } = original.apply(
      kind < 2 ? one : { kind: 'txn', compare: [], success: [del('k2', 'k5'), put('k7', `v${i}`)], failure: [] },
    );
    if (events.length === 0) continue;
    const main = original.currentRevision;
    expect(finish(taken.takeSteps(main, events.map(changeOf)))).toEqual(events);
    expect(taken.eventsOf(main)).toEqual(original.eventsOf(main));
    for (const event of events) expect(taken.previousOf(event)).toEqual(original.previousOf(event));
    if (i % 100 !== 99) continue;
    for (const store of [original, taken]) while (!store.compact(main - 20).step(1000)) continue;
  }
  const all = rangeOperation('\0', '\0');
  expect(taken.range(all), `WATCHRAFT_FRESH_SEED=${FRESH_SEED}`).toEqual(original.range(all));
  expect(taken.keys).toBe(original.keys);
  expect(hashOf(taken)).toEqual(hashOf(original));
});

test('revisions without changes in the copied range have no events', () => {
  const store = copy();
  const pair = { key: 'a', createRevision: 5, modRevision: 5, version: 1, value: bytesOf('1'), lease: 0n };
  finish(store.takeSteps(5, [pair]));
  finish(store.takeSteps(9, [{ ...pair, modRevision: 9, version: 2 }]));
  expect([4, 5, 7, 9].map((main) => store.eventsOf(main).length)).toEqual([0, 1, 0, 1]);
  expect(() => finish(store.takeSteps(9, [pair]))).toThrow('revision 9 after 9');
});

test.each([3, 4, 6, 7, 9])('revisions without records are left out of the hash at %i, in every way', (revision) => {
  const records = new RecordMap();
  const store = new Store(records, leasesOf(), { isSparse: true });
  const pair = (key: string, main: number): KeyValue => ({
    key,
    createRevision: main,
    modRevision: main,
    version: 1,
    value: bytesOf('v'),
    lease: 0n,
  });
  finish(store.takeSteps(4, [pair('a', 4)]));
  finish(store.takeSteps(7, [pair('b', 7), pair('c', 7)]));
  finish(store.takeSteps(9, []));
  const all = new RecordsHash(revision, -1);
  const [lookedUp, offered] = [store.hashKv(revision), store.hashKv(revision)];
  for (const record of records.scan()) {
    all.add(record.main, record.sub, record.tombstone, record.keyValue, 0, record.keyValue.length);
    offered.offer(record);
  }
  // Only the revisions after the last record are left to look up.
  expect(offered.stage).toBe(revision <= 7 ? 'done' : 'hash');
  for (const reading of [lookedUp, offered]) {
    while (!reading.step(1)) continue;
    expect(reading.result().hash).toBe(all.result());
  }
});
