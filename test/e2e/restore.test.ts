/**
 * After the worst: a new cluster from a saved snapshot, with `etcdctl snapshot save` at one end and three new members
 * at the other; and one member that continues alone with what it has.
 */

import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { LocalCluster } from '../../cluster/local/index.ts';
import { commandOf, ServerProcess } from '../../cluster/process/index.ts';
import { present } from '../../src/base/index.ts';
import { type Client, connect } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { runProgram, type Said } from '../support/run-program.ts';
import { hasEtcd, running, watchraft } from '../support/servers.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import { QUICK_ELECTIONS, startCluster } from '../support/test-cluster.ts';

const FIRST_PORT = takePorts();
const SOURCE_PORT = takePorts();
const KEYS = 40;

const directory = await makeTemporaryDirectory();
const file = join(directory, 'saved.db');
const [program, ...entry] = commandOf(undefined);

beforeAll(async () => {
  if (!hasEtcd()) return;
  await using source = await running(watchraft, SOURCE_PORT);
  const { endpoint } = source.server;
  await using client = connect({ endpoints: [endpoint] });
  for (let i = 0; i < KEYS; i++) await client.put(`key-${i % 20}`, `value-${i}`);
  await client.del('key-7');
  const saved = await runProgram('etcdctl', ['snapshot', 'save', file], {
    env: { ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: endpoint },
  });
  expect(saved.code).toBe(0);
});

afterAll(() => removeDirectory(directory));

const run = (...args: readonly string[]): Promise<Said> => runProgram(program, [...entry, 'snapshot', ...args]);

const urlOf = (number: number): string => `http://127.0.0.1:${FIRST_PORT + 2 * number - 1}`;
const initialCluster = [1, 2, 3].map((number) => `n${number}=${urlOf(number)}`).join(',');

const restore = (root: string, number: number, ...more: readonly string[]): Promise<Said> =>
  run(
    'restore',
    file,
    `--data-dir=${join(root, `n${number}`)}`,
    `--name=n${number}`,
    '--initial-cluster',
    initialCluster,
    `--initial-advertise-peer-urls=${urlOf(number)}`,
    '--initial-cluster-token=restored',
    ...more,
  );

async function withRestored(
  name: string,
  more: readonly string[],
  work: (client: Client, cluster: LocalCluster) => Promise<void>,
): Promise<void> {
  const root = join(directory, name);
  await mkdir(root);
  for (const number of [1, 2, 3]) {
    const { code, stderr } = await restore(root, number, ...more);
    expect(stderr).toContain('restored snapshot');
    expect(code).toBe(0);
  }
  await using cluster = await startCluster({ directory: root, firstPort: FIRST_PORT });
  await using client = connect({ endpoints: cluster.endpoints });
  await work(client, cluster);
}

/**
 * The name of one more, a learner. It is rejected until the called member reaches all others, and that there is a
 * leader does not say so.
 */
async function learnerOf(cluster: LocalCluster): Promise<string> {
  for (;;) {
    try {
      return await cluster.add({ isLearner: true });
    } catch (error) {
      if (!String(error).includes('unhealthy cluster')) throw error;
    }
  }
}

test.skipIf(!hasEtcd())('figures of a saved snapshot are printed as by etcdutl', async () => {
  const simple = await run('status', file);
  expect(simple.stdout).toMatch(/^[0-9a-f]+, 42, 19, \d+ kB, \n$/);
  const json = JSON.parse((await run('status', file, '-w', 'json')).stdout) as Record<string, unknown>;
  expect(json).toMatchObject({ revision: 42, totalKey: 19 });
  expect((await run('status', file, '--write-out=table')).stdout).toContain('|   HASH   | REVISION | TOTAL KEYS |');
});

test.skipIf(!hasEtcd())('three members restored from one file form a cluster, which accepts a fourth', () =>
  withRestored('plain', [], async (client, cluster) => {
    const { kvs, revision } = await client.get('key-', { prefix: true });
    expect(kvs).toHaveLength(19);
    expect(revision).toBe(42);
    expect((await client.get('key-3', { revision: 10 })).kvs).toHaveLength(1);
    await client.put('key-7', 'again');
    // A new member gets a snapshot, because no log reaches back to before the restored one.
    const added = await learnerOf(cluster);
    const restoredAddresses = present(
      cluster.members.find(({ name }) => name === added),
      'the new one',
    ).addresses;
    await using late = connect({ endpoints: [`127.0.0.1:${restoredAddresses.clientPort}`] });
    let found = 0;
    while (found < 20) found = (await late.get('key-', { prefix: true, serializable: true })).kvs.length;
  }),
);

