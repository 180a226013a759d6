/** Mutual TLS between members: which certificates are accepted, and which are rejected. */

import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { Authority } from '../../cluster/certificates/index.ts';
import { RealClock } from '../../src/clock/index.ts';
import { channelOpener, fetchMembers, type OpenChannel } from '../../src/peer/index.ts';
import { type AllowedNames, addressProblem, type RejectedConnection, TlsCredentials } from '../../src/tls/index.ts';
import { PortMux } from '../../src/wire/index.ts';
import { MemoryLogger } from '../support/memory-logger.ts';
import { CLUSTER_ID, GrpcWorld, heartbeat, Inbox, installSnapshot, TestSnapshot } from '../support/peer-world.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import { authority, CertificateFiles, HOSTS, PROTOCOL } from '../support/tls-world.ts';

let directory: string;
let world: GrpcWorld;
let inbox: Inbox;
let rejected: RejectedConnection[];
let number = 0;

beforeEach(async () => {
  directory = await makeTemporaryDirectory();
  world = new GrpcWorld();
  inbox = new Inbox();
  rejected = [];
});

afterEach(async () => {
  await world.end();
  await removeDirectory(directory);
});

const ANY: AllowedNames = { commonNames: [], hostnames: [] };

/** Credentials with a certificate from `issuer` that trust the CA `trusted`. Both default to the common CA. */
async function credentialsOf(
  commonName: string,
  issuer?: Authority,
  hosts = HOSTS,
  trusted?: Authority,
): Promise<TlsCredentials> {
  const files = new CertificateFiles(join(directory, String(number++)));
  const ca = await authority();
  const pair = files.writePair(await (issuer ?? ca).issue({ commonName, hosts }));
  const trustedCas = files.write('ca', (trusted ?? ca).cert);
  const logger = new MemoryLogger();
  return new TlsCredentials({
    purpose: 'test',
    files: { ...pair, trustedCas },
    protocol: PROTOCOL,
    clock: new RealClock(),
    logger,
  });
}

async function opener(commonName: string, issuer?: Authority, allowed = ANY): Promise<OpenChannel> {
  return channelOpener(new RealClock(), {
    credentials: await credentialsOf(commonName, issuer),
    allowed,
    verifies: true,
  });
}

/** Starts member 2, which requires client certificates. Returns its URL. */
async function serve(allowed = ANY, own?: TlsCredentials): Promise<string> {
  const tls = {
    credentials: own ?? (await credentialsOf('two')),
    clock: new RealClock(),
    requireCertificate: true,
    allowed,
    objection: addressProblem,
  };
  const [, port] = await world.serve('2', inbox, { tls, onRejected: (one) => rejected.push(one) });
  return `https://127.0.0.1:${port}`;
}

test('messages, snapshots and requests use mutual TLS', async () => {
  const url = await serve({ commonNames: ['one'], hostnames: [] });
  const openChannel = await opener('one', undefined, { commonNames: ['two'], hostnames: [] });
  const one = world.transport('1', { openChannel });
  one.setPeers([{ id: '2', urls: [url] }]);
  await world.until(() => {
    one.send([heartbeat('1', '2', 1)]);
    return inbox.messages.length > 0;
  });
  await one.sendSnapshot(installSnapshot('1', '2'), new TestSnapshot(3));
  expect(await fetchMembers([url], openChannel)).toEqual({ clusterId: CLUSTER_ID, members: [] });
  expect(rejected).toEqual([]);
});

test('members that trust only their issuing CA connect', async () => {
  const issuer = await (await authority()).subordinate('issuer');
  const url = await serve(ANY, await credentialsOf('two', issuer, HOSTS, issuer));
  const credentials = await credentialsOf('one', issuer, HOSTS, issuer);
  const openChannel = channelOpener(new RealClock(), { credentials, allowed: ANY, verifies: true });
  expect(await fetchMembers([url], openChannel)).toEqual({ clusterId: CLUSTER_ID, members: [] });
  // A certificate from the parent CA is rejected at either end.
  await expect(fetchMembers([url], await opener('three'))).rejects.toThrow('no member told');
  const other = await credentialsOf('four', undefined, HOSTS, issuer);
  await expect(
    fetchMembers([url], channelOpener(new RealClock(), { credentials: other, allowed: ANY, verifies: true })),
  ).rejects.toThrow('no member told');
});

