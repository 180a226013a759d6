import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { KEY_INFINITY, type Key } from '../../src/base/index.ts';
import { LeasedKeys } from '../../src/lease/leased-keys.ts';

/** Neighbours, the extremes, and ids whose bytes end with 0xff or are all 0xff. */
const IDS = [1n, 2n, 255n, 256n, -1n, 2n ** 63n - 1n, -(2n ** 63n)];
/** With the id before them, the long keys end on both sides of what a page has space for. */
const NAMES: readonly ((n: number) => Key)[] = [
  (n) => `key-${n}`,
  (n) => String.fromCharCode(n % 256, n >> 8),
  (n) => '\xff'.repeat(n % 20),
  (n) => 'y'.repeat(240 + (n % 20)) + (n % 7),
];

const step = fc.record({
  id: fc.constantFrom(undefined, ...IDS),
  name: fc.constantFrom(...NAMES),
  start: fc.nat(2999),
  count: fc.nat(1500),
  stride: fc.constantFrom(1, 7, 2999),
});
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

/** Attaches or detaches a run of keys, and does the same to a plain map. */
function change(keys: LeasedKeys, twin: Map<Key, bigint>, { id, name, start, count, stride }: Step): void {
  for (let i = 0; i < count; i++) {
    const key = name((start + i * stride) % 3000);
    if (id === undefined) {
      keys.detach(key);
      twin.delete(key);
    } else {
      keys.attach(key, id);
      twin.set(key, id);
    }
  }
}

const keysOf = (twin: ReadonlyMap<Key, bigint>, id: bigint): Key[] =>
  [...twin.keys()].filter((key) => twin.get(key) === id).sort();

test('the keys of each lease agree with a plain map', () => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 12, size: 'max' }), (steps) => {
      const keys = new LeasedKeys();
      const twin = new Map<Key, bigint>();
      for (const one of steps) change(keys, twin, one);
      expect([...keys.entries()]).toEqual([...twin].sort(([a], [b]) => (a < b ? -1 : 1)));
      for (const id of IDS) {
        const wanted = keysOf(twin, id);
        const view = keys.keysOf(id);
        expect([view.size, view.all(), [...view.runs()].flat()]).toEqual([wanted.length, wanted, wanted]);
        for (const from of ['', 'key-2', 'y'.repeat(250), '\xff'.repeat(19), KEY_INFINITY]) {
          expect(view.firstFrom(from)).toBe(wanted.find((key) => key >= from));
        }
      }
    }),
    { seed: 13, numRuns: 30 },
  );
});

test('runs have the keys of the moment when they began, whatever changes between them', () => {
  fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 8 }), (steps) => {
      const keys = new LeasedKeys();
      const twin = new Map<Key, bigint>();
      for (const name of NAMES) change(keys, twin, { id: 1n, name, start: 0, count: 1500, stride: 1 });
      const wanted = keysOf(twin, 1n);
      const read: Key[] = [];
      const left = [...steps];
      for (const run of keys.runs(1n)) {
        read.push(...run);
        for (const one of left.splice(0, 2)) change(keys, twin, one);
      }
      expect(read.sort()).toEqual(wanted);
    }),
    { seed: 14, numRuns: 30 },
  );
});

test("keys take little memory, none of it in V8's heap, and give it back", () => {
  const keys = new LeasedKeys();
  const empty = keys.bytes;
  const names = Array.from({ length: 100_000 }, (_, n) => `/registry/events/default/pod-${n}`);
  for (const [n, name] of names.entries()) keys.attach(name, BigInt(1 + Math.floor(n / 1000)));
  expect(keys.bytes / names.length).toBeLessThan(80);
  expect(keys.heapBytes).toBe(0);
  for (const name of names) keys.detach(name);
  expect(keys.bytes).toBe(empty);
});
