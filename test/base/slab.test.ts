import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SLAB_BYTES, SLAB_SHARE_BYTES_MAX, Slab } from '../../src/base/index.ts';

const size = fc.oneof(
  fc.nat(300),
  fc.integer({ min: SLAB_SHARE_BYTES_MAX - 2, max: SLAB_SHARE_BYTES_MAX + 2 }),
  fc.nat(3 * SLAB_BYTES),
);

test('each chunk is zeroed and belongs to one caller', () => {
  fc.assert(
    fc.property(fc.array(size, { minLength: 1, maxLength: 80 }), (sizes) => {
      const slab = new Slab();
      const chunks = sizes.map((bytes, i) => {
        const chunk = slab.cut(bytes);
        expect(chunk.length).toBe(bytes);
        expect(chunk.every((byte) => byte === 0)).toBe(true);
        return chunk.fill(1 + (i % 255));
      });
      chunks.forEach((chunk, i) => expect(chunk.every((byte) => byte === 1 + (i % 255))).toBe(true));
    }),
    { seed: 3, numRuns: 200 },
  );
});

test('a small chunk keeps one slab in memory, a large one only itself', () => {
  const slab = new Slab();
  const [first, second] = [slab.cut(10), slab.cut(SLAB_SHARE_BYTES_MAX)];
  expect(second.buffer).toBe(first.buffer);
  expect(first.buffer.byteLength).toBe(SLAB_BYTES);
  expect(slab.cut(SLAB_SHARE_BYTES_MAX + 1).buffer.byteLength).toBe(SLAB_SHARE_BYTES_MAX + 1);
  expect(slab.cut(1).buffer).toBe(first.buffer);
});
