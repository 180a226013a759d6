/**
 * A cluster of the last release is upgraded a member at a time, under a workload with watchers and leases. While it is
 * mixed, snapshots go in both directions. Nothing acknowledged is lost, and all members end with the same hash.
 */

import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { settleAndCheck } from '../../cluster/chaos/checks.ts';
import { commandOf, ServerProcess } from '../../cluster/process/index.ts';
import { Workload } from '../../cluster/workload/index.ts';
import { connect, put } from '../../src/client/index.ts';
import { etcdserverpb } from '../../src/gen/etcd.js';
import { BUILD_WITHIN_MS } from '../support/build-cache.ts';
import { takePorts } from '../support/ports.ts';
import { releaseCommand } from '../support/release-builds.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { putUntilTaken, startCluster, type TestCluster } from '../support/test-cluster.ts';
import { hasTools } from '../support/tools.ts';

const FLAGS = ['--snapshot-count=50', '--snapshot-catchup-entries=5', '--election-timeout=2000'];
/** Runs the program that the variable MAIN names, so that each start of a member can choose its version. */
const LAUNCHER = ['sh', '-c', 'exec "$0" "$MAIN" "$@"', process.execPath] as const;
const CURRENT = { MAIN: commandOf(undefined).at(-1) ?? '' };

async function moveLeader(cluster: TestCluster, to: string): Promise<void> {
  await expect
    .poll(async () => {
      const { leader, members } = await cluster.untilReady();
      if (leader === to) return to;
      const id = members.find(({ name }) => name === to)?.status?.memberId;
      const endpoint = cluster.endpoints[cluster.members.findIndex(({ name }) => name === leader)] ?? '';
      await using client = connect({ endpoints: [endpoint] });
      const request = etcdserverpb.MoveLeaderRequest.fromObject({ targetID: String(id) });
      await client.raw('/etcdserverpb.Maintenance/MoveLeader', etcdserverpb.MoveLeaderRequest.encode(request).finish());
      return leader;
    })
    .toBe(to);
}

const snapshotsOf = async (cluster: TestCluster, name: string): Promise<number> =>
  (await readFile(cluster.member(name).logFile, 'utf8')).split('"applied snapshot"').length - 1;

/** Stops a member until it needs a snapshot, starts it, and waits until it has installed one. */
async function restartBehind(cluster: TestCluster, name: string, env: Record<string, string> = {}): Promise<void> {
  await cluster.member(name).stop();
  const before = await snapshotsOf(cluster, name);
  const endpoints = cluster.endpoints.filter((_, i) => cluster.members[i]?.name !== name);
  await using client = connect({ endpoints });
  // Outside of the workload's keys and revisions: a revoked lease without keys changes neither.
  for (let i = 0; i < 100; i++) await client.leaseRevoke((await client.leaseGrant(600)).id);
  await cluster.start(name, env);
  await expect.poll(() => snapshotsOf(cluster, name)).toBeGreaterThan(before);
  await cluster.untilReady();
}

test.skipIf(!hasTools('git', 'npm'))(
  'a cluster of 0.2.0 is upgraded a member at a time',
  async () => {
    const [, main] = await releaseCommand('0.2.0');
    await using cluster = await startCluster({ command: LAUNCHER, env: { MAIN: main }, flags: FLAGS });
    await using client = connect({ endpoints: cluster.endpoints, deadlineMs: 60_000 });
    await putUntilTaken(client, 'written by the old release');
    const { revision } = await client.get('\0');
    const members = cluster.members.map(({ name }, i) => ({ name, endpoint: cluster.endpoints[i] ?? '' }));
    const workload = new Workload({ members, seed: 1, rate: 100, progress: true, revision });
    workload.start();
    try {
      await moveLeader(cluster, 'n2');
      await restartBehind(cluster, 'n1', CURRENT);
      await moveLeader(cluster, 'n1');
      await restartBehind(cluster, 'n2');
      for (const name of ['n2', 'n3']) {
        await cluster.member(name).stop();
        await cluster.start(name, CURRENT);
        await cluster.untilReady();
      }
      await workload.stop();
      const checks = await settleAndCheck(cluster, client, workload, revision);
      expect(checks.flatMap(({ name, findings }) => findings.texts.map((text) => `${name}: ${text}`))).toEqual([]);
      expect(workload.log.last).toBeGreaterThan(revision);
      expect((await client.get('written by the old release')).count).toBe(1);
    } finally {
      workload.close();
    }
  },
  BUILD_WITHIN_MS,
);

test.skipIf(!hasTools('git', 'npm'))(
  'a directory in which a large delete makes 0.2.0 run out of memory at every start opens',
  async () => {
    const [, released] = await releaseCommand('0.2.0');
    const clientPort = takePorts(2);
    await using client = connect({ endpoints: [`127.0.0.1:${clientPort}`], deadlineMs: 60_000 });
    await withTemporaryDirectory(async (dataDir) => {
      const peer = `--listen-peer-urls=http://127.0.0.1:${clientPort + 1}`;
      const start = (main: string): Promise<ServerProcess> =>
        ServerProcess.start({
          command: [process.execPath, '--max-old-space-size=40', main, peer],
          dataDir,
          clientPort,
        });
      const old = await start(released);
      await client.put('kept', '');
      for (let first = 0; first < 300_000; first += 500) {
        const puts = (from: number) => Array.from({ length: 125 }, (_, i) => put(`k/${first + from + i}`, ''));
        await Promise.all([0, 125, 250, 375].map((from) => client.txn({ success: puts(from) })));
      }
      await expect(client.del('k/', { prefix: true })).rejects.toThrow(/./);
      await old.exited;
      expect(old.output).toContain('heap out of memory');
      const upgraded = await start(CURRENT.MAIN);
      try {
        await expect.poll(async () => (await client.get('k', { prefix: true, countOnly: true })).count).toBe(1);
      } finally {
        await upgraded.kill();
      }
    });
  },
  BUILD_WITHIN_MS,
);
