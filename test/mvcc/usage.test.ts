import { expect, test } from 'vitest';
import { below, finish, SeededPrng } from '../../src/base/index.ts';
import { Leases } from '../../src/lease/index.ts';
import { decodeKeyValue, Store, type Usage, type UsageQuery, type UsageReport } from '../../src/mvcc/index.ts';
import { RecordMap } from '../support/record-map.ts';
import { restoredStore } from '../support/restored-store.ts';

const PLAIN = { kind: 'put', lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false } as const;

function put(store: Store, key: string, bytes: number): void {
  store.apply({ ...PLAIN, key, value: new Uint8Array(bytes) });
}

/** Remembers the records that exist, and counts reads. */
class Records extends RecordMap {
  readonly kept = new Map<string, { key: string; main: number; bytes: number; isPut: boolean }>();
  reads = 0;

  override putRecord(main: number, sub: number, tombstone: boolean, keyValue: Uint8Array): void {
    const { key, value } = decodeKeyValue(keyValue);
    this.kept.set(`${main}.${sub}`, { key, main, bytes: key.length + value.length, isPut: !tombstone });
    super.putRecord(main, sub, tombstone, keyValue);
  }

  override deleteRecord(main: number, sub: number): void {
    this.kept.delete(`${main}.${sub}`);
    super.deleteRecord(main, sub);
  }

  override getRecord(main: number, sub: number): Uint8Array | undefined {
    this.reads++;
    return super.getRecord(main, sub);
  }
}

function naiveUsage(
  { kept }: Records,
  revision: number,
  { prefix, depth, limit, since = revision }: UsageQuery,
): UsageReport {
  const all = [...kept.values()].filter(({ key }) => key.startsWith(prefix));
  const sum = (some: typeof all): number => some.reduce((total, { bytes }) => total + bytes, 0);
  const usageOf = (name: string, some: typeof all): Usage => {
    const live = [...new Map(some.map((record) => [record.key, record])).values()].filter(({ isPut }) => isPut);
    const recentBytes = sum(some.filter(({ main }) => main > since));
    const [keys, liveBytes, revisions] = [live.length, sum(live), some.length];
    return { name, keys, liveBytes, revisions, historyBytes: sum(some) - liveBytes, recentBytes };
  };
  const names = [...new Set(all.map(({ key }) => key))];
  const levels = names.flatMap((key) =>
    Array.from(key.matchAll(/\//g), ({ index }) => key.slice(0, index + 1))
      .filter(({ length }) => length > Math.max(1, prefix.length))
      .slice(0, depth),
  );
  const prefixes = [...new Set(levels)].map((name) =>
    usageOf(
      name,
      all.filter(({ key }) => key.startsWith(name)),
    ),
  );
  const keys = names.map((name) =>
    usageOf(
      name,
      all.filter(({ key }) => key === name),
    ),
  );
  const top = (some: Usage[], score: (usage: Usage) => number): Usage[] =>
    some
      .filter((usage) => score(usage) > 0)
      .sort((a, b) => score(b) - score(a) || (a.name < b.name ? -1 : 1))
      .slice(0, limit);
  const size = ({ liveBytes, historyBytes }: Usage): number => liveBytes + historyBytes;
  return {
    revision,
    total: usageOf(prefix, all),
    prefixCount: prefixes.length,
    prefixes: top(prefixes, size),
    growing: top(prefixes, ({ recentBytes }) => recentBytes),
    largestKeys: top(keys, size),
    mostChangedKeys: top(keys, ({ revisions }) => revisions - 1),
  };
}

test.each([1, 2, 3, 4, 5, 6])('sizes agree with a naive count of a random history, seed %i', (seed) => {
  const prng = new SeededPrng(seed);
  const pick = (...items: string[]): string => items[below(prng, items.length)] ?? '';
  const anyKey = (): string =>
    Array.from({ length: 1 + below(prng, 4) }, () => pick('a/', 'b/', '/', 'ab', '\xff', 'c/', 'x'.repeat(130))).join(
      '',
    );
  const records = new Records();
  const store = new Store(records, new Leases());
  for (let round = 0; round < 5; round++) {
    for (let i = 0; i < 300; i++) {
      const key = anyKey();
      const kind = below(prng, 20);
      if (kind < 4) {
        store.apply({ kind: 'deleteRange', range: { key, end: kind === 0 ? `${key}b` : undefined }, prevKv: false });
      } else if (kind === 4 && store.range({ ...ANY_KEY, range: { key, end: undefined } }).count > 0) {
        store.apply({ ...PLAIN, key, value: new Uint8Array(0), ignoreValue: true });
      } else put(store, key, below(prng, 3) * below(prng, 200));
    }
    if (round === 2) for (let i = 0; i < 2500; i++) put(store, 'a/b/often', i % 7);
    if (round % 2 === 1) {
      const job = store.compact(store.currentRevision - below(prng, 200));
      while (!job.step(100));
    }
    const fromRecords = restoredStore(records, new Leases());
    const fromIndex = restoredStore(
      records,
      new Leases(),
      Array.from(store.saveIndex(), (block) => block.slice()),
    );
    for (const prefix of ['', '/', 'a', 'a/', '\xff', 'none']) {
      const query = {
        prefix,
        depth: 1 + below(prng, 3),
        limit: 1 + below(prng, 30),
        since: store.currentRevision - 50,
      };
      const expected = naiveUsage(records, store.currentRevision, query);
      records.reads = 0;
      for (const one of [store, fromRecords, fromIndex]) expect(finish(one.usageSteps(query))).toEqual(expected);
      expect(records.reads).toBe(0);
    }
  }
});

const ANY_KEY = {
  kind: 'range',
  limit: 0,
  revision: 0,
  sortOrder: 'none',
  sortTarget: 'key',
  serializable: true,
  keysOnly: false,
  countOnly: true,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
} as const;

test('many keys and a long history take many steps, between which the store is written and compacted', () => {
  const store = new Store(new RecordMap(), new Leases());
  for (let i = 0; i < 10_000; i++) put(store, `many/${i}/key`, 1);
  for (let i = 0; i < 10_000; i++) put(store, 'often/key', 1);
  const steps = store.usageSteps({ prefix: '', depth: 2, limit: 2 });
  let count = 0;
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) {
    put(store, 'a', 1);
    // The walk is within the long history by then, which stays until it has been counted.
    if (++count === 15) store.compact(store.currentRevision).step(100_000);
  }
  expect(count).toBeGreaterThan(20);
  expect(step.value.prefixCount).toBe(10_002);
  expect(step.value.prefixes).toMatchObject([
    { name: 'many/', keys: 10_000 },
    { name: 'often/', keys: 1, revisions: 10_000 },
  ]);
});
