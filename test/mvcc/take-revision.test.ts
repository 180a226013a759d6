/** A store that takes over another one's revisions is its copy. */

import { expect, test } from 'vitest';
import { below, bytesOf, SeededPrng } from '../../src/base/index.ts';
import { decodeKeyValue, type Event, finish, type KeyValue, Store } from '../../src/mvcc/index.ts';
import { FRESH_SEED } from '../support/fresh-seed.ts';
import { hashOf } from '../support/hash-of.ts';
import { leasesOf } from '../support/lease-book.ts';
import { rangeOperation } from '../support/range-operation.ts';
import { RecordMap } from '../support/record-map.ts';

const put = (key: string, value: string, lease = 0n) =>
  ({ kind: 'put', key, value: bytesOf(value), lease, prevKv: false, ignoreValue: false, ignoreLease: false }) as const;
const del = (key: string, end?: string) => ({ kind: 'deleteRange', range: { key, end }, prevKv: false }) as const;

/** As an upstream watch delivers it. */
function changeOf({ type, key, main, kv }: Event): KeyValue {
  const change = decodeKeyValue(kv);
  return type === 'put' ? change : { ...change, key, modRevision: main };
}

function copy(records = new RecordMap()): Store {
  return new Store(records, leasesOf(7n), { isSparse: true });
}

test('a copy has the same key-values, events and hash', () => {
  const prng = new SeededPrng(FRESH_SEED);
  const [originalRecords, takenRecords] = [new RecordMap(), new RecordMap()];
  const original = new Store(originalRecords, leasesOf(7n));
  const taken = copy(takenRecords);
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
  expect(hashOf(taken, takenRecords)).toEqual(hashOf(original, originalRecords));
});

test('revisions without changes in the copied range have no events', () => {
  const store = copy();
  const kv = { key: 'a', createRevision: 5, modRevision: 5, version: 1, value: bytesOf('1'), lease: 0n };
  finish(store.takeSteps(5, [kv]));
  finish(store.takeSteps(9, [{ ...kv, modRevision: 9, version: 2 }]));
  expect([4, 5, 7, 9].map((main) => store.eventsOf(main).length)).toEqual([0, 1, 0, 1]);
  expect(() => finish(store.takeSteps(9, [kv]))).toThrow('revision 9 after 9');
});
