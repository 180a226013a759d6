/** The set of ranges, against a twin that checks every key. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { inRange, KEY_INFINITY, type KeyRange, type KeysInOrder, RangeSet } from '../../src/base/index.ts';
import { keysInOrder } from '../support/lease-book.ts';

/** Every key of at most two of these characters; ranges begin and end at keys, so keys between them add nothing. */
const LETTERS = ['\0', 'a', 'b', '\xff'];
const KEYS = LETTERS.flatMap((first) => [first, ...LETTERS.map((second) => first + second)]);
/** All there is between the ends of ranges: the keys, and what comes right after each. */
const UNIVERSE = [...KEYS, ...KEYS.map((key) => `${key}\0`), ...KEYS.map((key) => `${key}\0\0`)];

const key = fc.constantFrom(...KEYS);
const range: fc.Arbitrary<KeyRange> = fc.record({
  key,
  end: fc.option(fc.oneof(key, fc.constant(KEY_INFINITY)), { nil: undefined }),
});

test('a range is in the set if each of its keys is in one of the ranges', () => {
  fc.assert(
    fc.property(fc.array(range, { maxLength: 6 }), range, (granted, wanted) => {
      const isKeyGranted = (one: string): boolean => granted.some((grant) => inRange(grant, one));
      const keys = UNIVERSE.filter((one) => inRange(wanted, one));
      const expected = keys.length === 0 ? isKeyGranted(wanted.key) : keys.every(isKeyGranted);
      expect(new RangeSet(granted).contains(wanted)).toBe(expected);
    }),
    { seed: 41, numRuns: 3000 },
  );
});

test('adjacent ranges are joined, others are not', () => {
  const touching = new RangeSet([
    { key: 'c', end: 'f' },
    { key: 'a', end: 'c' },
  ]);
  expect(touching.contains({ key: 'b', end: 'e' })).toBe(true);
  const apart = new RangeSet([
    { key: 'a', end: 'c' },
    { key: 'c\0', end: 'f' },
  ]);
  expect(apart.contains({ key: 'b', end: 'e' })).toBe(false);
  expect(
    new RangeSet([
      { key: 'c', end: undefined },
      { key: 'a', end: 'c' },
      { key: 'c\0', end: 'f' },
    ]).contains({ key: 'b', end: 'e' }),
  ).toBe(true);
});

test('only an unbounded range contains an unbounded range', () => {
  const open = new RangeSet([{ key: 'k', end: KEY_INFINITY }]);
  expect(open.contains({ key: 'l', end: KEY_INFINITY })).toBe(true);
  expect(open.contains({ key: 'a', end: KEY_INFINITY })).toBe(false);
  expect(new RangeSet([{ key: 'k', end: '\xff\xff\xff' }]).contains({ key: 'l', end: KEY_INFINITY })).toBe(false);
});

test('a list of keys is in the set if each key is; one range is looked up once', () => {
  fc.assert(
    fc.property(fc.array(range, { maxLength: 6 }), fc.array(fc.constantFrom(...UNIVERSE)), (granted, wanted) => {
      const set = new RangeSet(granted);
      const expected = wanted.every((one) => set.contains({ key: one, end: undefined }));
      expect(set.containsAll(keysInOrder(wanted))).toBe(expected);
    }),
    { seed: 42, numRuns: 3000 },
  );
  let looks = 0;
  const many = keysInOrder(Array.from({ length: 10_000 }, (_, i) => `${i % 2 === 0 ? 'a' : 'k'}${i}`));
  const counted: KeysInOrder = {
    size: many.size,
    all: () => many.all(),
    runs: () => many.runs(),
    firstFrom: (from) => {
      looks++;
      return many.firstFrom(from);
    },
  };
  const set = new RangeSet([
    { key: 'a', end: 'b' },
    { key: 'k', end: 'l' },
  ]);
  expect([set.containsAll(counted), looks]).toEqual([true, 3]);
});

test('ranges can be added in any order, one by one or as a set', () => {
  const key = fc.constantFrom(...KEYS);
  const ranges = fc.array(fc.record({ key, end: fc.option(key, { nil: undefined }) }), { maxLength: 8 });
  fc.assert(
    fc.property(ranges, ranges, (first, second) => {
      const set = new RangeSet();
      for (const one of first) set.add(one);
      set.addAll(new RangeSet(second));
      const expected = UNIVERSE.filter((one) => [...first, ...second].some((each) => inRange(each, one)));
      expect(UNIVERSE.filter((one) => set.has(one))).toEqual(expected);
    }),
    { seed: 41, numRuns: 1000 },
  );
});
