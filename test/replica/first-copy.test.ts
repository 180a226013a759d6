/** A new replica copies the current revision, serves nothing older as current, and forwards requests for history. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { ServerProcess } from '../../cluster/process/index.ts';
import { type Client, CompactedError, connect, del, put } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { releaseCommand } from '../support/release-builds.ts';
import { etcd, hasEtcd, running } from '../support/servers.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { historyOf, metricOf, replicaOf, stateOf, UPSTREAM, UPSTREAMS } from './replicas.ts';

const UPSTREAM_PORT = takePorts();
const REPLICA_PORT = takePorts();
const PROXY_PORT = takePorts();

const EVENTS_SENT = 'etcd_debugging_mvcc_events_total';
const WATCHERS = 'etcd_debugging_mvcc_watcher_total';

/** Writes `count` revisions to ten keys, and one more that deletes one of them. Resolves to its number. */
async function writeHistory(client: Client, count: number): Promise<number> {
  let left = count;
  const writer = async (): Promise<void> => {
    while (left-- > 0) await client.put(`k${left % 10}`, `old ${left}`);
  };
  await Promise.all(Array.from({ length: 200 }, writer));
  return (await client.txn({ success: [put('z', 'new'), del('k1'), put('k0', 'new')] })).revision;
}

const valueOf = async (client: Client, key: string): Promise<string | undefined> =>
  (await client.get(key, { serializable: true })).kvs[0]?.value.toString();

test.each(UPSTREAMS)('the first copy of $name replays no history, and old revisions are right', async (target) => {
  await using upstream = await running(target, UPSTREAM_PORT);
  const { endpoint } = upstream.server;
  await using direct = connect({ endpoints: [endpoint] });
  const base = await writeHistory(direct, 300);
  await using replica = await running(replicaOf([endpoint]), REPLICA_PORT);
  await using client = connect({ endpoints: [replica.server.endpoint] });
  expect(await valueOf(client, 'k0')).toBe('new');
  expect(await metricOf(endpoint, EVENTS_SENT)).toBe(0);

  for (const revision of [100, base - 1, base]) {
    expect(await stateOf(client, revision)).toEqual(await stateOf(direct, revision));
    expect(await historyOf(client, revision, base)).toEqual(await historyOf(direct, revision, base));
  }

  // A watcher from before the copy leaves the upstream as soon as it can.
  const events = client.watch('k0', { startRevision: base })[Symbol.asyncIterator]();
  expect((await events.next()).value?.kv.modRevision).toBe(base);
  await expect.poll(() => metricOf(endpoint, WATCHERS)).toBe(1);
  const { revision } = await direct.put('k0', 'newer');
  expect((await events.next()).value?.kv.modRevision).toBe(revision);

  await direct.compact(200);
  await expect(client.get('k0', { revision: 199 })).rejects.toThrow(/compacted/);
  const compacted = client.watch('k0', { startRevision: 199 })[Symbol.asyncIterator]().next();
  await expect(compacted).rejects.toThrow(CompactedError);
  await expect(compacted).rejects.toMatchObject({ compactRevision: 200 });
});

test('with --copy-history it has the history before it serves, and needs no upstream for it', async () => {
  await using upstream = await running(UPSTREAM, UPSTREAM_PORT);
  const { endpoint } = upstream.server;
  await using direct = connect({ endpoints: [endpoint] });
  const last = await writeHistory(direct, 3000);
  await direct.compact(50);
  const [history, state] = [await historyOf(direct, last - 2900, last), await stateOf(direct, 50)];
  // The flag replaces a copy that was made without it.
  await using replica = await running(replicaOf([endpoint]), REPLICA_PORT);
  await replica.server.kill();
  const again = await replicaOf([endpoint], ['--copy-history']).start(REPLICA_PORT, replica.dataDir);
  try {
    await upstream.server.kill('SIGKILL');
    await using client = connect({ endpoints: [again.endpoint] });
    expect(await valueOf(client, 'k0')).toBe('new');
    expect(await stateOf(client, 50)).toEqual(state);
    expect(await historyOf(client, last - 2900, last)).toEqual(history);
  } finally {
    await again.kill('SIGKILL');
  }
});

