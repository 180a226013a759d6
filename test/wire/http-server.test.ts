import { connect } from 'node:net';
import { expect, test } from 'vitest';
import { getOnly, HttpServer, PortMux } from '../../src/wire/index.ts';

test('a client whose header never ends gets an error and is disconnected', async () => {
  const server = new HttpServer({
    routes: new Map([['/hello', () => ({ status: 200, body: 'hello' })]]),
    onError: (_, error) => expect.unreachable(String(error)),
    headerMsMax: 100,
  });
  const mux = new PortMux({ grpc: (socket) => socket.destroy(), http: (socket) => server.accept(socket) });
  const { port } = await mux.listenAt({ host: '127.0.0.1', port: 0 });
  const socket = connect(port, '127.0.0.1');
  socket.write('GET /hello HTTP/1.1\r\nhost: here\r\nx: ');
  let received = '';
  socket.setEncoding('utf8').on('data', (chunk: string) => (received += chunk));
  // The server closes the connection with bytes unread, so it may end in a reset.
  socket.on('error', (error) => expect(error).toMatchObject({ code: 'ECONNRESET' }));
  const closed = new Promise((resolve) => socket.once('close', resolve));
  // Each byte is written after a poll for input. A write that met the reset would discard the unread response.
  const dripping = setInterval(() => setImmediate(() => received === '' && socket.write('x')), 10);
  try {
    await closed;
    expect(received).toContain('408 Request Timeout');
    const response = await fetch(`http://127.0.0.1:${port}/hello`, { headers: { connection: 'close' } });
    expect(await response.text()).toBe('hello');
  } finally {
    clearInterval(dripping);
    socket.destroy();
    await mux.close();
    await server.close(0);
  }
});

test('a probe may end in a slash or use HEAD, and long responses are compressed for clients that accept it', async () => {
  const long = 'etcd_server_has_leader 1\n'.repeat(1000);
  const server = new HttpServer({
    routes: new Map([['/metrics', getOnly(() => ({ status: 200, body: long }))]]),
    onError: (_, error) => expect.unreachable(String(error)),
  });
  const mux = new PortMux({ grpc: (socket) => socket.destroy(), http: (socket) => server.accept(socket) });
  const { port } = await mux.listenAt({ host: '127.0.0.1', port: 0 });
  const send = (method: string, coding: string): Promise<Response> =>
    fetch(`http://127.0.0.1:${port}/metrics/`, { method, headers: { 'accept-encoding': coding, connection: 'close' } });
  try {
    for (const [coding, expected] of [
      ['gzip', 'gzip'],
      ['br;q=1, gzip;q=0.5', 'gzip'],
      ['gzip;q=0', null],
      ['identity', null],
    ] as const) {
      const response = await send('GET', coding);
      expect(response.headers.get('content-encoding'), coding).toBe(expected);
      expect(Number(response.headers.get('content-length')) < 1000).toBe(expected !== null);
      expect(await response.text()).toBe(long);
    }
    const head = await send('HEAD', 'identity');
    expect([head.status, head.headers.get('content-length'), await head.text()]).toEqual([200, `${long.length}`, '']);
    const wrong = await send('PUT', 'identity');
    expect([wrong.status, wrong.headers.get('allow')]).toEqual([405, 'GET, HEAD']);
  } finally {
    await mux.close();
    await server.close(0);
  }
});

test.each([
  ['//v3/kv/range', '/v3/kv/range'],
  ['/v3//kv/./range?a=/../b', '/v3/kv/range?a=/../b'],
  ['/a/../../b/', '/b/'],
  ['/..', '/'],
  ['//\\evil.example//', '/%5Cevil.example/'],
  ['/a..b/.c/', undefined],
  ['/', undefined],
])('%s is redirected to %s', async (url, expected) => {
  const server = new HttpServer({ routes: new Map(), onError: (_, error) => expect.unreachable(String(error)) });
  const response = expected === undefined ? { status: 404 } : { status: 307, headers: { Location: expected } };
  expect(await server.serveHttp2('POST', url)).toMatchObject(response);
});
