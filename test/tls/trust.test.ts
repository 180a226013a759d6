/** Which certificates are accepted, by the trusted CAs and their revocation lists. */

import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import forge from 'node-forge';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Authority, Issued } from '../../cluster/certificates/index.ts';
import { RealClock } from '../../src/clock/index.ts';
import { type FlagFile, LOOK_MS, TlsCredentials } from '../../src/tls/index.ts';
import { MemoryLogger } from '../support/memory-logger.ts';
import { SteppedClock } from '../support/stepped-clock.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import {
  authority,
  CertificateFiles,
  HOSTS,
  PROTOCOL,
  requestHttp,
  type ServeOptions,
  serveTls,
  type TlsPort,
} from '../support/tls-world.ts';

const DAY_MS = 86_400_000;

let directory: string;
let count = 0;
let root: Authority;
let issuer: Authority;
let client: Issued;
let pair: { cert: FlagFile; key: FlagFile };

beforeAll(async () => {
  directory = await makeTemporaryDirectory();
  root = await authority();
  issuer = await root.subordinate('issuer');
  client = await issuer.issue({ commonName: 'client' });
  pair = await files().issue({ commonName: 'server', hosts: HOSTS });
});

afterAll(() => removeDirectory(directory));

const files = (): CertificateFiles => new CertificateFiles(join(directory, String(count++)));

function serve(options: Partial<ServeOptions>): Promise<TlsPort> {
  return serveTls({ requireCertificate: true, ...options, files: { ...pair, ...options.files } });
}

const isLetIn = async (port: TlsPort, shown: Issued): Promise<boolean> =>
  (await requestHttp(port.port, shown).catch(() => '')).endsWith('hello');

describe('a trusted issuing CA without its root', () => {
  test('accepts its own clients only, also after the files were read again', async () => {
    const clock = new SteppedClock();
    const made = files();
    const trustedCas = made.write('ca', root.cert);
    await using port = await serve({ clock, files: { trustedCas } });
    // The server does not know that the root has signed the issuer, unless the client shows the issuer's certificate.
    expect(await isLetIn(port, client)).toBe(false);
    expect(await isLetIn(port, { ...client, cert: client.cert + issuer.cert })).toBe(true);
    made.write('ca', issuer.cert);
    clock.advance(LOOK_MS);
    expect(await isLetIn(port, client)).toBe(true);
    expect(await isLetIn(port, await root.issue({ commonName: 'of the root' }))).toBe(false);
  });

  test('is enough for the connecting side, too', async () => {
    const server = await issuer.issue({ commonName: 'server', hosts: HOSTS });
    await using port = await serve({ requireCertificate: false, files: files().writePair(server) });
    const credentials = new TlsCredentials({
      purpose: 'test',
      files: { trustedCas: files().write('ca', issuer.cert) },
      protocol: PROTOCOL,
      clock: new SteppedClock(),
      logger: new MemoryLogger(),
    });
    expect(await requestHttp(port.port, { ca: credentials.current.options.ca })).toMatch(/hello$/);
    await expect(requestHttp(port.port, { ca: issuer.cert })).rejects.toThrow('unable to get issuer certificate');
  });
});

