import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { below, SeededPrng } from '../../src/base/index.ts';
import { SortedPositions } from '../../src/mvcc/sorted-places.ts';

type Place = readonly [main: number, sub: number];

function sorted(places: readonly Place[]): Place[] {
  const sort = new SortedPositions();
  for (const [main, sub] of places) sort.add(main, sub);
  const out: Place[] = [];
  while (sort.next()) out.push([sort.main, sort.sub]);
  return out;
}

const inOrder = (places: readonly Place[]): Place[] => places.toSorted(([a, b], [c, d]) => a - c || b - d);

test('places come out in order', () => {
  const number = fc.oneof(fc.nat(5), fc.nat(), fc.constantFrom(2 ** 32, 2 ** 40, 2 ** 53 - 1));
  const place = fc.tuple(number, fc.oneof(fc.nat(3), fc.constantFrom(2 ** 32 - 1)));
  fc.assert(
    fc.property(fc.array(place), (places) => {
      expect(sorted(places)).toEqual(inOrder(places));
    }),
    { seed: 5, numRuns: 300 },
  );
});

test.each([4096, 4097, 50_000])('%i of them, in several runs', (count) => {
  const prng = new SeededPrng(count);
  const places = Array.from({ length: count }, (): Place => [below(prng, 1000) + 2 ** 33, below(prng, 50)]);
  expect(sorted(places)).toEqual(inOrder(places));
});
