/** Copies on the disk of a replica: what a start with other flags leaves of them. */

import { expect, test } from 'vitest';
import { SILENT_LOGGER } from '../../src/base/index.ts';
import { CopiedKeys } from '../../src/replica/copy/copied-keys.ts';
import { ReplicaDirectory } from '../../src/replica/copy/directory.ts';
import { MemoryDisk } from '../support/memory-disk.ts';
import { MemoryTables } from '../support/memory-tables.ts';
import { UNBATCHED } from '../support/unbatched.ts';

test('a copy that is not wanted stays until there is a new one', async () => {
  const tables = new MemoryTables();
  const directory = await ReplicaDirectory.open({
    disk: new MemoryDisk(),
    tables,
    path: '/data',
    backend: { ...UNBATCHED, onFailure: (error) => expect.unreachable(error.message) },
    logger: SILENT_LOGGER,
  });
  const origin = { clusterId: 1n, memberId: 2n, keys: new CopiedKeys(['/a/']) };
  const first = await directory.make(origin, async () => undefined);
  const { backend, name } = first;
  await directory.complete(first);
  await backend.close();
  // A newer one that was not completed does not count.
  await (await directory.make(origin, async () => undefined)).backend.close();
  expect(await directory.find(() => false)).toBeUndefined();
  const found = await directory.find(({ keys }) => keys.isSame(origin.keys));
  expect(found?.name).toBe(name);
  await found?.backend.close();

  const next = await directory.make(origin, async () => undefined);
  await directory.use(next);
  await next.backend.close();
  expect(await tables.list('/data/replica')).toEqual([next.name]);
});
