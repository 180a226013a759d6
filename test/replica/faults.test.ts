/** A replica whose upstream is partitioned, killed, compacted beyond the copy, or restored to an older state. */

import { join } from 'node:path';
import { expect, test } from 'vitest';
import { HEALTHY, Link, LinkProxy } from '../../cluster/proxy/index.ts';
import { type Client, CompactedError, connect } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { runProgram } from '../support/run-program.ts';
import { etcd, etcdMinor, hasEtcd, running } from '../support/servers.ts';
import { historyOf, readinessOf, replicaOf, UPSTREAM } from './replicas.ts';

const UPSTREAM_PORT = takePorts();
const PROXY_PORT = takePorts();
const REPLICA_PORT = takePorts();

async function run(program: string, ...args: readonly string[]): Promise<void> {
  const { code, stderr } = await runProgram(program, args, { env: { ETCDCTL_API: '3' } });
  expect(code, stderr).toBe(0);
}

const valueOf = async (client: Client, key: string): Promise<string | undefined> =>
  (await client.get(key, { serializable: true })).kvs[0]?.value.toString();

test('a replica that is partitioned serves its copy and says so; later its watchers learn of compactions', async () => {
  await using upstream = await running(UPSTREAM, UPSTREAM_PORT);
  const [forth, back] = [new Link(), new Link()];
  const proxy = await LinkProxy.listen({
    listen: { host: '127.0.0.1', port: PROXY_PORT },
    target: { host: '127.0.0.1', port: UPSTREAM_PORT },
    routeOf: async () => ({ forth, back }),
  });
  try {
    await using replica = await running(replicaOf([`127.0.0.1:${PROXY_PORT}`]), REPLICA_PORT);
    const { endpoint } = replica.server;
    await using direct = connect({ endpoints: [upstream.server.endpoint] });
    await using client = connect({ endpoints: [endpoint] });
    await client.put('k', 'before');
    await expect.poll(() => readinessOf(endpoint)).toMatch(/^200/);
    const watch = client.watch('k');
    const received = watch[Symbol.asyncIterator]().next();
    const later = client.watch('k', { startRevision: 15 })[Symbol.asyncIterator]().next();
    await watch.created;

    for (const link of [forth, back]) link.set({ cut: true });
    for (let i = 0; i < 10; i++) await direct.put('k', `meanwhile ${i}`);
    await direct.compact(12);
    await expect
      .poll(() => readinessOf(endpoint))
      .toMatch(/^503 [^]*\[-\]upstream failed: replica: \d+ revisions and \d+ ms behind/);
    expect(await valueOf(client, 'k')).toBe('before');

    // The held-back traffic is lost, so the replica has missed revisions.
    for (const link of [forth, back]) {
      link.reset();
      link.set(HEALTHY);
    }
    await expect(received).rejects.toThrow(CompactedError);
    await expect.poll(() => valueOf(client, 'k')).toBe('meanwhile 9');
    await expect.poll(() => readinessOf(endpoint)).toMatch(/^200/);
    for (let i = 0; i < 4; i++) await client.put('k', `after ${i}`);
    expect((await later).value?.kv.modRevision).toBe(15);
  } finally {
    await proxy.close();
  }
});

test('a replica continues from its data directory, also with an upstream that was killed', async () => {
  await using upstream = await running(UPSTREAM, UPSTREAM_PORT);
  const { endpoint } = upstream.server;
  await using direct = connect({ endpoints: [endpoint] });
  // A replica has the compacted revision on its disk before it serves. Later ones get there a moment later.
  const { revision: compacted } = await direct.put('k', '1');
  await direct.compact(compacted);
  await using replica = await running(replicaOf([endpoint]), REPLICA_PORT);
  await replica.server.kill('SIGKILL');
  await direct.put('k', '2');
  await upstream.server.kill('SIGKILL');

  // Without an upstream the replica serves what it has on disk.
  const starting = replicaOf([endpoint]).start(REPLICA_PORT, replica.dataDir);
  await using client = connect({ endpoints: [replica.server.endpoint], deadlineMs: 30_000 });
  const served = await valueOf(client, 'k');
  const restarted = await UPSTREAM.start(UPSTREAM_PORT, upstream.dataDir);
  const again = await starting;
  try {
    expect(served).toBe('1');
    await expect.poll(() => valueOf(client, 'k')).toBe('2');
    const { revision } = await client.put('k', '3');
    expect(await historyOf(client, compacted, revision)).toEqual(await historyOf(direct, compacted, revision));
  } finally {
    await again.kill('SIGKILL');
    await restarted.kill('SIGKILL');
  }
});

test.skipIf(!hasEtcd())('it makes a new copy when its upstream was restored from an older snapshot', async () => {
  await using upstream = await running(etcd, UPSTREAM_PORT);
  const { endpoint } = upstream.server;
  await using replica = await running(replicaOf([endpoint]), REPLICA_PORT);
  await using client = connect({ endpoints: [replica.server.endpoint] });
  await client.put('k', 'saved');
  const saved = join(upstream.dataDir, 'saved.db');
  await run('etcdctl', '--endpoints', endpoint, 'snapshot', 'save', saved);
  for (let i = 0; i < 5; i++) await client.put('k', `lost ${i}`);
  await upstream.server.kill('SIGKILL');

  const restored = join(upstream.dataDir, 'restored');
  const peer = `http://127.0.0.1:${UPSTREAM_PORT + 1}`;
  const cluster = ['--initial-cluster', `default=${peer}`, '--initial-advertise-peer-urls', peer];
  await run(etcdMinor() < 5 ? 'etcdctl' : 'etcdutl', 'snapshot', 'restore', saved, '--data-dir', restored, ...cluster);
  const again = await etcd.start(UPSTREAM_PORT, restored);
  try {
    await expect.poll(() => valueOf(client, 'k')).toBe('saved');
    const { revision } = await client.put('k', 'after');
    await using direct = connect({ endpoints: [endpoint] });
    expect(await historyOf(client, revision, revision)).toEqual(await historyOf(direct, revision, revision));
  } finally {
    await again.kill('SIGKILL');
  }
});

test("a member's data directory, another cluster and another program are rejected with one line", async () => {
  await using upstream = await running(UPSTREAM, UPSTREAM_PORT);
  const rejection = async (endpoint: string, dataDir: string): Promise<string> => {
    const error = await replicaOf([endpoint])
      .start(REPLICA_PORT, dataDir)
      .catch((failure: Error) => failure);
    const lines = error instanceof Error ? error.message.split('\n') : ['it has started'];
    return lines.findLast((line) => line.includes('"fatal"')) ?? lines.join('\n');
  };
  expect(await rejection(upstream.server.endpoint, upstream.dataDir)).toContain('it belongs to a member');
  await using replica = await running(replicaOf([upstream.server.endpoint]), REPLICA_PORT);
  await replica.server.kill();
  await using other = await running(UPSTREAM, UPSTREAM_PORT + 6, { flags: ['--initial-cluster-token=other'] });
  expect(await rejection(other.server.endpoint, replica.dataDir)).toMatch(
    /"fatal".*it is cluster \w+, and what is here is a copy/,
  );
  const { code, stderr } = await runProgram(process.execPath, ['dist/cli/main.js', 'replica']);
  expect([code, stderr.split('\n')[0]]).toEqual([2, expect.stringContaining('--upstream is wanted')]);
});
