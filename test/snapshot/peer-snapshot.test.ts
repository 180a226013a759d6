/** Members of every release read what this one sends, so the bytes must stay those of the first release. */

import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { fromPeerSnapshot } from '../../src/snapshot/index.ts';
import { chunksOf, closeAll, given, openSmall } from '../suites/snapshot.suite.ts';
import { MemoryDisk } from '../support/memory-disk.ts';
import { MemoryTables } from '../support/memory-tables.ts';

const SHA256_BYTES = 32;

test('a snapshot of the first release is received, and sent on with the same bytes', async () => {
  const file = gunzipSync(readFileSync(new URL('../storage/testdata/format-1.snapshot.gz', import.meta.url)));
  const original = file.subarray(0, -SHA256_BYTES);
  const directory = await openSmall({ disk: new MemoryDisk(), tables: new MemoryTables(), path: '/data' });
  const staged = await directory.stage(fromPeerSnapshot(given([original])));
  const sent = Buffer.concat(await chunksOf(await staged.backend.snapshot()));
  // The file is padded with zeros.
  expect(Buffer.concat([sent], original.length).toString('hex')).toBe(original.toString('hex'));
  await staged.discard();
  await closeAll(directory);
});
