import { expect, test } from 'vitest';
import { memoryLimitsOf } from '../../src/server/memory-limits.ts';

const MIB = 1024 * 1024;

test.each([
  // --quota-memory-bytes, memory, limit
  [0, 2048 * MIB, 896 * MIB],
  [0, 512 * MIB, 128 * MIB],
  [0, 256 * MIB, 32 * MIB],
  [5, 2048 * MIB, 5],
  [-1, 2048 * MIB, 0],
])('--quota-memory-bytes=%i with %i bytes of memory comes to %i', (quotaBytes, machineBytes, bytesMax) => {
  expect(memoryLimitsOf(quotaBytes, machineBytes, 1000)).toEqual({ bytesMax, heapBytesMax: 500 });
});

test('by default the limits depend on this machine', () => {
  const { bytesMax, heapBytesMax } = memoryLimitsOf(0);
  expect(bytesMax).toBeGreaterThan(0);
  expect(heapBytesMax).toBeGreaterThan(100 * MIB);
});
