/** A cluster that is lost with all of its data is rebuilt from a replica's copy. */

import { join } from 'node:path';
import { expect, test } from 'vitest';
import { restoreFile } from '../../src/cli/snapshot/snapshot-restore.ts';
import { snapshotStatus } from '../../src/cli/snapshot/snapshot-status.ts';
import { connect, del, put } from '../../src/client/index.ts';
import { MemoryLogger } from '../support/memory-logger.ts';
import { takePorts } from '../support/ports.ts';
import { running, watchraft } from '../support/servers.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { historyOf, replicaOf, stateOf, UPSTREAM } from './replicas.ts';

const UPSTREAM_PORT = takePorts();
const REPLICA_PORT = takePorts();

test('a new cluster from the copy has every key, revision and lease', () =>
  withTemporaryDirectory(async (directory) => {
    await using upstream = await running(UPSTREAM, UPSTREAM_PORT);
    await using direct = connect({ endpoints: [upstream.server.endpoint] });
    for (let i = 0; i < 50; i++) await direct.put(`key/${i % 20}`, `value ${i}`);
    await direct.compact(30);
    await using replica = await running(replicaOf([upstream.server.endpoint], ['--copy-history']), REPLICA_PORT);
    const lease = await direct.leaseGrant(600);
    await direct.put('leased', 'yes', { lease: lease.id });
    const { revision } = await direct.txn({ success: [put('key/a', '1'), del('key/1'), put('key/b', '2')] });
    await using client = connect({ endpoints: [replica.server.endpoint] });
    const received = await historyOf(client, 31, revision);
    const state = await stateOf(client, revision);

    const file = replica.dataDir;
    const dataDir = join(directory, 'new');
    const peer = `http://127.0.0.1:${UPSTREAM_PORT + 1}`;
    const logger = new MemoryLogger();
    const server = [
      `--data-dir=${dataDir}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=default=${peer}`,
    ];
    const request = { file, server, bump: 0, checksHash: true, logger };
    await expect(restoreFile(request)).rejects.toThrow(/another process|in use|locked/i);
    await replica.server.kill();
    await upstream.server.kill('SIGKILL');

    await restoreFile(request);
    expect(logger.entries.map(({ message }) => message)).toContainEqual(expect.stringContaining('no users'));
    expect(await snapshotStatus(file, 'simple')).toContain(`, ${revision}, `);
    const rebuilt = await watchraft.start(UPSTREAM_PORT, dataDir);
    try {
      await using restored = connect({ endpoints: [rebuilt.endpoint] });
      expect(await historyOf(restored, 31, revision)).toEqual(received);
      expect(await stateOf(restored, revision)).toEqual(state);
      const { ttl, keys } = await restored.leaseTimeToLive(lease.id, { keys: true });
      expect(ttl).toBeGreaterThan(600);
      expect(keys.map((key) => Buffer.from(key).toString())).toEqual(['leased']);
    } finally {
      await rebuilt.kill('SIGKILL');
    }
  }));

test('a new cluster continues at the base of a copy that has no record of that revision', () =>
  withTemporaryDirectory(async (directory) => {
    await using upstream = await running(UPSTREAM, UPSTREAM_PORT);
    await using direct = connect({ endpoints: [upstream.server.endpoint] });
    for (const key of ['a', 'b']) await direct.put(key, '1');
    const { revision } = await direct.txn({ success: [del('b')] });
    const state = await stateOf(direct, revision);
    await using replica = await running(replicaOf([upstream.server.endpoint]), REPLICA_PORT);
    await Promise.all([replica.server.kill(), upstream.server.kill('SIGKILL')]);

    const peer = `http://127.0.0.1:${UPSTREAM_PORT + 1}`;
    const server = [
      `--data-dir=${directory}/new`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=default=${peer}`,
    ];
    await restoreFile({ file: replica.dataDir, server, bump: 0, checksHash: true, logger: new MemoryLogger() });
    const rebuilt = await watchraft.start(UPSTREAM_PORT, `${directory}/new`);
    try {
      await using restored = connect({ endpoints: [rebuilt.endpoint] });
      expect(await stateOf(restored, revision)).toEqual(state);
      expect((await restored.put('c', '1')).revision).toBe(revision + 1);
    } finally {
      await rebuilt.kill('SIGKILL');
    }
  }));

test('a copy of a part of the keys is rejected', () =>
  withTemporaryDirectory(async (directory) => {
    await using upstream = await running(UPSTREAM, UPSTREAM_PORT);
    await using replica = await running(replicaOf([upstream.server.endpoint], ['--prefix=a/']), REPLICA_PORT);
    await replica.server.kill('SIGKILL');
    const server = [`--data-dir=${join(directory, 'new')}`];
    const request = { file: replica.dataDir, server, bump: 0, checksHash: true, logger: new MemoryLogger() };
    await expect(restoreFile(request)).rejects.toThrow('only a part of the keys (--prefix)');
  }));
