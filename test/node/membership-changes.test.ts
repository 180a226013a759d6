/** Changes of membership that others come before: each is judged by the members as they are when it is made. */

import { afterEach, beforeEach, expect, test } from 'vitest';
import { raftId } from '../../src/codec/index.ts';
import type { ClusterMember } from '../../src/node/index.ts';
import { MemoryCluster, type MemoryMember } from '../support/memory-cluster.ts';

/** The latency of a follower's request to the leader, and of the response. */
const WAY_MS = 100;

let cluster: MemoryCluster;
let leader: MemoryMember;
let follower: MemoryMember;
beforeEach(async () => {
  cluster = new MemoryCluster(3);
  await cluster.start();
  leader = await cluster.leader();
  [follower] = cluster.followers() as [MemoryMember];
  // A member without a name counts as not started.
  await cluster.until(() => leader.node.members().every(({ name }) => name !== ''));
});
afterEach(async () => {
  await cluster.end();
  expect(cluster.errors).toEqual([]);
});

const voters = (): readonly bigint[] =>
  leader.node
    .members()
    .filter(({ isLearner }) => !isLearner)
    .map(({ id }) => id);

async function learner(): Promise<ClusterMember> {
  const added = await cluster.settled(leader.node.changes.add(['http://m4:2380'], true));
  const { node } = await cluster.join(added);
  await cluster.until(() => node.status().appliedIndex === leader.node.status().appliedIndex);
  return added;
}

/** Requests a change from the follower. Resolves when the follower has validated it, and the proposal is in flight. */
async function inFlight<T>(request: () => Promise<T>): Promise<Promise<T>[]> {
  cluster.network.setLink(raftId(follower.id), raftId(leader.id), { delayMsMin: WAY_MS, delayMsMax: WAY_MS });
  const requested = request();
  requested.catch(() => undefined);
  await cluster.pass(1.5 * WAY_MS);
  return [requested];
}

test('a cluster of one accepts a second member, also if the first one crashes at that moment', async () => {
  const alone = new MemoryCluster(1);
  await alone.start();
  const [first] = alone.members as [MemoryMember];
  await alone.until(() => first.node.members().every(({ name }) => name !== ''));
  const { id } = await alone.settled(first.node.changes.add(['http://m2:2380'], false));
  expect(first.node.members()).toHaveLength(2);
  await first.kill();
  await first.start();
  const second = await alone.join({ id });
  await alone.until(() => second.node.members().every(({ name }) => name !== '') && second.node.members().length === 2);
  await alone.end();
  expect(alone.errors).toEqual([]);
});

test('a learner that is removed during its promotion stays removed', async () => {
  const { id } = await learner();
  const [promoted] = await inFlight(() => follower.node.changes.promote(id));
  await cluster.settled(leader.node.changes.remove(id));
  await expect(cluster.settled(promoted as Promise<void>)).rejects.toMatchObject({ code: 'memberNotFound' });
  expect(voters()).toEqual([1n, 2n, 3n]);
  // The learner's own.
  expect(cluster.errors.splice(0).map(({ name }) => name)).toEqual(['MemberRemovedError']);
});

test('a member that was removed while it was down is notified when it comes back', async () => {
  cluster.isolate(follower);
  await cluster.until(() => follower.node.leader === 0n);
  await cluster.settled(leader.node.changes.remove(follower.id));
  await cluster.pass(5000);
  expect(cluster.errors).toEqual([]);
  cluster.isolate(follower, false);
  const isInLog = (): boolean => cluster.errors.some(({ name }) => name === 'MemberRemovedError');
  await cluster.until(isInLog);
  await follower.kill();
  cluster.errors.splice(0);
  await follower.start();
  await cluster.until(isInLog);
  await follower.kill();
  cluster.errors.splice(0);
  expect(leader.node.isLeader).toBe(true);
});

