/**
 * A member whose disk was emptied must not vote or acknowledge under its old id: what it had acknowledged may be on too
 * few disks then. Real processes; the cluster state (--initial-cluster-state) must not matter.
 */

import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { LocalCluster, Member } from '../../cluster/local/index.ts';
import { clientEndpointOf } from '../../cluster/local/layout.ts';
import { present } from '../../src/base/index.ts';
import { type Client, connect, textOf } from '../../src/client/index.ts';
import { putUntilTaken, QUICK_ELECTIONS, rolesIn, startCluster } from '../support/test-cluster.ts';

const WITHIN_MS = 120_000;

/**
 * Starts the member as a supervisor does, again and again: a joining member exits while no peer responds. Resolves to
 * its log once a peer has responded.
 */
async function lastWords(member: Member): Promise<string> {
  const giveUpAt = Date.now() + WITHIN_MS;
  for (;;) {
    if (member.state === 'down') {
      const log = await readFile(member.logFile, 'utf8');
      if (log.includes('its data is gone')) return log;
      await member.start();
    }
    if (Date.now() > giveUpAt) throw new Error(`${member.name} keeps running`);
    await sleep(50);
  }
}

/** The member that responds at the address, and its value of these tests' key. */
async function servedBy({
  addresses,
}: Member): Promise<{ readonly memberId: bigint; readonly value: string | undefined }> {
  await using client = connect({ endpoints: [clientEndpointOf(addresses)], deadlineMs: WITHIN_MS });
  const { kvs } = await client.get('key');
  const { memberId } = await client.status();
  return { memberId, value: kvs.map((kv) => textOf(kv.value))[0] };
}

const clientOf = (cluster: LocalCluster): Client => connect({ endpoints: cluster.endpoints, deadlineMs: WITHIN_MS });

test.each(['existing', 'new'] as const)('an acknowledged write outlives an emptied disk (%s)', async (state) => {
  await using cluster = await startCluster({ flags: QUICK_ELECTIONS });
  const [leader, behind, emptied] = await rolesIn(cluster);
  // A read through the leader: after it, this member knows that the others have started.
  await servedBy(behind);
  await behind.kill();
  await using client = clientOf(cluster);
  await putUntilTaken(client, 'key', 'acknowledged');
  await Promise.all([leader.kill(), emptied.kill()]);
  // The emptied one is there first: no peer is up to report that it has lost data.
  await emptied.emptyDisk(state);
  if (state === 'new') await emptied.start();
  await behind.start();
  expect(await lastWords(emptied)).toMatch(/its data is gone.*member remove.*member add/);
  await leader.start();
  const { kvs } = await client.get('key');
  expect(kvs.map(({ value }) => textOf(value))).toEqual(['acknowledged']);
});

test('a member whose disk is lost joins with the flags that it has, once it has been added again', async () => {
  await using cluster = await startCluster();
  await using client = clientOf(cluster);
  const [, , member] = await rolesIn(cluster);
  // Twice: the second time it is not the first member at its address that is lost.
  for (const value of ['one', 'two']) {
    const { members } = await client.memberList();
    const { id, peerUrls } = present(
      members.find(({ name }) => name === member.name),
      'the member',
    );
    await member.kill();
    await member.forget();
    await member.start();
    expect(await lastWords(member)).toContain(`member remove ${id.toString(16)}`);
    await client.memberRemove(id);
    const { added } = await client.memberAdd(peerUrls);
    await client.put('key', value);
    await member.start();
    expect(await servedBy(member)).toEqual({ memberId: added.id, value });
    // The data on disk overrides the flags.
    await member.kill();
    await member.start();
    expect(await servedBy(member)).toEqual({ memberId: added.id, value });
  }
});
