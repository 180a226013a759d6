import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DeadlineHeap } from '../../src/lease/index.ts';

test('the first item is always the earliest', () => {
  const change = fc.record({ name: fc.nat(30), at: fc.option(fc.nat(50), { freq: 3, nil: undefined }) });
  fc.assert(
    fc.property(fc.array(change, { maxLength: 120 }), (changes) => {
      const heap = new DeadlineHeap();
      const twin = new Map<number, number>();
      for (const { name, at } of changes) {
        if (at === undefined) {
          heap.delete(name);
          twin.delete(name);
        } else {
          heap.set(name, at);
          twin.set(name, at);
        }
        expect(heap.size).toBe(twin.size);
        expect(heap.firstAt).toBe(Math.min(...twin.values()));
        if (twin.size > 0) expect(twin.get(heap.first)).toBe(heap.firstAt);
      }
    }),
    { seed: 41, numRuns: 500 },
  );
});
