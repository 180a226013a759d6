/** The client port as a whole: both protocols on one socket, and clients that speak neither. */

import { once } from 'node:events';
import { request as httpRequest } from 'node:http';
import * as http2 from 'node:http2';
import * as net from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { present } from '../../src/base/index.ts';
import {
  ClientPort,
  type ExchangeHandler,
  HeldBytes,
  type HttpHandler,
  type HttpResponse,
  type HttpRoutes,
  PortMux,
  plainError,
  type WireKind,
} from '../../src/wire/index.ts';
import { GRPC_OPTIONS } from '../support/grpc-options.ts';
import { signal } from '../support/signal.ts';
import { WireClient } from '../support/wire-client.ts';

const cleanups: (() => void | Promise<void>)[] = [];

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

async function serve(
  routes: HttpRoutes,
  wire: WireKind = 'native',
  exchanges: ReadonlyMap<string, ExchangeHandler> = new Map(),
  held?: HeldBytes,
): Promise<{ port: number; clientPort: ClientPort; errors: unknown[] }> {
  const errors: unknown[] = [];
  const onError = (_: string, error: unknown): void => void errors.push(error);
  const clientPort = await ClientPort.make({
    wire,
    grpc: {
      methods: new Map([['/test.Test/Echo', { kind: 'unary', handler: (request) => request }]]),
      ...GRPC_OPTIONS,
      onError,
    },
    http: { routes, exchanges, onError, ...(held && { held }) },
  });
  const { port } = await clientPort.listenAt({ host: '127.0.0.1', port: 0 }, {});
  cleanups.push(() => clientPort.close(0));
  return { port, clientPort, errors };
}

/** Sends `text` in the given chunks, and gives what comes back until the connection closes. */
async function raw(port: number, ...chunks: readonly string[]): Promise<string> {
  const socket = net.connect(port, '127.0.0.1');
  let received = '';
  socket.on('data', (data) => {
    received += data.toString('latin1');
  });
  // A client that sends more than is read is disconnected after the response.
  socket.on('error', () => {});
  const closed = new Promise<void>((resolve) => socket.once('close', () => resolve()));
  await once(socket, 'connect');
  socket.setNoDelay(true);
  for (const chunk of chunks)
    await new Promise<void>((resolve) => socket.write(chunk, 'latin1', () => setImmediate(resolve)));
  socket.end();
  await closed;
  return received;
}

const bytewise = (text: string): string[] => text.split('');

const hello: HttpRoutes = new Map([
  ['/hello', ({ method, query }) => ({ status: 200, body: `${method} ${query.get('who') ?? 'nobody'}` })],
]);

const WIRES: readonly WireKind[] = ['native', 'grpc-js'];

test.each(WIRES)('gRPC by %s and HTTP/1 on one port', async (wire) => {
  const { port } = await serve(hello, wire);
  const client = new WireClient(port);
  cleanups.push(() => client.close());
  expect((await client.unary('/test.Test/Echo', Buffer.from('x'))).messages.map(String)).toEqual(['x']);
  const response = await fetch(`http://127.0.0.1:${port}/hello?who=me`);
  expect([response.status, await response.text()]).toEqual([200, 'GET me']);
  expect(response.headers.get('access-control-allow-origin')).toBe('*');
  // A second request on the same connection.
  const again = await fetch(`http://127.0.0.1:${port}/hello`, { method: 'POST', body: 'a body that nobody reads' });
  expect(await again.text()).toBe('POST nobody');
});

