/** --auto-recover-space with real processes and LevelDB. */

import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { type Client, connect } from '../../src/client/index.ts';
import { startCluster } from '../support/test-cluster.ts';

const QUOTA_BYTES = 8 * 1024 * 1024;
const VALUE_BYTES = 32 * 1024;
const FLAGS = ['--auto-recover-space', `--quota-backend-bytes=${QUOTA_BYTES}`];

const isFull = (error: unknown): boolean => String(error).includes('database space exceeded');

/** Resolves to the revision, or to undefined if the store is full. */
async function put(client: Client, key: string): Promise<number | undefined> {
  try {
    return (await client.put(key, randomBytes(VALUE_BYTES))).revision;
  } catch (error) {
    if (!isFull(error)) throw error;
    return undefined;
  }
}

const errorsOf = async (client: Client): Promise<string> => (await client.status()).errors.join();

test('a cluster that is filled by history keeps accepting writes, and keeps its recent history', async () => {
  await using cluster = await startCluster({ flags: FLAGS });
  await using client = connect({ endpoints: cluster.endpoints });
  let revision = 0;
  for (let bytes = 0; bytes < 3 * QUOTA_BYTES; bytes += VALUE_BYTES) {
    ({ revision } = await client.put('key', randomBytes(VALUE_BYTES)));
  }
  await expect(client.get('key', { revision: 2 })).rejects.toThrow('compacted');
  const quarter = QUOTA_BYTES / 4 / VALUE_BYTES;
  expect((await client.get('key', { revision: revision - quarter })).kvs).toHaveLength(1);
  await expect.poll(() => errorsOf(client)).toBe('');
});

test('live data is never deleted; the alarm says so, and ends when keys are deleted', async () => {
  await using cluster = await startCluster({ size: 1, flags: FLAGS });
  await using client = connect({ endpoints: cluster.endpoints });
  let count = 0;
  while ((await put(client, `key${count}`)) !== undefined) count++;
  await expect.poll(() => errorsOf(client)).toMatch(/NOSPACE.*live data/);
  expect(await client.get('key', { prefix: true, countOnly: true })).toMatchObject({ count });
  expect((await client.get('key0', { revision: 2 })).kvs).toHaveLength(1);
  await client.del('key', { prefix: true });
  await expect.poll(() => put(client, 'key')).toBeDefined();
});
