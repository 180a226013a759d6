/** A member that knows no peer to fetch a store from. test/e2e/bad-members.test.ts has those that do. */

import { expect, test } from 'vitest';
import { SILENT_LOGGER } from '../../src/base/index.ts';
import { StoreCorruptError } from '../../src/mvcc/index.ts';
import { type RebuildOptions, startRebuilding } from '../../src/server/bootstrap/store-from-peers.ts';
import { BackendCorruptError } from '../../src/storage/index.ts';
import { serve } from '../support/parsed-flags.ts';

test.each([
  [new BackendCorruptError('db', 'a wrong CRC'), true],
  [new StoreCorruptError('a revision is missing'), true],
  [new Error('the port is in use'), false],
])('only the error of a corrupt store names --initial-cluster: %s', async (thrown, names) => {
  const options = { config: serve([]).config, logger: SILENT_LOGGER } as RebuildOptions;
  await expect(startRebuilding(() => Promise.reject(thrown), options)).rejects.toBe(thrown);
  expect(thrown.message.includes('--initial-cluster')).toBe(names);
});