test.each([
  ['from another CA', true, ANY, /is not good: /],
  ['with a name that is not allowed', false, { commonNames: ['three'], hostnames: [] }, /common name "one"/],
  ['with a host that is not allowed', false, { commonNames: [], hostnames: ['a.example'] }, /none of the host names/],
])(
  'a member with a certificate %s is rejected and reported, and other members still connect',
  async (_, isForeign, allowed, problem) => {
    const url = await serve(allowed);
    const foreign = isForeign ? await Authority.make('another CA') : undefined;
    const logger = new MemoryLogger();
    const one = world.transport('1', { openChannel: await opener('one', foreign), logger });
    one.setPeers([{ id: '2', urls: [url] }]);
    await world.until(() => rejected.length >= 2);
    for (const { error } of rejected) expect(error).toMatch(problem);
    expect(inbox.messages).toEqual([]);
    await world.until(() => logger.entries.length > 0);
    expect(logger.entries).toMatchObject([{ level: 'warn', message: 'a peer cannot be reached' }]);
    if (!isForeign) return;
    const three = world.transport('3', { openChannel: await opener('three') });
    three.setPeers([{ id: '2', urls: [url] }]);
    await world.until(() => {
      three.send([heartbeat('3', '2', 1)]);
      return inbox.messages.length > 0;
    });
  },
);

test.each([
  ['from another CA', true, ANY],
  ['that is not allowed', false, { commonNames: ['three'], hostnames: [] }],
])('a member rejects a server certificate %s', async (_, isForeign, allowed) => {
  const url = await serve();
  const files = new CertificateFiles(join(directory, 'dialer'));
  const trusted = isForeign ? await Authority.make('another CA') : await authority();
  const credentials = new TlsCredentials({
    purpose: 'test',
    files: { trustedCas: files.write('ca', trusted.cert) },
    protocol: PROTOCOL,
    clock: new RealClock(),
    logger: new MemoryLogger(),
  });
  const logger = new MemoryLogger();
  const one = world.transport('1', {
    openChannel: channelOpener(new RealClock(), { credentials, allowed, verifies: true }),
    logger,
  });
  one.setPeers([{ id: '2', urls: [url] }]);
  await world.until(() => logger.entries.length > 0);
  expect(logger.entries).toMatchObject([{ message: 'a peer cannot be reached' }]);
  expect(String(logger.entries[0]?.fields['error'])).toMatch(isForeign ? /certificate/ : /common name "two"/);
});

test('a certificate is valid only from the addresses that it names', async () => {
  const url = await serve();
  const elsewhere = await credentialsOf('one', undefined, ['192.0.2.1']);
  const openChannel = channelOpener(new RealClock(), { credentials: elsewhere, allowed: ANY, verifies: true });
  await expect(fetchMembers([url], openChannel)).rejects.toThrow('no member told');
  expect(rejected[0]?.error).toBe('its certificate is for IP Address:192.0.2.1, which 127.0.0.1 is not');
  const byName = await credentialsOf('one', undefined, ['localhost']);
  expect(
    await fetchMembers([url], channelOpener(new RealClock(), { credentials: byName, allowed: ANY, verifies: true })),
  ).toBeDefined();
  const anywhere = await credentialsOf('one', undefined, []);
  expect(
    await fetchMembers([url], channelOpener(new RealClock(), { credentials: anywhere, allowed: ANY, verifies: true })),
  ).toBeDefined();
});

test('a member with TLS and one without do not connect', async () => {
  const url = await serve();
  await expect(fetchMembers([url.replace('https:', 'http:')], channelOpener(new RealClock()))).rejects.toThrow(
    'no member told',
  );
  expect(rejected).toMatchObject([{ error: 'plain text on a port that speaks TLS' }]);
  await expect(fetchMembers([url], channelOpener(new RealClock()))).rejects.toThrow('there are no credentials for TLS');
});

test.each(['peer.sock', 'für 2.sock'])('members connect over the Unix socket %s', async (name) => {
  const path = join(directory, name);
  const credentials = await credentialsOf('two');
  let accepted = 0;
  const mux = new PortMux({
    grpc: (socket) => {
      accepted++;
      socket.destroy();
    },
    http: (socket) => socket.destroy(),
    tls: { credentials, clock: world.clock, requireCertificate: true, allowed: ANY, objection: addressProblem },
    onRejected: (one) => rejected.push(one),
  });
  await mux.listenAt({ path });
  world.atEnd(() => mux.close());
  const openChannel = await opener('one');
  await new Promise((onClosed) => void openChannel(`unixs://${path}`, { onClosed }));
  expect(rejected).toEqual([]);
  expect(accepted).toBe(1);
});
