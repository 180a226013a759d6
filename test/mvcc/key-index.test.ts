import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { below, KEY_INFINITY, type Key, SeededPrng } from '../../src/base/index.ts';
import { type KeyEntry, KeyIndex } from '../../src/mvcc/key-index.ts';
import type { KeyRevision } from '../../src/mvcc/revision-numbers.ts';

const KEY = 'key';

/** The life of one key, among others. */
class Life {
  readonly #index = new KeyIndex();

  constructor() {
    for (const other of ['', 'kex', 'key\0', 'kez']) this.#index.put(other, 2, 0);
  }

  put(main: number, sub: number): void {
    this.#index.put(KEY, main, sub);
  }

  tombstone(main: number, sub: number): void {
    this.#visit((entry) => entry.tombstone(main, sub));
  }

  get(at: number): KeyRevision | undefined {
    const found = this.#index.get(KEY, at);
    this.#visit((entry) => expect(entry.get(at)).toEqual(found));
    const { count, next } = this.#index.count(KEY, `${KEY}\0`, at, 1);
    expect([count, next]).toEqual([found === undefined ? 0 : 1, undefined]);
    return found;
  }

  get alive(): boolean {
    expect(this.#index.alive).toBe(this.#index.has(KEY) ? 5 : 4);
    return this.#index.has(KEY);
  }

  /** Whether it is forgotten. */
  get empty(): boolean {
    return this.#index.size === 4;
  }

  /** The dropped revisions, in order. */
  compact(at: number, dropsMax: number): string[] {
    const dropped: [number, number][] = [];
    const next = this.#index.compact(KEY, at, dropsMax, (main, sub) => dropped.push([main, sub]));
    if (dropped.length === dropsMax) expect(next).toBeDefined();
    this.#index.check();
    return dropped.toSorted(([a, b], [c, d]) => a - c || b - d).map(([main, sub]) => `${main}.${sub}`);
  }

  #visit(visitor: (entry: KeyEntry) => void): void {
    this.#index.visit(KEY, `${KEY}\0`, (entry) => {
      expect(entry.key).toBe(KEY);
      visitor(entry);
      return true;
    });
  }
}

/**
 * A key's history in one line: 'put put delete put' are revisions 2.0, 3.0, 4.0 and 5.0; '/' stays within the revision:
 * 'delete/put'.
 */
function lifeOf(story: string): Life {
  const life = new Life();
  story.split(' ').forEach((transaction, i) => {
    transaction.split('/').forEach((what, sub) => {
      if (what === 'put') life.put(i + 2, sub);
      else life.tombstone(i + 2, sub);
    });
  });
  return life;
}

/** What a read at each revision from 1 to `to` returns: 'main.sub created@ version', or '-'. */
function seen(life: Life, from: number, to: number): string[] {
  return Array.from({ length: to - from + 1 }, (_, i) => {
    const found = life.get(from + i);
    return found === undefined ? '-' : `${found.main}.${found.sub} @${found.createRevision} v${found.version}`;
  });
}

function compacted(life: Life, at: number, dropsMax = Number.POSITIVE_INFINITY): string[] {
  return life.compact(at, dropsMax);
}

test('a read sees the last put at or before its revision, unless a delete came after it', () => {
  expect(seen(lifeOf('put put delete put'), 1, 6)).toEqual([
    '-',
    '2.0 @2 v1',
    '3.0 @2 v2',
    '-',
    '5.0 @5 v1',
    '5.0 @5 v1',
  ]);
});

test('within one revision the last operation counts', () => {
  expect(seen(lifeOf('put delete/put put/delete put/put'), 1, 5)).toEqual([
    '-',
    '2.0 @2 v1',
    '3.1 @3 v1',
    '-',
    '5.1 @5 v2',
  ]);
});

test.each([
  // compacted at, what is dropped, what reads at 4, 5 and 6 see where they may still read
  [1, [], ['-', '5.0 @5 v1', '5.0 @5 v1']],
  [2, [], ['-', '5.0 @5 v1', '5.0 @5 v1']],
  [3, ['2.0'], ['-', '5.0 @5 v1', '5.0 @5 v1']],
  // The tombstone at the compact revision stays, for a watch from there.
  [4, ['2.0', '3.0'], ['-', '5.0 @5 v1', '5.0 @5 v1']],
  [5, ['2.0', '3.0', '4.0'], ['-', '5.0 @5 v1', '5.0 @5 v1']],
  [9, ['2.0', '3.0', '4.0'], ['-', '5.0 @5 v1', '5.0 @5 v1']],
])('put, put, delete, put, compacted at %i: %j are dropped', (at, dropped, after) => {
  const index = lifeOf('put put delete put');
  expect(compacted(index, at)).toEqual(dropped);
  expect(seen(index, 4, 6)).toEqual(after);
  expect(compacted(index, at), 'nothing is dropped twice').toEqual([]);
});

