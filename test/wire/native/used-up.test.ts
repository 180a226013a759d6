/** Windows that are used up hold back data, and nothing else: a stream without data continues. */

import { type AddressInfo, connect, createServer } from 'node:net';
import { Duplex } from 'node:stream';
import { afterEach, expect, test } from 'vitest';
import { RequestError } from '../../../src/base/index.ts';
import { RealClock } from '../../../src/clock/index.ts';
import {
  type CallListener,
  ClientConnection,
  type ClientConnectionOptions,
  NativeServer,
} from '../../../src/wire/index.ts';
import { clientPreface, FrameFlag, FrameType, frame, grpcMessage } from '../../bench/http2-frame.ts';
import { headersOf, RawHttp2 } from '../../support/raw-http2.ts';
import { signal } from '../../support/signal.ts';
import { bytes, METHOD, OTHER, text, unary, WireFixture } from '../../support/wire-fixture.ts';

const fixture = new WireFixture((options) => new NativeServer(options));

afterEach(() => fixture.end());

/** The window of a connection until it is extended. */
const WINDOW_BYTES = 65_536;
/** The client's first frames: each stream may take far more than the connection. */
const GREETING: Buffer = Buffer.concat([
  clientPreface(WINDOW_BYTES),
  frame(FrameType.settings, 0, 0, Buffer.of(0, 4, 0x40, 0, 0, 0)),
]);

/** A socket whose system takes what is written only on demand. */
class HeldSocket extends Duplex {
  readonly written: Buffer[] = [];
  #taken: (() => void) | undefined;

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, taken: () => void): void {
    this.written.push(Buffer.from(chunk));
    this.#taken = taken;
  }

  /** Takes the oldest chunk that waits. */
  async takeOne(): Promise<void> {
    const taken = this.#taken;
    this.#taken = undefined;
    taken?.();
    for (let i = 0; i < 5; i++) await new Promise(setImmediate);
  }
}

const NOBODY: CallListener = { message: () => {}, ended: () => {} };

function open(port: number, options: Partial<ClientConnectionOptions> = {}): ClientConnection {
  return new ClientConnection({
    socket: connect({ port, host: '127.0.0.1' }),
    scheme: 'http',
    authority: 'x',
    clock: new RealClock(),
    responseBytesMax: 1000,
    keepaliveIntervalMs: 0,
    keepaliveTimeoutMs: 0,
    ...options,
  });
}

test('an error reaches a client whose window is used up', async () => {
  const requested = signal();
  const fail = signal();
  const { server } = await fixture.serve({
    [METHOD]: unary(() => Buffer.alloc(2 * WINDOW_BYTES)),
    [OTHER]: unary(async () => {
      requested.resolve();
      await fail.promise;
      throw new RequestError('emptyKey');
    }),
  });
  const socket = new HeldSocket();
  fixture.atEnd(() => void socket.destroy());
  server.accept(socket);
  const request = (id: number, path: string): Buffer =>
    Buffer.concat([headersOf(id, path), frame(FrameType.data, FrameFlag.endStream, id, grpcMessage(bytes('')))]);
  socket.push(Buffer.concat([GREETING, request(1, OTHER), request(3, METHOD)]));
  await requested.promise;
  // The last chunk that the window allows is on its way when the other call fails.
  while (Buffer.concat(socket.written).length < WINDOW_BYTES) await socket.takeOne();
  fail.resolve();
  for (let i = 0; i < 5; i++) await new Promise(setImmediate);
  for (let i = 0; i < 20; i++) await socket.takeOne();
  expect(Buffer.concat(socket.written).toString('latin1')).toContain('key is not provided');
});

test('an HTTP response without a body needs no window', async () => {
  const { port } = await fixture.serve(
    { [METHOD]: unary(() => Buffer.alloc(2 * WINDOW_BYTES)) },
    { http: () => Promise.resolve({ status: 204, body: '' }) },
  );
  const raw = await RawHttp2.connect(port, false);
  fixture.atEnd(() => void raw.socket.destroy());
  raw.send(GREETING);
  raw.call(1, METHOD, bytes(''));
  await raw.until(() => raw.dataBytes(1) === WINDOW_BYTES);
  // GET / by HPACK's static table.
  raw.send(frame(FrameType.headers, FrameFlag.endHeaders | FrameFlag.endStream, 3, Buffer.of(0x82, 0x84, 0x86)));
  await raw.until(() =>
    raw.frames.some(({ streamId, flags }) => streamId === 3 && (flags & FrameFlag.endStream) !== 0),
  );
  expect(raw.dataBytes(3)).toBe(0);
});

test('a client can end a call although the window is used up', async () => {
  let seen = Buffer.alloc(0);
  // A server that takes everything, and allows no more than HTTP/2 does from the start.
  const server = createServer((socket) => {
    fixture.atEnd(() => void socket.destroy());
    socket.on('error', () => {});
    socket.write(frame(FrameType.settings, 0, 0, Buffer.of(0, 4, 0x40, 0, 0, 0)));
    socket.on('data', (data) => {
      seen = Buffer.concat([seen, data]);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const connection = open((server.address() as AddressInfo).port);
  fixture.atEnd(() => void server.close());
  const quiet = connection.call(OTHER, NOBODY);
  connection.call(METHOD, NOBODY).write(Buffer.alloc(2 * WINDOW_BYTES));
  while (seen.length < WINDOW_BYTES) await new Promise(setImmediate);
  quiet.end();
  while (!seen.includes(frame(FrameType.data, FrameFlag.endStream, quiet.id, Buffer.alloc(0)))) {
    await new Promise(setImmediate);
  }
});

test('a connection without stream ids left finishes its calls', async () => {
  const requested = signal();
  const response = signal<Uint8Array>();
  const { port } = await fixture.serve({ [METHOD]: unary(() => (requested.resolve(), response.promise)) });
  const closed = signal<string>();
  const connection = open(port, { firstStreamId: 2 ** 31 - 3, onClosed: closed.resolve });
  const requests = [connection.unary(METHOD, bytes('1'), 20_000)];
  expect(connection.isOpen).toBe(true);
  requests.push(connection.unary(METHOD, bytes('2'), 20_000));
  expect(connection.isOpen).toBe(false);
  expect(() => connection.call(METHOD, NOBODY)).toThrow('all its calls');
  await requested.promise;
  response.resolve(bytes('served'));
  expect((await Promise.all(requests)).map(text)).toEqual(['served', 'served']);
  expect(await closed.promise).toContain('all its calls');
});
