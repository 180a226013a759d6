/** Files of certificates and keys as people save them: they work, or the message says what they are. */

import { execFileSync } from 'node:child_process';
import { createPrivateKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import type { Issued } from '../../cluster/certificates/index.ts';
import {
  type CredentialFiles,
  type FlagFile,
  privateKeyIn,
  publicKeyIn,
  readCredential,
  readRevoked,
} from '../../src/tls/index.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { authority, HOSTS } from '../support/tls-world.ts';
import { hasTools } from '../support/tools.ts';

let issued: Issued;

beforeAll(async () => {
  issued = await (await authority()).issue({ commonName: 'n1', hosts: HOSTS });
});

/** Calls `use` with these files. */
async function withFiles<T>(
  contents: Readonly<Partial<Record<keyof CredentialFiles, string | Buffer>>>,
  use: (files: CredentialFiles) => T,
): Promise<T> {
  return await withTemporaryDirectory((directory) => {
    const files = Object.entries(contents).map(([flag, content]): [string, FlagFile] => {
      const path = join(directory, flag);
      writeFileSync(path, content);
      return [flag, { flag, path }];
    });
    return Promise.resolve(use(Object.fromEntries(files)));
  });
}

const bareOf = (pem: string): Buffer => Buffer.from(pem.replaceAll(/-----.*-----|\s/g, ''), 'base64');

test.each<[string, (text: string) => string | Buffer]>([
  ['with a mark in front', (text) => `\uFEFF${text}`],
  ["with Windows' line ends", (text) => text.replaceAll(/\r?\n/g, '\r\n')],
  ['as UTF-16', (text) => Buffer.from(`\uFEFF${text}`, 'utf16le')],
  ['as UTF-16, the high byte first', (text) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16()],
  ['with notes around', (text) => `Bag Attributes\n  friendlyName: n1\n0 s:CN = n1\n${text}\n# the end\n`],
  ['indented, as from a YAML file', (text) => text.replaceAll(/^/gm, '    ')],
  ['on one line', (text) => text.replaceAll(/\r?\n/g, '\\n')],
  ['without the end of the last line', (text) => text.trim()],
  ['as DER', bareOf],
])('certificates and keys are read that were saved %s', async (_how, save) => {
  const { cert, key } = issued;
  const read = await withFiles({ cert: save(cert), key: save(key), trustedCas: save(cert) }, readCredential);
  const serial = (pem: string | undefined): string => new X509Certificate(pem ?? '').serialNumber;
  expect([serial(read.cert), serial(read.ca?.[0])]).toEqual([serial(cert), serial(cert)]);
  expect(createPrivateKey(read.key ?? '').equals(createPrivateKey(key))).toBe(true);
});

test.each(['', '\n'])('all of several DER files that were joined are read, with %j behind each', async (end) => {
  const ca = await authority();
  const joined = (...pems: string[]): Buffer => Buffer.concat(pems.flatMap((pem) => [bareOf(pem), Buffer.from(end)]));
  const revoked = joined(ca.revoke([]), ca.revoke([issued.cert]));
  await withFiles({ revoked, trustedCas: joined(ca.cert, issued.cert) }, (files) => {
    expect(readRevoked(files).map(({ serials }) => serials.size)).toEqual([0, 1]);
    expect(readCredential(files).ca).toHaveLength(2);
  });
});

test.each(['pkcs1', 'sec1'] as const)('a key of the older form %s is read, in PEM and in DER', (type) => {
  const { privateKey, publicKey } =
    type === 'pkcs1'
      ? generateKeyPairSync('rsa', { modulusLength: 2048 })
      : generateKeyPairSync('ec', { namedCurve: 'P-256' });
  for (const file of [
    Buffer.from(privateKey.export({ type, format: 'pem' })),
    privateKey.export({ type, format: 'der' }),
  ]) {
    expect(privateKeyIn(file).equals(privateKey)).toBe(true);
  }
  const shown = [
    publicKey.export({ type: 'spki', format: 'der' }),
    Buffer.from(privateKey.export({ type, format: 'pem' })),
  ];
  for (const file of shown) expect(publicKeyIn(file).equals(publicKey)).toBe(true);
});

const encrypted = (): string =>
  createPrivateKey(issued.key)
    .export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'the-password-of-the-key' })
    .toString();

test.each<[string, () => { cert?: string | Buffer; key?: string | Buffer }, string]>([
  ['is empty', () => ({ key: '' }), 'key has no private key: it is empty'],
  ['has spaces only', () => ({ cert: ' \n' }), 'cert has no certificate: it is neither PEM nor DER'],
  ['is the other one', () => ({ cert: issued.key }), 'cert has no certificate: it has PRIVATE KEY'],
  ['is encrypted', () => ({ key: encrypted() }), 'key has a private key with a password, which cannot be given'],
  ['is truncated', () => ({ cert: issued.cert.slice(0, 300) }), 'cert has no certificate: it is neither PEM nor DER'],
  ['is corrupt', () => ({ cert: issued.cert.replace(/M.{9}/, '') }), 'cert has a certificate that cannot be read'],
  ['is of another kind', () => ({ cert: bareOf(issued.key) }), 'cert has no certificate: it is DER of another kind'],
])('a file that %s is named, with the reason', async (_, changed, problem) => {
  await withFiles({ ...issued, ...changed() }, (files) => {
    const path = problem.startsWith('key') ? files.key?.path : files.cert?.path;
    expect(() => readCredential(files)).toThrow(`--${problem.replace(' ', ` ${path} `)}`);
  });
});

test('a certificate is found behind others in its file', async () => {
  const { cert: ca } = await authority();
  await withFiles({ cert: ca + issued.cert, key: issued.key }, (files) => {
    expect(() => readCredential(files)).toThrow(
      /is not the key of --cert .*, but of number 2 in it, which must come first$/,
    );
  });
});

test.skipIf(!hasTools('openssl'))('PKCS#12 and PKCS#7 are recognized as the wrong formats', async () => {
  const openssl = (args: readonly string[]): Buffer =>
    execFileSync('openssl', args, { stdio: ['ignore', 'pipe', 'pipe'] });
  await withFiles({ ...issued }, ({ cert, key }) => {
    const [certPath = '', keyPath = ''] = [cert?.path, key?.path];
    const store = openssl(['pkcs12', '-export', '-in', certPath, '-inkey', keyPath, '-passout', 'pass:']);
    expect(() => privateKeyIn(store)).toThrow('has no private key: it is PKCS#12: `openssl pkcs12 -nodes');
    const bundle = openssl(['crl2pkcs7', '-nocrl', '-certfile', certPath]);
    expect(() => publicKeyIn(bundle)).toThrow('has no public key: it is PKCS#7');
  });
});
