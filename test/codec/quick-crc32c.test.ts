import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { crc32c, SeededPrng } from '../../src/base/index.ts';
import { COMPILED_BYTES_MIN, COPY_BYTES_MAX, quickCrc32c } from '../../src/codec/quick-crc32c.ts';
import { runProgram } from '../support/run-program.ts';

const prng = new SeededPrng(1);
/** A view that does not begin where its memory does. */
const BYTES = Uint8Array.from({ length: 4 * COPY_BYTES_MAX }, () => prng.next()).subarray(3);

const around = (length: number): fc.Arbitrary<number> => fc.integer({ min: length - 17, max: length + 17 });

test('it is the CRC of crc32c, for every seed and part', () => {
  const length = fc.oneof(fc.nat(3 * COPY_BYTES_MAX), ...[COMPILED_BYTES_MIN, COPY_BYTES_MAX].map(around));
  fc.assert(
    fc.property(fc.nat(0xffff_ffff), fc.nat(40), length, (seed, from, bytes) => {
      const expected = crc32c(BYTES, seed, from, from + bytes);
      expect(quickCrc32c(BYTES, seed, from, from + bytes)).toBe(expected);
      expect(quickCrc32c(Buffer.from(BYTES.subarray(from, from + bytes)), seed)).toBe(expected);
    }),
    { seed: 32, numRuns: 300 },
  );
});

test('it works without WebAssembly', async () => {
  const program = `import { quickCrc32c } from './src/codec/quick-crc32c.ts';
    delete globalThis.WebAssembly;
    console.log(String(quickCrc32c(new Uint8Array(1000).fill(7))));`;
  const { stdout } = await runProgram(process.execPath, ['--import=tsx', '--input-type=module', '-e', program]);
  expect(Number(stdout)).toBe(crc32c(new Uint8Array(1000).fill(7)));
});
