/** Which requests are rejected near the quota, and that the check comes first. */

import { expect, test } from 'vitest';
import { bytesOf, SILENT_LOGGER } from '../../src/base/index.ts';
import { encodeMessage } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import type { Alarm } from '../../src/machine/index.ts';
import type { Proposal } from '../../src/node/member.ts';
import { Quota } from '../../src/node/quota/quota.ts';

const QUOTA_BYTES = 1_000_000;

const put = (valueBytes: number): Proposal => ({
  kind: 'put',
  request: encodeMessage(pb.PutRequest, { key: bytesOf('k'), value: new Uint8Array(valueBytes) }),
});
const grant: Proposal = { kind: 'leaseGrant', request: encodeMessage(pb.LeaseGrantRequest, { ID: 7, TTL: 60 }) };
const remove: Proposal = {
  kind: 'deleteRange',
  request: encodeMessage(pb.DeleteRangeRequest, { key: bytesOf('k') }),
};

/** A quota over a store of these sizes, and what it has requested. */
function worldOf(sizeBytes: number, reclaimableBytes = 0) {
  const world = {
    sizeBytes,
    reclaimableBytes,
    alarms: [] as Alarm[],
    alarmsAsked: 0,
    /** Ends each defragmentation that was begun. */
    defragmentations: [] as (() => void)[],
  };
  const quota = new Quota({
    bytesMax: QUOTA_BYTES,
    memberId: 1n,
    logger: SILENT_LOGGER,
    state: {
      backend: { sizeBytes: () => world.sizeBytes, reclaimableBytes: () => world.reclaimableBytes },
      machine: { alarms: () => world.alarms },
    },
    proposer: {
      propose: async () => {
        world.alarmsAsked++;
        return { ok: false, error: 'timeout' };
      },
    },
    defragment: () => new Promise((resolve) => void world.defragmentations.push(resolve)),
  });
  return Object.assign(world, { quota });
}

const nextTick = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('a write beyond the quota is rejected and raises the alarm once; deletions are accepted', async () => {
  const world = worldOf(QUOTA_BYTES - 1000);
  expect(world.quota.rejects(put(100))).toBe(false);
  expect(world.alarmsAsked).toBe(0);
  expect(world.quota.rejects(put(1000))).toBe(true);
  expect(world.quota.rejects(put(1000))).toBe(true);
  expect(world.alarmsAsked).toBe(1);
  await nextTick();
  expect(world.quota.rejects(put(1000))).toBe(true);
  expect(world.alarmsAsked).toBe(2);
  world.sizeBytes = QUOTA_BYTES;
  expect(world.quota.rejects(grant)).toBe(true);
  expect(world.quota.rejects(remove)).toBe(false);
});

test('a write that fits after defragmenting is accepted, and the store is defragmented', async () => {
  const world = worldOf(QUOTA_BYTES, QUOTA_BYTES / 2);
  expect(world.quota.rejects(put(1000))).toBe(false);
  expect(world.quota.rejects(put(1000))).toBe(false);
  expect(world.defragmentations).toHaveLength(1);
  // Others write on meanwhile, but not without an end.
  world.sizeBytes = 2 * QUOTA_BYTES;
  world.reclaimableBytes = 1.5 * QUOTA_BYTES;
  expect(world.quota.rejects(put(1000))).toBe(true);
  world.sizeBytes = QUOTA_BYTES;
  world.reclaimableBytes = 0;
  world.defragmentations[0]?.();
  await nextTick();
  expect(world.quota.rejects(put(1000))).toBe(true);
  expect(world.defragmentations).toHaveLength(1);
});

test('a store that is filled by deleted records is defragmented before it is full', () => {
  const world = worldOf(0.7 * QUOTA_BYTES, 0.5 * QUOTA_BYTES);
  expect(world.quota.rejects(put(1000))).toBe(false);
  expect(world.defragmentations).toEqual([]);
  world.sizeBytes = 0.76 * QUOTA_BYTES;
  for (let count = 0; count < 3; count++) expect(world.quota.rejects(put(1000))).toBe(false);
  expect(world.defragmentations).toHaveLength(1);
  const grown = worldOf(0.9 * QUOTA_BYTES, 0.2 * QUOTA_BYTES);
  expect(grown.quota.rejects(put(1000))).toBe(false);
  expect(grown.defragmentations).toEqual([]);
});

test('a store that defragmenting would hardly shrink counts as full', () => {
  const world = worldOf(QUOTA_BYTES, QUOTA_BYTES / 100);
  expect(world.quota.rejects(put(1000))).toBe(true);
  expect([world.alarmsAsked, world.defragmentations.length]).toEqual([1, 0]);
});

test('with the alarm raised, writes beyond the quota are rejected, and the store is still defragmented', () => {
  const world = worldOf(QUOTA_BYTES, QUOTA_BYTES / 2);
  world.alarms.push({ memberId: 2n, type: 'nospace' });
  expect(world.quota.rejects(put(1000))).toBe(true);
  expect([world.alarmsAsked, world.defragmentations.length]).toEqual([0, 1]);
});
