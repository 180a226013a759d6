/** Files that change under a running port, and invalid files. */

import { once } from 'node:events';
import fs, { rmSync, symlinkSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { SILENT_LOGGER } from '../../src/base/index.ts';
import { type CredentialFiles, cipherSuite, LOOK_MS, TlsCredentials } from '../../src/tls/index.ts';
import type { Method } from '../../src/wire/index.ts';
import { MemoryLogger } from '../support/memory-logger.ts';
import { SteppedClock } from '../support/stepped-clock.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import {
  authority,
  CertificateFiles,
  HOSTS,
  PROTOCOL,
  requestHttp,
  serveTls,
  shakeHands,
} from '../support/tls-world.ts';
import { WireClient } from '../support/wire-client.ts';

let directory: string;
let count = 0;

beforeAll(async () => {
  directory = await makeTemporaryDirectory();
});

afterAll(() => removeDirectory(directory));

const files = (): CertificateFiles => new CertificateFiles(join(directory, String(count++)));

const load = (given: CredentialFiles, logger = SILENT_LOGGER): TlsCredentials =>
  new TlsCredentials({ purpose: 'test', files: given, protocol: PROTOCOL, clock: new SteppedClock(), logger });

test('new connections get a new certificate, and old ones continue', async () => {
  const clock = new SteppedClock();
  const made = files();
  const pair = await made.issue({ commonName: 'one', hosts: HOSTS });
  const echo: Method = { kind: 'duplex', handler: (stream) => stream.onMessage((message) => stream.write(message)) };
  await using port = await serveTls({ files: pair, clock, methods: { '/test.Test/Watch': echo } });
  const client = new WireClient(port.port, { ca: (await authority()).cert });
  const stream = client.duplex('/test.Test/Watch');
  const said = async (text: string): Promise<string> => {
    const received = once(stream, 'data');
    stream.write(Buffer.from(text));
    return String((await received)[0]);
  };
  expect(await said('before')).toBe('before');
  const before = await shakeHands(port.port);
  await made.issue({ commonName: 'two', hosts: HOSTS });
  clock.advance(LOOK_MS - 1);
  expect((await shakeHands(port.port)).serialNumber).toBe(before.serialNumber);
  clock.advance(1);
  expect((await shakeHands(port.port)).serialNumber).not.toBe(before.serialNumber);
  expect(await said('after')).toBe('after');
  client.close();
  expect(port.logger.entries.map(({ message }) => message)).toEqual([
    'loaded TLS credentials',
    'reloaded TLS credentials',
  ]);
});

const spoiled: readonly [string, (made: CertificateFiles) => Promise<void> | void][] = [
  ['is garbage', (made) => void made.write('cert-file', 'garbage')],
  ['is gone', (made) => rmSync(made.path('key-file'))],
  [
    'does not go with its key yet',
    async (made) => {
      const { cert } = await (await authority()).issue({ commonName: 'two', ownKey: true });
      made.write('cert-file', cert);
    },
  ],
];

test.each(spoiled)('a new file that %s is logged once, and the old certificate stays in use', async (_, spoil) => {
  const clock = new SteppedClock();
  const made = files();
  const pair = await made.issue({ commonName: 'one', hosts: HOSTS });
  await using port = await serveTls({ files: pair, clock });
  const before = await shakeHands(port.port);
  await spoil(made);
  for (let look = 0; look < 3; look++) {
    clock.advance(LOOK_MS);
    expect((await shakeHands(port.port)).serialNumber).toBe(before.serialNumber);
  }
  const errors = port.logger.entries.filter(({ level }) => level === 'error');
  expect(errors).toMatchObject([{ message: 'the new TLS credentials cannot be used; the old ones stay' }]);
  await made.issue({ commonName: 'three', hosts: HOSTS });
  clock.advance(LOOK_MS);
  expect((await shakeHands(port.port)).serialNumber).not.toBe(before.serialNumber);
});

test('a new file is read again if the process had no file descriptor for it', async () => {
  const clock = new SteppedClock();
  const made = files();
  const pair = await made.issue({ commonName: 'one' });
  const credentials = new TlsCredentials({
    purpose: 'test',
    files: pair,
    protocol: PROTOCOL,
    clock,
    logger: SILENT_LOGGER,
  });
  const before = credentials.current;
  await made.issue({ commonName: 'the second one' });
  const read = vi.spyOn(fs, 'readFileSync').mockImplementationOnce(() => {
    throw new Error('EMFILE: too many open files');
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    read.mockRestore();
    syncBuiltinESMExports();
  });
  clock.advance(LOOK_MS);
  expect(credentials.current).toBe(before);
  clock.advance(LOOK_MS);
  expect(credentials.current).not.toBe(before);
});

