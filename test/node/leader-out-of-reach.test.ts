/** Proposals and reads for a leader that cannot be reached, before there is another one. */

import { afterEach, expect, test, vi } from 'vitest';
import { RequestError } from '../../src/base/index.ts';
import { raftId } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import type { Outcome } from '../../src/node/index.ts';
import { MemoryCluster, type MemoryMember, TICK_MS } from '../support/memory-cluster.ts';

let cluster: MemoryCluster;
afterEach(async () => {
  await cluster.end();
  expect(cluster.errors).toEqual([]);
});

async function started(): Promise<{ leader: MemoryMember; follower: MemoryMember; other: MemoryMember }> {
  cluster = new MemoryCluster(3);
  await cluster.start();
  const leader = await cluster.leader();
  const [follower, other] = cluster.followers() as [MemoryMember, MemoryMember];
  return { leader, follower, other };
}

function put(member: MemoryMember): Promise<Outcome> {
  const request = pb.PutRequest.encode({ key: Buffer.from('k'), value: Buffer.from('v') }).finish();
  return member.node.propose({ kind: 'put', request });
}

test('a write that finds its leader unreachable is kept for the next one', async () => {
  const { leader, follower } = await started();
  await leader.kill();
  expect(follower.node.leader).toBe(leader.id);
  await cluster.settled(put(follower));
  expect(follower.node.leader).not.toBe(leader.id);
});

test('it goes to the same leader if that is back in time', async () => {
  const { leader, follower, other } = await started();
  // The follower hears the leader, so there is no election, but cannot reach it.
  cluster.network.setLink(raftId(follower.id), raftId(leader.id), { isCut: true });
  const written = put(follower);
  await cluster.pass(500);
  cluster.network.setLink(raftId(follower.id), raftId(leader.id), { isCut: false });
  await cluster.settled(written);
  expect([follower.node.leader, other.node.leader]).toEqual([leader.id, leader.id]);
});

test('a write waits through five seconds without a majority, as with etcd', async () => {
  const { follower } = await started();
  for (const member of cluster.members) cluster.isolate(member);
  const written = put(follower);
  await cluster.pass(5000);
  for (const member of cluster.members) cluster.isolate(member, false);
  await cluster.settled(written);
});

test('a write is rejected after a while if there is no leader, and has no effect', async () => {
  const { leader, follower, other } = await started();
  await other.kill();
  await leader.kill();
  const error = await cluster.settled(put(follower)).catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(RequestError);
  expect(error).toMatchObject({ code: 'noLeader', definite: true });
});

test('a write during a leadership transfer is kept, at every member, until the transfer has ended', async () => {
  const { leader, follower, other } = await started();
  // The target hears nothing, so the transfer is in progress until it is given up.
  cluster.network.setLink(raftId(leader.id), raftId(follower.id), { isCut: true });
  const moved = leader.node.changes.moveLeader(follower.id).catch((error: unknown) => error);
  await cluster.pass(10);
  const written = [put(leader), put(other)];
  await cluster.pass(100);
  cluster.network.setLink(raftId(leader.id), raftId(follower.id), { isCut: false });
  await cluster.settled(Promise.all([moved, ...written]));
});

test('writes that a leader rejects during a transfer are not sent to it all the time, and fail in the order in which they came', async () => {
  const { leader, follower, other } = await started();
  const ids = [raftId(other.id), raftId(leader.id)] as const;
  const carry = vi.spyOn(cluster.network, 'carry');
  const sent = (): number =>
    carry.mock.calls.filter(([{ kind, from }]) => kind === 'propose' && from === raftId(other.id)).length;
  cluster.network.setLink(raftId(leader.id), raftId(follower.id), { isCut: true });
  const moved = leader.node.changes.moveLeader(follower.id).catch((error: unknown) => error);
  cluster.network.setLink(...ids, { delayMsMin: 20, delayMsMax: 20 });
  const ended: number[] = [];
  for (let i = 0; i < 50; i++) {
    put(other).catch(() => ended.push(i));
    await cluster.pass(10);
  }
  // One at each tick, and those that follow until it is rejected.
  expect(sent()).toBeGreaterThan(0);
  expect(sent()).toBeLessThanOrEqual(20);
  await leader.kill();
  await follower.kill();
  await cluster.until(() => ended.length === 50);
  expect(ended).toEqual(ended.toSorted((a, b) => a - b));
  await cluster.settled(moved);
});

test('a read that a former leader rejects is retried once a tick, until the next leader responds', async () => {
  const { leader, follower, other } = await started();
  await other.kill();
  const ids = [raftId(follower.id), raftId(leader.id)] as const;
  cluster.network.setLink(...ids, { isCut: true });
  await cluster.until(() => !leader.node.isLeader);
  cluster.network.setLink(...ids, { isCut: false, delayMsMin: 1, delayMsMax: 1 });
  const carry = vi.spyOn(cluster.network, 'carry');
  const read = follower.node.readIndex();
  await cluster.pass(3 * TICK_MS);
  const requests = carry.mock.calls.filter(([{ kind }]) => kind === 'readIndex').length;
  await cluster.settled(read);
  expect(requests).toBeGreaterThan(1);
  expect(requests).toBeLessThanOrEqual(4);
});
