/** Plain HTTP over our HTTP/2, with Node's own client: it serves what HTTP/1 serves on the same port. */

import { once } from 'node:events';
import { type ClientHttp2Session, connect, constants, type IncomingHttpHeaders } from 'node:http2';
import { text } from 'node:stream/consumers';
import { afterEach, expect, test } from 'vitest';
import { ClientPort, getOnly, type HttpHandler } from '../../../src/wire/index.ts';
import { HTTP_STREAMS_MAX } from '../../../src/wire/native/limits.ts';
import { GRPC_OPTIONS } from '../../support/grpc-options.ts';
import { signal } from '../../support/signal.ts';
import { WireClient } from '../../support/wire-client.ts';
import { bytes, METHOD } from '../../support/wire-fixture.ts';

const cleanups: (() => void | Promise<void>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

const hello: HttpHandler = ({ query }) => ({
  status: 200,
  headers: { 'Content-Type': 'text/plain' },
  body: `hello ${query.get('who') ?? ''}`,
});

async function serve(routes: Readonly<Record<string, HttpHandler>>): Promise<{ port: number; clientPort: ClientPort }> {
  const clientPort = await ClientPort.make({
    wire: 'native',
    grpc: {
      methods: new Map([[METHOD, { kind: 'unary', handler: (request) => request }]]),
      ...GRPC_OPTIONS,
    },
    http: { routes: new Map(Object.entries(routes)), onError: () => undefined },
  });
  const { port } = await clientPort.listenAt({ host: '127.0.0.1', port: 0 }, {});
  cleanups.push(() => clientPort.close(0));
  return { port, clientPort };
}

function dial(port: number): ClientHttp2Session {
  const session = connect(`http://127.0.0.1:${port}`);
  session.on('error', () => {});
  cleanups.push(() => session.destroy());
  return session;
}

interface HttpResult {
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

async function send(session: ClientHttp2Session, path: string, method = 'GET', body?: string): Promise<HttpResult> {
  const request = session.request({ ':path': path, ':method': method }, { endStream: body === undefined });
  if (body !== undefined) request.end(body);
  const [headers] = (await once(request, 'response')) as [IncomingHttpHeaders];
  return { headers, body: await text(request) };
}

test('HTTP/2 gives the same responses as HTTP/1, beside gRPC', async () => {
  const failing: HttpHandler = () => {
    throw new Error('no');
  };
  const { port } = await serve({
    '/hello': getOnly(hello),
    '/fails': failing,
    '/empty': () => ({ status: 204, body: '' }),
  });
  const session = dial(port);
  const found = await send(session, '/hello?who=you');
  expect(found.body).toBe('hello you');
  expect(found.headers).toMatchObject({
    ':status': 200,
    'content-type': 'text/plain',
    'content-length': '9',
    'access-control-allow-origin': '*',
  });
  expect(await send(session, '/hello', 'HEAD')).toMatchObject({ headers: { ':status': 200 }, body: '' });
  expect(await send(session, '/hello', 'POST', 'x'.repeat(100_000))).toMatchObject({ headers: { ':status': 405 } });
  expect(await send(session, '/none')).toMatchObject({ headers: { ':status': 404 }, body: '404 page not found\n' });
  expect(await send(session, '/fails')).toMatchObject({ headers: { ':status': 500 } });
  expect(await send(session, '/empty')).toMatchObject({ headers: { ':status': 204 }, body: '' });
  const client = new WireClient(port);
  cleanups.push(() => client.close());
  expect(await client.unary(METHOD, bytes('still'))).toMatchObject({ code: 0, messages: [bytes('still')] });
});

test('a body larger than the windows arrives whole, and does not delay small ones', async () => {
  const large = 'abcdefgh'.repeat(500_000);
  const { port } = await serve({ '/large': () => ({ status: 200, body: large }), '/hello': hello });
  const session = dial(port);
  const first = session.request({ ':path': '/large' });
  await once(first, 'response');
  // The first one is not read yet, and its window is used up.
  expect((await send(session, '/hello')).body).toBe('hello ');
  expect(await text(first)).toBe(large);
  const bodies = await Promise.all([1, 2, 3].map(() => send(session, '/large')));
  expect(bodies.map(({ body }) => body === large)).toEqual([true, true, true]);
});

test('a request that is reset leaves nothing behind', async () => {
  const requested = signal();
  const given = signal();
  const { port, clientPort } = await serve({
    '/late': async () => {
      requested.resolve();
      await given.promise;
      return { status: 200, body: 'late' };
    },
    '/large': () => ({ status: 200, body: 'x'.repeat(1_000_000) }),
    '/hello': hello,
  });
  const session = dial(port);
  const late = session.request({ ':path': '/late' });
  late.on('error', () => {});
  await requested.promise;
  late.close(constants.NGHTTP2_CANCEL);
  const large = session.request({ ':path': '/large' });
  large.on('error', () => {});
  await once(large, 'response');
  large.close(constants.NGHTTP2_CANCEL);
  given.resolve();
  expect((await send(session, '/hello')).body).toBe('hello ');
  // Nothing is in flight: a close with time to spare waits for nobody.
  await clientPort.close(60_000);
});

test('the number of running requests on a connection is limited', async () => {
  const given = signal();
  const { port } = await serve({
    '/late': async () => {
      await given.promise;
      return { status: 200, body: 'late' };
    },
  });
  const session = dial(port);
  const all = Array.from({ length: HTTP_STREAMS_MAX }, () => send(session, '/late'));
  const beyond = session.request({ ':path': '/late' });
  const [error] = (await once(beyond, 'error').catch((reason: unknown) => [reason])) as [Error];
  expect(beyond.rstCode).toBe(constants.NGHTTP2_REFUSED_STREAM);
  expect(error).toBeInstanceOf(Error);
  given.resolve();
  expect((await Promise.all(all)).map(({ body }) => body)).toEqual(
    Array.from({ length: HTTP_STREAMS_MAX }, () => 'late'),
  );
  expect((await send(session, '/late')).body).toBe('late');
});
