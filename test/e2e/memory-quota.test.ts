/**
 * Members whose keys have outgrown their memory: the steps of docs/sizing.md lead out of it, also after all were
 * killed.
 */

import { expect, test } from 'vitest';
import { type Client, connect, put } from '../../src/client/index.ts';
import { etcdserverpb } from '../../src/gen/etcd.js';
import { startCluster } from '../support/test-cluster.ts';

const FLAGS = ['--quota-memory-bytes=200000'];
const WITHIN_MS = 120_000;
const PUTS_PER_TXN = 128;

/** Puts new keys until they are rejected. Returns how many there are. */
async function fill(client: Client): Promise<number> {
  for (let keys = 0; keys < 100_000; keys += PUTS_PER_TXN) {
    const success = Array.from({ length: PUTS_PER_TXN }, (_, i) => put(`key-${keys + i}`, 'v'));
    try {
      await client.txn({ success });
    } catch (error) {
      expect(String(error)).toContain('database space exceeded');
      return keys;
    }
  }
  throw new Error('a hundred thousand keys fit into 200 kB');
}

/** The errors in the member's Status. */
async function errorsOf(endpoint: string): Promise<readonly string[]> {
  await using client = connect({ endpoints: [endpoint] });
  const response = await client.raw('/etcdserverpb.Maintenance/Status', '');
  return etcdserverpb.StatusResponse.decode(response).errors;
}

async function disarm(client: Client): Promise<void> {
  const { AlarmAction } = etcdserverpb.AlarmRequest;
  const send = async (request: etcdserverpb.IAlarmRequest): Promise<etcdserverpb.AlarmResponse> => {
    const bytes = etcdserverpb.AlarmRequest.encode(request).finish();
    return etcdserverpb.AlarmResponse.decode(await client.raw('/etcdserverpb.Maintenance/Alarm', bytes));
  };
  for (const one of (await send({ action: AlarmAction.GET })).alarms) {
    await send({ ...one, action: AlarmAction.DEACTIVATE });
  }
}

test.each([1, 3])(
  '%i reject writes, say why, and take them again once keys are deleted and compacted',
  async (size) => {
    await using cluster = await startCluster({ flags: FLAGS, size });
    await using client = connect({ endpoints: cluster.endpoints, deadlineMs: WITHIN_MS });
    const keys = await fill(client);
    expect(keys).toBeGreaterThan(1500);
    const names = cluster.members.map(({ name }) => name);
    await Promise.all(names.map((name) => cluster.kill(name)));
    for (const name of names) await cluster.start(name);
    await cluster.untilReady();

    expect((await client.get('key-', { prefix: true, countOnly: true })).count).toBe(keys);
    for (const endpoint of cluster.endpoints) {
      const why = expect.stringContaining('--quota-memory-bytes is 200000');
      expect(await errorsOf(endpoint)).toEqual(expect.arrayContaining([why]));
      await using one = connect({ endpoints: [endpoint] });
      await expect(one.put('one', 'more')).rejects.toThrow('database space exceeded');
    }
    const { revision } = await client.del('key-', { prefix: true });
    await client.compact(revision, { physical: true });
    // The other members compact later. One that is still full would raise the alarm again.
    const isFull = expect.arrayContaining([expect.stringContaining('--quota-memory-bytes')]);
    for (const endpoint of cluster.endpoints) await expect.poll(() => errorsOf(endpoint)).not.toEqual(isFull);
    await disarm(client);
    for (const endpoint of cluster.endpoints) await expect.poll(() => errorsOf(endpoint)).toEqual([]);
    expect(await fill(client)).toBeGreaterThan(keys / 2);
  },
);
