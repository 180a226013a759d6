/** The client's end of HTTP/2: beside both servers, and with servers that break the protocol. */

import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { afterEach, describe, expect, test } from 'vitest';
import { type Clock, Status } from '../../../src/base/index.ts';
import { RealClock } from '../../../src/clock/index.ts';
import { GrpcJsServer } from '../../../src/wire/grpc-js/server.ts';
import {
  type CallMetadata,
  type CallStatus,
  type ClientCall,
  ClientConnection,
  type DuplexStream,
  NativeServer,
} from '../../../src/wire/index.ts';
import { FrameFlag, FrameType, frame, grpcMessage, windowUpdate } from '../../bench/http2-frame.ts';
import { signal } from '../../support/signal.ts';
import { SteppedClock } from '../../support/stepped-clock.ts';
import {
  bytes,
  duplex,
  echo,
  METHOD,
  OTHER,
  serverStream,
  text,
  unary,
  WireFixture,
} from '../../support/wire-fixture.ts';

const RESPONSE_BYTES_MAX = 1024 * 1024;
const INTERVAL_MS = 10_000;
const TIMEOUT_MS = 5000;
/** Milliseconds; never waited for when all is well. */
const LONG_MS = 20_000;

const cleanups: (() => void)[] = [];
afterEach(() => {
  for (const cleanup of cleanups.splice(0).toReversed()) cleanup();
});

function open(port: number, clock: Clock = new RealClock()): ClientConnection {
  const connection = new ClientConnection({
    socket: connect({ port, host: '127.0.0.1', noDelay: true }),
    scheme: 'http',
    authority: `127.0.0.1:${port}`,
    clock,
    responseBytesMax: RESPONSE_BYTES_MAX,
    keepaliveIntervalMs: INTERVAL_MS,
    keepaliveTimeoutMs: TIMEOUT_MS,
  });
  cleanups.push(() => connection.close());
  return connection;
}

interface Heard {
  readonly call: ClientCall;
  readonly messages: string[];
  readonly end: Promise<CallStatus>;
}

function serveDuplex(connection: ClientConnection, onMessage: () => void = () => {}, metadata?: CallMetadata): Heard {
  const messages: string[] = [];
  const end = signal<CallStatus>();
  const call = connection.call(
    METHOD,
    {
      message: (message) => {
        messages.push(text(message));
        onMessage();
      },
      ended: end.resolve,
    },
    metadata,
  );
  cleanups.push(() => call.cancel());
  return { call, messages, end: end.promise };
}