test.skipIf(!hasEtcd())(
  'with the revision bumped, watches from before it are canceled, and no revision is used twice',
  () =>
    withRestored('bumped', ['--bump-revision=1000', '--mark-compacted'], async (client) => {
      const { kvs, revision } = await client.get('key-', { prefix: true });
      expect(kvs).toHaveLength(19);
      expect(revision).toBe(1042);
      await expect(client.get('key-3', { revision: 41 })).rejects.toThrow('required revision has been compacted');
      const watch = client.watch('key-', { prefix: true, startRevision: 40 });
      await expect(watch[Symbol.asyncIterator]().next()).rejects.toThrow('compacted');
      expect((await client.put('key-3', 'later')).revision).toBe(1043);
    }),
);

test.skipIf(!hasEtcd())('corrupt files, used directories and wrong arguments are rejected', async () => {
  const bytes = await readFile(file);
  const corrupt = join(directory, 'corrupt.db');
  await writeFile(corrupt, bytes.fill(0x5a, 8192, 8202));
  const said = await run('restore', corrupt, `--data-dir=${join(directory, 'd')}`);
  expect(said.code).toBe(1);
  expect(said.stderr).toContain('expected sha256');
  const anyway = await run('restore', corrupt, '--skip-hash-check', `--data-dir=${join(directory, 'e')}`);
  expect(anyway.code).toBe(1);
  expect(anyway.stderr).toContain('page 2 is not as it was written');
  const short = join(directory, 'short.db');
  await writeFile(short, bytes.subarray(0, bytes.length - 32));
  expect((await run('restore', short, `--data-dir=${join(directory, 'f')}`)).stderr).toContain('snapshot missing hash');
  expect((await run('restore', file, `--data-dir=${directory}`)).stderr).toContain('not empty or could not be read');
  expect((await run('status')).code).toBe(128);
  expect((await run('restore', file, '--bump-revision=5')).stderr).toContain('go together');
  expect((await run('status', join(directory, 'none'))).stderr).toContain('no such file');
});

test.skipIf(!hasEtcd())('with --auto-rejoin, empty members do not start a cluster beside a restored one', async () => {
  const root = join(directory, 'partly');
  await mkdir(root);
  const flags = [...QUICK_ELECTIONS, '--auto-rejoin'];
  await using cluster = await startCluster({ directory: root, firstPort: FIRST_PORT, flags });
  const [one, two, three] = [cluster.member('n1'), cluster.member('n2'), cluster.member('n3')];
  await restorePartly(cluster, root, 1);
  await one.start();
  const before = (await readFile(three.logFile, 'utf8')).length;
  const newLog = async (): Promise<string> => (await readFile(three.logFile, 'utf8')).slice(before);
  await Promise.all([two.start(), three.start()]);
  await expect.poll(newLog).toMatch(/1 with data, 1 without|ready to serve/);
  expect(await newLog()).not.toContain('ready to serve');

  // Two restored members are a majority, and give the third their data.
  await two.stop();
  expect((await restore(root, 2, '--initial-cluster-token=etcd-cluster')).code).toBe(0);
  await two.start();
  await expect.poll(newLog).toContain('ready to serve');
  await using client = connect({ endpoints: [`127.0.0.1:${three.addresses.clientPort}`] });
  expect((await client.get('key-3')).count).toBe(1);
});

/** Stops the cluster, restores its first members and empties the others. */
async function restorePartly(cluster: LocalCluster, root: string, restored: number): Promise<void> {
  await Promise.all(cluster.members.map((member) => member.kill()));
  await Promise.all(cluster.members.map(({ dataDir }) => rm(dataDir, { recursive: true })));
  for (let number = 1; number <= restored; number++) {
    expect((await restore(root, number, '--initial-cluster-token=etcd-cluster')).code).toBe(0);
  }
}

