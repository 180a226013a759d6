/** Backups that cannot be made. Any error but a RequestError reaches the client as "internal error". */

import { afterEach, beforeEach, expect, test } from 'vitest';
import { encodeMessage } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import type { Node } from '../../src/node/index.ts';
import { SNAPSHOTS_OPEN_MAX } from '../../src/storage/backend/state-snapshot.ts';
import { MemoryCluster } from '../support/memory-cluster.ts';

let cluster: MemoryCluster;
let node: Node;
beforeEach(async () => {
  cluster = new MemoryCluster(1);
  await cluster.start();
  ({ node } = await cluster.leader());
});
afterEach(() => cluster.end());

test.each(['User', 'Role'] as const)('%s names too long for a snapshot block it until they are deleted', async (of) => {
  const change = async (how: 'Add' | 'Delete', name: string): Promise<void> => {
    // All four requests have the name in field 1.
    const request = encodeMessage(pb.AuthRoleAddRequest, { name });
    expect(await cluster.settled(node.propose({ kind: `auth${of}${how}`, request }))).toMatchObject({ ok: true });
  };
  const longest = 'é'.repeat(16_384);
  await change('Add', longest);
  await change('Add', `${longest}x`);
  await expect(cluster.settled(node.snapshot())).rejects.toMatchObject({ code: 'nameTooLongToSave' });
  await change('Delete', `${longest}x`);
  (await cluster.settled(node.snapshot())).close();
});

test('one snapshot too many is rejected as too many requests', async () => {
  for (let i = 0; i < SNAPSHOTS_OPEN_MAX; i++) await cluster.settled(node.snapshot());
  await expect(cluster.settled(node.snapshot())).rejects.toMatchObject({ code: 'tooManyRequests' });
});
