/** `watchraft usage` and `watchraft top` against real servers and their snapshots. */

import { join, resolve } from 'node:path';
import { describe, expect, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { replicaOf } from '../replica/replicas.ts';
import { takePorts } from '../support/ports.ts';
import { runProgram, type Said } from '../support/run-program.ts';
import { etcd, hasEtcd, installed, running, watchraft } from '../support/servers.ts';
import { hasTools } from '../support/tools.ts';

const ENTRY = resolve(import.meta.dirname, '../../dist/cli/main.js');
const HOSTILE = '/odd/\u001b[2J\n/';

const run = (...args: string[]): Promise<Said> => runProgram(process.execPath, [ENTRY, ...args]);

async function json(...args: string[]): Promise<Record<string, unknown>> {
  const { stdout, stderr, code } = await run(...args, '-w', 'json');
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  return JSON.parse(stdout) as Record<string, unknown>;
}

async function fill(endpoint: string): Promise<void> {
  await using client = connect({ endpoints: [endpoint] });
  for (let i = 0; i < 3; i++) await client.put('/jobs/hot', 'x'.repeat(991));
  await client.put('/jobs/gone', 'x'.repeat(90));
  await client.del('/jobs/gone');
  await client.put('/café/1', 'x'.repeat(92));
  await client.put(HOSTILE, '');
}

const EXPECTED = {
  revision: 8,
  total: { prefix: '', keys: 3, liveBytes: 1111, revisions: 7, historyBytes: 2110 },
  prefixes: [
    { prefix: '/jobs/', keys: 1, liveBytes: 1000, revisions: 5, historyBytes: 2110 },
    { prefix: '/café/', keys: 1, liveBytes: 100, revisions: 1, historyBytes: 0 },
    { prefix: '/odd/' },
    { prefix: HOSTILE },
  ],
  mostChangedKeys: [
    { key: '/jobs/hot', revisions: 3 },
    { key: '/jobs/gone', keys: 0 },
  ],
};

describe.each(installed())('a store of $name', (target) => {
  test.skipIf(!hasTools('etcdctl'))('has the same sizes on a replica and in a snapshot', async () => {
    await using upstream = await running(target, takePorts(2));
    const { endpoint } = upstream.server;
    await fill(endpoint);
    await using replica = await running(replicaOf([endpoint], ['--copy-history', '--console=false']), takePorts(2));
    expect(await json('usage', '--endpoints', replica.server.endpoint)).toMatchObject(EXPECTED);
    const file = join(upstream.dataDir, 'saved.db');
    expect((await runProgram('etcdctl', ['--endpoints', endpoint, 'snapshot', 'save', file])).code).toBe(0);
    expect(await json('usage', file)).toMatchObject(EXPECTED);
  });
});

test('usage and top on a member without a console', async () => {
  await using member = await running(watchraft, takePorts(2), { flags: ['--console=false'] });
  const { endpoint } = member.server;
  await fill(endpoint);
  expect(await json('usage', '--endpoints', endpoint)).toMatchObject(EXPECTED);
  expect(await json('usage', '--endpoints', endpoint, '--prefix=/café/')).toMatchObject({ total: { liveBytes: 100 } });
  const table = await run('usage', '--endpoints', endpoint);
  expect(table.stdout).toMatch(/^ *3\.1 kB +1\.0 kB +2\.1 kB +5 +1 {2}\/jobs\/$/m);
  expect(table.stdout).toContain(String.raw`"/odd/\x1b[2J\x0a/"`);

  await using client = connect({ endpoints: [endpoint] });
  await client.leaseGrant(600);
  const watches = [client.watch('a'), client.watch('b')];
  const clients = async (): Promise<unknown> => {
    const response = await client.raw('/watchraft.Console/clients', '{}');
    return (JSON.parse(Buffer.from(response).toString()) as { clients: unknown }).clients;
  };
  const counted = (count: number): unknown => expect.objectContaining({ watches: count, leases: 1 });
  await expect.poll(clients, { timeout: 30_000 }).toContainEqual(counted(2));
  watches[0]?.cancel();
  await expect.poll(clients, { timeout: 30_000 }).toContainEqual(counted(1));
  expect((await json('top', '--endpoints', endpoint))['clients']).toContainEqual(counted(1));
  const top = await run('top', '--endpoints', endpoint);
  expect(top.stdout).toMatch(/^- +127\.0\.0\.1 .* Put 6, /m);
  expect(top.stdout + table.stdout).not.toContain('\u001b');

  await using partial = await running(replicaOf([endpoint], ['--prefix=/jobs/']), takePorts(2));
  expect((await run('usage', '--endpoints', partial.server.endpoint)).stderr).toBe(
    'Warning: this replica counts only the prefixes that it copies: /jobs/\n',
  );
});

test.skipIf(!hasEtcd())('etcd itself has no such call, and the error says what to do', async () => {
  await using server = await running(etcd, takePorts(2));
  const said = await run('usage', '--endpoints', server.server.endpoint);
  expect(said).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('use a replica in front of it, or a snapshot'),
  });
});

test.each([
  [['usage', '--depth=17'], '--depth is at most 16'],
  [['usage', '-w', 'yaml'], '--write-out is table or json, not "yaml"'],
  [['usage', 'saved.db', '--endpoints=127.0.0.1:1'], 'or --endpoints, not both'],
  [['top', '--endpoints=127.0.0.1:1,127.0.0.1:2'], 'each server knows only its own clients'],
  [['--audit-log-reads'], '--audit-log-reads needs a file in --audit-log'],
])('%j is rejected', async (args, message) => {
  const { code, stderr } = await run(...args);
  expect(code).not.toBe(0);
  expect(stderr).toContain(message);
});