test.skipIf(!hasEtcd())('a member that is left out of a restore gets the data from the others', async () => {
  const root = join(directory, 'left-out');
  await mkdir(root);
  await using cluster = await startCluster({ directory: root, firstPort: FIRST_PORT });
  await restorePartly(cluster, root, 2);
  await Promise.all(cluster.members.map((member) => member.start()));
  await using client = connect({ endpoints: [`127.0.0.1:${cluster.member('n3').addresses.clientPort}`] });
  expect(await vi.waitFor(() => client.get('key-3'), 120_000)).toMatchObject({ count: 1 });
});

test.skipIf(!hasEtcd())('a restored member exits if the others have started an empty cluster', async () => {
  const root = join(directory, 'alone');
  await mkdir(root);
  await using cluster = await startCluster({ directory: root, firstPort: FIRST_PORT });
  await restorePartly(cluster, root, 1);
  const [restored, ...empty] = [cluster.member('n1'), cluster.member('n2'), cluster.member('n3')];
  await Promise.all(empty.map((member) => member.start()));
  await using client = connect({ endpoints: empty.map(({ addresses }) => `127.0.0.1:${addresses.clientPort}`) });
  await vi.waitFor(() => client.put('key', 'value'), 120_000);
  await restored.start();
  await expect.poll(() => readFile(restored.logFile, 'utf8')).toContain('their data is not of one cluster');
});

test('with --force-new-cluster a surviving member continues alone, and others can join', async () => {
  await using cluster = await startCluster();
  await using client = connect({ endpoints: cluster.endpoints });
  for (let i = 0; i < KEYS; i++) await client.put(`key-${i}`, 'before');
  const survivor = cluster.member('n2');
  const endpoint = `127.0.0.1:${survivor.addresses.clientPort}`;
  // A majority has every acknowledged write, but the member that will be left may not have it yet.
  await using near = connect({ endpoints: [endpoint] });
  let held = 0;
  while (held < KEYS) held = (await near.get('key-', { prefix: true, serializable: true })).count;
  await Promise.all(cluster.members.map(({ name }) => cluster.kill(name)));
  const peer = `http://${survivor.addresses.peerListen.host}:${survivor.addresses.peerPort}`;
  const flags = [
    '--name=n2',
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=n2=${peer}`,
  ];
  const start = (...more: string[]): Promise<ServerProcess> =>
    ServerProcess.start({
      command: [program, ...entry, ...flags, ...more],
      dataDir: survivor.dataDir,
      clientPort: survivor.addresses.clientPort,
    });
  await rm(cluster.member('n1').dataDir, { recursive: true });
  const forced = await start('--force-new-cluster');
  await using alone = connect({ endpoints: [endpoint] });
  expect((await alone.memberList()).members.map(({ name }) => name)).toEqual(['n2']);
  expect((await alone.get('key-', { prefix: true })).count).toBe(KEYS);
  await alone.put('after', 'alone');
  await forced.kill('SIGKILL');
  // From then on it is an ordinary cluster of one.
  const again = await start();
  expect((await alone.get('after')).count).toBe(1);
  await again.kill('SIGKILL');
});

test.skipIf(!hasEtcd())('a store that never had a key is restored at revision 1, with its leases', async () => {
  await using source = await running(watchraft, SOURCE_PORT);
  const { endpoint } = source.server;
  await using before = connect({ endpoints: [endpoint] });
  const lease = await before.leaseGrant(600);
  const [empty, dataDir] = [join(directory, 'empty.db'), join(directory, 'empty')];
  await runProgram('etcdctl', ['snapshot', 'save', empty], { env: { ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: endpoint } });
  const cluster = [`--initial-cluster=default=${urlOf(1)}`, `--initial-advertise-peer-urls=${urlOf(1)}`];
  expect((await run('restore', empty, `--data-dir=${dataDir}`, ...cluster)).code).toBe(0);
  const restored = await watchraft.start(FIRST_PORT, dataDir);
  try {
    await using client = connect({ endpoints: [restored.endpoint] });
    expect((await client.put('k', 'v', { lease: lease.id })).revision).toBe(2);
  } finally {
    await restored.kill('SIGKILL');
  }
});
