/** A member that lacks entries which the others have dropped, and has no space for a snapshot of their state. */

import { expect, test, vi } from 'vitest';
import { bytesOf } from '../../src/base/index.ts';
import { encodeMessage } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import type { Node } from '../../src/node/index.ts';
import { RESEND_MS_MAX, RESEND_MS_MIN } from '../../src/node/log/snapshot-backoff.ts';
import type { OrderedTable } from '../../src/storage/backend/ordered-table.ts';
import { MemoryCluster, type MemoryMember } from '../support/memory-cluster.ts';
import { MemoryTables } from '../support/memory-tables.ts';

/** Has space for the store that is there, and later for others, too. */
class FullTables extends MemoryTables {
  isFull = true;
  attempts = 0;

  override async open(path: string): Promise<OrderedTable> {
    if (this.isFull && path.includes('db-')) {
      this.attempts++;
      throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
    }
    return await super.open(path);
  }
}

/** A follower that needs a snapshot, and has no space for it. */
async function setUp(): Promise<{ cluster: MemoryCluster; member: MemoryMember; tables: FullTables; node: Node }> {
  const cluster = new MemoryCluster(3, { settings: { checkpointEntries: 10 }, catchUpEntries: 5 });
  for (const each of cluster.members) each.tables = new FullTables();
  await cluster.start();
  const [member] = cluster.followers() as [MemoryMember];
  await member.kill();
  const tables = member.tables as FullTables;
  const { node } = await cluster.leader();
  const request = encodeMessage(pb.PutRequest, { key: bytesOf('a') });
  for (let i = 0; i < 50; i++) await cluster.settled(node.propose({ kind: 'put', request }));
  await member.start();
  return { cluster, member, tables, node };
}

test('it is sent one less and less often, and soon when there is space', async () => {
  const { cluster, member, tables, node } = await setUp();
  await cluster.pass(RESEND_MS_MAX);
  const doublings = Math.log2(RESEND_MS_MAX / RESEND_MS_MIN);
  expect(tables.attempts).toBeGreaterThan(3);
  expect(tables.attempts).toBeLessThanOrEqual(doublings + 1);
  await cluster.pass(10 * RESEND_MS_MAX);
  expect(tables.attempts).toBeGreaterThan(10);
  expect(tables.attempts).toBeLessThanOrEqual(doublings + 12);
  tables.isFull = false;
  await cluster.pass(RESEND_MS_MAX + 1000);
  expect(member.node.revision).toBe(node.revision);
  await cluster.end();
  expect(cluster.errors).toEqual([]);
});

test('it is sent at once to a member that was started again', async () => {
  const { cluster, member, tables, node } = await setUp();
  await cluster.pass(2 * RESEND_MS_MAX);
  await member.kill();
  tables.isFull = false;
  await member.start();
  await cluster.pass(RESEND_MS_MIN);
  expect(member.node.revision).toBe(node.revision);
  await cluster.end();
  expect(cluster.errors).toEqual([]);
});

test('a snapshot is closed if the log has dropped its entry while it was taken', async () => {
  const { cluster, member, tables, node } = await setUp();
  const taken = await cluster.settled(node.takeSnapshot());
  const close = vi.spyOn(taken, 'close');
  const request = encodeMessage(pb.PutRequest, { key: bytesOf('a') });
  for (let i = 0; i < 50; i++) await cluster.settled(node.propose({ kind: 'put', request }));
  vi.spyOn(node, 'takeSnapshot').mockResolvedValueOnce(taken);
  tables.isFull = false;
  await cluster.until(() => member.node.revision === node.revision);
  expect(close).toHaveBeenCalled();
  await cluster.end();
});
