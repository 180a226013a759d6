/** The interval tree against a list that is searched from end to end. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { KEY_INFINITY } from '../../src/base/index.ts';
import { type Interval, IntervalTree } from '../../src/watch/interval-tree.ts';

const SEED = 20261;

/** The twin: obviously right, slow. */
class IntervalList {
  entries: { interval: Interval; value: number }[] = [];

  insert(interval: Interval, value: number): number | undefined {
    const entry = this.entries.find((each) => same(each.interval, interval));
    if (entry === undefined) {
      this.entries.push({ interval, value });
      this.entries.sort((a, b) => order(a.interval, b.interval));
      return undefined;
    }
    const previous = entry.value;
    entry.value = value;
    return previous;
  }

  delete(interval: Interval): boolean {
    const { length } = this.entries;
    this.entries = this.entries.filter((each) => !same(each.interval, interval));
    return this.entries.length < length;
  }

  find(interval: Interval): number | undefined {
    return this.entries.find((each) => same(each.interval, interval))?.value;
  }

  holding(key: string): number[] {
    return this.entries.filter(({ interval }) => interval.begin <= key && key < interval.end).map(({ value }) => value);
  }
}

const same = (a: Interval, b: Interval): boolean => a.begin === b.begin && a.end === b.end;

function order(a: Interval, b: Interval): number {
  if (a.begin !== b.begin) return a.begin < b.begin ? -1 : 1;
  return a.end < b.end ? -1 : 1;
}

/** Few keys, so that intervals meet, touch and coincide. */
const key = fc.string({ unit: fc.constantFrom('\0', 'a', 'b', '\xff'), minLength: 0, maxLength: 3 });
const end = fc.oneof({ weight: 4, arbitrary: key }, { weight: 1, arbitrary: fc.constant(KEY_INFINITY) });
const interval = fc.record({ begin: key, end }).filter(({ begin, end }) => begin < end);

const step = fc.oneof(
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('insert' as const), interval, value: fc.nat() }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('delete' as const), interval }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('find' as const), interval }) },
);

/** The greatest height that an AVL tree with so many nodes can have (Knuth, vol. 3, 6.2.3, theorem A). */
const heightMax = (nodes: number): number => Math.floor(1.4404 * Math.log2(nodes + 2) - 0.3277);

test('agrees with a list of intervals, and stays balanced', () => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 100, size: 'max' }), (steps) => {
      const tree = new IntervalTree<number>();
      const list = new IntervalList();
      for (const each of steps) {
        const { interval } = each;
        if (each.kind === 'insert') expect(tree.insert(interval, each.value)).toBe(list.insert(interval, each.value));
        else if (each.kind === 'delete') expect(tree.delete(interval)).toBe(list.delete(interval));
        expect(tree.height()).toBeLessThanOrEqual(heightMax(list.entries.length));
        expect(tree.find(interval)).toBe(list.find(interval));
        const holding: number[] = [];
        tree.collectContaining(interval.begin, holding);
        expect(holding).toEqual(list.holding(interval.begin));
      }
    }),
    { numRuns: 60, seed: SEED },
  );
});

test('is as low as an AVL tree is, whatever the order of insertion and deletion', () => {
  const orders: ((i: number, n: number) => number)[] = [(i) => i, (i, n) => n - i, (i, n) => (i * 7919) % n];
  for (const position of orders) {
    const count = 4096;
    const tree = new IntervalTree<number>();
    const at = (i: number): Interval => {
      const begin = String(position(i, count)).padStart(5, '0');
      return { begin, end: `${begin}x` };
    };
    for (let i = 0; i < count; i++) tree.insert(at(i), i);
    expect(tree.height()).toBeLessThanOrEqual(heightMax(count));
    for (let i = 0; i < count; i += 2) tree.delete(at(i));
    expect(tree.height()).toBeLessThanOrEqual(heightMax(count / 2));
    for (let i = 1; i < count; i += 2) tree.delete(at(i));
    expect(tree.height()).toBe(0);
  }
});

test('an empty interval cannot be added', () => {
  const tree = new IntervalTree<number>();
  expect(() => tree.insert({ begin: 'b', end: 'b' }, 1)).toThrow('an interval of no keys');
  expect(() => tree.insert({ begin: 'b', end: 'a' }, 1)).toThrow('an interval of no keys');
});
