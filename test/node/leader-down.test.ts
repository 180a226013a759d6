/** How soon a cluster has another leader. The clock is simulated, so the times are exact. */

import { afterEach, expect, test } from 'vitest';
import { SeededPrng } from '../../src/base/index.ts';
import { raftId } from '../../src/codec/index.ts';
import { ELECTION_TICKS, MemoryCluster, type MemoryMember, TICK_MS } from '../support/memory-cluster.ts';

let cluster: MemoryCluster;
afterEach(async () => {
  await cluster.end();
  expect(cluster.errors).toEqual([]);
});

/** Resolves to the leader, when the followers have been idle for a while. */
async function started(size: number, idleMs: number): Promise<MemoryMember> {
  cluster = new MemoryCluster(size);
  await cluster.start();
  await cluster.pass(idleMs);
  return await cluster.leader();
}

/** Ticks from now until another member leads. */
async function ticksWithoutLeader(fault: () => Promise<unknown>): Promise<number> {
  const since = cluster.clock.now();
  await fault();
  await cluster.leader();
  return (cluster.clock.now() - since) / TICK_MS;
}

const IDLE_MS = [2000, 2130, 2260, 2590, 2899];

test.each(IDLE_MS)('a leader that is killed after %i ms is replaced within three ticks', async (idleMs) => {
  const leader = await started(3, idleMs);
  const { term } = leader.node.log;
  expect(await ticksWithoutLeader(() => leader.kill())).toBeLessThanOrEqual(3);
  expect(cluster.members.find(({ isRunning }) => isRunning)?.node.log.term).toBe(term + 1);
});

test('a voter that is down, too, is not waited for', async () => {
  const leader = await started(5, 2000);
  await cluster.followers()[0]?.kill();
  expect(await ticksWithoutLeader(() => leader.kill())).toBeLessThanOrEqual(3);
});

test('a leader whose power fails is waited for until the election timeout', async () => {
  const leader = await started(3, 2000);
  expect(await ticksWithoutLeader(() => leader.crash(new SeededPrng(1)))).toBeGreaterThanOrEqual(ELECTION_TICKS - 2);
});

test('a member that was down and leads again may be silent for as long as any leader', async () => {
  const first = await started(3, 2000);
  await first.kill();
  const second = await cluster.leader();
  await first.start();
  await cluster.pass(2000);
  await cluster.settled(second.node.changes.moveLeader(first.id));
  await cluster.pass(2000);
  const { term } = first.node.log;
  cluster.isolate(first);
  await cluster.pass((ELECTION_TICKS - 3) * TICK_MS);
  cluster.isolate(first, false);
  await cluster.pass(2000);
  expect([(await cluster.leader()).id, first.node.log.term]).toEqual([first.id, term]);
});

test('a leader that is heard stays, although all followers take it for down', async () => {
  const leader = await started(3, 2000);
  const { term } = leader.node.log;
  for (const { node } of cluster.followers()) node.log.reportDown(raftId(leader.id), true);
  await cluster.pass(3 * ELECTION_TICKS * TICK_MS);
  expect([(await cluster.leader()).id, leader.node.log.term]).toEqual([leader.id, term]);
});
