/** A port that speaks TLS, with clients of all kinds. */

import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Authority, type Issued } from '../../cluster/certificates/index.ts';
import { runProgram } from '../support/run-program.ts';
import { SteppedClock } from '../support/stepped-clock.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import {
  authority,
  CertificateFiles,
  dial,
  HOSTS,
  PROTOCOL,
  plainPort,
  requestHttp,
  requestPlain,
  type ServeOptions,
  serveTls,
  shakeHands,
  type TlsPort,
  WHO,
} from '../support/tls-world.ts';
import { hasTools } from '../support/tools.ts';
import { WireClient } from '../support/wire-client.ts';

let directory: string;
let server: CertificateFiles;
let ca: Authority;
let names = 0;

beforeAll(async () => {
  directory = await makeTemporaryDirectory();
  ca = await authority();
  server = new CertificateFiles(join(directory, 'server'));
  await server.issue({ commonName: 'server', hosts: HOSTS });
});

afterAll(() => removeDirectory(directory));

/** Serves with the certificate of `server`. */
function serve(options: Partial<ServeOptions> = {}): Promise<TlsPort> {
  const files = {
    cert: { flag: 'cert-file', path: server.path('cert-file') },
    key: { flag: 'key-file', path: server.path('key-file') },
  };
  return serveTls({ ...options, files: { ...files, ...options.files } });
}

/** Serves clients of the CA only. */
function serveKnown(options: Partial<ServeOptions> = {}): Promise<TlsPort> {
  const trustedCas = server.write(`ca-${names++}`, ca.cert);
  return serve({ requireCertificate: true, ...options, files: { trustedCas, ...options.files } });
}

describe('both protocols', () => {
  test('share a port: clients that offer HTTP/2 get it, others get HTTP/1', async () => {
    await using port = await serve();
    const client = new WireClient(port.port, { ca: ca.cert });
    const response = await client.unary(WHO, Buffer.from(''));
    client.close();
    expect(response).toMatchObject({ code: 0, messages: [Buffer.from('nobody')] });
    expect(await requestHttp(port.port)).toMatch(/200 OK[^]*hello$/);
    expect(await requestHttp(port.port, { ALPNProtocols: ['http/1.1'] })).toMatch(/200 OK[^]*hello$/);
    expect(await shakeHands(port.port, { ALPNProtocols: ['http/1.1', 'h2'] })).toMatchObject({ alpn: 'h2' });
    expect(await shakeHands(port.port, { ALPNProtocols: ['h2'] })).toMatchObject({ alpn: 'h2', protocol: 'TLSv1.3' });
    await expect(shakeHands(port.port, { ALPNProtocols: ['h3'] })).rejects.toThrow(/no application protocol/);
    expect(port.rejected).toMatchObject([{ error: 'no application protocol' }]);
  });

  test.each([
    ['native', 'alice', 'alice'],
    ['native', ['root', 'alice'], 'alice'],
    ['native', [], 'nobody'],
    ['grpc-js', 'alice', 'alice'],
    ['grpc-js', ['root', 'alice'], 'alice'],
    ['grpc-js', [], 'nobody'],
  ] as const)(
    'see the common name of the certificate that was shown, the last of several: %s, %j',
    async (wire, commonName, seen) => {
      await using port = await serveKnown({ wire });
      const client = new WireClient(port.port, { ca: ca.cert, ...(await ca.issue({ commonName })) });
      const response = await client.unary(WHO, Buffer.from(''));
      client.close();
      expect(response).toMatchObject({ code: 0, messages: [Buffer.from(seen)] });
    },
  );
});

describe('versions and cipher suites', () => {
  test.each([
    [{ minVersion: 'TLSv1.3' }, { maxVersion: 'TLSv1.2' }, undefined],
    [{ minVersion: 'TLSv1.3' }, {}, { protocol: 'TLSv1.3' }],
    [{ maxVersion: 'TLSv1.2' }, { minVersion: 'TLSv1.3' }, undefined],
    [{ maxVersion: 'TLSv1.2' }, {}, { protocol: 'TLSv1.2' }],
    [{}, { minVersion: 'TLSv1', maxVersion: 'TLSv1.1', ciphers: 'DEFAULT@SECLEVEL=0' }, undefined],
    [
      { ciphers: ['ECDHE-RSA-AES256-GCM-SHA384'] },
      { maxVersion: 'TLSv1.2' },
      { cipher: 'ECDHE-RSA-AES256-GCM-SHA384' },
    ],
    [
      { ciphers: ['ECDHE-RSA-AES256-GCM-SHA384'] },
      { maxVersion: 'TLSv1.2', ciphers: 'ECDHE-RSA-AES128-GCM-SHA256' },
      undefined,
    ],
    [{ ciphers: ['ECDHE-RSA-AES256-GCM-SHA384'] }, {}, { protocol: 'TLSv1.3' }],
  ] as const)('a server of %j and a client of %j: %j', async (protocol, client, agreed) => {
    await using port = await serve({ protocol: { ...PROTOCOL, ...protocol } });
    if (agreed === undefined) await expect(shakeHands(port.port, client)).rejects.toThrow();
    else expect(await shakeHands(port.port, client)).toMatchObject(agreed);
    expect(port.rejected).toHaveLength(agreed === undefined ? 1 : 0);
    expect(await requestHttp(port.port)).toMatch(/hello$/);
  });
});

