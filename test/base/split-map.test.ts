import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { hashOfKey, SplitMap } from '../../src/base/index.ts';

test('it agrees with a Map', () => {
  const step = fc.record({ key: fc.string({ maxLength: 2 }), value: fc.option(fc.nat(), { nil: undefined }) });
  fc.assert(
    fc.property(fc.array(step, { size: 'large' }), fc.constantFrom(0, 8180, 9000), (steps, earlier) => {
      const map = new SplitMap<string, number>(hashOfKey);
      const twin = new Map<string, number>();
      for (let i = 0; i < earlier; i++) {
        map.set(`${i}`, i);
        twin.set(`${i}`, i);
      }
      for (const { key, value } of steps) {
        if (value === undefined) expect(map.delete(key)).toBe(twin.delete(key));
        else {
          map.set(key, value);
          twin.set(key, value);
        }
        expect(map.get(key)).toBe(twin.get(key));
        expect(map.size).toBe(twin.size);
      }
      for (const [key, value] of twin) expect(map.get(key)).toBe(value);
      expect([...map.values()].map(String).sort()).toEqual([...twin.values()].map(String).sort());
    }),
    { seed: 3, numRuns: 60 },
  );
});

test.each([
  ['keys that differ at their end', (n: number) => hashOfKey(`/registry/events/default/pod-${n}`)],
  ['keys that differ amid', (n: number) => hashOfKey(`/services/${n}/endpoints/leader/lock`)],
])('%s are spread over many maps', (_, hashOf) => {
  const counts = new Map<number, number>();
  for (let n = 0; n < 10_000; n++) {
    const part = hashOf(n) & 1023;
    counts.set(part, (counts.get(part) ?? 0) + 1);
  }
  expect(Math.max(...counts.values())).toBeLessThan(100);
});
