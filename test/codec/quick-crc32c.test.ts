import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { crc32c, SeededPrng } from '../../src/base/index.ts';
import { NATIVE_BYTES_MIN, quickCrc32c } from '../../src/codec/quick-crc32c.ts';
import { runProgram } from '../support/run-program.ts';

const prng = new SeededPrng(1);
/** A view that does not begin where its memory does. */
const BYTES = Uint8Array.from({ length: 65_536 }, () => prng.next()).subarray(3);

const around = (length: number): fc.Arbitrary<number> => fc.integer({ min: length - 17, max: length + 17 });

test('it is the CRC of crc32c, for every seed and part', () => {
  const length = fc.oneof(fc.nat(50_000), around(NATIVE_BYTES_MIN));
  fc.assert(
    fc.property(fc.nat(0xffff_ffff), fc.nat(40), length, (seed, from, bytes) => {
      const expected = crc32c(BYTES, seed, from, from + bytes);
      expect(quickCrc32c(BYTES, seed, from, from + bytes)).toBe(expected);
      expect(quickCrc32c(Buffer.from(BYTES.subarray(from, from + bytes)), seed)).toBe(expected);
    }),
    { seed: 32, numRuns: 300 },
  );
});

test('without the native addon it warns, and gives the same result', async () => {
  const program = `import { quickCrc32c } from './src/codec/quick-crc32c.ts';
    console.log(String(quickCrc32c(new Uint8Array(1000).fill(7))));`;
  const flags = ['--no-addons', '--import=tsx', '--input-type=module'];
  const { stdout, stderr } = await runProgram(process.execPath, [...flags, '-e', program]);
  expect(Number(stdout)).toBe(crc32c(new Uint8Array(1000).fill(7)));
  expect(stderr).toContain('@node-rs/crc32 cannot be loaded');
});
