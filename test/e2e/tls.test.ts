/**
 * Three members with mutual TLS on both ports, as etcd's own client, curl and ours find them; and three that make their
 * certificates themselves.
 */

import { readFileSync } from 'node:fs';
import { connect as connectTcp, type Socket } from 'node:net';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as tlsConnect } from 'node:tls';
import { expect, test } from 'vitest';
import type { ClusterTls } from '../../cluster/certificates/index.ts';
import { addressesOf, clientEndpointOf, peerUrlOf } from '../../cluster/local/layout.ts';
import { Member } from '../../cluster/local/member.ts';
import { commandOf } from '../../cluster/process/index.ts';
import type { Address } from '../../cluster/proxy/index.ts';
import { present } from '../../src/base/index.ts';
import { connect } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { runProgram } from '../support/run-program.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { startCluster } from '../support/test-cluster.ts';
import { hasTools, LONG_COMMAND_TIMEOUT } from '../support/tools.ts';

const AUTO_PORT = takePorts();
const READY_WITHIN_MS = 120_000;

test('three members serve only clients with a certificate', async () => {
  await using cluster = await startCluster({ secure: true });
  const { endpoints, tls } = cluster;
  await using client = connect({ endpoints, tls });
  const watch = client.watch('k');
  const first = watch[Symbol.asyncIterator]().next();
  await watch.created;
  await client.put('k', 'v');
  expect((await first).value?.kv.value.toString()).toBe('v');
  await Promise.all(
    endpoints.map(async (endpoint) => {
      await using plain = connect({ endpoints: [`http://${endpoint}`], deadlineMs: 1000 });
      await using unknown = connect({ endpoints: [endpoint], tls: { ca: tls?.ca }, deadlineMs: 1000 });
      await Promise.all([plain, unknown].map((stranger) => expect(stranger.get('k')).rejects.toThrow()));
      await using known = connect({ endpoints: [`https://${endpoint}`], tls });
      expect((await known.get('k')).kvs).toHaveLength(1);
    }),
  );
  for (const { addresses } of cluster.members)
    await expectPeersOnly(addresses.peerListen, present(tls, 'certificates'));
  if (hasTools('etcdctl', 'curl')) await callFromOutside(endpoints, join(cluster.directory, 'tls'));
  const log = (): string => readFileSync(cluster.member('n1').logFile, 'utf8');
  await expect.poll(log).toContain('plain text on a port that speaks TLS');
  await expect.poll(log).toContain('the client has shown no certificate');
  expect(log()).not.toContain('PRIVATE KEY');
});

/** A member's peer port serves its version only to clients that present a certificate. */
async function expectPeersOnly(address: Address, { ca, cert, key }: ClusterTls['client']): Promise<void> {
  const version = 'GET /version HTTP/1.0\r\n\r\n';
  expect(await received(tlsConnect({ ...address, ca, cert, key }), version)).toContain('"etcdserver"');
  expect(await received(tlsConnect({ ...address, ca }), version)).toBe('');
  expect(await received(connectTcp(address), version)).toContain('400 Bad Request');
}

/** All that comes until the connection ends, in whatever way. */
async function received(socket: Socket, text: string): Promise<string> {
  let all = '';
  socket.on('data', (data) => {
    all += data.toString('latin1');
  });
  socket.on('error', () => {});
  const closed = new Promise((resolve) => socket.once('close', resolve));
  socket.write(text);
  await closed;
  return all;
}

async function callFromOutside(endpoints: readonly string[], certificates: string): Promise<void> {
  const file = (name: string): string => resolve(certificates, name);
  const etcdctl = await runProgram(
    'etcdctl',
    [
      LONG_COMMAND_TIMEOUT,
      `--endpoints=${endpoints.map((endpoint) => `https://${endpoint}`).join(',')}`,
      `--cacert=${file('ca.pem')}`,
      `--cert=${file('client.pem')}`,
      `--key=${file('client.key')}`,
      'get',
      'k',
    ],
    { env: { ETCDCTL_API: '3' } },
  );
  expect(etcdctl.stdout).toBe('k\nv\n');
  const shown = ['--cacert', file('ca.pem'), '--cert', file('client.pem'), '--key', file('client.key')];
  const curl = await runProgram('curl', ['-s', ...shown, `https://${endpoints[0] ?? ''}/health`]);
  expect(JSON.parse(curl.stdout)).toMatchObject({ health: 'true' });
}

test('members with self-made certificates use TLS with each other and with all clients', async () => {
  await withTemporaryDirectory(async (directory) => {
    const layouts = [1, 2, 3].map((number) =>
      addressesOf(number, { firstPort: AUTO_PORT, linked: false, secure: true }),
    );
    const initialCluster = layouts.map((addresses) => `${addresses.name}=${peerUrlOf(addresses)}`).join(',');
    const members = layouts.map(
      (addresses) =>
        new Member(addresses, {
          command: commandOf(undefined),
          flags: ['--auto-tls', '--peer-auto-tls'],
          env: {},
          directory,
          joining: { initialCluster, state: 'new' },
          onDeath: () => {},
        }),
    );
    const certificateOf = ({ dataDir }: Member, side = 'client'): string =>
      readFileSync(join(dataDir, 'fixtures', side, 'cert.pem'), 'utf8');
    /** Resolves to what is there under k, once the member responds to a client that trusts its certificate. */
    const valueAt = async (member: Member): Promise<string | undefined> => {
      const giveUpAt = Date.now() + READY_WITHIN_MS;
      for (;;) {
        try {
          const ca = certificateOf(member);
          await using client = connect({
            endpoints: [clientEndpointOf(member.addresses)],
            tls: { ca },
            deadlineMs: 1000,
          });
          return (await client.get('k')).kvs[0]?.value.toString();
        } catch (error) {
          if (Date.now() > giveUpAt) throw error;
          await sleep(50);
        }
      }
    };
    try {
      await Promise.all(members.map((member) => member.start()));
      const [first, second] = [present(members[0], 'n1'), present(members[1], 'n2')];
      expect(await Promise.all(members.map(valueAt))).toEqual([undefined, undefined, undefined]);
      const own = members.flatMap((member) => [certificateOf(member), certificateOf(member, 'peer')]);
      expect(new Set(own).size).toBe(6);

      const endpoints = [clientEndpointOf(first.addresses)];
      await using client = connect({ endpoints, tls: { ca: certificateOf(first) } });
      await client.put('k', 'v');
      expect(await Promise.all(members.map(valueAt))).toEqual(['v', 'v', 'v']);
      // A client that has not seen the certificate, or expects another one, must reject it.
      for (const ca of [undefined, certificateOf(second)]) {
        await using stranger = connect({ endpoints, tls: { ca }, deadlineMs: 1000 });
        await expect(stranger.get('k')).rejects.toThrow();
      }
      const version = 'GET /version HTTP/1.0\r\n\r\n';
      expect(await received(connectTcp(first.addresses.peerListen), version)).toContain('400 Bad Request');

      await first.kill();
      await first.start();
      expect(await valueAt(first)).toBe('v');
      expect(certificateOf(first)).toBe(own[0]);
    } finally {
      await Promise.all(members.map((member) => member.kill()));
    }
  });
});
