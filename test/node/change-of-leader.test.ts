/** Writes that are in flight while the leader changes: each gets its outcome, and none is carried out twice. */

import { afterEach, expect, test } from 'vitest';
import { bytesOf, RequestError } from '../../src/base/index.ts';
import { encodeMessage, raftId } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import type { Outcome, Proposal } from '../../src/node/index.ts';
import { ELECTION_TICKS, MemoryCluster, type MemoryMember, TICK_MS } from '../support/memory-cluster.ts';

const ELECTION_MS = ELECTION_TICKS * TICK_MS;
/** How often each member is written to, and for how long, before and after the leader goes. */
const PUT_EVERY_MS = 3;
const PUTS = 20;

let cluster: MemoryCluster;
let keys = 0;
afterEach(async () => {
  await cluster.end();
  expect(cluster.errors).toEqual([]);
});

async function started(): Promise<{ leader: MemoryMember; follower: MemoryMember; other: MemoryMember }> {
  keys = 0;
  cluster = new MemoryCluster(3);
  await cluster.start();
  const leader = await cluster.leader();
  const [follower, other] = cluster.followers() as [MemoryMember, MemoryMember];
  // A message takes some time, so that there always is one in flight.
  for (const from of cluster.members) {
    for (const to of cluster.members) {
      if (from !== to) cluster.network.setLink(raftId(from.id), raftId(to.id), { delayMsMin: 1, delayMsMax: 40 });
    }
  }
  return { leader, follower, other };
}

/** Puts a key of its own. */
function put(member: MemoryMember, caller?: Proposal['caller']): Promise<Outcome> {
  const request = encodeMessage(pb.PutRequest, { key: bytesOf(`k${keys++}`), value: bytesOf('v') });
  return member.node.propose({ kind: 'put', request, caller });
}

async function putAll(members: readonly MemoryMember[]): Promise<Promise<Outcome>[]> {
  const puts: Promise<Outcome>[] = [];
  for (let count = 0; count < PUTS; count++) {
    puts.push(...members.map((member) => put(member)));
    await cluster.pass(PUT_EVERY_MS);
  }
  return puts;
}

/** Each put was a revision of its own: one that had been carried out twice would be two. */
async function expectEachOnce(member: MemoryMember, count: number): Promise<void> {
  await cluster.settled(member.node.readIndex());
  expect([member.node.store.keys, member.node.revision]).toEqual([count, count + 1]);
}

test('during the handover of a stopping leader every write gets its outcome, at every member', async () => {
  const { leader, follower } = await started();
  const puts = await putAll(cluster.members);
  const handedOver = leader.node.changes.handOver();
  puts.push(...(await putAll(cluster.members)));
  await cluster.settled(handedOver);
  const outcomes = await cluster.settled(Promise.all(puts));
  expect(leader.node.isLeader).toBe(false);
  expect(outcomes.every(({ ok }) => ok)).toBe(true);
  await expectEachOnce(follower, outcomes.length);
});

/** Whether the work ends long before a transfer of leadership is given up. */
async function endsEarly(work: Promise<unknown>): Promise<boolean> {
  let hasEnded = false;
  void work.then(() => (hasEnded = true));
  await cluster.pass(ELECTION_MS / 2);
  return hasEnded;
}

test.each(['before', 'during'])('a leader does not wait for members that stop %s its handover', async (when) => {
  const { leader, follower, other } = await started();
  await cluster.settled(put(leader));
  const begun = when === 'during' ? leader.node.changes.handOver() : undefined;
  await Promise.all([follower.kill(), other.kill()]);
  expect(await endsEarly(begun ?? leader.node.changes.handOver())).toBe(true);
});

test.each([0, 1])('a leader hands over to the member that is left when follower %i stops', async (number) => {
  const { leader } = await started();
  await cluster.settled(put(leader));
  const stopping = cluster.followers()[number];
  const left = cluster.followers()[1 - number];
  const handedOver = leader.node.changes.handOver();
  await stopping?.kill();
  expect(await endsEarly(handedOver)).toBe(true);
  expect(left?.node.isLeader).toBe(true);
});

test('a leader transfers leadership also right after it has begun to count who responds', async () => {
  const { leader } = await started();
  while (leader.node.log.status().progress.filter(({ active }) => active).length > 1) await cluster.pass(1);
  await cluster.settled(leader.node.changes.handOver());
  expect(leader.node.isLeader).toBe(false);
});

test('a handover ends when the successor has passed the lead on before anybody looked', async () => {
  cluster = new MemoryCluster(3);
  await cluster.start();
  const leader = await cluster.leader();
  const followers = cluster.followers();
  await cluster.settled(put(leader));
  const { term } = leader.node;
  const handedOver = leader.node.changes.handOver();
  while (leader.node.term < term + 2) {
    followers.find(({ node }) => node.isLeader)?.node.log.transferLeadership(raftId(leader.id));
    await cluster.pass(1);
  }
  expect(await endsEarly(handedOver)).toBe(true);
});

test('writes on their way to a failing leader are carried out once by the next one', async () => {
  const { leader, follower, other } = await started();
  const puts = await putAll([follower, other]);
  await leader.kill();
  puts.push(...(await putAll([follower, other])));
  const outcomes = await cluster.settled(Promise.all(puts));
  expect(outcomes.every(({ ok }) => ok)).toBe(true);
  await expectEachOnce(other, outcomes.length);
});

test('writes in the log of a leader without a majority are carried out once by the next one', async () => {
  const { leader, follower } = await started();
  cluster.isolate(leader);
  const puts = [put(leader), put(leader)];
  await cluster.until(() => follower.node.leader !== leader.id && follower.node.leader !== 0n);
  puts.push(put(follower));
  await cluster.pass(ELECTION_MS);
  cluster.isolate(leader, false);
  const outcomes = await cluster.settled(Promise.all(puts));
  expect(outcomes.every(({ ok }) => ok)).toBe(true);
  await expectEachOnce(leader, 3);
});

test('a write whose caller has gone is not carried out by the next leader', async () => {
  const { leader, follower, other } = await started();
  await leader.kill();
  const caller = { cancelled: false };
  const given = put(follower, caller).catch((error: unknown) => error);
  const kept = put(follower);
  await cluster.pass(100);
  caller.cancelled = true;
  expect(await cluster.settled(kept)).toMatchObject({ ok: true });
  expect(await cluster.settled(given)).toBeInstanceOf(RequestError);
  expect(await given).toMatchObject({ definite: true });
  await expectEachOnce(other, 1);
});

test('a write that may be in a snapshot has an indefinite outcome', async () => {
  keys = 0;
  cluster = new MemoryCluster(3, { settings: { checkpointEntries: 5 }, catchUpEntries: 1 });
  await cluster.start();
  const leader = await cluster.leader();
  cluster.isolate(leader);
  const lost = put(leader).catch((error: unknown) => error);
  await cluster.until(() => cluster.followers().some(({ node }) => node.isLeader) || leader.node.leader === 0n);
  const next = cluster.members.find((member) => member !== leader) as MemoryMember;
  for (let count = 0; count < 20; count++) await cluster.settled(put(next));
  cluster.isolate(leader, false);
  expect(await cluster.settled(lost)).toMatchObject({ code: 'leaderChanged', definite: false });
});
