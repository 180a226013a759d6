/**
 * A member whose data is gone must neither vote nor acknowledge under its id, whatever cluster state it is started
 * with.
 */

import { expect, test } from 'vitest';
import type { FailpointName } from '../../src/base/index.ts';
import { encodeInternalRequest, encodeMemberAttributes, encodeMessage } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { type ClusterMember, Membership } from '../../src/machine/index.ts';
import { Exclusions, isEmptyLog } from '../../src/node/membership/exclusion.ts';
import type { Entry } from '../../src/raft/index.ts';
import { MemoryCluster, type MemoryMember } from '../support/memory-cluster.ts';

const STATES = ['new', 'existing'] as const;

async function started(): Promise<{
  cluster: MemoryCluster;
  leader: MemoryMember;
  followers: readonly MemoryMember[];
}> {
  const cluster = new MemoryCluster(3);
  await cluster.start();
  const leader = await cluster.leader();
  await cluster.until(() => leader.node.members().every(({ name }) => name !== ''));
  return { cluster, leader, followers: cluster.followers() };
}

const put = (cluster: MemoryCluster, { node }: MemoryMember, key: string): Promise<unknown> => {
  const request = encodeMessage(pb.PutRequest, { key: Buffer.from(key) });
  return cluster.settled(node.propose({ kind: 'put', request }));
};

const takeErrors = (cluster: MemoryCluster): readonly string[] => cluster.errors.splice(0).map(({ name }) => name);

test.each(STATES)('a member without its data (%s) is rejected by the leader, which continues', async (state) => {
  const { cluster, leader, followers } = await started();
  const [emptied] = followers as [MemoryMember];
  await emptied.kill();
  emptied.emptyDisk();
  await emptied.start({ state });
  await cluster.until(() => cluster.errors.length > 0);
  expect(new Set(takeErrors(cluster))).toEqual(new Set(['DataLostError']));
  await emptied.kill();
  await put(cluster, leader, 'still here');
  expect(leader.node.isLeader).toBe(true);
  await cluster.end();
});

test.each(STATES)(
  'writes that the emptied member had acknowledged are kept (%s), even if the others start later',
  async (state) => {
    const { cluster, leader, followers } = await started();
    const [behind, emptied] = followers as [MemoryMember, MemoryMember];
    await behind.kill();
    await put(cluster, leader, 'acknowledged');
    const { revision } = leader.node;
    await leader.kill();
    await emptied.kill();
    emptied.emptyDisk();
    await emptied.start({ state });
    await cluster.pass(5000);
    expect(cluster.errors).toEqual([]);
    await behind.start();
    await cluster.pass(20_000);
    expect(new Set(takeErrors(cluster))).toEqual(new Set(['DataLostError']));
    expect(behind.node.leader).toBe(0n);
    await leader.start();
    await cluster.until(() => behind.node.revision === revision);
    await cluster.end();
  },
);

test('one that comes back with an old copy of its data ends, and says how to replace it', async () => {
  const { cluster, leader, followers } = await started();
  const [member] = followers as [MemoryMember];
  await member.kill();
  const old = member.disk.copy();
  await member.start();
  await put(cluster, leader, 'acknowledged');
  await cluster.until(() => member.node.revision === leader.node.revision);
  await member.kill();
  member.emptyDisk();
  member.disk = old;
  await member.start();
  await cluster.until(() => cluster.errors.length > 0);
  const [error] = cluster.errors.splice(0);
  expect(error?.message).toMatch(/entry \d+ was acknowledged, and the log ends with entry \d+\..* member remove /);
  expect(leader.node.isLeader).toBe(true);
  await cluster.end();
});

