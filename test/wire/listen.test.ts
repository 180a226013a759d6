/** Where a port listens, and who may enter: Unix sockets, TLS beside plain text, HTTP apart from gRPC. */

import { spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { request as secureRequest } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, expect, test } from 'vitest';
import { RealClock } from '../../src/clock/index.ts';
import { TlsCredentials, type TlsPolicy } from '../../src/tls/index.ts';
import { type ClientPort, HttpAccess, HttpServer, PortMux } from '../../src/wire/index.ts';
import { MemoryLogger } from '../support/memory-logger.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import { CertificateFiles, HOSTS, PROTOCOL, plainPort } from '../support/tls-world.ts';

const directory = await makeTemporaryDirectory();
afterAll(() => removeDirectory(directory));

const ports: { close(graceMs: number): Promise<void> }[] = [];

afterEach(async () => {
  for (const port of ports.splice(0)) await port.close(0);
});

async function clientPort(): Promise<ClientPort> {
  const port = await plainPort(() => undefined);
  ports.push(port);
  return port;
}

async function policy(): Promise<TlsPolicy> {
  const files = await new CertificateFiles(join(directory, 'tls')).issue({ commonName: 'server', hosts: HOSTS });
  const clock = new RealClock();
  return {
    credentials: new TlsCredentials({ purpose: 'test', files, protocol: PROTOCOL, clock, logger: new MemoryLogger() }),
    clock,
    requireCertificate: false,
    allowed: { commonNames: [], hostnames: [] },
  };
}

interface Target {
  readonly port?: number;
  readonly socketPath?: string;
  readonly isSecure?: boolean;
}

/** The status of a response to GET /. */
function statusAt({ isSecure = false, ...position }: Target): Promise<number | undefined> {
  const options = { host: '127.0.0.1', ...position, path: '/', agent: false, rejectUnauthorized: false };
  return new Promise((resolve, reject) => {
    const sent = (isSecure ? secureRequest : request)(options, (response) => {
      void text(response).then(() => resolve(response.statusCode), reject);
    });
    sent.on('error', reject).end();
  });
}

test('one address takes TLS and plain text', async () => {
  const { port } = await (await clientPort()).listenAt(
    { host: '127.0.0.1', port: 0 },
    { tls: await policy(), takesPlain: true },
  );
  expect(await Promise.all([statusAt({ port }), statusAt({ port, isSecure: true })])).toEqual([404, 404]);
});

test('a Unix socket serves many clients at once, also with TLS', async () => {
  const port = await clientPort();
  const [plain, secured] = [join(directory, 'plain.sock'), join(directory, 'secured.sock')];
  await port.listenAt({ path: plain }, {});
  await port.listenAt({ path: secured }, { tls: await policy() });
  const targets = Array.from({ length: 10 }, () => ({ socketPath: secured, isSecure: true }));
  const statuses = await Promise.all([{ socketPath: plain }, ...targets].map(statusAt));
  expect(new Set(statuses)).toEqual(new Set([404]));
});

test('a socket file of a killed process is replaced; one in use and other files are not', async () => {
  const path = join(directory, 'left.sock');
  const listen = `require('node:net').createServer().listen(${JSON.stringify(path)}, () => process.kill(process.pid, 'SIGKILL'))`;
  spawnSync(process.execPath, ['-e', listen]);
  expect(existsSync(path)).toBe(true);
  await (await clientPort()).listenAt({ path }, {});
  expect(await statusAt({ socketPath: path })).toBe(404);

  await expect((await clientPort()).listenAt({ path }, {})).rejects.toThrow('EADDRINUSE');
  const file = join(directory, 'file');
  writeFileSync(file, 'precious');
  await expect((await clientPort()).listenAt({ path: file }, {})).rejects.toThrow('EADDRINUSE');
  expect(existsSync(file)).toBe(true);
});

test('with separate addresses HTTP requests to the gRPC address are rejected with an explanation', async () => {
  const port = await clientPort();
  const host = '127.0.0.1';
  const grpc = await port.listenAt({ host, port: 0 }, { serves: 'grpc' });
  const http = await port.listenAt({ host, port: 0 }, { serves: 'http' });
  expect(await statusAt(grpc)).toBe(421);
  expect(await statusAt(http)).toBe(404);
});