describe.each([
  ['native', new WireFixture((options) => new NativeServer(options))],
  ['grpc-js', new WireFixture((options) => new GrpcJsServer(options))],
])('beside the server %s', (_, fixture) => {
  afterEach(() => fixture.end());

  test('a connection carries many calls at a time', async () => {
    const { port } = await fixture.serve({ [METHOD]: echo });
    const connection = open(port);
    const requests = Array.from({ length: 50 }, (_unused, i) => 'x'.repeat(i * 1000));
    const responses = requests.map((request) => connection.unary(METHOD, bytes(request), LONG_MS));
    expect((await Promise.all(responses)).map(text)).toEqual(requests);
    expect(connection.isOpen).toBe(true);
  });

  test('metadata may take several frames; too much of it fails only its call', async () => {
    const { port } = await fixture.serve({ [METHOD]: unary((_request, call) => bytes(call.metadata.get('a') ?? '')) });
    const connection = open(port);
    const begin = (value: string): Heard => serveDuplex(connection, undefined, new Map([['a', value]]));
    expect(() => begin('x'.repeat(70_000))).toThrow('the metadata is too large');
    for (const length of [16_000, 16_384, 40_000, 60_000]) {
      const value = ''.padEnd(length, 'abcdefg');
      const { call, messages, end } = begin(value);
      call.write(bytes(''));
      call.end();
      expect((await end).code).toBe(Status.ok);
      expect(messages).toEqual([value]);
    }
  });

  test('a conversation ends with a status after both sides have finished', async () => {
    const responding = duplex((stream) => {
      stream.onMessage((message) => void stream.write(bytes(`${text(message)}!`)));
      stream.onHalfClose(() => stream.end({ code: Status.failedPrecondition, message: '100 % genug, für heute' }));
    });
    const { port } = await fixture.serve({ [METHOD]: responding });
    const { call, messages, end } = serveDuplex(open(port));
    for (const word of ['one', '', 'two']) call.write(bytes(word));
    call.end();
    expect(call.write(bytes('too late'))).toBe(false);
    expect(await end).toEqual({ code: Status.failedPrecondition, message: '100 % genug, für heute' });
    expect(messages).toEqual(['one!', '!', 'two!']);
  });

  test('messages larger than the windows arrive, and the writer is held back', async () => {
    const received: number[] = [];
    const begun = signal<DuplexStream>();
    const reading = duplex((stream) => {
      stream.pause();
      stream.onMessage((message) => void received.push(message.length));
      stream.onHalfClose(() => stream.end());
      begun.resolve(stream);
    });
    const { port } = await fixture.serve({ [METHOD]: reading }, { requestBytesMax: 16 * 1024 * 1024 });
    const end = signal<CallStatus>();
    const writable = signal();
    const call = open(port).call(METHOD, { message: () => {}, writable: writable.resolve, ended: end.resolve });
    const large = Buffer.alloc(12 * 1024 * 1024);
    expect(call.write(bytes('small'))).toBe(true);
    expect(call.write(large)).toBe(false);
    (await begun.promise).resume();
    await writable.promise;
    call.end();
    expect(await end.promise).toMatchObject({ code: Status.ok });
    expect(received).toEqual([5, large.length]);
  });

  test('a caller that does not read holds the server back', async () => {
    const chunk = Buffer.alloc(16 * 1024, 'p');
    const count = 500;
    let sent = 0;
    const sending = serverStream((stream) => {
      const go = (): void => {
        while (sent < count) {
          sent++;
          if (!stream.write(chunk)) return;
        }
        stream.end();
      };
      stream.onWritable(go);
      go();
    });
    const { port } = await fixture.serve({ [METHOD]: sending });
    const first = signal();
    const { call, messages, end } = serveDuplex(open(port), first.resolve);
    call.pause();
    call.write(bytes(''));
    call.end();
    await first.promise;
    // Another call of the same server is a round trip: what could come has come.
    for (let i = 0; i < 10; i++)
      await open(port)
        .unary(OTHER, bytes(''), LONG_MS)
        .catch(() => {});
    expect(messages.length).toBeLessThanOrEqual(16);
    call.resume();
    expect(await end).toMatchObject({ code: Status.ok });
    expect(messages).toHaveLength(count);
  });

  test('a cancelled call is cancelled at the server, and others continue', async () => {
    const cancelled = signal();
    const waiting = duplex((stream, call) => {
      call.onCancelled(cancelled.resolve);
      stream.write(bytes('here'));
    });
    const { port } = await fixture.serve({ [METHOD]: waiting, [OTHER]: echo });
    const connection = open(port);
    const received = signal();
    const { call } = serveDuplex(connection, received.resolve);
    await received.promise;
    call.cancel();
    await cancelled.promise;
    expect(text(await connection.unary(OTHER, bytes('still there?'), LONG_MS))).toBe('still there?');
  });

  test('a stopping server finishes open calls, and takes no more', async () => {
    const requested = signal();
    const response = signal<Uint8Array>();
    const slow = { kind: 'unary', handler: () => (requested.resolve(), response.promise) } as const;
    const { port, server } = await fixture.serve({ [METHOD]: slow });
    const connection = open(port);
    const request = connection.unary(METHOD, bytes(''), LONG_MS);
    await requested.promise;
    const closed = server.close(LONG_MS);
    while (connection.isOpen) await new Promise(setImmediate);
    await expect(connection.unary(METHOD, bytes(''), LONG_MS)).rejects.toThrow('takes no more calls');
    response.resolve(bytes('done'));
    expect(text(await request)).toBe('done');
    await closed;
  });

  test('unknown methods and timeouts are errors', async () => {
    const never = { kind: 'unary', handler: () => new Promise<never>(() => {}) } as const;
    const { port } = await fixture.serve({ [METHOD]: never });
    const connection = open(port);
    await expect(connection.unary(OTHER, bytes(''), LONG_MS)).rejects.toThrow(/unknown method|does not implement/);
    await expect(connection.unary(METHOD, bytes(''), 1)).rejects.toThrow('no answer in 1 ms');
    expect(connection.isOpen).toBe(true);
  });
});

