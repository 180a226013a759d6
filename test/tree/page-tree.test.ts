import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { below, KEY_INFINITY, type Key, SeededPrng } from '../../src/base/index.ts';
import { HAS_PAST, IS_ALIVE, PageTree } from '../../src/tree/index.ts';

const NUMBERS = 3;

/** Keys with an odd value are alive. All have a past, so a sweep visits them. */
const isAlive = (words: Uint32Array, at: number): boolean => (words[at] as number) % 2 === 1;
const traitsOf = (words: Uint32Array, at: number): number => (isAlive(words, at) ? IS_ALIVE : 0) + HAS_PAST;

/** Gives the key numbers that can be recognised. */
function set(tree: PageTree, key: Key, value: number, revision = 1): boolean {
  const isNew = tree.add(key);
  const before = isNew ? 0 : traitsOf(tree.words, tree.at);
  if (isNew && tree.words[tree.at + NUMBERS - 1] !== 0) throw new Error('the numbers of a new key are 0');
  tree.words[tree.at] = value;
  tree.words[tree.at + NUMBERS - 1] = ~value;
  tree.changed(before, traitsOf(tree.words, tree.at), revision);
  return isNew;
}

function get(tree: PageTree, key: Key): number | undefined {
  return tree.find(key) ? tree.words[tree.at] : undefined;
}

/** Whether the key was there. It is removed in one of the two ways. */
function remove(tree: PageTree, key: Key): boolean {
  const { size } = tree;
  if (size % 3 === 0) tree.sweep(key, (cursor) => (cursor.key === key ? 'remove' : 'stop'));
  else if (tree.find(key)) tree.removeFound();
  return tree.size < size;
}

function entriesOf(tree: PageTree, from: Key, end: Key, max = Number.POSITIVE_INFINITY): [Key, number][] {
  const entries: [Key, number][] = [];
  tree.visit(from, end, ({ key, words, at }) => {
    if (entries.length === max) return false;
    const value = words[at] as number;
    if (words[at + NUMBERS - 1] !== ~value >>> 0) throw new Error(`the numbers of ${key} are not its own`);
    entries.push([key, value]);
    return true;
  });
  return entries;
}

/**
 * Counts the keys that are alive, looking at `max` at a time. All changes are at revision 1, so at revision 0 it looks
 * at each key, and at 1 it adds up what the pages know.
 */
function countAlive(tree: PageTree, from: Key, end: Key, max: number, revision: number): number {
  let sum = 0;
  for (let next: Key | undefined = from; next !== undefined; ) {
    const counted = tree.count(next, end, revision, max, isAlive);
    if (counted.next !== undefined && counted.next <= next)
      throw new Error(`from ${next} it continues at ${counted.next}`);
    sum += counted.count;
    next = counted.next;
  }
  return sum;
}