describe('a client must show a certificate', () => {
  const day = 86_400_000;
  const good = (): Promise<Issued> =>
    ca.issue({ commonName: 'client', hosts: ['client.example', '*.clients.example'] });
  const cases: readonly [string, () => Promise<Partial<Issued>>, Partial<ServeOptions>, string | undefined][] = [
    ['one from the CA', good, {}, undefined],
    ['none', () => Promise.resolve({}), {}, 'the client has shown no certificate'],
    [
      'from another CA',
      async () => (await Authority.make('a CA')).issue({ commonName: 'client' }),
      {},
      'the certificate of the client is not good: ',
    ],
    [
      'an expired one',
      () => ca.issue({ commonName: 'client', notAfter: new Date(Date.now() - day / 2) }),
      {},
      'the certificate of the client is not good: CERT_HAS_EXPIRED',
    ],
    [
      'one that is not good yet',
      () => ca.issue({ commonName: 'client', notBefore: new Date(Date.now() + day / 2) }),
      {},
      'the certificate of the client is not good: CERT_NOT_YET_VALID',
    ],
    ['the right common name', good, { allowed: { commonNames: ['x', 'client'], hostnames: [] } }, undefined],
    [
      'another common name',
      good,
      { allowed: { commonNames: ['x'], hostnames: [] } },
      'the common name "client" of its certificate is none of those allowed',
    ],
    ['the right host name', good, { allowed: { commonNames: [], hostnames: ['x', 'client.example'] } }, undefined],
    ['a host name by its pattern', good, { allowed: { commonNames: [], hostnames: ['a.clients.example'] } }, undefined],
    [
      'another host name',
      good,
      { allowed: { commonNames: [], hostnames: ['client', 'example'] } },
      'its certificate is for none of the host names allowed (it is for DNS:client.example, DNS:*.clients.example)',
    ],
    ['and something else too', good, { objection: () => Promise.resolve('not today') }, 'not today'],
    [
      'that can be judged',
      good,
      { objection: () => Promise.reject(new Error('a name that is none')) },
      'its certificate cannot be judged: a name that is none',
    ],
  ];

  test.each(cases)('%s', async (_, issue, options, problem) => {
    await using port = await serveKnown(options);
    const shown = await issue();
    const received = await requestHttp(port.port, shown).catch(() => '');
    if (problem === undefined) expect(received).toMatch(/hello$/);
    else expect(received).toBe('');
    expect(port.rejected.map(({ error }) => error)).toEqual(
      problem === undefined ? [] : [expect.stringContaining(problem)],
    );
    expect(await requestHttp(port.port, await good()).catch(() => 'rejected')).toMatch(
      options.objection === undefined && (options.allowed === undefined || problem === undefined) ? /hello$/ : /^$/,
    );
  });

  test('revoked certificates are rejected', async () => {
    const revoked = await ca.issue({ commonName: 'revoked' });
    const list = server.write('crl', ca.revoke([(await ca.issue({ commonName: 'other' })).cert, revoked.cert]));
    await using port = await serveKnown({ files: { revoked: list } });
    expect(await requestHttp(port.port, revoked)).toBe('');
    expect(port.rejected).toMatchObject([
      { error: expect.stringMatching(/^the certificate with the number \w+ is revoked$/) },
    ]);
    expect(await requestHttp(port.port, await good())).toMatch(/hello$/);
  });

  test('the certificate is checked in each connection, because sessions are not resumed', async () => {
    await using port = await serveKnown();
    for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
      const first = await dial(port.port, { ...(await good()), maxVersion });
      let session = first.getSession();
      first.on('session', (one) => {
        session = one;
      });
      first.write('GET /hello HTTP/1.0\r\n\r\n');
      first.resume();
      await once(first, 'close');
      const again = { maxVersion, ...(session === undefined ? {} : { session }) };
      expect(await requestHttp(port.port, again).catch(() => '')).toBe('');
    }
  });
});

