/** A long log goes when the only member of a cluster stops. In a larger cluster other members may need it. */

import { expect, test } from 'vitest';
import { bytesOf } from '../../src/base/index.ts';
import { encodeMessage } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { MemoryCluster, type MemoryMember } from '../support/memory-cluster.ts';

const PUTS = 80;
const VALUE = new Uint8Array(4096);

test.each([
  [1, 'reads no entries'],
  [3, 'reads its entries'],
])('a cluster of %i is stopped gracefully: the next start %s, and continues', async (count) => {
  const cluster = new MemoryCluster(count);
  await cluster.start();
  const put = async (keys: number): Promise<void> => {
    const { node } = await cluster.leader();
    for (let i = 0; i < PUTS; i++) {
      const request = encodeMessage(pb.PutRequest, { key: bytesOf(`${keys + i}`), value: VALUE });
      await cluster.settled(node.propose({ kind: 'put', request }));
    }
    expect([node.store.keys, node.revision]).toEqual([keys + PUTS, keys + PUTS + 1]);
  };
  await put(0);
  await cluster.end();

  const [member] = cluster.members as [MemoryMember];
  const { wal, backend, entries, snapshotMark } = await member.open();
  expect(snapshotMark.index).toBe(count === 1 ? backend.applied.index : 0);
  // A follower may not have heard yet that its last entry is committed.
  expect(entries.length).toBe(wal.lastIndex - snapshotMark.index);
  await wal.close();
  await backend.close();

  await cluster.start();
  await put(PUTS);
  await cluster.end();
  expect(cluster.errors).toEqual([]);
});
