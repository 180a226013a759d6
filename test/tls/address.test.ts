/** The address check of a peer's certificate, with a fake resolver. */

import { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { expect, test } from 'vitest';
import { addressProblem, type NameResolver } from '../../src/tls/index.ts';
import { authority } from '../support/tls-world.ts';

const fail = (code: string, name: string): Promise<never> =>
  Promise.reject(Object.assign(new Error(`${code} ${name}`), { code }));

const resolver: NameResolver = {
  addressesOf: (host) => {
    if (host === 'here.test') return Promise.resolve(['127.0.0.1']);
    return fail(host === 'timeout.test' ? 'EAI_AGAIN' : 'ENOTFOUND', host);
  },
  namesOf: (address) => fail('ESERVFAIL', address),
};

test.each([
  [['unknown.test'], 'its certificate is for DNS:unknown.test, which 127.0.0.1 is not'],
  [['timeout.test'], expect.stringMatching(/is not \(a DNS lookup failed: EAI_AGAIN timeout.test\)$/)],
  [['*.pods.test'], expect.stringMatching(/is not \(a DNS lookup failed: ESERVFAIL 127.0.0.1\)$/)],
  [['timeout.test', 'here.test'], undefined],
])('the reason for rejecting a certificate for %j names a failed lookup', async (hosts, reason) => {
  const { raw } = new X509Certificate((await (await authority()).issue({ commonName: 'n1', hosts })).cert);
  const socket = { localAddress: '127.0.0.1', remoteAddress: '127.0.0.1', getPeerCertificate: () => ({ raw }) };
  expect(await addressProblem(socket as unknown as TLSSocket, resolver)).toEqual(reason);
});
