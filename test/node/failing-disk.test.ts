/**
 * The disk of a member fails, at each of its operations in turn. The member ends or continues, and leaves nothing open.
 * Everything that it has acknowledged is there when the disk works again.
 */

import { expect, test } from 'vitest';
import { bytesOf, present } from '../../src/base/index.ts';
import { encodeMessage } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { FailingDisk } from '../support/failing-disk.ts';
import { FRESH_SEED } from '../support/fresh-seed.ts';
import { MemoryCluster, type MemoryMember } from '../support/memory-cluster.ts';

/** One operation of so many is tried. Each run begins with another one. */
const STEP = 8;
const VALUE = new Uint8Array(90_000);

/** Returns the revision of the last acknowledged put. */
async function putSome(cluster: MemoryCluster, member: MemoryMember): Promise<number> {
  let acknowledged = 0;
  for (let count = 0; count < 6; count++) {
    const request = encodeMessage(pb.PutRequest, { key: bytesOf('k'), value: VALUE });
    const put = cluster.settled(member.node.propose({ kind: 'put', request }));
    const outcome = await put.catch(() => undefined);
    if (outcome?.ok === true) acknowledged = outcome.result.revision;
  }
  return acknowledged;
}

/** A member's first start, some puts, its end, and another start. Returns the number of operations of its disk. */
async function live(failsAt: number, isLasting: boolean): Promise<number> {
  const cluster = new MemoryCluster(1, { catchUpEntries: 1, settings: { checkpointEntries: 2 } });
  const member = present(cluster.members[0], 'a member');
  const failing = new FailingDisk(member.disk, failsAt, isLasting);
  let acknowledged = 0;
  member.through = () => failing;
  for (let start = 1; start <= 2; start++) {
    const started = await cluster.settled(member.start()).then(
      () => true,
      () => false,
    );
    if (started) acknowledged = Math.max(acknowledged, await putSome(cluster, member));
    await member.kill().catch(() => undefined);
    expect(member.tables.openCount, `what is open after start ${start}`).toBe(0);
  }
  member.through = (disk) => disk;
  cluster.errors.splice(0);
  await member.start();
  await cluster.leader();
  await cluster.settled(member.node.readIndex());
  expect(member.node.revision).toBeGreaterThanOrEqual(acknowledged);
  expect(await putSome(cluster, member)).toBe(member.node.revision);
  expect(cluster.errors).toEqual([]);
  await cluster.end();
  return failing.operations;
}

test.each([false, true])('nothing is lost, and nothing stays open (the disk fails for good: %j)', async (isLasting) => {
  const operations = await live(Number.POSITIVE_INFINITY, isLasting);
  for (let failsAt = 1 + (FRESH_SEED % STEP); failsAt <= operations; failsAt += STEP) {
    await live(failsAt, isLasting).catch((error: unknown) => {
      throw new Error(`when operation ${failsAt} fails: ${String(error)}`, { cause: error });
    });
  }
});
