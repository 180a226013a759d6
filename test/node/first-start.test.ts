/** A start that ends before a first member's first entry is on disk must not keep it from beginning. */

import { expect, test } from 'vitest';
import { MemoryCluster, type MemoryMember } from '../support/memory-cluster.ts';

/** Leaves what a start leaves that is interrupted after the log was created. */
async function cutShort(member: MemoryMember, clusterId?: bigint): Promise<void> {
  const { wal, backend } = await member.open(undefined, clusterId);
  await wal.close();
  await backend.close();
}

test.each([1, 3])(
  'a cluster of %i begins even if all members were killed after they had created their logs',
  async (count) => {
    const cluster = new MemoryCluster(count);
    for (const member of cluster.members) await cutShort(member);
    await cluster.start();
    const leader = await cluster.leader();
    await cluster.settled(leader.node.readIndex());
    expect(leader.node.members()).toHaveLength(count);
    await cluster.end();
    expect(cluster.errors).toEqual([]);
  },
);

test('a member publishes its name once, and not again at its next start', async () => {
  const cluster = new MemoryCluster(1);
  await cluster.start();
  const [member] = cluster.members as [MemoryMember];
  const entries = async (): Promise<number> => {
    await cluster.pass(1000);
    return member.node.status().committedIndex;
  };
  // The members, the first entry of the leader's term, and its name.
  expect(await entries()).toBe(3);
  await member.kill();
  await member.start();
  expect(await entries()).toBe(4);
  await cluster.end();
});

test('a member whose log was created for another cluster does not begin this one', async () => {
  const cluster = new MemoryCluster(1);
  const [member] = cluster.members as [MemoryMember];
  await cutShort(member, 99n);
  await member.start();
  await cluster.pass(20_000);
  expect([member.node.leader, member.node.members()]).toEqual([0n, []]);
  await cluster.end();
});