/** A server that sends this to every client, in chunks of so many bytes, and keeps the connection open. */
async function scripted(script: Buffer, pieceBytes: number = script.length): Promise<number> {
  const sockets = new Set<Socket>();
  const server = createServer({ noDelay: true }, (socket) => {
    sockets.add(socket);
    socket.on('error', () => {}).resume();
    // After the client's first words: its call has begun.
    socket.once('data', () => {
      const say = (at: number): void => {
        socket.write(script.subarray(at, at + pieceBytes));
        if (at + pieceBytes < script.length) setImmediate(say, at + pieceBytes);
      };
      say(0);
    });
  });
  cleanups.push(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return (server.address() as AddressInfo).port;
}

const SETTINGS = frame(FrameType.settings, 0, 0, Buffer.alloc(0));
/** :status 200, by HPACK's static table. */
const HEADERS = frame(FrameType.headers, FrameFlag.endHeaders, 1, Buffer.of(0x88));
const OK_TRAILERS = frame(
  FrameType.headers,
  FrameFlag.endHeaders | FrameFlag.endStream,
  1,
  Buffer.concat([Buffer.of(0, 11), bytes('grpc-status'), Buffer.of(1), bytes('0')]),
);
const data = (payload: Uint8Array, flags = 0): Buffer => frame(FrameType.data, flags, 1, payload);
const greeting = Buffer.concat([SETTINGS, HEADERS]);

describe('a scripted server', () => {
  test.each([1, 2, 7, 1000])('is understood in chunks of %i', async (pieceBytes) => {
    const script = Buffer.concat([
      greeting,
      frame(FrameType.ping, 0, 0, Buffer.alloc(8)),
      data(grpcMessage(bytes('one')).subarray(0, 3)),
      data(Buffer.concat([grpcMessage(bytes('one')).subarray(3), grpcMessage(bytes('two'))])),
      frame(99, 0, 7, bytes('of a later HTTP')),
      OK_TRAILERS,
    ]);
    const { messages, end } = serveDuplex(open(await scripted(script, pieceBytes)));
    expect(await end).toEqual({ code: Status.ok, message: '' });
    expect(messages).toEqual(['one', 'two']);
  });

  const compressed = grpcMessage(bytes('x'));
  compressed[0] = 1;
  const announced = grpcMessage(bytes(''));
  announced.writeUInt32BE(RESPONSE_BYTES_MAX + 1, 1);

  test.each([
    ['speaks HTTP/1', bytes('HTTP/1.1 400 Bad Request\r\n\r\n'), 'a frame of'],
    ['does not begin with SETTINGS', HEADERS, 'SETTINGS come first'],
    ['speaks of calls that nobody has made', Buffer.concat([SETTINGS, frame(0, 0, 3, bytes('x'))]), 'stream 3'],
    ['makes calls itself', Buffer.concat([SETTINGS, frame(1, 4, 2, Buffer.of(0x88))]), 'stream 2'],
    ['pushes', Buffer.concat([greeting, frame(5, 4, 1, Buffer.of(0, 0, 0, 2, 0x88))]), 'type 5'],
    ['has headers without end', Buffer.concat([SETTINGS, frame(1, 0, 1, Buffer.of(0x88))]), 'do not fit'],
    ['has headers that are none', Buffer.concat([SETTINGS, frame(1, 4, 1, Buffer.of(0xff, 0xff))]), 'cut off'],
    ['opens a window too far', Buffer.concat([greeting, windowUpdate(1, 2 ** 31 - 1)]), 'a window too large'],
    ['opens that of all too far', Buffer.concat([greeting, windowUpdate(0, 2 ** 31 - 1)]), 'a window too large'],
    ['resets with nothing', Buffer.concat([greeting, frame(3, 0, 1, Buffer.alloc(0))]), 'of a wrong size'],
    ['goes without a word', Buffer.concat([greeting, frame(7, 0, 0, Buffer.alloc(0))]), 'of a wrong size'],
    ['compresses', Buffer.concat([greeting, data(compressed)]), 'compressed'],
    ['announces more than is taken', Buffer.concat([greeting, data(announced)]), 'too large'],
    ['ends without a status', Buffer.concat([greeting, data(bytes(''), FrameFlag.endStream)]), 'without a status'],
    ['responds with plain HTTP', Buffer.concat([SETTINGS, frame(1, 5, 1, Buffer.of(0x8d))]), 'status 404 of HTTP'],
    ['resets the call', Buffer.concat([greeting, frame(3, 0, 1, Buffer.of(0, 0, 0, 2))]), 'has reset the call (2)'],
    [
      'refuses the stream',
      Buffer.concat([greeting, frame(3, 0, 1, Buffer.of(0, 0, 0, 7))]),
      'Stream refused by server',
    ],
  ])('and that %s ends the call', async (_, script, problem) => {
    const { messages, end } = serveDuplex(open(await scripted(script)));
    const { code, message } = await end;
    expect(code).not.toBe(Status.ok);
    expect(message).toContain(problem);
    expect(messages).toEqual([]);
  });

  test('that sends more than allowed is disconnected', async () => {
    const chunk = data(Buffer.concat([grpcMessage(Buffer.alloc(16_000))]));
    const port = await scripted(Buffer.concat([greeting, ...Array.from({ length: 100 }, () => chunk)]));
    const { call, messages, end } = serveDuplex(open(port));
    call.pause();
    expect(await end).toMatchObject({ message: 'the server sends more than it may' });
    expect(messages.length).toBeLessThan(17);
  });
});

test("written messages are sent at the end of the caller's task", async () => {
  const clock = new SteppedClock();
  const port = await scripted(Buffer.concat([greeting, data(grpcMessage(bytes('x')))]));
  const first = signal();
  const { call } = serveDuplex(open(port, clock), first.resolve);
  await first.promise;
  const before = clock.delays.length;
  for (let i = 0; i < 3; i++) {
    call.write(bytes('y'));
    await new Promise(setImmediate);
  }
  expect(clock.delays.slice(before)).toEqual([]);
});

describe('silence', () => {
  test('of a server with open calls ends the connection after a PING', async () => {
    const clock = new SteppedClock();
    const { end, messages } = serveDuplex(
      open(await scripted(Buffer.concat([greeting, data(grpcMessage(bytes('x')))])), clock),
    );
    while (messages.length === 0) await new Promise(setImmediate);
    // Data arrived during the first interval.
    clock.advance(INTERVAL_MS);
    clock.advance(INTERVAL_MS);
    clock.advance(TIMEOUT_MS);
    expect(await end).toEqual({ code: Status.unavailable, message: 'the server gives no sign of life' });
  });

  test('of both sides closes an unused connection', async () => {
    const clock = new SteppedClock();
    const connection = open(await scripted(greeting), clock);
    expect(connection.isOpen).toBe(true);
    clock.advance(INTERVAL_MS);
    expect(connection.isOpen).toBe(false);
    await expect(connection.unary(METHOD, bytes(''), LONG_MS)).rejects.toThrow('closed');
  });
});

test('a server that cannot be reached is named', async () => {
  const port = await scripted(greeting);
  for (const cleanup of cleanups.splice(0)) cleanup();
  const { end } = serveDuplex(open(port));
  expect(await end).toMatchObject({ code: Status.unavailable, message: expect.stringContaining('ECONNREFUSED') });
});
