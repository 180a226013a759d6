/** When the data has outgrown its memory: writes end, on all members alike, and all that frees memory still works. */

import { expect, test } from 'vitest';
import { bytesOf } from '../../src/base/index.ts';
import {
  encodeAlarm,
  encodeCompaction,
  encodeLeaseGrant,
  encodeLeaseRevoke,
  encodeMessage,
} from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import type { Outcome, Proposal } from '../../src/node/index.ts';
import type { NodeMemoryLimits } from '../../src/node/quota/memory-quota.ts';
import { MemoryCluster, type MemoryMember } from '../support/memory-cluster.ts';

const LIMIT_BYTES = 300_000;
const PUTS_PER_TXN = 100;

const putOf = (key: string) => ({ key: bytesOf(key), value: bytesOf('v') });

/** Some puts of keys that nobody has put before. */
function putsFrom(number: number): Proposal {
  const success = Array.from({ length: PUTS_PER_TXN }, (_, i) => ({ request_put: putOf(`key-${number + i}`) }));
  return { kind: 'txn', request: encodeMessage(pb.TxnRequest, { success }) };
}

const put = (key: string): Proposal => ({ kind: 'put', request: encodeMessage(pb.PutRequest, putOf(key)) });
const deleteAll: Proposal = {
  kind: 'deleteRange',
  request: encodeMessage(pb.DeleteRangeRequest, { key: Uint8Array.of(0), range_end: Uint8Array.of(0) }),
};

test.each([1, 3])('in a cluster of %i, one member of which has little memory', async (count) => {
  // The last one: it does not lead, and receives writes from the others only.
  const settingsOf = (id: bigint) => ({
    memory: {
      bytesMax: id === BigInt(count) ? LIMIT_BYTES : 0,
      heapBytesMax: Number.POSITIVE_INFINITY,
      responseBytesMax: 2 ** 26,
    },
  });
  const cluster = new MemoryCluster(count, { settingsOf });
  await cluster.start();
  const small = cluster.members[count - 1] as MemoryMember;
  const submit = async (proposal: Proposal, by: MemoryMember = cluster.members[0] as MemoryMember): Promise<Outcome> =>
    await cluster.settled(by.node.propose(proposal));
  const isRejected = async (proposal: Proposal, by?: MemoryMember): Promise<boolean> => {
    const outcome = await submit(proposal, by).catch((error: unknown) => ({ ok: false, error: String(error) }));
    if (!outcome.ok) expect('error' in outcome && outcome.error).toMatch(/noSpace|space exceeded/);
    return !outcome.ok;
  };

  let keys = 0;
  while (!(await isRejected(putsFrom(keys)))) keys += PUTS_PER_TXN;
  expect(keys).toBeGreaterThan(LIMIT_BYTES / 200);
  expect(keys).toBeLessThan(LIMIT_BYTES / 20);
  expect(small.node.status().memory).toMatchObject({ quotaBytes: LIMIT_BYTES, isFull: true });
  for (const member of cluster.members) expect(await isRejected(put('another'), member)).toBe(true);

  await cluster.until(() => cluster.members.every(({ node }) => node.status().alarms.length > 0));
  await small.kill();
  await small.start();
  await cluster.leader();
  expect(await isRejected(put('another'))).toBe(true);
  await cluster.until(() => small.node.store.keys === keys);
  expect(await submit(deleteAll)).toMatchObject({ ok: true, result: { deleted: keys } });
  const { revision } = (cluster.members[0] as MemoryMember).node;
  const compaction = await submit({
    kind: 'compaction',
    request: encodeCompaction({ kind: 'compaction', revision, physical: false }),
  });
  expect(compaction.ok).toBe(true);
  await cluster.until(() => cluster.members.every(({ node }) => node.store.finishedCompactRevision === revision));
  await submit({
    kind: 'alarm',
    request: encodeAlarm({ kind: 'alarm', action: 'deactivate', memberId: small.id, alarm: 'nospace' }),
  });
  expect(await isRejected(putsFrom(0))).toBe(false);
  expect(small.node.status().memory?.isFull).toBe(false);

  await cluster.until(() => cluster.members.every(({ node }) => node.store.keys === PUTS_PER_TXN));
  const hashes = await Promise.all(cluster.members.map(({ node }) => cluster.settled(node.hashKv(0))));
  expect(new Set(hashes.map(({ hash }) => hash)).size).toBe(1);
  await cluster.end();
  expect(cluster.errors).toEqual([]);
});

/** One member with these limits, and whether it takes a proposal. */
async function limited(memory: NodeMemoryLimits) {
  const cluster = new MemoryCluster(1, { settingsOf: () => ({ memory }) });
  await cluster.start();
  await cluster.leader();
  const { node } = cluster.members[0] as MemoryMember;
  const isTaken = async (proposal: Proposal): Promise<boolean> => {
    const outcome = await cluster.settled(node.propose(proposal)).catch(() => undefined);
    return outcome?.ok === true;
  };
  return { cluster, node, isTaken };
}

test('leases count, and take none of the heap', async () => {
  const { cluster, node, isTaken } = await limited({ bytesMax: 150_000, heapBytesMax: 1, responseBytesMax: 2 ** 26 });
  const grant = (id: bigint): Proposal => ({
    kind: 'leaseGrant',
    request: encodeLeaseGrant({ kind: 'leaseGrant', id, ttl: 1000 }),
  });
  let leases = 0n;
  while (await isTaken(grant(leases + 1n))) leases++;
  expect(leases).toBeGreaterThan(200n);
  expect(leases).toBeLessThan(1000n);
  expect(node.status().memory).toMatchObject({ heapBytes: 0, isFull: true });
  for (let id = 1n; id <= leases / 2n; id++) {
    expect(await isTaken({ kind: 'leaseRevoke', request: encodeLeaseRevoke({ kind: 'leaseRevoke', id }) })).toBe(true);
  }
  expect(node.status().memory?.isFull).toBe(false);
  await cluster.end();
});

test('very long keys have their own limit, because their ends are in the heap', async () => {
  const { cluster, node, isTaken } = await limited({
    bytesMax: 10_000_000,
    heapBytesMax: 50_000,
    responseBytesMax: 2 ** 26,
  });
  let keys = 0;
  while (await isTaken(put(`${keys}/`.padEnd(1000, 'x')))) keys++;
  expect(keys).toBeGreaterThan(30);
  expect(keys).toBeLessThan(70);
  const full = node.status().memory;
  expect(full).toMatchObject({ heapQuotaBytes: 50_000, isFull: true });
  expect(full?.bytes).toBeLessThan(1_000_000);
  await cluster.end();
});
