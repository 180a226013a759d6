/** What a replica serves itself, also while its upstream is down, and what only the upstream can serve. */

import { expect, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { running, watchraft } from '../support/servers.ts';
import { replicaOf } from './replicas.ts';

const UPSTREAM_PORT = takePorts();
const REPLICA_PORT = takePorts();

async function page(endpoint: string, path: string, init?: RequestInit): Promise<string> {
  return await (await fetch(`http://${endpoint}${path}`, init)).text();
}

/** The keys that are watched at a server, as it says. */
async function watchedAt(endpoint: string): Promise<string[]> {
  const watchers = JSON.parse(await page(endpoint, '/debug/watchers')) as { range: { key: string } }[];
  return watchers.map(({ range }) => range.key).toSorted();
}

/** The messages of Maintenance.Snapshot. */
const snapshotOf = (endpoint: string): Promise<string> =>
  page(endpoint, '/v3/maintenance/snapshot', { method: 'POST', body: '{}' });

test('a replica describes itself, and has the snapshot from its upstream', async () => {
  await using upstream = await running(watchraft, UPSTREAM_PORT);
  await using replica = await running(replicaOf([upstream.server.endpoint]), REPLICA_PORT);
  const [there, here] = [upstream.server.endpoint, replica.server.endpoint];
  await using direct = connect({ endpoints: [there] });
  await using client = connect({ endpoints: [here] });

  const watches = [direct.watch('there'), client.watch('here'), client.watch('here, too')];
  await Promise.all(watches.map(({ created }) => created));
  expect(await watchedAt(here)).toEqual(['here', 'here, too']);
  expect(await page(here, '/metrics')).toContain('\netcd_debugging_mvcc_watcher_total 2\n');
  expect(JSON.parse(await page(here, '/health'))).toMatchObject({ health: 'true' });

  // A copy has neither leases nor users, so a snapshot made of it would lack them.
  const lease = await client.leaseGrant(600);
  const { revision } = await client.put('k', 'v', { lease: lease.id });
  await client.auth.userAdd('alice', 'the-password-of-alice');
  const snapshot = await snapshotOf(there);
  expect(snapshot).toContain('"blob"');
  expect(await snapshotOf(here)).toBe(snapshot);

  const { hash } = await direct.hashKv(revision);
  const { memberId } = await direct.status();
  await upstream.server.kill('SIGKILL');
  expect((await client.hashKv(revision)).hash).toBe(hash);
  const status = await client.status();
  expect(status.memberId).not.toBe(memberId);
  expect(status.revision).toBe(revision);
  expect(await snapshotOf(here)).toContain('the upstream cannot be reached');
});
