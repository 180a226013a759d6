import { expect, test } from 'vitest';
import { type Bytes, below, bytesOf, EMPTY_BYTES, SeededPrng } from '../../src/base/index.ts';
import { Leases } from '../../src/lease/index.ts';
import { Store, StoreCorruptError, type StoreMark } from '../../src/mvcc/index.ts';
import { hashOf } from '../support/hash-of.ts';
import { RecordMap } from '../support/record-map.ts';
import { restoredStore } from '../support/restored-store.ts';

const KEYS = 3000;

function leases(): Leases {
  const some = new Leases();
  for (const id of [5n, -5n]) some.grant(id, 60);
  return some;
}

function markOf({ currentRevision, compactRevision, finishedCompactRevision }: Store): StoreMark {
  return { currentRevision, compactRevision, finishedCompactRevision };
}

/** A store with keys of all lengths, histories, leases, transactions, and a compaction. */
function written(records: RecordMap): { readonly store: Store; readonly leases: Leases } {
  const prng = new SeededPrng(9);
  const held = leases();
  const store = new Store(records, held);
  const name = (n: number): string => (n % 50 === 0 ? `long/${'x'.repeat(250)}${n}` : `key/${n}`);
  for (let round = 0; round < 4; round++) {
    for (let n = 0; n < KEYS; n += 3) {
      const write = store.begin();
      for (let i = 0; i <= below(prng, 3); i++) {
        const key = name(n + i);
        const lease = [0n, 0n, 5n, -5n][below(prng, 4)] ?? 0n;
        const value = bytesOf(`${round}`);
        if (below(prng, 5) === 0)
          write.deleteRange({ kind: 'deleteRange', range: { key, end: undefined }, prevKv: false });
        else write.put({ kind: 'put', key, value, lease, prevKv: false, ignoreValue: false, ignoreLease: false });
      }
      write.end();
    }
    if (round !== 1) continue;
    const job = store.compact(store.currentRevision - 100);
    while (!job.step(500));
  }
  // A history that is saved in parts.
  for (let i = 0; i < 2000; i++) {
    const often = {
      key: 'often',
      value: EMPTY_BYTES,
      lease: 0n,
      prevKv: false,
      ignoreValue: false,
      ignoreLease: false,
    };
    store.apply({ kind: 'put', ...often });
  }
  return { store, leases: held };
}

function saved(store: Store): Bytes[] {
  return [...store.saveIndex()].map((block) => block.slice());
}

test('a store with a saved index agrees with the store that saved it', () => {
  const records = new RecordMap();
  const { store, leases: held } = written(records);
  const blocks = saved(store);
  expect(blocks.length).toBeGreaterThan(3);

  const again = leases();
  const restored = restoredStore(records, again, blocks);

  expect(markOf(restored)).toEqual(markOf(store));
  expect(restored.keys).toBe(store.keys);
  expect(new Map(again.leased())).toEqual(new Map(held.leased()));
  for (let at = store.compactRevision; at <= store.currentRevision; at += 97) {
    expect(hashOf(restored, records, at)).toEqual(hashOf(store, records, at));
    expect(restored.eventsOf(at)).toEqual(store.eventsOf(at));
  }
  expect(saved(restored)).toEqual(blocks);
  for (const one of [restored, store]) {
    const job = one.compact(one.currentRevision);
    // The records of both are the same, and can be removed once.
    if (one === restored) while (!job.step(500));
  }
  expect(hashOf(restored, records, 0)).toMatchObject({ compactRevision: store.currentRevision });
});

test('blocks that cannot have been saved are rejected', () => {
  const records = new RecordMap();
  const { store } = written(records);
  const [begin, keys, ...rest] = saved(store) as [Bytes, Bytes, ...Bytes[]];
  const rejected = (...blocks: Bytes[]): void => {
    expect(() => restoredStore(records, leases(), blocks)).toThrow(StoreCorruptError);
  };
  rejected(keys);
  rejected(begin, keys.subarray(0, keys.length - 1));
  rejected(begin, Uint8Array.of(9, 1));
  expect(() => restoredStore(records, new Leases(), [begin, keys, ...rest])).toThrow('have leases that are missing');
  records.mark = { ...records.mark, currentRevision: store.currentRevision - 1 };
  rejected(begin);
});

test('keys that come while the index is saved do not make a step longer', () => {
  const store = new Store(new RecordMap(), leases());
  const put = (key: string): void => {
    const rest = { value: EMPTY_BYTES, lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };
    store.apply({ kind: 'put', key, ...rest });
  };
  put('a');
  const blocks = store.saveIndex();
  blocks.next();
  for (let n = 0; n < 10_000; n++) put(`b/${n}`);
  expect([...blocks].length).toBeGreaterThan(4);
});

test('a long history is saved in parts while the key is put', () => {
  const records = new RecordMap();
  const store = new Store(records, leases());
  const put = (): void => {
    const options = { lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };
    store.apply({ kind: 'put', key: 'often', value: EMPTY_BYTES, ...options });
  };
  for (let i = 0; i < 30_000; i++) put();
  const blocks: Bytes[] = [];
  for (const block of store.saveIndex()) {
    if (block.length > 0) blocks.push(block.slice());
    put();
    const job = store.compact(store.currentRevision - 10_000);
    // It has to wait while the history is walked.
    while (!job.blocked && !job.step(7000));
  }
  const pending = store.pendingCompaction();
  while (pending?.step(1000) === false);
  const restored = restoredStore(records, leases(), blocks);
  for (let at = store.compactRevision; at <= store.currentRevision; at++) {
    expect(restored.eventsOf(at)).toEqual(store.eventsOf(at));
  }
  expect(hashOf(restored, records, 0)).toEqual(hashOf(store, records, 0));
});