test('a restarted replica catches up before it serves, with a new copy if it is far behind', async () => {
  await using upstream = await running(UPSTREAM, UPSTREAM_PORT);
  const { endpoint } = upstream.server;
  await using direct = connect({ endpoints: [endpoint] });
  await using replica = await running(replicaOf([endpoint]), REPLICA_PORT);
  await replica.server.kill();
  for (const count of [1500, 10_000]) {
    const last = await writeHistory(direct, count);
    const before = await metricOf(endpoint, EVENTS_SENT);
    const again = await replicaOf([endpoint]).start(REPLICA_PORT, replica.dataDir);
    try {
      await using client = connect({ endpoints: [again.endpoint] });
      expect((await client.get('k0', { serializable: true })).revision).toBe(last);
      expect((await metricOf(endpoint, EVENTS_SENT)) > before).toBe(count < 10_000);
    } finally {
      await again.kill();
    }
  }
});

/** The replica waits until the proxy listens. */
function grpcProxy(upstream: string, dataDir: string): AsyncDisposable & { readonly endpoint: string } {
  const endpoint = `127.0.0.1:${PROXY_PORT}`;
  const flags = [`--endpoints=${upstream}`, `--listen-addr=${endpoint}`, `--data-dir=${dataDir}/proxy`];
  const child = spawn('etcd', ['grpc-proxy', 'start', ...flags], { stdio: 'ignore' });
  const exited = once(child, 'exit');
  return { endpoint, [Symbol.asyncDispose]: async () => void (child.kill('SIGKILL'), await exited) };
}

test.skipIf(!hasEtcd())("a replica starts behind etcd's grpc-proxy while a compacted cluster is idle", async () => {
  await using upstream = await running(etcd, UPSTREAM_PORT);
  await using direct = connect({ endpoints: [upstream.server.endpoint] });
  await direct.compact(await writeHistory(direct, 20));
  await using proxy = grpcProxy(upstream.server.endpoint, upstream.dataDir);
  await using replica = await running(replicaOf([proxy.endpoint]), REPLICA_PORT);
  await using client = connect({ endpoints: [replica.server.endpoint] });
  expect(await valueOf(client, 'k0')).toBe('new');
  const { revision } = await direct.put('k0', 'newer');
  expect(await stateOf(client, (await client.get('k0')).revision)).toEqual(await stateOf(direct, revision));
});

test('the data directory of release 0.2.0 opens with its whole history', () =>
  withTemporaryDirectory(async (dataDir) => {
    await using upstream = await running(UPSTREAM, UPSTREAM_PORT);
    const { endpoint } = upstream.server;
    await using direct = connect({ endpoints: [endpoint] });
    const last = await writeHistory(direct, 50);
    await direct.compact(20);
    const history = await historyOf(direct, 20, last);
    const command = [...(await releaseCommand('0.2.0')), 'replica', '--upstream', endpoint] as const;
    const old = await ServerProcess.start({ command, dataDir, clientPort: REPLICA_PORT });
    await using client = connect({ endpoints: [old.endpoint] });
    try {
      await client.get('k0');
    } finally {
      await old.kill();
    }

    const replica = await replicaOf([endpoint], ['--copy-history']).start(REPLICA_PORT, dataDir);
    try {
      const sent = await metricOf(endpoint, EVENTS_SENT);
      expect(await historyOf(client, 20, last)).toEqual(history);
      // At most the three events of the newest revision, which the replica compares with its own.
      expect(await metricOf(endpoint, EVENTS_SENT)).toBeLessThanOrEqual(sent + 3);
    } finally {
      await replica.kill('SIGKILL');
    }
  }));
