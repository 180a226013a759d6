/** --auto-rejoin and --auto-promote-learners with real processes. The simulation has the races. */

import { cp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { expect, test } from 'vitest';
import type { LocalCluster, Member } from '../../cluster/local/index.ts';
import { clientEndpointOf, peerUrlOf } from '../../cluster/local/layout.ts';
import { type Client, connect, textOf } from '../../src/client/index.ts';
import { RealClock } from '../../src/clock/index.ts';
import { fetchMembers } from '../../src/peer/index.ts';
import { ClientConnection } from '../../src/wire/index.ts';
import { putUntilTaken, QUICK_ELECTIONS, rolesIn, startCluster } from '../support/test-cluster.ts';

const FLAGS = [...QUICK_ELECTIONS, '--auto-rejoin'];
const ROOT = { name: 'root', password: 'the-password-of-root' };

const clientOf = (
  cluster: LocalCluster,
  members: readonly Member[],
  more: { credentials?: typeof ROOT } = {},
): Client =>
  connect({
    endpoints: members.map(({ addresses }) => clientEndpointOf(addresses)),
    tls: cluster.tls,
    deadlineMs: 60_000,
    ...more,
  });

const logOf = (member: Member): Promise<string> => readFile(member.logFile, 'utf8');

const metricsOf = async ({ addresses }: Member): Promise<string> =>
  await (await fetch(`http://${clientEndpointOf(addresses)}/metrics`)).text();

/** The id of the voter with this name. */
async function voterId(client: Client, { name }: Pick<Member, 'name'>): Promise<bigint | undefined> {
  const { members } = await client.memberList();
  return members.find((member) => member.name === name && !member.isLearner)?.id;
}

/** Stops the member, corrupts its data, starts it, and waits until it is a voter under a new id. */
async function expectRejoin(client: Client, member: Member, corrupt: () => Promise<void>): Promise<void> {
  await expect.poll(() => voterId(client, member)).toBeDefined();
  const before = await voterId(client, member);
  await member.kill();
  await corrupt();
  await member.start();
  await expect.poll(async () => (await voterId(client, member)) ?? before).not.toBe(before);
  expect((await client.memberList()).members).toHaveLength(3);
}

const wipe = (member: Member): Promise<void> => rm(member.dataDir, { recursive: true });

test('a member with an empty directory rejoins, with TLS and auth on', async () => {
  await using cluster = await startCluster({ flags: FLAGS, secure: true });
  const [leader, follower, lost] = await rolesIn(cluster);
  {
    await using setup = clientOf(cluster, [leader]);
    await putUntilTaken(setup, 'key', 'acknowledged');
    await setup.auth.userAdd(ROOT.name, ROOT.password);
    await setup.auth.roleAdd('root');
    await setup.auth.userGrantRole(ROOT.name, 'root');
    await setup.auth.enable();
  }
  await using client = clientOf(cluster, [leader, follower], { credentials: ROOT });
  await expectRejoin(client, lost, () => wipe(lost));
  await using own = clientOf(cluster, [lost], { credentials: ROOT });
  expect((await own.get('key')).kvs.map(({ value }) => textOf(value))).toEqual(['acknowledged']);
});

test('a rejoin request is accepted only with a certificate that the peer port trusts', async () => {
  await using cluster = await startCluster({ flags: FLAGS, secure: true });
  const [leader, , lost] = await rolesIn(cluster);
  await using client = clientOf(cluster, [leader]);
  await expect.poll(() => voterId(client, lost)).toBeDefined();
  const id = await voterId(client, lost);
  await lost.kill();
  const request = { name: lost.name, peerUrls: [peerUrlOf(lost.addresses)], loss: 'empty', formerId: 0n } as const;
  const verdict = async (tls: ConnectionOptions): Promise<string | undefined> => {
    const open = (): ClientConnection =>
      new ClientConnection({
        socket: connectTls({ ...leader.addresses.peerListen, ...tls, ALPNProtocols: ['h2'] }),
        scheme: 'https',
        authority: 'peer',
        clock: new RealClock(),
        responseBytesMax: 1 << 20,
        keepaliveIntervalMs: 60_000,
        keepaliveTimeoutMs: 60_000,
      });
    return (await fetchMembers([peerUrlOf(leader.addresses)], open, request)).verdict?.kind;
  };
  const { ca, cert, key } = cluster.tls ?? {};
  await expect(verdict({ ca })).rejects.toThrow(peerUrlOf(leader.addresses));
  expect(await voterId(client, lost)).toBe(id);
  await expect.poll(() => verdict({ ca, cert, key })).toBe('join');
});

test('a corrupt log and outdated copies are moved aside, and a removed member stays removed', async () => {
  await using cluster = await startCluster({ flags: FLAGS });
  const [leader, follower, other] = await rolesIn(cluster);
  await using client = clientOf(cluster, [leader]);
  await putUntilTaken(client, 'key');
  const copy = `${other.dataDir}.copy`;
  await other.stop();
  await cp(other.dataDir, copy, { recursive: true });
  await other.start();
  const putCopyBack = async (): Promise<void> => {
    await rm(`${other.dataDir}/member`, { recursive: true });
    await cp(`${copy}/member`, `${other.dataDir}/member`, { recursive: true });
  };
  {
    await using through = clientOf(cluster, [other]);
    for (const key of ['a', 'b', 'c']) await putUntilTaken(through, key);
  }
  // The leader remembers what the member has acknowledged.
  await expectRejoin(client, other, putCopyBack);
  await expectRejoin(client, follower, async () => {
    const wal = `${follower.dataDir}/member/wal`;
    for (const name of await readdir(wal)) await writeFile(`${wal}/${name}`, 'no log', { flag: 'r+' });
  });
  expect(await readdir(follower.dataDir)).toEqual(['lost-1', 'member']);
  // Now the copy has an id that was replaced.
  await expectRejoin(client, other, putCopyBack);
  expect(await readdir(other.dataDir)).toEqual(['lost-1', 'lost-2', 'member']);
  const logs = (await Promise.all(cluster.members.map(logOf))).join();
  for (const reason of ['lacks entries', 'log is corrupt', 'a member that was replaced'])
    expect(logs).toContain(reason);
  const metrics = (await Promise.all(cluster.members.map(metricsOf))).join();
  expect(metrics).toMatch(/watchraft_repairs_total\{action="rejoin"\} [1-3]/);

  await follower.stop();
  await follower.start();
  await expect
    .poll(() => metricsOf(follower))
    .toContain(`etcd_server_id{server_id="${(await voterId(client, follower))?.toString(16)}"}`);

  await client.memberRemove((await voterId(client, other)) ?? 0n);
  await expect.poll(() => other.state).toBe('down');
  expect(await logOf(other)).toMatch(/"fatal".*permanently removed/);
  await wipe(other);
  await other.start();
  await expect.poll(() => other.state).toBe('down');
  expect(await logOf(other)).toMatch(/"fatal".*cannot rejoin.*member add/);
  expect((await client.memberList()).members).toHaveLength(2);
});

test('if a majority has lost its data, the members wait and say so', async () => {
  await using cluster = await startCluster({ flags: FLAGS });
  const [survivor, one, other] = await rolesIn(cluster);
  await using client = clientOf(cluster, cluster.members);
  await putUntilTaken(client, 'key', 'acknowledged');
  await Promise.all([one.kill(), other.kill()]);
  await rename(one.dataDir, `${one.dataDir}.kept`);
  await wipe(other);
  await Promise.all([one.start(), other.start()]);
  await expect.poll(() => logOf(one)).toContain('the cluster has no leader (other members: 1 with data, 1 without');
  await expect.poll(() => metricsOf(survivor)).toContain('watchraft_repair_blocked{repair="rejoin"} 1');
  await survivor.kill();
  for (const member of [one, other]) await expect.poll(() => logOf(member)).toContain('needs all initial members');

  await one.stop();
  await rename(`${one.dataDir}.kept`, one.dataDir);
  await Promise.all([one.start(), survivor.start()]);
  await expect.poll(() => logOf(other)).toContain('joining the cluster');
  await expect.poll(() => voterId(client, other)).toBeDefined();
  expect((await client.get('key')).kvs.map(({ value }) => textOf(value))).toEqual(['acknowledged']);
});

test('a store that has lost its log keeps members without data from starting a new cluster', async () => {
  await using cluster = await startCluster({ flags: FLAGS });
  const [keeper, one, other] = await rolesIn(cluster);
  {
    await using client = clientOf(cluster, [keeper]);
    await putUntilTaken(client, 'key', 'acknowledged');
  }
  await Promise.all([keeper.stop(), one.kill(), other.kill()]);
  await Promise.all([rm(`${keeper.dataDir}/member/wal`, { recursive: true }), wipe(one), wipe(other)]);
  const before = (await logOf(keeper)).length;
  const newLog = async (): Promise<string> => (await logOf(keeper)).slice(before);
  await keeper.start();
  await expect.poll(newLog).toContain('waits to join');
  await Promise.all([one.start(), other.start()]);
  const waiting = 'no leader (other members: 0 with data, 2 without';
  await expect.poll(newLog).toMatch(/2 without|moved the old data aside/);
  expect(await readdir(keeper.dataDir)).toEqual(['member']);
  for (const member of [one, other]) await expect.poll(() => logOf(member)).toContain(waiting);
});

test('a cluster grows from one member: a second voter, then a learner that is promoted', async () => {
  await using cluster = await startCluster({ size: 1, flags: [...FLAGS, '--auto-promote-learners'] });
  await using client = clientOf(cluster, cluster.members);
  for (const isLearner of [false, true]) {
    const name = await cluster.add({ isLearner });
    await expect.poll(() => voterId(client, { name })).toBeDefined();
  }
});