describe('a client without TLS', () => {
  test('gets a response if it speaks HTTP, and is disconnected otherwise', async () => {
    await using port = await serve();
    const other = await dial(port.port);
    expect(await requestPlain(port.port, 'GET /hello HTTP/1.1\r\n\r\n')).toBe(
      'HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n',
    );
    expect(await requestPlain(port.port, 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')).toBe('');
    await requestPlain(port.port, '\u0016\u0003\u0001garbage garbage garbage');
    expect(port.rejected.map(({ error }) => error)).toEqual([
      'plain text on a port that speaks TLS',
      'plain text on a port that speaks TLS',
      expect.stringMatching(/wrong version|unexpected|record|packet|length/),
    ]);
    expect(port.rejected[0]?.address).toMatch(/^127\.0\.0\.1:\d+$/);
    const received = once(other, 'data');
    other.write('GET /hello HTTP/1.0\r\n\r\n');
    expect(String((await received)[0])).toMatch(/200 OK/);
    other.destroy();
  });

  test.each([
    ['nothing', ''],
    ['the beginning of a handshake', '\u0016\u0003\u0001'],
  ])('but says %s is closed at the limit', async (_, text) => {
    const clock = new SteppedClock();
    await using port = await serve({ clock, handshakeMsMax: 1234 });
    const socket = connect(port.port, '127.0.0.1');
    socket.on('error', () => {});
    await once(socket, 'connect');
    socket.write(text);
    expect(await requestHttp(port.port)).toMatch(/hello$/);
    clock.advance(1233);
    expect(await requestHttp(port.port)).toMatch(/hello$/);
    expect(port.rejected).toEqual([]);
    const closed = once(socket, 'close');
    clock.advance(1);
    await closed;
    expect(port.rejected).toMatchObject([{ error: 'no handshake in time' }]);
  });

  test('does not delay the closing of the port', async () => {
    const port = await serve();
    const socket = connect(port.port, '127.0.0.1');
    socket.on('error', () => {});
    await once(socket, 'connect');
    socket.write('\u0016\u0003\u0001');
    expect(await requestHttp(port.port)).toMatch(/hello$/);
    const closed = once(socket, 'close');
    await port[Symbol.asyncDispose]();
    await closed;
  });
});

test('a TLS client on a plain port is disconnected and reported', async () => {
  const rejected: unknown[] = [];
  const port = await plainPort((one) => rejected.push(one));
  const { port: number } = await port.listenAt({ host: '127.0.0.1', port: 0 }, {});
  await expect(dial(number)).rejects.toThrow();
  expect(rejected).toMatchObject([{ error: 'TLS on a port that does not speak it' }]);
  expect(await requestPlain(number, 'GET /hello HTTP/1.0\r\n\r\n')).toMatch(/hello$/);
  await port.close(0);
});

test('a client that rejects the certificate is reported', async () => {
  await using port = await serve();
  await expect(dial(port.port, { ca: (await Authority.make('another CA')).cert })).rejects.toThrow();
  await expect(dial(port.port, { host: '127.0.0.1', servername: 'elsewhere.example' })).rejects.toThrow(/altnames/);
  expect(await requestHttp(port.port)).toMatch(/hello$/);
});

test.skipIf(!hasTools('curl'))('a client that says why it rejects the certificate is reported with that', async () => {
  await using port = await serve();
  const { path: other } = server.write('another-ca', (await Authority.make('another CA')).cert);
  const { code } = await runProgram('curl', ['--silent', '--cacert', other, `https://127.0.0.1:${port.port}`]);
  expect(code).toBe(60);
  await expect
    .poll(() => port.rejected)
    .toMatchObject([{ error: expect.stringMatching(/^the client does not accept this certificate: .*unknown ca$/) }]);
});

test('a client cannot renegotiate, which would let it show a certificate that nobody checks', async () => {
  await using port = await serveKnown();
  const socket = await dial(port.port, { ...(await ca.issue({ commonName: 'alice' })), maxVersion: 'TLSv1.2' });
  const outcome = await new Promise((resolve) => {
    socket.resume().once('error', resolve);
    socket.renegotiate({}, (error) => resolve(error ?? 'renegotiated'));
  });
  socket.destroy();
  expect(String(outcome)).toContain('no renegotiation');
});
