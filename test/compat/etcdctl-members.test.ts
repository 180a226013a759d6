/**
 * Debian's etcdctl 3.4 says the same of three members as of one etcd, whichever of them it calls: each command goes to
 * another member than the one before, so that what was done through one must be seen through the next at once; one of
 * them hears from the leader late. The first member depends on the commit (test/support/fresh-seed.ts). (An etcd 3.4
 * with three members would fail here: it lists only the leases that the called member knows.)
 */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { commandOf } from '../../cluster/process/index.ts';
import { present } from '../../src/base/index.ts';
import { FRESH_SEED } from '../support/fresh-seed.ts';
import { hasEtcd } from '../support/servers.ts';
import { startCluster, type TestCluster } from '../support/test-cluster.ts';
import { differences, Etcdctl } from './etcdctl.ts';
import { CHAPTERS } from './etcdctl-chapters.ts';

/** Longer than etcdctl takes to start. */
const LATE_MS = 100;
const ETCD = 'etcd --logger=zap';

const other = process.env['COMPAT_OTHER'] === 'etcd' ? ETCD : undefined;

/** But for what is about the members, and not about what all of them hold. */
const chapters = Object.entries(CHAPTERS).map(
  ([name, commands]) => [name, commands.filter(({ line }) => !/^(endpoint|member list)/.test(line))] as const,
);

describe.skipIf(!hasEtcd()).each([FRESH_SEED % 3])('etcdctl, beginning %i members after the leader', (first) => {
  const clusters: TestCluster[] = [];
  let reference: Etcdctl;
  let tested: Etcdctl;

  /** Resolves to its endpoints, the leader's first. */
  const start = async (server: string | undefined, size: number): Promise<readonly string[]> => {
    // Shorter elections than usual, because they are the least that a lease may live.
    const flags = ['--bcrypt-cost=4', '--max-txn-ops=128', '--election-timeout=3000'];
    const cluster = await startCluster({ command: commandOf(server), flags, size });
    clusters.push(cluster);
    const { leader } = await cluster.untilReady();
    const names = cluster.members.map(({ name }) => name);
    const leading = names.indexOf(present(leader, 'the leader'));
    const last = present(names.at(leading - 1), 'the last one');
    if (last !== leader) cluster.link(names[leading] ?? '', last).set({ delayMs: LATE_MS });
    return [...cluster.endpoints.slice(leading), ...cluster.endpoints.slice(0, leading)];
  };

  beforeAll(async () => {
    reference = new Etcdctl(await start(ETCD, 1));
    const endpoints = await start(other, 3);
    tested = new Etcdctl([...endpoints.slice(first), ...endpoints.slice(0, first)]);
  });
  afterAll(async () => {
    await Promise.all(clusters.map((cluster) => cluster[Symbol.asyncDispose]()));
  });

  test.each(chapters)('%s', async (_name, commands) => {
    expect(await differences(commands, reference, tested)).toEqual([]);
  });
});