test.each([
  ['put', 9, [], false],
  ['put delete', 2, [], false],
  ['put delete', 3, ['2.0'], false],
  ['put delete', 4, ['2.0', '3.0'], true],
  ['put/put', 2, ['2.0'], false],
  ['put/delete', 2, ['2.0'], false],
  ['put delete/put/delete', 3, ['2.0', '3.0', '3.1'], false],
  ['put delete/put/delete', 4, ['2.0', '3.0', '3.1', '3.2'], true],
])('%s, compacted at %i: %j are dropped', (story, at, dropped, empty) => {
  const index = lifeOf(story);
  expect(compacted(index, at)).toEqual(dropped);
  expect(index.empty).toBe(empty);
});

test("a key's history continues after compaction", () => {
  const index = lifeOf('put put delete');
  expect(compacted(index, 4)).toEqual(['2.0', '3.0']);
  expect(index.alive).toBe(false);
  index.put(8, 3);
  index.put(9, 0);
  expect(compacted(index, 8)).toEqual(['4.0']);
  expect(seen(index, 7, 9)).toEqual(['-', '8.3 @8 v1', '9.0 @8 v2']);
});

test('a long history is compacted in slices, and reads above are not affected', () => {
  const index = lifeOf(`put${' put'.repeat(99)} delete put`);
  const before = seen(index, 90, 110);
  const slices: string[][] = [];
  for (let slice = compacted(index, 90, 20); slice.length > 0; slice = compacted(index, 90, 20)) {
    slices.push(slice);
    expect(seen(index, 90, 110)).toEqual(before);
  }
  expect(slices.map((slice) => slice.length)).toEqual([20, 20, 20, 20, 8]);
  expect(new Set(slices.flat())).toEqual(new Set(Array.from({ length: 88 }, (_, i) => `${i + 2}.0`)));
});

test('revisions must be added in order, and only existing keys can be deleted', () => {
  const index = lifeOf('put put');
  expect(() => index.put(3, 0)).toThrow('3.0 cannot follow 3.0');
  expect(() => index.put(2, 5)).toThrow('2.5 cannot follow 3.0');
  index.tombstone(3, 1);
  expect(() => index.tombstone(4, 0)).toThrow('not there');
});

test('compaction in any steps keeps the results of reads at or above it', () => {
  const steps = fc.array(fc.record({ put: fc.boolean(), later: fc.nat(2) }), { minLength: 1, maxLength: 30 });
  fc.assert(
    fc.property(
      steps,
      fc.array(fc.tuple(fc.integer({ min: 1, max: 50 }), fc.integer({ min: 1, max: 6 }))),
      (life, compactions) => {
        const index = lifeOf('put');
        let main = 2;
        let sub = 0;
        for (const { put, later } of life) {
          sub = later === 0 ? sub + 1 : 0;
          main += later;
          if (put || !index.alive) index.put(main, sub);
          else index.tombstone(main, sub);
        }
        const before = seen(index, 1, main + 1);
        const dropped = new Set<string>();
        let highest = 1;
        for (const [at, dropsMax] of compactions) {
          highest = Math.max(highest, Math.min(at, main + 1));
          for (const revision of compacted(index, at, dropsMax)) {
            expect(dropped, 'nothing is dropped twice').not.toContain(revision);
            dropped.add(revision);
          }
          if (index.empty) break;
          expect(seen(index, highest, main + 1)).toEqual(before.slice(highest - 1));
        }
      },
    ),
    { seed: 7, numRuns: 500 },
  );
});

test('a key with a very long history is read at any revision, also during a compaction', () => {
  const index = lifeOf('put');
  for (let main = 3; main <= 100_000; main++) index.put(main, 0);
  const all = (from: number): void => {
    for (let at = from; at <= 100_000; at += 997) expect(index.get(at)).toMatchObject({ main: at, version: at - 1 });
  };
  all(2);
  expect(compacted(index, 50_000, 10_000)).toHaveLength(10_000);
  all(50_000);
  // The freed memory is used for another key.
  for (let main = 100_001; main <= 120_000; main++) index.put(main, 0);
  all(50_000);
  expect(compacted(index, 50_000)).toHaveLength(39_998);
  all(50_000);
});

