/** A disk that fails or is slow while a member starts. */

import { expect, test } from 'vitest';
import { bytesOf, present } from '../../src/base/index.ts';
import { encodeCompaction, encodeMessage } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import type { Outcome } from '../../src/node/index.ts';
import { BackendFailedError } from '../../src/storage/index.ts';
import { SPARE_RETRY_MS } from '../../src/storage/wal/wal-segment.ts';
import { MemoryCluster } from '../support/memory-cluster.ts';

/** A key-value that fills a third of a log file. */
const KEY_VALUE = { key: bytesOf('k'), value: new Uint8Array(90_000) };

test('a member whose store cannot be written at the start ends with the cause', async () => {
  const cluster = new MemoryCluster(1);
  await cluster.start();
  const member = present(cluster.members[0], 'a member');
  await member.kill();
  present(member.tables.at('/data/member/db'), 'its store').failWrites(new Error('input/output error'));
  await member.start();
  await cluster.until(() => cluster.errors.length > 0);
  expect(cluster.errors[0]).toBeInstanceOf(BackendFailedError);
  await cluster.end();
});

test('a member that finds the disk of its log full when it starts rejects writes until there is space', async () => {
  const cluster = new MemoryCluster(1);
  await cluster.start();
  const member = present(cluster.members[0], 'a member');
  const put = (): Promise<Outcome> =>
    cluster.settled(member.node.propose({ kind: 'put', request: encodeMessage(pb.PutRequest, KEY_VALUE) }));
  // There is space for a file's other half, and none for the next file.
  member.disk.setFreeBytes(0);
  for (let count = 0; count < 2; count++) await put();
  await member.kill();
  await member.start();
  await expect(put()).rejects.toThrow('the log cannot be written');
  // That may make space.
  const compaction = encodeCompaction({ kind: 'compaction', revision: 2, physical: false });
  expect(await cluster.settled(member.node.propose({ kind: 'compaction', request: compaction }))).toMatchObject({
    ok: true,
  });
  member.disk.setFreeBytes(Number.POSITIVE_INFINITY);
  await cluster.pass(SPARE_RETRY_MS);
  expect(await put()).toMatchObject({ ok: true });
  expect(cluster.errors).toEqual([]);
  await cluster.end();
});

test('a full disk is no obstacle if the log has a file whose entries nobody needs', async () => {
  const cluster = new MemoryCluster(1, { catchUpEntries: 1 });
  await cluster.start();
  const member = present(cluster.members[0], 'a member');
  const request = encodeMessage(pb.PutRequest, { key: bytesOf('k'), value: new Uint8Array(20_000) });
  const put = (): Promise<Outcome> => cluster.settled(member.node.propose({ kind: 'put', request }));
  for (let count = 0; count < 20; count++) await put();
  member.disk.setFreeBytes(0);
  for (let count = 0; count < 80; count++) {
    // It may be rejected until the file has been emptied.
    await put().catch(() => cluster.pass(SPARE_RETRY_MS));
  }
  expect(member.node.revision).toBeGreaterThan(50);
  expect(cluster.errors).toEqual([]);
  await cluster.end();
});

test('a store whose disk is full says so when it is to be defragmented', async () => {
  const cluster = new MemoryCluster(1);
  await cluster.start();
  const member = present(cluster.members[0], 'a member');
  const full = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
  present(member.tables.at('/data/member/db'), 'its store').failWrites(full);
  await expect(cluster.settled(member.node.defragment())).rejects.toMatchObject({ code: 'noSpace' });
  await cluster.end();
});