test('two additions at the same time are checked one after the other', async () => {
  const [, other] = cluster.followers() as [MemoryMember, MemoryMember];
  const url = ['http://m4:2380'];
  const both = [follower, other].map((member) => member.node.changes.add(url, false).catch((error: unknown) => error));
  const outcomes = await cluster.settled(Promise.all(both));
  expect(outcomes).toContainEqual(expect.objectContaining({ peerUrls: url }));
  expect(outcomes).toContainEqual(expect.objectContaining({ code: 'peerUrlExists' }));
  expect(voters()).toHaveLength(4);
});

test('a change during a leadership transfer is made by the next leader', async () => {
  const [, other] = cluster.followers() as [MemoryMember, MemoryMember];
  // The target hears nothing, so the transfer is in flight until it is given up.
  cluster.network.setLink(raftId(leader.id), raftId(follower.id), { isCut: true });
  const moved = leader.node.changes.moveLeader(follower.id).catch((error: unknown) => error);
  await cluster.pass(10);
  const removed = other.node.changes.remove(follower.id);
  await cluster.pass(100);
  cluster.network.setLink(raftId(leader.id), raftId(follower.id), { isCut: false });
  await cluster.settled(Promise.all([moved, removed]));
  expect(cluster.errors.splice(0).map(({ name }) => name)).toEqual(['MemberRemovedError']);
});

test('without a majority a change is rejected as unhealthy, before etcdctl gives up', async () => {
  for (const member of cluster.followers()) await member.kill();
  await cluster.until(() => leader.node.leader === 0n);
  const { changes } = leader.node;
  const requested = [changes.add(['http://m4:2380'], false), changes.add(['http://m5:2380'], true), changes.remove(2n)];
  const codes = requested.map((change) => change.then(String, ({ code }: { code: string }) => code));
  await cluster.pass(4000);
  expect(await Promise.all(codes)).toEqual(['unhealthy', 'unhealthy', 'unhealthy']);
});

test.each(['the leader', 'a follower'])(
  'while a voter hangs, %s rejects what would stop the cluster',
  async (requested) => {
    const [, hung] = cluster.followers() as [MemoryMember, MemoryMember];
    // Its connections stay open.
    for (const other of [leader, follower]) cluster.network.setLink(raftId(hung.id), raftId(other.id), { lossRate: 1 });
    await cluster.pass(2500);
    const { changes } = requested === 'the leader' ? leader.node : follower.node;
    const codeOf = (change: Promise<unknown>): Promise<string> =>
      cluster.settled(change.then(String, ({ code }: { code: string }) => code));
    expect(await codeOf(changes.add(['http://m4:2380'], false))).toBe('unhealthy');
    expect(await codeOf(changes.remove((requested === 'the leader' ? follower : leader).id))).toBe('unhealthy');
    expect(voters()).toHaveLength(3);
    expect(await codeOf(changes.remove(hung.id))).toBe('undefined');
    expect(await codeOf(changes.add(['http://m4:2380'], true))).toBe('[object Object]');
    cluster.errors.splice(0);
  },
);

test.each([
  [5, 1, 'added'],
  [5, 2, 'unhealthy'],
  [4, 1, 'added'],
  [3, 1, 'unhealthy'],
])('of %i voters %i are down: a further one is %s, a learner is added', async (size, down, outcome) => {
  const some = new MemoryCluster(size, { settings: { proposalTimeoutMs: 1000 } });
  await some.start();
  const { node } = await some.leader();
  await some.until(() => node.members().every(({ name }) => name !== ''));
  for (const member of some.followers().slice(0, down)) await member.kill();
  const add = (url: string, isLearner: boolean): Promise<unknown> =>
    some.settled(
      node.changes.add([url], isLearner).then(
        () => 'added',
        (error: { code: string }) => error.code,
      ),
    );
  expect(await add('http://learner:2380', true)).toBe('added');
  expect(await add('http://voter:2380', false)).toBe(outcome);
  await some.end();
  expect(some.errors).toEqual([]);
});