test('an unreadable directory is logged, too', async () => {
  const clock = new SteppedClock();
  const made = files();
  await using port = await serveTls({ files: await made.issue({ commonName: 'one', hosts: HOSTS }), clock });
  const before = await shakeHands(port.port);
  rmSync(made.path('key-file'));
  symlinkSync(made.path('key-file'), made.path('key-file'));
  clock.advance(LOOK_MS);
  expect((await shakeHands(port.port)).serialNumber).toBe(before.serialNumber);
  expect(port.logger.entries).toContainEqual(
    expect.objectContaining({ message: 'the new TLS credentials cannot be used; the old ones stay' }),
  );
});

test('a certificate that is revoked later is rejected from then on', async () => {
  const ca = await authority();
  const clock = new SteppedClock();
  const made = files();
  const pair = await made.issue({ commonName: 'one', hosts: HOSTS });
  const trustedCas = made.write('ca', ca.cert);
  const revoked = made.write('crl', ca.revoke([]));
  await using port = await serveTls({ files: { ...pair, trustedCas, revoked }, clock, requireCertificate: true });
  const client = await ca.issue({ commonName: 'client' });
  expect(await requestHttp(port.port, client)).toMatch(/hello$/);
  made.write('crl', ca.revoke([client.cert]));
  clock.advance(LOOK_MS);
  expect(await requestHttp(port.port, client).catch(() => '')).toBe('');
  expect(port.rejected).toMatchObject([{ error: expect.stringContaining('is revoked') }]);
});

describe('unusable files are named', () => {
  test('at the start', async () => {
    const made = files();
    const { cert, key } = await made.issue({ commonName: 'one' });
    const nothing = { flag: 'cert-file', path: made.path('nothing') };
    const garbage = made.write('garbage', 'garbage');
    const corrupt = made.write('corrupt', '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n');
    const other = made.write('other', (await (await authority()).issue({ commonName: 'x', ownKey: true })).key);
    const cases: readonly [CredentialFiles, string][] = [
      [{ cert }, `--cert-file ${cert.path} is given without its key`],
      [{ key }, `--key-file ${key.path} is given without its certificate`],
      [{ cert: nothing, key }, `--cert-file ${nothing.path} cannot be read: ENOENT`],
      [{ cert: garbage, key }, `--garbage ${garbage.path} has no certificate: it is neither PEM nor DER`],
      [{ cert: corrupt, key }, `--corrupt ${corrupt.path} has a certificate that cannot be read`],
      [{ cert, key: garbage }, `--garbage ${garbage.path} has no private key: it is neither PEM nor DER`],
      [{ cert, key: other }, `--other ${other.path} is not the key of --cert-file ${cert.path}`],
      [{ cert, key, trustedCas: key }, `--key-file ${key.path} has no certificate: it has PRIVATE KEY`],
      [{ cert, key, revoked: garbage }, `--garbage ${garbage.path} has no revocation list: it is neither PEM nor DER`],
    ];
    for (const [given, problem] of cases) expect(() => load(given), problem).toThrow(problem);
    expect(load({ cert, key }).current.options.cert).toContain('BEGIN CERTIFICATE');
  });

  test('an expired certificate is used with a warning', async () => {
    const logger = new MemoryLogger();
    const wall = new SteppedClock().wall();
    const pair = await files().issue({
      commonName: 'old',
      notBefore: new Date(wall - 2),
      notAfter: new Date(wall - 1),
    });
    load(pair, logger);
    expect(logger.entries).toMatchObject([{ level: 'warn', message: expect.stringContaining('has expired') }]);
  });
});

test('cipher suites have the names that Go gives them', () => {
  expect(cipherSuite('TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256')).toBe('ECDHE-RSA-AES128-GCM-SHA256');
  expect(cipherSuite('TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305')).toBe('ECDHE-ECDSA-CHACHA20-POLY1305');
  expect(cipherSuite('TLS_AES_256_GCM_SHA384')).toBe('TLS_AES_256_GCM_SHA384');
  expect(cipherSuite('TLS_RSA_WITH_RC4_128_SHA')).toBeUndefined();
  expect(cipherSuite('ECDHE-RSA-AES128-GCM-SHA256')).toBeUndefined();
});