test.each(WIRES)('bytes that come one by one are understood, by %s', async (wire) => {
  const { port } = await serve(hello, wire);
  const response = await raw(port, ...bytewise('GET /hello?who=%20me HTTP/1.0\r\n\r\n'));
  expect(response).toMatch(/^HTTP\/1\.1 200 OK\r\n/);
  expect(response).toMatch(/GET {2}me$/);
  // The preface in chunks, and then a settings frame: the server responds with its own.
  const settings = await raw(port, ...bytewise('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), '\0\0\0\u0004\0\0\0\0\0');
  expect(settings.charCodeAt(3)).toBe(4);
});

test('a method with the first letters of the preface is HTTP/1', async () => {
  const { port } = await serve(hello);
  expect(await raw(port, 'P', 'UT /hello HTTP/1.0\r\n\r\n')).toMatch(/PUT nobody$/);
  expect(await raw(port, 'PRI * HTTP/1.0\r\n\r\n')).toMatch(/^HTTP\/1\.1 4\d\d /);
});

test.each([
  ['garbage', 'garbage\r\n\r\n', /^HTTP\/1\.1 400 Bad Request/],
  ['binary garbage', '\u0017\u0003\u0001\u0002\0', /^HTTP\/1\.1 400 Bad Request/],
  ['TLS', '\u0016\u0003\u0001\u0002\0', /^$/],
  ['a path that is not there', 'GET /nothing HTTP/1.0\r\n\r\n', /404 Not Found\r\n[^]*\r\n\r\n404 page not found\n$/],
  ['a path that looks like a host', 'GET //hello HTTP/1.0\r\n\r\n', /307 [^]*\r\nLocation: \/hello\r\n/],
  ['a query that cannot be read', 'GET /hello?who=%zz HTTP/1.0\r\n\r\n', /200 OK\r\n[^]*GET %zz$/],
  ['a header without end', `GET /hello HTTP/1.0\r\nx: ${'y'.repeat(100_000)}`, /431/],
  ['nothing', '', /^$/],
])('%s is served', async (_, request, response) => {
  const { port } = await serve(hello);
  expect(await raw(port, request)).toMatch(response);
  expect(await (await fetch(`http://127.0.0.1:${port}/hello`)).text()).toBe('GET nobody');
});

/** Echoes each chunk of the body as it comes. */
const ECHO: ReadonlyMap<string, ExchangeHandler> = new Map([
  [
    '/echo',
    async (exchange) => {
      exchange.begin(200, {});
      for await (const chunk of exchange.body) exchange.write(Buffer.from(chunk).toString().toUpperCase());
      exchange.end();
    },
  ],
]);

test('an exchange can respond before its body has ended', async () => {
  const { port } = await serve(new Map(), 'native', ECHO);
  const request = httpRequest({ port, host: '127.0.0.1', path: '/echo', method: 'POST' });
  request.write('one');
  const [response] = (await once(request, 'response')) as [AsyncIterable<Buffer>];
  const chunks: string[] = [];
  for await (const chunk of response) {
    chunks.push(chunk.toString());
    if (chunks.length === 1) request.end('two');
  }
  expect(chunks).toEqual(['ONE', 'TWO']);
});

test('an exchange needs POST and HTTP/1', async () => {
  const { port } = await serve(new Map(), 'native', ECHO);
  expect(await raw(port, 'GET /echo HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n')).toContain(
    '405 Method Not Allowed',
  );
  const session = http2.connect(`http://127.0.0.1:${port}`);
  cleanups.push(() => session.destroy());
  const stream = session.request({ ':method': 'POST', ':path': '/echo' });
  stream.end('one');
  await expect(once(stream, 'response')).rejects.toThrow('NGHTTP2_HTTP_1_1_REQUIRED');
});

test('OPTIONS is served for every path', async () => {
  const { port } = await serve(hello);
  const response = await fetch(`http://127.0.0.1:${port}/anything`, { method: 'OPTIONS' });
  expect(response.status).toBe(200);
  expect(response.headers.get('access-control-allow-methods')).toBe('POST, GET, OPTIONS, PUT, DELETE');
});

test('HEAD gets the headers of the response', async () => {
  const { port } = await serve(new Map([['/error', () => plainError(405, 'No')]]));
  const response = await fetch(`http://127.0.0.1:${port}/error`, { method: 'HEAD' });
  expect([response.status, response.headers.get('content-length'), await response.text()]).toEqual([405, '3', '']);
});

test('a failing handler gives status 500, and is reported', async () => {
  const bug = new Error('a secret of ours');
  const { port, errors } = await serve(new Map([['/bug', () => Promise.reject(bug)]]));
  const response = await fetch(`http://127.0.0.1:${port}/bug`);
  expect([response.status, await response.text()]).toEqual([500, 'Internal Server Error\n']);
  expect(errors).toEqual([bug]);
});

test('the memory of unread responses is bounded for all clients together', async () => {
  const clients = 8;
  // More than the socket buffers hold.
  const large = 'x'.repeat(20_000_000);
  const all = signal();
  let requests = 0;
  const response: HttpHandler = () => {
    if (++requests === clients) setImmediate(all.resolve);
    return { status: 200, body: large };
  };
  const held = new HeldBytes(3 * large.length);
  const { port } = await serve(new Map([['/large', response]]), 'native', new Map(), held);
  // Compressed, the response would be short.
  const headers = { 'accept-encoding': 'identity' };
  const responses = Array.from({ length: clients }, () => fetch(`http://127.0.0.1:${port}/large`, { headers }));
  const read = Promise.allSettled(
    responses.map(async (one) => {
      const response = await one;
      await all.promise;
      return await response.arrayBuffer();
    }),
  );
  await all.promise;
  expect(held.bytes).toBeLessThanOrEqual(3 * large.length);
  const ends = (await read).map(({ status }) => status);
  expect(new Set(ends)).toEqual(new Set(['rejected', 'fulfilled']));
});

test('a port that is taken is an error', async () => {
  const { port, clientPort } = await serve(hello);
  await expect(clientPort.listenAt({ host: '127.0.0.1', port }, {})).rejects.toThrow('EADDRINUSE');
});

test('a silent client is disconnected', async () => {
  const mux = new PortMux({ grpc: (socket) => socket.destroy(), http: (socket) => socket.destroy(), sniffMsMax: 50 });
  const { port } = await mux.listenAt({ host: '127.0.0.1', port: 0 });
  cleanups.push(() => mux.close());
  const silent = net.connect(port, '127.0.0.1');
  await once(silent, 'close');
  const slow = net.connect(port, '127.0.0.1');
  slow.write('PRI * HT');
  await once(slow, 'close');
});

test('connections beyond the limit are disconnected and reported', async () => {
  const rejected: string[] = [];
  const accepted: net.Socket[] = [];
  const take = (socket: net.Socket): void => void accepted.push(socket);
  const onRejected = ({ error }: { readonly error: string }): void => void rejected.push(error);
  const mux = new PortMux({ grpc: take, http: take, connectionsMax: 2, onRejected });
  const { port } = await mux.listenAt({ host: '127.0.0.1', port: 0 });
  cleanups.push(() => mux.close());
  const open = async (): Promise<net.Socket> => {
    const socket = net.connect(port, '127.0.0.1');
    cleanups.push(() => void socket.destroy());
    socket.on('error', () => undefined);
    await once(socket, 'connect');
    return socket;
  };
  const [first] = [await open(), await open()];
  const third = await open();
  await once(third, 'close');
  expect(rejected).toEqual(['there are 2 connections already, which is the limit']);
  first.write('GET / HTTP/1.1\r\n');
  while (accepted.length === 0) await new Promise((resolve) => setImmediate(resolve));
  const gone = once(present(accepted[0], 'the connection'), 'close');
  first.destroy();
  accepted[0]?.destroy();
  await gone;
  const fourth = await open();
  fourth.write('GET / HTTP/1.1\r\n');
  while (accepted.length < 2) await new Promise((resolve) => setImmediate(resolve));
  expect(rejected).toHaveLength(1);
});

test('closing finishes running requests and closes idle connections', async () => {
  const arrived = signal();
  const slow = signal<HttpResponse>();
  const routes: HttpRoutes = new Map<string, HttpHandler>([
    ['/hello', () => ({ status: 200, body: 'hello' })],
    [
      '/slow',
      () => {
        arrived.resolve();
        return slow.promise;
      },
    ],
  ]);
  const { port, clientPort } = await serve(routes);
  // One is idle after a response, one has not sent anything, one waits for a response.
  const idle = net.connect(port, '127.0.0.1');
  idle.write('GET /hello HTTP/1.1\r\nHost: x\r\n\r\n');
  await once(idle, 'data');
  const silent = net.connect(port, '127.0.0.1');
  await once(silent, 'connect');
  const request = httpRequest({ port, host: '127.0.0.1', path: '/slow' }).end();
  await arrived.promise;
  const closed = clientPort.close(20_000);
  await Promise.all([once(idle, 'close'), once(silent, 'close')]);
  slow.resolve({ status: 200, body: 'done' });
  const [response] = await once(request, 'response');
  const [body] = await once(response, 'data');
  expect(String(body)).toBe('done');
  response.resume();
  await closed;
});

test.each(['PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'GET / HTTP/1.1\r\n'])(
  'closing does not wait for a connection that shows its protocol meanwhile (%j)',
  async (first) => {
    const taken = signal<net.Socket>();
    const mux = new PortMux({ grpc: taken.resolve, http: taken.resolve });
    const server = net.createServer((socket) => {
      mux.accept(socket);
      late.write(first);
      void mux.close().then(closed.resolve);
    });
    const closed = signal();
    cleanups.push(() => void server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const late = net.connect((server.address() as net.AddressInfo).port, '127.0.0.1');
    cleanups.push(() => void late.destroy());
    const socket = await taken.promise;
    await closed.promise;
    expect(socket.destroyed).toBe(false);
  },
);
