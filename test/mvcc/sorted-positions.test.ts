import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { below, SeededPrng } from '../../src/base/index.ts';
import { PositionList, SortedPositions } from '../../src/mvcc/sorted-positions.ts';

type Position = readonly [main: number, sub: number];

function sorted(positions: readonly Position[]): Position[] {
  const list = new PositionList();
  for (const [main, sub] of positions) list.add(main, sub);
  const sort = new SortedPositions(list.batches());
  const out: Position[] = [];
  while (sort.next()) out.push([sort.main, sort.sub]);
  return out;
}

const inOrder = (positions: readonly Position[]): Position[] => positions.toSorted(([a, b], [c, d]) => a - c || b - d);

test('positions come out in order', () => {
  const number = fc.oneof(fc.nat(5), fc.nat(), fc.constantFrom(2 ** 32, 2 ** 40, 2 ** 53 - 1));
  const position = fc.tuple(number, fc.oneof(fc.nat(3), fc.constantFrom(2 ** 32 - 1)));
  fc.assert(
    fc.property(fc.array(position), (positions) => {
      expect(sorted(positions)).toEqual(inOrder(positions));
    }),
    { seed: 5, numRuns: 300 },
  );
});

test.each([4096, 4097, 50_000])('%i of them, in several runs', (count) => {
  const prng = new SeededPrng(count);
  const positions = Array.from({ length: count }, (): Position => [below(prng, 1000) + 2 ** 33, below(prng, 50)]);
  expect(sorted(positions)).toEqual(inOrder(positions));
});