test('keys are counted at any revision, while some change, end and are compacted', () => {
  const KEYS = 5000;
  const prng = new SeededPrng(5);
  const index = new KeyIndex();
  const name = (n: number): Key => `key-${String(n).padStart(4, '0')}`;
  let main = 2;
  for (let n = 0; n < KEYS; n++) index.put(name((n * 7) % KEYS), main++, 0);
  const whenAlive = main;
  let compacted = 0;
  for (let round = 0; round < 40; round++) {
    // A few neighbours change in each round, and now and then all keys of a long range end.
    const start = below(prng, KEYS);
    const isLong = round % 10 === 9;
    index.visit(name(start), name(start + (isLong ? 800 : 8)), (entry) => {
      if (entry.get(main) !== undefined && below(prng, 2) === 0) entry.tombstone(main++, 0);
      return true;
    });
    for (let n = start; n < start + 5; n++) index.put(name(n % KEYS), main++, 0);
    if (isLong) {
      compacted = main - below(prng, 400);
      for (let from: Key | undefined = ''; from !== undefined; ) from = index.compact(from, compacted, 100, () => {});
    }
    const revision = Math.max(compacted, main - below(prng, 200));
    const [from, end] = [name(below(prng, KEYS)), name(below(prng, KEYS))];
    let seenThen = 0;
    index.visit(from, end, (entry) => {
      if (entry.get(revision) !== undefined) seenThen++;
      return true;
    });
    let counted = 0;
    for (let next: Key | undefined = from; next !== undefined; ) {
      const count = index.count(next, end, revision, 50);
      counted += count.count;
      next = count.next;
    }
    expect(counted).toBe(seenThen);
  }
  index.check();
  expect(main).toBeGreaterThan(whenAlive + 1000);
});

test('a count looks at few keys, also at a revision after which few have changed', () => {
  const index = new KeyIndex();
  for (let n = 0; n < 20_000; n++) index.put(String(n).padStart(5, '0'), n + 2, 0);
  const before = index.count('', KEY_INFINITY, 20_001, 1000);
  expect(before).toMatchObject({ count: 20_000, next: undefined, left: 999 });
  index.put('10000', 20_002, 0);
  index.put('new', 20_003, 0);
  const after = index.count('00100', KEY_INFINITY, 20_001, 1000);
  expect(after).toMatchObject({ count: 19_900, next: undefined });
  expect(after.left).toBeGreaterThan(300);
});

test('a compaction looks only at keys with a past, and at their neighbours', () => {
  const index = new KeyIndex();
  const name = (n: number): Key => String(n).padStart(5, '0');
  for (let n = 0; n < 20_000; n++) index.put(name(n), n + 2, 0);
  const compactAt = (revision: number): string[] => {
    const dropped: string[] = [];
    // At most 320 keys are looked at.
    const next = index.compact('', revision, 20, (main, sub) => dropped.push(`${main}.${sub}`));
    expect(next).toBeUndefined();
    index.check();
    return dropped;
  };
  expect(compactAt(20_001)).toEqual([]);
  index.put(name(7), 20_002, 0);
  index.visit(name(15_000), name(15_001), (entry) => {
    entry.tombstone(20_003, 0);
    return true;
  });
  expect(compactAt(20_002)).toEqual(['9.0']);
  expect(compactAt(20_003)).toEqual(['15002.0']);
  expect(compactAt(20_004), 'the tombstone was kept for a watch').toEqual(['20003.0']);
  expect(index.size).toBe(19_999);
});

test('numbers that need more than 32 bits come back whole', () => {
  const index = new KeyIndex();
  const [main, create, version] = [2 ** 53 - 1, 2 ** 52 + 5, 2 ** 40 + 3];
  index.append(KEY, main - 1, 2 ** 32 - 1, create, version);
  index.put(KEY, main, 7);
  expect(index.get(KEY, main - 1)).toEqual({ main: main - 1, sub: 2 ** 32 - 1, createRevision: create, version });
  expect(index.get(KEY, main)).toEqual({ main, sub: 7, createRevision: create, version: version + 1 });
});

test("the memory in V8's heap is measured", () => {
  const index = new KeyIndex();
  index.put('short', 2, 0);
  expect(index.heapBytes).toBe(0);
  for (let main = 3; main < 103; main++) index.put('long'.repeat(250) + main, main, 0);
  expect(index.heapBytes).toBeGreaterThan(100 * 750);
  expect(index.bytes).toBeGreaterThan(index.heapBytes);
});