test('a learner without its data is rejected, too, and catches up after it was added again', async () => {
  const { cluster, leader } = await started();
  const { id } = await cluster.settled(leader.node.changes.add(['http://m4:2380'], true));
  const learner = await cluster.join({ id });
  await cluster.until(() => leader.node.members().every(({ name }) => name !== ''));
  await learner.kill();
  learner.emptyDisk();
  await learner.start();
  await cluster.until(() => cluster.errors.length > 0);
  expect(new Set(takeErrors(cluster))).toEqual(new Set(['DataLostError']));
  await learner.kill();
  await cluster.settled(leader.node.changes.remove(id));
  const again = await cluster.settled(leader.node.changes.add(['http://m4:2380'], true));
  const joined = await cluster.join(again);
  await cluster.until(() => joined.node.revision === leader.node.revision && joined.node.isLearner);
  await cluster.end();
  expect(cluster.errors).toEqual([]);
});

test('one that joins by a snapshot has not lost its data, though its log is empty until the snapshot is in it', async () => {
  let hold: Promise<undefined> | undefined;
  const reach = (name: FailpointName): Promise<undefined> | undefined =>
    name === 'raftBeforeWALSaveSnaphot' ? hold : undefined;
  const settings = { checkpointEntries: 5 };
  const cluster = new MemoryCluster(3, {
    settings,
    catchUpEntries: 1,
    failpoints: { hit: () => undefined, reach },
  });
  await cluster.start();
  const leader = await cluster.leader();
  for (let i = 0; i < 20; i++) await put(cluster, leader, 'key');
  const { id } = await cluster.settled(leader.node.changes.add(['http://m4:2380'], true));
  hold = new Promise((resolve) => void cluster.clock.after(5000, () => resolve(undefined)));
  const learner = await cluster.join({ id });
  await cluster.until(() => leader.node.members().every(({ name }) => name !== ''));
  await put(cluster, leader, 'behind the snapshot');
  await cluster.until(() => learner.node.revision === leader.node.revision);
  await cluster.end();
  expect(cluster.errors).toEqual([]);
});

test('a member has not lost its data because a peer hears late that it had none', async () => {
  const cluster = new MemoryCluster(3);
  await Promise.all(cluster.members.map((member) => member.start()));
  cluster.network.setLink('1', '2', { delayMsMin: 3000, delayMsMax: 3000 });
  cluster.network.greet('1', '2');
  cluster.network.setLink('1', '2', { delayMsMin: 0, delayMsMax: 0, reorders: true });
  await cluster.pass(10_000);
  expect(cluster.errors).toEqual([]);
  await cluster.end();
});

const MEMBER: ClusterMember = { id: 3n, name: '', peerUrls: [], clientUrls: [], isLearner: false };

function entry(name: string): Entry {
  const request = encodeMemberAttributes({ kind: 'memberAttributes', id: 3n, name, clientUrls: [] });
  const data = encodeInternalRequest({ id: 2 ** 50, kind: 'memberAttributes', request, by: 'member' });
  return { kind: 'normal', index: 7, term: 2, data };
}

test('a member is known to have had a log by its published name, applied or not, and by what it has acknowledged to the leader', () => {
  const membership = new Membership({ members: [MEMBER], removed: [] });
  let acknowledged = 2;
  const exclusions = new Exclusions(
    () => membership,
    () => acknowledged,
  );
  expect(exclusions.why(3n, true)).toBeUndefined();
  acknowledged = 3;
  expect(exclusions.why(3n, true)).toBe('dataLost');
  acknowledged = 0;
  exclusions.logged([entry('n3')]);
  expect([exclusions.why(3n, true), exclusions.why(3n, false)]).toEqual(['dataLost', undefined]);
  expect(exclusions.named(membership.list())).toEqual([{ ...MEMBER, name: 'n3' }]);
  membership.change({ proposal: 0, added: [], removed: [3n] });
  expect(exclusions.why(3n, false)).toBe('removed');
});

test('a log is empty until it has something from a leader', () => {
  const [nothing, restored] = [
    { index: 0, term: 0 },
    { index: 2, term: 1 },
  ];
  expect([0, 1, 2].map((lastIndex) => isEmptyLog(lastIndex, nothing))).toEqual([true, true, false]);
  expect([0, 2, 3].map((lastIndex) => isEmptyLog(lastIndex, restored))).toEqual([true, true, false]);
  expect(isEmptyLog(0, { index: 2, term: 2 })).toBe(false);
});
