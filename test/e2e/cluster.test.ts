/**
 * Three members as real processes: one is killed while it leads; one is partitioned until only a snapshot can help it.
 * Nothing acknowledged is lost, and a watch that is open meanwhile hears everything once, in order.
 */

import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { Member } from '../../cluster/local/index.ts';
import { clientEndpointOf } from '../../cluster/local/layout.ts';
import { isListening } from '../../cluster/process/index.ts';
import { type Client, connect, type Watch } from '../../src/client/index.ts';
import { runProgram } from '../support/run-program.ts';
import { putUntilTaken, QUICK_ELECTIONS, rolesIn, startCluster } from '../support/test-cluster.ts';
import { hasTools } from '../support/tools.ts';

/** A client of each member. They are closed with the test. */
function clientsOf<const Members extends readonly Member[]>(members: Members): { [At in keyof Members]: Client } {
  const clients = members.map(({ addresses }) => connect({ endpoints: [clientEndpointOf(addresses)] }));
  onTestFinished(() => {
    for (const client of clients) client.close();
  });
  return clients as { [At in keyof Members]: Client };
}

const metricsOf = async ({ addresses }: Member): Promise<string> =>
  (await fetch(`http://${clientEndpointOf(addresses)}/metrics`)).text();

/** Reads a watch until it has `last`. */
async function received(watch: Watch, last: string): Promise<string[]> {
  const keys: string[] = [];
  for await (const event of watch) {
    const key = Buffer.from(event.kv.key).toString();
    keys.push(key);
    if (key === last) return keys;
  }
  throw new Error('the watch ended');
}

test('after the leader is killed another one leads, and a watch on a follower continues', async () => {
  await using cluster = await startCluster({ flags: QUICK_ELECTIONS });
  const members = await rolesIn(cluster);
  const [atLeader, atFollower, atOther] = clientsOf(members);
  const watch = atFollower.watch('k', { prefix: true });
  await watch.created;
  await putUntilTaken(atOther, 'k-before');
  await members[0].kill();
  await putUntilTaken(atOther, 'k-after');
  // A put whose response was lost with its leader is there twice.
  expect([...new Set(await received(watch, 'k-after'))]).toEqual(['k-before', 'k-after']);
  await members[0].start();
  await cluster.untilReady();
  expect((await atLeader.get('k', { prefix: true })).count).toBe(2);
});

test('a leader that stops transfers leadership before it rejects clients', async () => {
  await using cluster = await startCluster();
  const members = await rolesIn(cluster);
  const [atLeader, ...others] = clientsOf(members);
  // Its stream is ended with the others, and takes a moment to end.
  const watch = atLeader.watch('k', { prefix: true });
  await watch.created;
  const stopped = members[0].stop();
  while (await isListening(members[0].addresses.clientPort)) await sleep(1);
  // A client from there that requires a leader finds one.
  const found = await Promise.all(others.map((client) => client.status()));
  expect(found.some((status) => status.leader === status.memberId)).toBe(true);
  await stopped;
});

test('a member that was down too long gets a snapshot, and its watchers miss nothing', async () => {
  await using cluster = await startCluster({ flags: ['--snapshot-count=50', '--snapshot-catchup-entries=5'] });
  const members = await rolesIn(cluster);
  const [leader, follower] = members;
  const [atLeader, atFollower] = clientsOf(members);
  const watch = atFollower.watch('k', { prefix: true });
  await watch.created;
  await atLeader.put('k-first', '');
  follower.pause();
  // One after the other, each a message of its own: more of them than the leader sends without a response.
  const keys = Array.from({ length: 800 }, (_, i) => `k-${String(i).padStart(4, '0')}`);
  for (const key of [...keys, 'k-last']) await atLeader.put(key, '');
  follower.resume();
  expect(await received(watch, 'k-last')).toEqual(['k-first', ...keys, 'k-last']);
  // Watchers are notified a moment before the log restarts after the snapshot.
  await expect.poll(() => metricsOf(follower)).toMatch(/^etcd_server_snapshot_apply_in_progress_total 0$/m);
  await expect.poll(() => readFile(follower.logFile, 'utf8')).toContain('applied snapshot');
  const metrics = await metricsOf(follower);
  expect(metrics).toMatch(/^etcd_snap_db_save_total_duration_seconds_count 1$/m);
  expect(await metricsOf(leader)).toMatch(/^etcd_disk_backend_snapshot_duration_seconds_count [1-9]/m);
  expect(metrics).toMatch(/^etcd_debugging_mvcc_slow_watcher_total 0$/m);
  expect(metrics).toMatch(/^etcd_debugging_mvcc_pending_events_total 0$/m);
});

test.skipIf(!hasTools('etcdctl'))('a watch that wants a leader ends when the other members are gone', async () => {
  await using cluster = await startCluster({ flags: ['--election-timeout=2000'] });
  const [called, ...others] = await rolesIn(cluster);
  const args = [`--endpoints=${clientEndpointOf(called.addresses)}`, 'watch', 'k'];
  // etcdctl requires a leader for each of its watches.
  const watch = runProgram('etcdctl', args, { env: { ETCDCTL_API: '3' } });
  await expect.poll(() => metricsOf(called)).toMatch(/^etcd_debugging_mvcc_watcher_total 1$/m);
  for (const other of others) await other.kill();
  expect((await watch).stderr).toContain('watch was canceled (etcdserver: no leader)');
  await expect.poll(() => metricsOf(called)).toMatch(/^etcd_debugging_mvcc_watcher_total 0$/m);
});
