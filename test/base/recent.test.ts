import { expect, test } from 'vitest';
import { Recent } from '../../src/base/index.ts';

function found(recent: Recent<string, number>, keys: string): (number | undefined)[] {
  return Array.from(keys, (key) => recent.get(key));
}

test('finds what was set, also right after a lookup that missed it', () => {
  const recent = new Recent<string, number>(10, 100);
  recent.set('a', 1, 1);
  expect(recent.get('b')).toBeUndefined();
  recent.set('b', 2, 1);
  expect(found(recent, 'bab')).toEqual([2, 1, 2]);
});

test.for([
  ['entries', 2, 100],
  ['bytes', 100, 25],
] as const)('forgets all older entries at its limit of %s', ([, entriesMax, bytesMax]) => {
  const recent = new Recent<string, number>(entriesMax, bytesMax);
  for (const [value, key] of Array.from('abcd').entries()) recent.set(key, value, 10);
  expect(found(recent, 'abcd')).toEqual([undefined, undefined, 2, 3]);
});
