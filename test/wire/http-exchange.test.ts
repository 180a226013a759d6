/** Requests that never end, or that wait behind one. */

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { PIPELINED_MAX } from '../../src/wire/http/server.ts';
import { type HttpExchange, HttpServer, PortMux } from '../../src/wire/index.ts';

const post = (bodyBytes = 0): string => `POST /open HTTP/1.1\r\nhost: here\r\ncontent-length: ${bodyBytes}\r\n\r\n`;

/** A server whose exchanges stay open until their client is gone. */
async function serve(idleMsMax = 600_000): Promise<{ open: Set<HttpExchange>; send: (text: string) => Socket }> {
  const open = new Set<HttpExchange>();
  const keep = (exchange: HttpExchange): void => {
    open.add(exchange);
    exchange.onGone(() => open.delete(exchange));
  };
  const exchanges = new Map([['/open', keep]]);
  const server = new HttpServer({ routes: new Map(), exchanges, onError: () => expect.unreachable(), idleMsMax });
  const mux = new PortMux({ grpc: (socket) => socket.destroy(), http: (socket) => server.accept(socket) });
  const { port } = await mux.listenAt({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => mux.close().then(() => server.close(0)));
  const send = (text: string): Socket => {
    const socket = connect(port, '127.0.0.1').resume();
    socket.on('error', () => undefined).write(text);
    return socket;
  };
  return { open, send };
}

test('pipelined requests begin one after the other, and none outlives its connection', async () => {
  const { open, send } = await serve();
  const socket = send(post().repeat(5));
  await expect.poll(() => open.size).toBeGreaterThan(0);
  expect(open.size).toBe(1);
  for (const first of open) first.end();
  open.clear();
  await expect.poll(() => open.size).toBe(1);
  socket.destroy();
  await expect.poll(() => open.size).toBe(0);
});

test('a client that pipelines too many requests is disconnected', async () => {
  const { open, send } = await serve();
  await new Promise((resolve) => send(post().repeat(PIPELINED_MAX + 2)).once('close', resolve));
  await expect.poll(() => open.size).toBe(0);
});

test('a request whose body does not come is closed as idle; one that waits for its response is not', async () => {
  const { open, send } = await serve(200);
  const waiting = send(post());
  await expect.poll(() => open.size).toBe(1);
  await once(send(post(9)), 'close');
  await expect.poll(() => open.size).toBe(1);
  expect(waiting.destroyed).toBe(false);
});
