/** Alone in its process, because it measures the memory of the process. */

import { expect, onTestFinished, test } from 'vitest';
import { free } from '../../src/storage/backend/ordered-table.ts';
import { LevelDatabase, recordKey } from '../../src/storage/index.ts';
import { memoryBytes } from '../bench/process-usage.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';

const MIB = 1024 * 1024;
const TABLE_MIB = 256;
const ROWS_PER_MIB = 64;

/** Node 20 cannot free a value at once. */
const hasTransfer = (): boolean => 'transfer' in ArrayBuffer.prototype;

test.skipIf(!hasTransfer())('a scan keeps no copy of the rows that it has passed', async () => {
  const directory = await makeTemporaryDirectory();
  const table = await LevelDatabase.open(directory);
  onTestFinished(async () => {
    await table.close();
    await removeDirectory(directory);
  });
  const value = new Uint8Array(MIB / ROWS_PER_MIB).fill(7);
  for (let main = 0; main < TABLE_MIB; main++) {
    const batch = table.batch();
    for (let sub = 0; sub < ROWS_PER_MIB; sub++) batch.put(recordKey(main, sub), value);
    await batch.write();
  }
  await table.flush();

  const before = memoryBytes(process.pid);
  let peak = before;
  let scanned = 0;
  for await (const rows of table.scan('r', 's')) {
    scanned += rows.length;
    for (const [, bytes] of rows) free(bytes);
    peak = Math.max(peak, memoryBytes(process.pid));
  }
  expect(scanned).toBe(TABLE_MIB * ROWS_PER_MIB);
  expect((peak - before) / MIB).toBeLessThan(TABLE_MIB / 8);
});
