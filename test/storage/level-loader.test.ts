/** LevelDB reads a database that was made of rows without it, and goes on with it. */

import { mkdir, writeFile } from 'node:fs/promises';
import { pathToFileURL } from 'node:url';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Bytes, below, bytesOf, crc32c, type Prng, SeededPrng } from '../../src/base/index.ts';
import { compiled, compiledMemory, FREE_FROM, SLACK_BYTES } from '../../src/storage/compiled.ts';
import { LevelDatabase, LevelDatabases, type OrderedTable } from '../../src/storage/index.ts';
import { LevelFileThreads } from '../../src/storage/level-file-threads.ts';
import { decompressSnappy, snappyBytesMax } from '../../src/storage/snappy.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';

const SEED = Number(process.env['LOADER_SEED'] ?? 20_261_224);

/** Bytes that repeat more or less. */
function bytesFrom(random: Prng, length: number): Bytes {
  const kinds = 1 + below(random, 256);
  const some = Buffer.from(Array.from({ length: 500 }, () => below(random, kinds)));
  return new Uint8Array(Buffer.alloc(length, some));
}

async function contentOf(table: OrderedTable): Promise<readonly string[]> {
  const rows: string[] = [];
  for await (const some of table.scan('', '\u007f')) rows.push(...some.map(([key, value]) => rowText(key, value)));
  return rows;
}

const rowText = (key: string, value: Bytes): string => `${key} ${value.length} ${crc32c(value)}`;

test(`LevelDB has the rows, and merges them with others (seed ${SEED})`, async () => {
  const random = new SeededPrng(SEED);
  const directory = await makeTemporaryDirectory();
  const path = `${directory}/db`;
  await mkdir(path);
  const keys = new Set(
    Array.from({ length: 10_000 }, () => below(random, 1_000_000).toString(2 + 14 * below(random, 2))),
  );
  const loaded = [...keys].toSorted();
  const expected: string[] = [];
  await new LevelDatabases().load(path, async (rows) => {
    for (const [i, key] of loaded.entries()) {
      const value = bytesFrom(random, i % 5000 === 1 ? 9_000_000 : below(random, 2000));
      rows.row(bytesOf(key), value);
      expected.push(rowText(key, value));
      await rows.room();
    }
  });
  const table = await LevelDatabase.open(path);
  expect(await contentOf(table)).toEqual(expected);
  expect(loaded.every((key) => table.get(key) !== undefined)).toBe(true);

  const batch = table.batch();
  for (const key of loaded.filter((_, i) => i % 3 === 0)) batch.delete(key);
  await batch.write();
  await table.compact('', '\u007e');
  expect(await contentOf(table)).toEqual(expected.filter((_, i) => i % 3 !== 0));
  await table.close();
  await removeDirectory(directory);
});

test('after a thread has ended, no file is waited for', async () => {
  const directory = await makeTemporaryDirectory();
  const program = `${directory}/program.mjs`;
  await writeFile(program, "throw new Error('no memory');");
  const threads = new LevelFileThreads(pathToFileURL(program));
  for (let i = 0; i < 4; i++) {
    const content = { bytes: new Uint8Array(1), lengths: Uint32Array.of(1, 0) };
    await expect(threads.write({ path: `${directory}/${i}`, content })).rejects.toThrow('no memory');
  }
  await threads.close();
  await removeDirectory(directory);
});

test('what Snappy has compressed is the same afterwards, and not much longer at worst', () => {
  fc.assert(
    fc.property(fc.nat(), fc.oneof(fc.nat(300), fc.nat(200_000)), (seed, length) => {
      const bytes = bytesFrom(new SeededPrng(seed), length);
      const to = FREE_FROM + length + SLACK_BYTES;
      const memory = compiledMemory(length + SLACK_BYTES + snappyBytesMax(length) + SLACK_BYTES);
      memory.set(bytes, FREE_FROM);
      const packed = Uint8Array.from(memory.subarray(to, compiled().compress(FREE_FROM, FREE_FROM + length, to)));
      expect(packed.length).toBeLessThanOrEqual(snappyBytesMax(length));
      expect(crc32c(decompressSnappy(packed, 0, packed.length) ?? expect.unreachable())).toBe(crc32c(bytes));
    }),
    { seed: SEED, numRuns: 100 },
  );
});