async function guarded(access: HttpAccess): Promise<(headers: Record<string, string>) => Promise<Response>> {
  const routes = new Map([['/hello', () => ({ status: 200, body: 'hello' })]]);
  const server = new HttpServer({ routes, access, onError: (_, error) => expect.unreachable(String(error)) });
  const mux = new PortMux({ grpc: (socket) => socket.destroy(), http: (socket) => server.accept(socket) });
  ports.push(mux, server);
  const { port } = await mux.listenAt({ host: '127.0.0.1', port: 0 });
  return (headers) =>
    new Promise((resolve, reject) => {
      const sent = request({ host: '127.0.0.1', port, path: '/hello', agent: false, headers }, (response) => {
        void text(response).then((body) => {
          const all = Object.entries(response.headers).map(([name, value]): [string, string] => [name, String(value)]);
          resolve(new Response(body, { status: response.statusCode ?? 0, headers: all }));
        }, reject);
      });
      sent.on('error', reject).end();
    });
}

test('a request for an unlisted host is rejected with the remedy', async () => {
  const send = await guarded(new HttpAccess(['Etcd.example', '::1']));
  expect((await send({ host: 'etcd.example:2379' })).status).toBe(200);
  expect((await send({ host: '[::1]:2379' })).status).toBe(200);
  const rejected = await send({ host: 'rebound.example' });
  expect(rejected.status).toBe(421);
  expect(await rejected.text()).toContain('--host-whitelist');
  const response = await new HttpServer({
    routes: new Map(),
    access: new HttpAccess(['a']),
    onError: () => undefined,
  }).serveHttp2('GET', '/');
  expect(response).toBe('http1Only');
});

test('only pages of listed origins and of the server itself may call', async () => {
  const send = await guarded(new HttpAccess([], ['https://a.example:443']));
  const origin = async (from?: string): Promise<[number, string | null]> => {
    const { status, headers } = await send({ host: 'here:1', ...(from === undefined ? {} : { origin: from }) });
    return [status, headers.get('access-control-allow-origin')];
  };
  expect(await origin()).toEqual([200, null]);
  expect(await origin('https://a.example')).toEqual([200, 'https://a.example']);
  expect(await origin('http://here:1')).toEqual([200, null]);
  expect(await origin('http://a.example')).toEqual([403, null]);
  expect(await origin('null')).toEqual([403, null]);
  const open = await guarded(new HttpAccess(['*'], ['*']));
  const response = await open({ host: 'any', origin: 'https://b.example' });
  expect([response.status, response.headers.get('access-control-allow-origin')]).toEqual([200, '*']);
});

test("without lists browsers may call under the server's names from its own pages; other programs are not restricted", async () => {
  const access = new HttpAccess([], [], new Set(['etcd.example']));
  const status = (path: string, headers: Readonly<Record<string, string>>, isSecure = false): number =>
    access.rejection(headers, path, isSecure)?.status ?? 200;
  const put = '/v3/kv/put';
  expect(access.isRestricted).toBe(false);
  expect(access.headersFor('http://b.example')).toEqual({ Vary: 'Origin' });
  // curl, Go, Prometheus; Node's fetch
  expect(status(put, { host: 'any.example:2379' })).toBe(200);
  expect(status('/debug/watchers', { host: 'any.example' })).toBe(200);
  expect(status('/debug/watchers', { host: 'any.example', 'accept-language': '*', 'sec-fetch-mode': 'cors' })).toBe(
    200,
  );
  // Pages of the server, of others, and under a name that has been made to point here.
  expect(status(put, { host: 'etcd.example:2379', origin: 'http://etcd.example:2379' })).toBe(200);
  expect(status(put, { host: 'etcd.example:2379', origin: 'http://b.example' })).toBe(403);
  expect(status(put, { host: 'b.example:2379', origin: 'http://b.example:2379' })).toBe(421);
  expect(status(put, { host: 'b.example', origin: 'https://b.example' }, true)).toBe(200);
  expect(status('/debug/watchers', { host: 'b.example', 'accept-language': 'en' })).toBe(421);
  expect(status('/metrics', { host: 'b.example', 'accept-language': 'en' })).toBe(200);
});
