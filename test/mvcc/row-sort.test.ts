import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { compareBytes, present } from '../../src/base/index.ts';
import { RowSort, type SortSize, sortSize } from '../../src/mvcc/row-sort.ts';

interface Row {
  readonly rank: number;
  readonly value: Uint8Array;
}

/** The indexes of the rows in sorted order. */
function sorted(rows: readonly Row[], size: SortSize, sign: 1 | -1): number[] {
  const sort = new RowSort(size, sign, ({ main }) => present(rows[main], 'a row').value);
  const order: number[] = [];
  for (; ; sort.nextPass()) {
    for (const [main, { rank, value }] of rows.entries()) sort.offer({ main, sub: 0 }, rank, value);
    while (sort.sortOne());
    for (let index = 0; index < sort.length; index++) order.push(sort.at(index).main);
    if (!sort.hasMore) return order;
  }
}

test('it is a stable sort, however few rows and bytes of their values it can hold', () => {
  const row = fc.record({ rank: fc.nat(5), value: fc.uint8Array({ max: 1, maxLength: 5 }) });
  const size = fc.record({ capacity: fc.integer({ min: 1, max: 40 }), prefixBytes: fc.nat(6), bytes: fc.constant(0) });
  fc.assert(
    fc.property(fc.array(row, { maxLength: 40, size: 'max' }), size, fc.constantFrom(1, -1), (rows, given, sign) => {
      const compare = (a: Row, b: Row): number =>
        given.prefixBytes > 0 ? compareBytes(a.value, b.value) : a.rank - b.rank;
      const expected = [...rows.entries()].sort(([, a], [, b]) => sign * compare(a, b)).map(([index]) => index);
      expect(sorted(rows, given, sign)).toEqual(expected);
    }),
    { seed: 31, numRuns: 500 },
  );
});

test.each([false, true])('its memory is bounded for any number of rows (by value: %s)', (isByValue) => {
  for (const rows of [0, 1, 1000, 1e9]) {
    const { capacity, bytes } = sortSize(rows, isByValue, 1_000_000);
    expect(bytes).toBeLessThanOrEqual(1_000_000);
    expect(capacity).toBeGreaterThanOrEqual(Math.min(Math.max(rows, 1), 10_000));
  }
});
