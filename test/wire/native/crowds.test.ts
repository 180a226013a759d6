/** Bursts from well-behaved clients: none of them is mistaken for an attack. */

import { once } from 'node:events';
import { connect } from 'node:http2';
import { afterEach, expect, test } from 'vitest';
import { SLICE_MS } from '../../../src/base/index.ts';
import { NativeServer } from '../../../src/wire/index.ts';
import { Http2Code } from '../../../src/wire/native/frame.ts';
import * as limits from '../../../src/wire/native/limits.ts';
import { FrameFlag, FrameType, frame, grpcMessage, httpHeaders } from '../../bench/http2-frame.ts';
import { headersOf, RawHttp2 } from '../../support/raw-http2.ts';
import { signal } from '../../support/signal.ts';
import { SteppedClock } from '../../support/stepped-clock.ts';
import { bytes, duplex, echo, METHOD, OTHER, type Running, unary, WireFixture } from '../../support/wire-fixture.ts';

const fixture = new WireFixture((options) => new NativeServer(options));

afterEach(() => fixture.end());

/** More than the rate limits allow in a second. */
const MANY: number = 2 * limits.RESETS_PER_SECOND_MAX;
const CLIENTS = 200;
const IDS: readonly number[] = Array.from({ length: MANY }, (_, index) => 2 * index + 1);
const NEXT_ID: number = 2 * MANY + 1;

const cancel = (id: number): Buffer => frame(FrameType.resetStream, 0, id, Buffer.of(0, 0, 0, Http2Code.cancel));

async function dial({ port }: Running): Promise<RawHttp2> {
  const raw = await RawHttp2.connect(port);
  fixture.atEnd(() => void raw.socket.destroy());
  return raw;
}

/** The connection has survived: the next call on it succeeds. */
async function expectResponse(raw: RawHttp2): Promise<void> {
  raw.call(NEXT_ID, METHOD, bytes('still there?'));
  await raw.until(() => raw.dataBytes(NEXT_ID) > 0);
  expect(raw.goAway).toBeUndefined();
}

test('JSON requests, all of which are sent to HTTP/1', async () => {
  const raw = await dial(await fixture.serve({ [METHOD]: echo }, { http: async () => 'http1Only' }));
  // One after the other: so many at once are more than the limit.
  for (const id of IDS) {
    raw.send(
      frame(FrameType.headers, FrameFlag.endHeaders | FrameFlag.endStream, id, httpHeaders('POST', '/v3/kv/put')),
    );
    if (id % 50 === 1) await raw.until(() => raw.resetOf(id) !== undefined);
  }
  await expectResponse(raw);
  expect(raw.resetOf(1)).toBe(Http2Code.http11Required);
});

test('calls that end together because their client is gone, a few in each iteration', async () => {
  const clock = new SteppedClock();
  const iterations = (): number => clock.delays.filter((delayMs) => delayMs === 0).length;
  const [all, over] = [signal(), signal()];
  let begun = 0;
  /** How many calls ended in each iteration. */
  const ended = new Map<number, number>();
  const waiting = duplex((_, call) => {
    call.onEnded(() => {
      ended.set(iterations(), (ended.get(iterations()) ?? 0) + 1);
      if (--begun === 0) over.resolve();
    });
    if (++begun === MANY) all.resolve();
  });
  const raw = await dial(await fixture.serve({ [OTHER]: waiting }, { clock, streamsMax: MANY }));
  raw.send(...IDS.map((id) => headersOf(id, OTHER)));
  await all.promise;
  // A slice has time for two readings of the clock.
  const now = clock.now();
  let looks = 0;
  clock.now = () => now + (SLICE_MS / 2) * looks++;
  raw.socket.destroy();
  await over.promise;
  expect(Math.max(...ended.values())).toBeLessThan(MANY / 10);
});

