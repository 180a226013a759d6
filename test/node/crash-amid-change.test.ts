/**
 * A member crashes at each moment of a change of members or of the leader. The cluster continues, all members agree on
 * who is in it, and a change that was confirmed is there.
 */

import { expect, test } from 'vitest';
import { bytesOf, SeededPrng } from '../../src/base/index.ts';
import { encodeMessage, raftId } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import type { Node } from '../../src/node/index.ts';
import { FRESH_SEED } from '../support/fresh-seed.ts';
import { MemoryCluster, type MemoryMember } from '../support/memory-cluster.ts';

/** One moment of so many is tried. Each run begins with another one. */
const STEP = 8;

interface Change {
  readonly make: (node: Node, learner: bigint) => Promise<unknown>;
  /** Whether the members say that it was made. */
  readonly isMade: (members: ReturnType<Node['members']>) => boolean;
}

const isMember = (id: bigint, members: ReturnType<Node['members']>): boolean =>
  members.some((member) => member.id === id);

const CHANGES: Readonly<Record<string, Change>> = {
  add: {
    make: (node) => node.changes.add(['http://m5:2380'], false),
    isMade: (members) => members.some(({ peerUrls }) => peerUrls.includes('http://m5:2380')),
  },
  promote: {
    make: (node, learner) => node.changes.promote(learner),
    isMade: (members) => members.every(({ isLearner }) => !isLearner),
  },
  'remove a voter': { make: (node) => node.changes.remove(3n), isMade: (members) => !isMember(3n, members) },
  'remove a learner': {
    make: (node, learner) => node.changes.remove(learner),
    isMade: (members) => members.length === 3,
  },
  update: {
    make: (node) => node.changes.update(2n, ['http://moved:2380']),
    isMade: (members) => members.some(({ peerUrls }) => peerUrls.includes('http://moved:2380')),
  },
  'move the leader': { make: (node) => node.changes.handOver(), isMade: () => true },
};

const VICTIMS: Readonly<Record<string, (cluster: MemoryCluster) => Promise<MemoryMember>>> = {
  leader: (cluster) => cluster.leader(),
  follower: (cluster) => Promise.resolve(cluster.followers()[0] as MemoryMember),
  learner: (cluster) => Promise.resolve(cluster.members[3] as MemoryMember),
};

/** The victim crashes after so many steps. Returns whether the change was over by then. */
async function crashAfter(steps: number, { make, isMade }: Change, victim: string): Promise<boolean> {
  const cluster = new MemoryCluster(3);
  await cluster.start();
  const leader = await cluster.leader();
  await cluster.until(() => leader.node.members().every(({ name }) => name !== ''));
  const added = await cluster.settled(leader.node.changes.add(['http://m4:2380'], true));
  const learner = await cluster.join(added);
  await cluster.until(() => learner.node.status().appliedIndex === leader.node.status().appliedIndex);

  for (const { id: from } of cluster.members) {
    for (const { id: to } of cluster.members) {
      // Each message arrives at a moment of its own.
      if (from !== to) cluster.network.setLink(raftId(from), raftId(to), { delayMsMin: 1, delayMsMax: 9 });
    }
  }
  const struck = await (VICTIMS[victim] as (cluster: MemoryCluster) => Promise<MemoryMember>)(cluster);
  let result: 'in flight' | 'made' | 'failed' = 'in flight';
  make(leader.node, added.id).then(
    () => (result = 'made'),
    () => (result = 'failed'),
  );
  let left = steps;
  await cluster.until(() => left-- === 0);
  const wasOver = (result as string) !== 'in flight';
  await struck.crash(new SeededPrng(steps));
  await cluster.pass(300);
  await struck.start().catch((error: unknown) => expect(error).toMatchObject({ name: 'MemberRemovedError' }));

  await cluster.until(() => (result as string) !== 'in flight');
  const next = await cluster.leader();
  const request = encodeMessage(pb.PutRequest, { key: bytesOf('k') });
  expect(await cluster.settled(next.node.propose({ kind: 'put', request }))).toMatchObject({ ok: true });
  await cluster.pass(3000);
  const members = next.node.members();
  if ((result as string) === 'made') expect(isMade(members)).toBe(true);
  for (const { id, isRunning, node } of cluster.members.filter((member) => member.isRunning)) {
    if (isRunning && isMember(id, members)) expect(node.members()).toEqual(members);
  }
  // Another change is possible.
  await cluster.settled(next.node.changes.update(1n, ['http://other:2380']));
  await cluster.end();
  expect(cluster.errors.filter(({ name }) => name !== 'MemberRemovedError')).toEqual([]);
  return wasOver;
}

const CASES = Object.keys(CHANGES).flatMap((change) => Object.keys(VICTIMS).map((victim) => [change, victim]));

test.each(CASES)('%s, and the %s crashes', async (change = '', victim = '') => {
  for (let steps = FRESH_SEED % STEP; ; steps += STEP) {
    const isOver = await crashAfter(steps, CHANGES[change] as Change, victim).catch((error: unknown) => {
      throw new Error(`after ${steps} steps: ${String(error)}`, { cause: error });
    });
    if (isOver) break;
  }
});