/** The twin: a plain map, sorted on demand. */
function sortedEntries(map: ReadonlyMap<Key, number>, from: Key, end: Key): [Key, number][] {
  return [...map].filter(([key]) => key >= from && key < end).sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Keys that begin alike, or do not; that end where others continue; that are longer than a page has space for. */
const NAMES: readonly ((n: number) => Key)[] = [
  (n) => String(n).padStart(4, '0'),
  (n) => `/registry/pods/namespace-${n % 7}/pod-${n}`,
  (n) => '\0'.repeat(n % 300),
  (n) => String.fromCharCode(n % 256, (n * 7) % 256) + 'x'.repeat(n % 9),
  (n) => 'long/'.repeat(50 + (n % 3)) + n,
  (n) => 'y'.repeat(240 + (n % 40)),
];
const number = fc.integer({ min: 0, max: 9999 });
const names = fc.nat(NAMES.length - 1);
// Long enough to have several leaves, and inner pages that split and join: the runs of sets and deletes are long.
const step = fc.oneof(
  fc.record({ kind: fc.constant('set'), names, number, count: fc.nat(3000), stride: fc.constantFrom(1, 7, 9999) }),
  fc.record({ kind: fc.constant('delete'), names, number, count: fc.nat(3000), stride: fc.constantFrom(1, 3, 9999) }),
  fc.record({ kind: fc.constant('visit'), names, number, count: fc.nat(200), stride: fc.nat(9999) }),
);

test('the tree agrees with a sorted map', () => {
  let sizeMax = 0;
  fc.assert(
    fc.property(fc.array(step, { maxLength: 16, size: 'max' }), (steps) => {
      const tree = new PageTree(NUMBERS, traitsOf);
      const twin = new Map<Key, number>();
      for (const { kind, names: which, number: start, count, stride } of steps) {
        const name = NAMES[which] as (n: number) => Key;
        if (kind === 'visit') {
          const end = name(stride);
          expect(entriesOf(tree, name(start), end, count)).toEqual(
            sortedEntries(twin, name(start), end).slice(0, count),
          );
          const alive = sortedEntries(twin, name(start), end).filter(([, value]) => value % 2 === 1);
          for (const revision of [0, 1]) {
            expect(countAlive(tree, name(start), end, count + 1, revision)).toBe(alive.length);
          }
          continue;
        }
        for (let i = 0; i < count; i++) {
          const key = name((start + i * stride) % 10_000);
          const result = kind === 'set' ? set(tree, key, i) : remove(tree, key);
          if (result !== (kind === 'set' ? !twin.has(key) : twin.delete(key))) throw new Error(`${kind} ${key}`);
          if (kind === 'set') twin.set(key, i);
        }
        expect(tree.size).toBe(twin.size);
        sizeMax = Math.max(sizeMax, tree.size);
      }
      tree.check();
      for (let n = 0; n < 10_000; n += 13) {
        for (const name of NAMES) if (get(tree, name(n)) !== twin.get(name(n))) throw new Error(`get ${name(n)}`);
      }
      expect(entriesOf(tree, '', KEY_INFINITY)).toEqual(sortedEntries(twin, '', KEY_INFINITY));
      const alive = [...twin.values()].filter((value) => value % 2 === 1);
      for (const revision of [0, 1]) {
        expect(countAlive(tree, '', KEY_INFINITY, 1000, revision)).toBe(alive.length);
      }
    }),
    { seed: 64, numRuns: 30 },
  );
  expect(sizeMax).toBeGreaterThan(64 * 64);
});

test.each(['ascending', 'descending', 'random'])('three levels, filled and emptied in %s order', (order) => {
  const prng = new SeededPrng(3);
  const keys = Array.from({ length: 40_000 }, (_, i) => `${String(i).padStart(5, '0')}/${'.'.repeat(i % 40)}`);
  if (order === 'descending') keys.reverse();
  if (order === 'random') keys.sort(() => below(prng, 3) - 1);
  const tree = new PageTree(NUMBERS, traitsOf);
  keys.forEach((key, i) => set(tree, key, i));
  tree.check();
  expect(tree.size).toBe(keys.length);
  const filled = tree.bytes;
  keys.forEach((key, i) => {
    if (!remove(tree, key)) throw new Error(`${key} is missing`);
    if (i % 10_000 === 0) tree.check();
  });
  tree.check();
  expect(tree.size).toBe(0);
  expect(entriesOf(tree, '', KEY_INFINITY)).toEqual([]);
  expect(tree.bytes, 'pages are free again').toBeLessThan(filled / 50);
  keys.forEach((key, i) => set(tree, key, i));
  tree.check();
});

test('many keys are removed in one pass', () => {
  for (const stride of [1, 2, 50, 1000]) {
    const tree = new PageTree(NUMBERS, traitsOf);
    const keys = Array.from(
      { length: 10_000 },
      (_, i) => `${'p'.repeat(i % 5)}${String(i).padStart(5, '0')}`,
    ).toSorted();
    keys.forEach((key, i) => set(tree, key, i));
    const seen: Key[] = [];
    tree.sweep('p', ({ key, words, at }) => {
      if (key >= 'ppp') return 'stop';
      seen.push(key);
      return (words[at] as number) % stride === 0 ? 'keep' : 'remove';
    });
    expect(seen).toEqual(keys.filter((key) => key >= 'p' && key < 'ppp'));
    tree.check();
    const left = keys.filter((key, i) => key < 'p' || key >= 'ppp' || i % stride === 0);
    expect(entriesOf(tree, '', KEY_INFINITY).map(([key]) => key)).toEqual(left);
  }
});

test('keys are ordered by bytes, and a visit can continue after a key', () => {
  const tree = new PageTree(NUMBERS, traitsOf);
  ['b', 'a', '\xff', 'a\0', 'ab', '\0', 'a\xff', ''].forEach((key, i) => set(tree, key, i));
  const keysOf = (from: Key, end: Key, max?: number): Key[] => entriesOf(tree, from, end, max).map(([key]) => key);
  expect(keysOf('', KEY_INFINITY)).toEqual(['', '\0', 'a', 'a\0', 'ab', 'a\xff', 'b', '\xff']);
  expect(keysOf('a\0', KEY_INFINITY, 2)).toEqual(['a\0', 'ab']);
  expect(keysOf('ab\0', 'b')).toEqual(['a\xff']);
  expect(keysOf('b', 'a')).toEqual([]);
});

test('a key is added at the end after the last leaf was emptied', () => {
  const tree = new PageTree(NUMBERS, traitsOf);
  const keys = Array.from({ length: 1000 }, (_, n) => `key-${1000 + n}`);
  for (const key of keys) set(tree, key, 1);
  for (const key of keys.slice(500).toReversed()) if (tree.find(key)) tree.removeFound();
  set(tree, 'key-1999z', 3);
  tree.check();
  expect(entriesOf(tree, 'key-1499', KEY_INFINITY)).toEqual([
    ['key-1499', 1],
    ['key-1999z', 3],
  ]);
});
