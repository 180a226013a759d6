/** A client within a prefix sees its keys like one that has a store of its own. */

import { type Arbitrary, array, assert, constant, constantFrom, oneof, pre, property } from 'fast-check';
import { expect, test } from 'vitest';
import { bytesOf, inRange, keyOf, rangeOf } from '../../src/base/index.ts';
import type { Extent } from '../../src/client/index.ts';
import { Keyspace, WHOLE_STORE } from '../../src/client/kv/keyspace.ts';

/** Few different bytes, so that keys are near each other; those at both ends among them. */
const text = (minLength: number): Arbitrary<Uint8Array> =>
  array(constantFrom(0, 1, 0x61, 0xfe, 0xff), { minLength, maxLength: 3 }).map((bytes) => Uint8Array.from(bytes));

const extent: Arbitrary<Extent> = oneof(
  constant({}),
  constant({ prefix: true }),
  constant({ fromKey: true }),
  text(1).map((end) => ({ end })),
);

test('a range within a prefix has the same keys as in a separate store', () => {
  assert(
    property(text(1), text(0), extent, array(text(1)), (prefix, key, which, keys) => {
      pre(key.length > 0 || which.prefix === true || which.fromKey === true);
      const space = WHOLE_STORE.within(prefix);
      const found = (of: Keyspace, stored: readonly Uint8Array[]): string[] => {
        const { key: from, range_end: end } = of.range(key, which);
        const range = rangeOf(keyOf(from), keyOf(end));
        return stored.filter((one) => inRange(range, keyOf(one))).map((one) => keyOf(of.seen(one)));
      };
      // Keys outside of the prefix must not be seen.
      const beside = keys.filter((one) => !keyOf(one).startsWith(keyOf(prefix)));
      const within = keys.map((one) => bytesOf(keyOf(prefix) + keyOf(one)));
      expect(found(space, [...within, ...beside])).toEqual(found(WHOLE_STORE, keys));
    }),
    { numRuns: 2000 },
  );
});

test('an empty key stays empty within a prefix, and the server rejects it', () => {
  const space = new Keyspace(Buffer.from('team/'));
  expect(space.range('', {}).key).toHaveLength(0);
  expect(space.range('', { end: 'x' }).key).toHaveLength(0);
});
