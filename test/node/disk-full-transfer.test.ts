/** A member that becomes the leader while its disk is full. */

import { afterEach, beforeEach, expect, test } from 'vitest';
import { NOBODY } from '../../src/auth/index.ts';
import { MemoryCluster, type MemoryMember } from '../support/memory-cluster.ts';

let cluster: MemoryCluster;
beforeEach(async () => {
  cluster = new MemoryCluster(3);
  await cluster.start();
});
afterEach(async () => {
  await cluster.end();
  expect(cluster.errors).toEqual([]);
});

test('it transfers leadership, so that leases end', async () => {
  const { node } = await cluster.leader();
  const [full] = cluster.followers() as [MemoryMember];
  await cluster.settled(node.leases.grant(7n, 3, NOBODY));
  full.node.spaceChanged('store', true);
  await cluster.settled(node.changes.moveLeader(full.id));
  await cluster.pass(10_000);
  expect(node.leases.here.size).toBe(0);
  expect(full.node.isLeader).toBe(false);
});

test('if all disks are full, leadership comes to rest', async () => {
  const { node } = await cluster.leader();
  const { term } = node;
  for (const member of cluster.members) member.node.spaceChanged('store', true);
  await cluster.pass(70_000);
  expect(node.term - term).toBeLessThanOrEqual(cluster.members.length);
  await cluster.settled(node.readIndex());
});
