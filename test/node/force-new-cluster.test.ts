/** A member continues alone, whatever its log has in store for it. */

import { expect, test } from 'vitest';
import { bytesOf, present } from '../../src/base/index.ts';
import { raftId, storedEntry } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { encodeMembershipChange } from '../../src/machine/index.ts';
import { configurationOf } from '../../src/raft/index.ts';
import { MemoryCluster, type MemoryMember } from '../support/memory-cluster.ts';

const PUT = pb.PutRequest.encode({ key: bytesOf('k'), value: bytesOf('v') }).finish();

/** Somebody had begun to remove it when the cluster was lost. */
async function logOwnRemoval({ firstMembers }: MemoryCluster, member: MemoryMember): Promise<void> {
  const { wal, backend, hardState } = await member.open();
  const others = firstMembers.filter(({ id }) => id !== member.id).map(({ id }) => raftId(id));
  const removal = {
    kind: 'configuration',
    index: wal.lastIndex + 1,
    term: hardState.term,
    configuration: configurationOf(others),
    data: encodeMembershipChange({ proposal: 0, added: [], removed: [member.id] }),
  } as const;
  await wal.append([storedEntry(removal)]);
  await wal.close();
  await backend.close();
}

test('an uncommitted removal of the surviving member is undone', async () => {
  const cluster = new MemoryCluster(3);
  await cluster.start();
  const member = present(cluster.members[0], 'a member');
  for (const each of cluster.members) await each.kill();
  await logOwnRemoval(cluster, member);
  await member.start({ forceNewCluster: true });
  for (const _ of ['at once', 'after another start']) {
    await cluster.settled(member.node.propose({ kind: 'put', request: PUT }));
    await cluster.until(() => member.node.members()[0]?.name === 'm1');
    expect(member.node.members().map(({ id }) => id)).toEqual([member.id]);
    expect(cluster.errors).toEqual([]);
    await member.kill();
    await member.start();
  }
  await cluster.end();
});

test('a member that has not received its own addition does not continue alone, and can still join', async () => {
  const cluster = new MemoryCluster(3);
  const member = present(cluster.members[0], 'a member');
  await member.start({ state: 'existing' });
  await member.kill();
  await expect(member.start({ state: 'existing', forceNewCluster: true })).rejects.toThrow('never caught up');
  for (const each of cluster.members) await each.start({ state: each === member ? 'existing' : 'new' });
  await cluster.until(() => member.node.members().length === 3);
  expect(cluster.errors).toEqual([]);
  await cluster.end();
});