describe('a revocation list', () => {
  /** The list of an issuer that has revoked one certificate and announced the next list for this day. */
  async function revoking(nextUpdate: Date): Promise<{ list: string; revoked: Issued }> {
    const revoked = await issuer.issue({ commonName: 'revoked' });
    return { list: issuer.revoke([revoked.cert], nextUpdate), revoked };
  }

  const certificates = (): FlagFile => files().write('ca', root.cert + issuer.cert);

  test('stays in force past its date, with a warning', async () => {
    const { list, revoked } = await revoking(new Date(Date.now() - DAY_MS));
    await using port = await serve({ files: { trustedCas: certificates(), revoked: files().write('crl', list) } });
    expect(await isLetIn(port, client)).toBe(true);
    expect(await isLetIn(port, revoked)).toBe(false);
    expect(port.rejected).toMatchObject([
      { error: expect.stringMatching(/^the certificate with the number .* is revoked$/) },
    ]);
    expect(port.logger.entries).toContainEqual(
      expect.objectContaining({
        level: 'warn',
        message: 'a revocation list is past its date; it is used all the same',
      }),
    );
  });

  test('past its date rejects all certificates of its CA with --strict-crl-check', async () => {
    const { list } = await revoking(new Date(Date.now() - DAY_MS));
    const needsCurrentLists = true;
    await using port = await serve({
      needsCurrentLists,
      files: { trustedCas: certificates(), revoked: files().write('crl', list) },
    });
    expect(await isLetIn(port, client)).toBe(false);
    expect(port.rejected).toMatchObject([{ error: 'the revocation list of its authority is past its date' }]);
    expect(await isLetIn(port, await root.issue({ commonName: 'of the root' }))).toBe(true);
  });

  test('of the root can revoke a CA with all its clients', async () => {
    const revoked = files().write('crl', issuer.revoke([]) + root.revoke([issuer.cert]));
    await using port = await serve({ files: { trustedCas: certificates(), revoked } });
    expect(await isLetIn(port, client)).toBe(false);
  });

  test('is not escaped by showing another certificate of the same name before a revoked one', async () => {
    const decoy = forge.pki.certificateFromPem(issuer.cert);
    decoy.serialNumber = '01';
    decoy.validity.notAfter = decoy.validity.notBefore;
    decoy.sign(forge.pki.privateKeyFromPem(client.key), forge.md.sha256.create());
    const hiding = { ...client, cert: client.cert + forge.pki.certificateToPem(decoy) + issuer.cert };
    const other = await root.subordinate('other');
    const good = await other.issue({ commonName: 'good' });
    const revoked = files().write('crl', root.revoke([issuer.cert]));
    for (const trustedCas of [files().write('ca', root.cert), certificates()]) {
      await using port = await serve({ files: { trustedCas, revoked } });
      expect(await isLetIn(port, hiding)).toBe(false);
      expect(await isLetIn(port, { ...good, cert: good.cert + other.cert })).toBe(true);
    }
  });

  test.each(['NODE_EXTRA_CA_CERTS', 'SSL_CERT_FILE'])('is not escaped where %s names the CA', async (name) => {
    vi.stubEnv(name, files().write('ca', root.cert).path);
    onTestFinished(() => void vi.unstubAllEnvs());
    const credentials = new TlsCredentials({
      purpose: 'test',
      files: { revoked: files().write('crl', root.revoke([issuer.cert])) },
      protocol: PROTOCOL,
      clock: new RealClock(),
      logger: new MemoryLogger(),
    });
    const problem = (own: string, above: string): string | undefined =>
      credentials.revocation({
        raw: new X509Certificate(own).raw,
        issuerCertificate: { raw: new X509Certificate(above).raw },
      });
    const decoy = forge.pki.certificateFromPem(issuer.cert);
    decoy.serialNumber = '01';
    decoy.sign(forge.pki.privateKeyFromPem(client.key), forge.md.sha256.create());
    expect(problem(client.cert, issuer.cert)).toMatch(/is revoked$/);
    expect(problem(client.cert, forge.pki.certificateToPem(decoy))).toMatch(/^its chain/);
    expect(problem((await root.issue({ commonName: 'good' })).cert, root.cert)).toBeUndefined();
  });

  test('causes warnings from a day before its date, and has a metric', async () => {
    const clock = new SteppedClock();
    const logger = new MemoryLogger();
    const end = clock.wall() + 2 * DAY_MS;
    const { list } = await revoking(new Date(end));
    const credentials = new TlsCredentials({
      purpose: 'test',
      files: { ...pair, revoked: files().write('client-crl-file', list) },
      protocol: PROTOCOL,
      clock,
      logger,
    });
    const logged = (): string[] => {
      void credentials.current;
      return logger.entries.filter(({ level }) => level === 'warn').map(({ message }) => message);
    };
    expect(credentials.ends()).toMatchObject([{ flag: 'cert-file' }, { flag: 'client-crl-file', at: end }]);
    expect(logged()).toEqual([]);
    clock.advance(DAY_MS);
    expect(logged()).toEqual(['a revocation list will soon be past its date']);
    clock.advance(LOOK_MS);
    expect(logged()).toHaveLength(1);
    clock.advance(DAY_MS);
    expect(logged()).toHaveLength(2);
    expect(logged()[1]).toBe('a revocation list is past its date; it is used all the same');
  });
});
