import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { CHUNK_BYTES_MAX, joined, ListWriter, ProtoWriter, returnChunks, takeChunk } from '../../src/codec/index.ts';

function fieldOf(value: Uint8Array): Uint8Array {
  const writer = new ProtoWriter();
  writer.bytesField(2, value);
  return joined(writer.finish());
}

/** Overwrites whatever is in the pool, as other responses would. */
function reusePool(): void {
  returnChunks(Array.from({ length: 16 }, () => takeChunk().fill(0xee)));
}

test('the parts make the message, although their chunks are reused at once', () => {
  const size = fc.oneof(fc.nat(200), fc.nat(2 * CHUNK_BYTES_MAX));
  const lists = fc.array(fc.array(size, { maxLength: 4 }), { maxLength: 4 });
  fc.assert(
    fc.property(lists, fc.integer({ min: 1, max: 200_000 }), (sizes, partBytes) => {
      const out = new ListWriter();
      const frames = sizes.map((_, index) => Buffer.from(`frame ${index}`));
      const values = sizes.map((list) => list.map((bytes) => Buffer.alloc(bytes, bytes % 200)));
      for (const list of values) {
        out.gap();
        for (const value of list) out.add(2, value);
      }
      out.end();
      const sent: Buffer[] = [];
      while (out.hasParts) {
        const part = out.take(frames, partBytes);
        sent.push(Buffer.concat(part));
        returnChunks(part.chunks ?? []);
        reusePool();
      }
      const expected = values.flatMap((list, index) => [frames[index] as Buffer, ...list.map(fieldOf)]);
      expect(Buffer.concat(sent).equals(Buffer.concat(expected))).toBe(true);
    }),
    { seed: 23, numRuns: 100 },
  );
});

test('discarding the rest leaves a part that was taken as it is', () => {
  const out = new ListWriter();
  const value = Buffer.alloc(40_000, 1);
  out.add(2, value);
  out.gap();
  out.add(2, value);
  out.end();
  const part = out.take([Buffer.of()], 1);
  out.discard();
  reusePool();
  expect(Buffer.concat(part).equals(fieldOf(value))).toBe(true);
});
