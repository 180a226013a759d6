/** Calls as JSON over real HTTP, to handlers that are made for the test: how they end. */

import { once } from 'node:events';
import { type ClientRequest, request as httpRequest, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterEach, expect, test } from 'vitest';
import { RealClock } from '../../../src/clock/index.ts';
import { etcdserverpb as pb } from '../../../src/gen/etcd.js';
import { gatewayExchanges } from '../../../src/rpc/index.ts';
import {
  type DuplexHandler,
  HeldBytes,
  HttpServer,
  type Method,
  PortMux,
  type UnaryHandler,
  unobserved,
} from '../../../src/wire/index.ts';
import { signal } from '../../support/signal.ts';

const cleanups: (() => void | Promise<void>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

async function serve(
  name: string,
  method: Method,
  requestBytesMax: number,
  held?: HeldBytes,
): Promise<{ port: number; errors: unknown[] }> {
  const errors: unknown[] = [];
  const onError = (_: string, error: unknown): void => void errors.push(error);
  const exchanges = gatewayExchanges({
    methods: new Map([[name, method]]),
    observer: unobserved,
    clock: new RealClock(),
    requestBytesMax,
    onError,
  });
  const server = new HttpServer({ routes: new Map(), exchanges, onError, held });
  const mux = new PortMux({ grpc: (socket) => socket.destroy(), http: (socket) => server.accept(socket) });
  const { port } = await mux.listenAt({ host: '127.0.0.1', port: 0 });
  cleanups.push(async () => {
    await mux.close();
    await server.close(0);
  });
  return { port, errors };
}

function post(port: number, path: string): ClientRequest {
  const request = httpRequest({ port, host: '127.0.0.1', method: 'POST', path, agent: false });
  request.on('error', () => {});
  cleanups.push(() => void request.destroy());
  return request;
}

/** A request to watch, whose body is still open. */
async function watch(handler: DuplexHandler): Promise<{ request: ClientRequest; errors: unknown[] }> {
  const { port, errors } = await serve('/etcdserverpb.Watch/Watch', { kind: 'duplex', handler }, 1000);
  return { request: post(port, '/v3/watch'), errors };
}

test.each([
  ['what is no request', '{"create_request":5}', 'create_request must be an object'],
  ['what is too large', `{"create_request":{"key":"${'A'.repeat(4000)}`, 'larger than max'],
])('a watch that breaks by %s is over for its handler as well', async (_, broken, reason) => {
  const notified: string[] = [];
  const over = signal();
  const { request } = await watch((stream, call) => {
    call.onCancelled(() => notified.push('cancelled'));
    call.onEnded(over.resolve);
    stream.onMessage(() => void stream.write(new Uint8Array()));
  });
  request.write('{"create_request":{}}');
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  request.write(broken);
  expect(await text(response)).toContain(reason);
  await over.promise;
  expect(notified).toEqual(['cancelled']);
});

test('errors of listeners after the client has gone are logged', async () => {
  const over = signal();
  const { request, errors } = await watch((stream, call) => {
    call.onCancelled(() => {
      throw new Error('cancelled');
    });
    call.onEnded(() => {
      over.resolve();
      throw new Error('ended');
    });
    stream.onMessage(() => void stream.write(new Uint8Array()));
  });
  request.write('{"create_request":{}}');
  await once(request, 'response');
  request.destroy();
  await over.promise;
  expect(errors.map((error) => (error as Error).message).toSorted()).toEqual(['cancelled', 'ended']);
});

test('the memory of incomplete requests is bounded for all clients together', async () => {
  const bytesMax = 10_000_000;
  const chunk = 'A'.repeat(1_000_000);
  const held = new HeldBytes(bytesMax);
  const put: Method = { kind: 'unary', handler: () => new Uint8Array() };
  const { port } = await serve('/etcdserverpb.KV/Put', put, chunk.length, held);
  const cut = signal();
  for (let client = 0; client < 20; client++) {
    const request = post(port, '/v3/kv/put').once('close', () => cut.resolve());
    await new Promise((resolve) => request.write(`{"value":"${chunk}`, resolve));
  }
  await cut.promise;
  expect(held.bytes).toBeLessThanOrEqual(bytesMax);
  const [encodedResponse] = (await once(post(port, '/v3/kv/put').end('{}'), 'response')) as [IncomingMessage];
  expect(encodedResponse.statusCode).toBe(200);
});

test('a large response becomes JSON only as fast as its client reads', async () => {
  const keyValues = Array.from({ length: 200_000 }, (_, i) => ({
    key: Buffer.from(`key ${i}`),
    value: Buffer.alloc(40),
  }));
  const encodedResponse = pb.RangeResponse.encode({ kvs: keyValues }).finish();
  const over = signal();
  const handler: UnaryHandler = (_, call) => {
    call.onEnded(over.resolve);
    return encodedResponse;
  };
  // Enough for the message and a part of its JSON, which is longer.
  const held = new HeldBytes(1.2 * encodedResponse.length);
  const { port } = await serve('/etcdserverpb.KV/Range', { kind: 'unary', handler }, 1000, held);
  const [response] = (await once(post(port, '/v3/kv/range').end('{}'), 'response')) as [IncomingMessage];
  const { kvs } = JSON.parse(await text(response)) as { kvs: { key: string }[] };
  expect(kvs.map(({ key }) => key)).toEqual(keyValues.map(({ key }) => key.toString('base64')));
  await over.promise;
});

test('a client can set a timeout and metadata', async () => {
  const received = signal<ReadonlyMap<string, string>>();
  const over = signal();
  const handler: UnaryHandler = (_, call) => {
    received.resolve(call.metadata);
    return new Promise(() => call.onCancelled(over.resolve));
  };
  const { port } = await serve('/v3lockpb.Lock/Lock', { kind: 'unary', handler }, 1000);
  const request = post(port, '/v3/lock/lock');
  request.setHeader('Grpc-Timeout', '50m');
  request.setHeader('Grpc-Metadata-Token', 'a token');
  request.setHeader('Authorization', 'another');
  const [encodedResponse] = (await once(request.end('{}'), 'response')) as [IncomingMessage];
  expect([encodedResponse.statusCode, JSON.parse(await text(encodedResponse))]).toMatchObject([504, { code: 4 }]);
  expect(Object.fromEntries(await received.promise)).toEqual({ token: 'a token', authorization: 'another' });
  await over.promise;
});