test('connections that begin or end together, a few in each iteration', async () => {
  const clock = new SteppedClock();
  const iterations = (): number => clock.delays.filter((delayMs) => delayMs === 0).length;
  const [all, over] = [signal(), signal()];
  /** How many began, and how many ended, in each iteration. */
  const [begun, ended] = [new Map<number, number>(), new Map<number, number>()];
  const count = (counts: Map<number, number>): number => {
    counts.set(iterations(), (counts.get(iterations()) ?? 0) + 1);
    return [...counts.values()].reduce((sum, one) => sum + one);
  };
  const waiting = duplex((_, call) => {
    call.onEnded(() => {
      if (count(ended) === CLIENTS) over.resolve();
    });
    if (count(begun) === CLIENTS) all.resolve();
  });
  // A slice has time for two readings of the clock.
  let looks = 0;
  clock.now = () => (SLICE_MS / 2) * looks++;
  const running = await fixture.serve({ [OTHER]: waiting }, { clock });
  const clients = await Promise.all(Array.from({ length: CLIENTS }, () => dial(running)));
  for (const client of clients) client.send(headersOf(1, OTHER));
  await all.promise;
  for (const { socket } of clients) socket.destroy();
  await over.promise;
  expect(Math.max(...begun.values(), ...ended.values())).toBeLessThan(CLIENTS / 4);
});

test('calls that reach their deadlines together', async () => {
  const clock = new SteppedClock();
  let begun = 0;
  const all = signal();
  const never = duplex(() => {
    if (++begun === MANY) all.resolve();
  });
  const raw = await dial(await fixture.serve({ [METHOD]: echo, [OTHER]: never }, { clock, streamsMax: MANY + 1 }));
  raw.send(...IDS.map((id) => headersOf(id, OTHER)));
  await all.promise;
  clock.advance(limits.RESET_EARLY_MS);
  raw.send(...IDS.map(cancel));
  await expectResponse(raw);
});

test('calls that are cancelled while their responses are on their way', async () => {
  const raw = await dial(await fixture.serve({ [METHOD]: echo }));
  for (const id of IDS) raw.call(id, METHOD, bytes('x'));
  await raw.until(() => raw.dataBytes(NEXT_ID - 2) > 0);
  raw.send(...IDS.map(cancel));
  await expectResponse(raw);
});

test('calls of an unknown method, and calls beyond the limit', async () => {
  const raw = await dial(await fixture.serve({ [METHOD]: echo, [OTHER]: duplex(() => {}) }, { streamsMax: 2 }));
  const last = frame(FrameType.data, FrameFlag.endStream, 1, grpcMessage(bytes('x')));
  for (const id of IDS) {
    last.writeUInt32BE(id, 5);
    raw.send(headersOf(id, id < MANY ? '/none' : OTHER), Buffer.from(last));
  }
  await raw.until(() => raw.resetOf(NEXT_ID - 2) !== undefined);
  expect(raw.resetOf(NEXT_ID - 2)).toBe(Http2Code.refusedStream);
  raw.send(cancel(MANY + 1));
  await expectResponse(raw);
});

test('calls that cross GOAWAY do not end the open ones', async () => {
  const release = signal();
  const late = unary(async (request) => {
    await release.promise;
    return request;
  });
  const running = await fixture.serve({ [METHOD]: echo, [OTHER]: late });
  const raw = await dial(running);
  raw.call(1, OTHER, bytes('in time'));
  raw.call(3, METHOD, bytes('x'));
  await raw.until(() => raw.dataBytes(3) > 0);
  const closed = running.server.close(20_000);
  await raw.until(() => raw.goAway !== undefined);
  raw.send(...IDS.slice(2).map((id) => headersOf(id, METHOD)));
  await raw.until(() => raw.resetOf(NEXT_ID - 2) !== undefined);
  release.resolve();
  await raw.until(() => raw.dataBytes(1) > 0);
  expect(raw.goAway?.code).toBe(Http2Code.noError);
  // It owes the rest of many calls.
  raw.socket.destroy();
  await closed;
});

test('a response of more than a quarter of a gigabyte', async () => {
  const megabyte = Buffer.alloc(2 ** 20);
  const response = Array.from({ length: 270 }, () => megabyte);
  const { port } = await fixture.serve({ [METHOD]: unary(() => response) });
  const session = connect(`http://127.0.0.1:${port}`, { settings: { initialWindowSize: 2 ** 30 } });
  fixture.atEnd(() => session.destroy());
  session.on('connect', () => session.setLocalWindowSize(2 ** 30));
  const request = session.request({ ':method': 'POST', ':path': METHOD, 'content-type': 'application/grpc' });
  request.end(grpcMessage(bytes('')));
  let received = 0;
  request.on('data', (data: Buffer) => {
    received += data.length;
  });
  await once(request, 'end');
  expect(received).toBe(5 + 270 * 2 ** 20);
});
