import { expect, test } from 'vitest';
import { type MemoryFlags, memoryLimitsOf } from '../../src/server/memory-limits.ts';

const MIB = 1024 * 1024;
const DEFAULTS: MemoryFlags = { memoryQuotaBytes: 0, responseQuotaBytes: 0, cacheBytes: 0, requestBytesMax: 1.5 * MIB };

/** Data, responses, connections and cache, in MiB. */
function limitsOf(machineMib: number, flags: Partial<MemoryFlags> = {}): number[] {
  const limits = memoryLimitsOf({ ...DEFAULTS, ...flags }, machineMib * MIB, 1000);
  expect(limits.heapBytesMax).toBe(500);
  return [limits.bytesMax, limits.responseBytesMax, limits.connectionBytesMax, limits.cacheBytes].map(
    (bytes) => bytes / MIB,
  );
}

test.each([
  [256, [32, 32, 32, 8]],
  [512, [64, 64, 32, 16]],
  [2048, [656, 256, 128, 32]],
  [8192, [3152, 1024, 512, 32]],
])('%i MiB of memory are divided as docs/sizing.md says', (machineMib, expected) => {
  expect(limitsOf(machineMib)).toEqual(expected);
});

test('what a flag adds to a cache or to responses is taken from the data', () => {
  expect(limitsOf(2048, { cacheBytes: 164 * MIB, responseQuotaBytes: 356 * MIB })).toEqual([540, 356, 128, 164]);
});

test('the quota of the data can be set and turned off', () => {
  expect([5 * MIB, -1].map((memoryQuotaBytes) => limitsOf(2048, { memoryQuotaBytes })[0])).toEqual([5, 0]);
});

test('the largest value fits into a response', () => {
  expect(limitsOf(256, { requestBytesMax: 60 * MIB }).slice(1, 3)).toEqual([120, 120]);
});

test('by default the limits depend on this machine', () => {
  const { bytesMax, heapBytesMax } = memoryLimitsOf(DEFAULTS);
  expect(bytesMax).toBeGreaterThan(0);
  expect(heapBytesMax).toBeGreaterThan(100 * MIB);
});
