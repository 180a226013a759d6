/**
 * Which frames a stream may get, and when (RFC 9113, section 5.1), and that the content has the announced length
 * (8.1.1). A client that continues after its own end gets an error; one that had not heard yet of the server's end does
 * not.
 */

import { afterEach, describe, expect, test } from 'vitest';
import { RequestError } from '../../../src/base/index.ts';
import { NativeServer } from '../../../src/wire/index.ts';
import { Http2Code } from '../../../src/wire/native/frame.ts';
import {
  FrameFlag,
  FrameType,
  frame,
  grpcMessage,
  httpHeaders,
  literal,
  requestHeaders,
} from '../../bench/http2-frame.ts';
import { headersOf, RawHttp2 } from '../../support/raw-http2.ts';
import { bytes, duplex, echo, METHOD, OTHER, WireFixture } from '../../support/wire-fixture.ts';

const fixture = new WireFixture((options) => new NativeServer(options));

afterEach(() => fixture.end());

const MESSAGE = grpcMessage(bytes('x'));
const data = (id: number, flags: number = 0): Buffer => frame(FrameType.data, flags, id, MESSAGE);
const cancel = (id: number): Buffer => frame(FrameType.resetStream, 0, id, Buffer.of(0, 0, 0, Http2Code.cancel));

async function dial(): Promise<RawHttp2> {
  const running = await fixture.serve(
    {
      [METHOD]: echo,
      [OTHER]: duplex((stream) => stream.onMessage(() => void stream.write(bytes('heard')))),
      '/test.Test/Rejects': duplex(() => {
        throw new RequestError('noLeader');
      }),
    },
    { http: async () => ({ status: 200, body: 'hello' }) },
  );
  const raw = await RawHttp2.connect(running.port);
  fixture.atEnd(() => void raw.socket.destroy());
  return raw;
}

async function expectResponse(raw: RawHttp2, id: number): Promise<void> {
  raw.call(id, METHOD, bytes('on with it'));
  await raw.until(() => raw.dataBytes(id) > 0);
}

describe('after its own end', () => {
  test.each([
    ['DATA', data(3)],
    ['HEADERS', headersOf(3, OTHER)],
  ])('%s of a stream that is still open here ends the stream', async (_, late) => {
    const raw = await dial();
    raw.call(3, OTHER);
    raw.send(data(3, FrameFlag.endStream), late);
    await raw.until(() => raw.resetOf(3) !== undefined);
    expect(raw.resetOf(3)).toBe(Http2Code.streamClosed);
    await expectResponse(raw, 5);
  });

  test('DATA on a stream that the client has ended or reset is rejected', async () => {
    const raw = await dial();
    await expectResponse(raw, 1);
    raw.call(3, OTHER);
    raw.send(cancel(3), data(1), data(3));
    await raw.until(() => raw.resetOf(3) !== undefined);
    expect([raw.resetOf(1), raw.resetOf(3)]).toEqual([Http2Code.streamClosed, Http2Code.streamClosed]);
    await expectResponse(raw, 5);
  });

  test.each([
    ['of a completed stream', 3, Http2Code.streamClosed],
    ['of a stream that was left out', 1, Http2Code.protocolError],
  ])('HEADERS %s end the connection', async (_, id, code) => {
    const raw = await dial();
    await expectResponse(raw, 3);
    raw.send(headersOf(id, METHOD));
    await raw.closed();
    expect(raw.goAway?.code).toBe(code);
  });
});

test('frames that were on their way when the server ended the stream are ignored', async () => {
  const raw = await dial();
  for (let id = 1; id < 1000; id += 2) raw.call(id, id % 4 === 1 ? '/test.Test/Rejects' : '/none');
  await raw.until(() => raw.resetOf(999) !== undefined);
  // The oldest are not known any more.
  for (const id of [1, 3, 997, 999])
    raw.send(data(id), headersOf(id, METHOD), data(id, FrameFlag.endStream), cancel(id));
  await expectResponse(raw, 1001);
  expect([1, 3, 997, 999].map((id) => raw.resetOf(id))).toEqual([0, 0, 0, 0]);
  expect(raw.goAway).toBeUndefined();
});

describe('content-length', () => {
  const promising = (headers: Buffer, length: number): Buffer =>
    Buffer.concat([headers, literal('content-length', String(length))]);
  const grpc = (length: number): Buffer => promising(requestHeaders(METHOD, 'x'), length);
  const http = (length: number): Buffer => promising(httpHeaders('POST', '/'), length);

  test.each([
    ['more than was promised', 1],
    ['less than was promised', 100],
  ])('%s ends the stream, be it gRPC or not', async (_, promised) => {
    const raw = await dial();
    raw.send(frame(FrameType.headers, FrameFlag.endHeaders, 1, grpc(promised)), data(1, FrameFlag.endStream));
    raw.send(frame(FrameType.headers, FrameFlag.endHeaders, 3, http(promised)), data(3), data(3, FrameFlag.endStream));
    await raw.until(() => raw.resetOf(3) !== undefined);
    expect([raw.resetOf(1), raw.resetOf(3)]).toEqual([Http2Code.protocolError, Http2Code.protocolError]);
    await expectResponse(raw, 5);
  });

  test('content of the announced length is accepted', async () => {
    const raw = await dial();
    raw.send(frame(FrameType.headers, FrameFlag.endHeaders, 1, grpc(MESSAGE.length)), data(1, FrameFlag.endStream));
    raw.send(
      frame(FrameType.headers, FrameFlag.endHeaders, 3, http(2 * MESSAGE.length)),
      data(3),
      data(3, FrameFlag.endStream),
    );
    await raw.until(() => raw.dataBytes(1) > 0 && raw.dataBytes(3) > 0);
    expect([raw.resetOf(1), raw.resetOf(3)]).toEqual([undefined, undefined]);
  });

  test('that is not a number is malformed', async () => {
    const raw = await dial();
    raw.send(frame(FrameType.headers, FrameFlag.endHeaders | FrameFlag.endStream, 1, http(-1)));
    await raw.until(() => raw.resetOf(1) !== undefined);
    expect(raw.resetOf(1)).toBe(Http2Code.protocolError);
  });
});

test('a stream that depends on itself is ended', async () => {
  const raw = await dial();
  raw.call(1, OTHER);
  raw.send(frame(2, 0, 1, Buffer.of(0, 0, 0, 1, 0)));
  await raw.until(() => raw.resetOf(1) !== undefined);
  expect(raw.resetOf(1)).toBe(Http2Code.protocolError);
});
