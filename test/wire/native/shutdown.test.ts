/** The end of a server, frame by frame: whatever a client has sent before it knew is still served. */

import { afterEach, expect, test } from 'vitest';
import { NativeServer } from '../../../src/wire/index.ts';
import { FrameFlag, FrameType, frame } from '../../bench/http2-frame.ts';
import { RawHttp2 } from '../../support/raw-http2.ts';
import { SteppedClock } from '../../support/stepped-clock.ts';
import { bytes, duplex, echo, METHOD, OTHER, WireFixture } from '../../support/wire-fixture.ts';

const fixture = new WireFixture((options) => new NativeServer(options));

afterEach(() => fixture.end());

const LAST_ID_MAX = 2 ** 31 - 1;
/** Longer than a test may take. */
const LONG_MS = 600_000;

/** The last streams that the GOAWAYs so far have named. */
const goAways = (raw: RawHttp2): number[] =>
  raw.frames.filter(({ type }) => type === FrameType.goAway).map(({ payload }) => payload.readUInt32BE(0));

const pings = (raw: RawHttp2): Buffer[] =>
  raw.frames.filter(({ type, flags }) => type === FrameType.ping && flags === 0).map(({ payload }) => payload);

const isEnded = (raw: RawHttp2, id: number): boolean =>
  raw.frames.some(({ streamId, flags }) => streamId === id && (flags & FrameFlag.endStream) !== 0);

test('a call that crosses the first GOAWAY is served; the second names the last call', async () => {
  const { port, server } = await fixture.serve({
    [METHOD]: echo,
    [OTHER]: duplex((stream) => stream.onHalfClose(() => stream.end())),
  });
  const raw = await RawHttp2.connect(port);
  fixture.atEnd(() => void raw.socket.destroy());
  raw.call(1, METHOD, bytes('before'));
  await raw.until(() => isEnded(raw, 1));
  const closed = server.close(LONG_MS);
  await raw.until(() => pings(raw).length === 1);
  expect(goAways(raw)).toEqual([LAST_ID_MAX]);
  raw.call(3, METHOD, bytes('crossing'));
  raw.call(5, OTHER);
  await raw.until(() => isEnded(raw, 3));
  expect(raw.dataBytes(3)).toBe(5 + 'crossing'.length);
  expect(isEnded(raw, 5)).toBe(false);
  raw.send(frame(FrameType.ping, FrameFlag.ack, 0, pings(raw)[0] ?? Buffer.alloc(0)));
  await raw.closed();
  expect(goAways(raw)).toEqual([LAST_ID_MAX, 5]);
  expect(isEnded(raw, 5)).toBe(true);
  await closed;
});

test('a client that does not acknowledge the first GOAWAY is not waited for', async () => {
  const clock = new SteppedClock();
  const { port, server } = await fixture.serve({ [METHOD]: echo }, { clock });
  const raw = await RawHttp2.connect(port);
  fixture.atEnd(() => void raw.socket.destroy());
  await raw.until(() => raw.frames.length > 0);
  const closed = server.close(LONG_MS);
  // Frames go out at the end of the event-loop iteration.
  clock.advance(0);
  await raw.until(() => goAways(raw).length === 1);
  clock.advance(1000);
  clock.advance(0);
  await raw.closed();
  expect(goAways(raw)).toEqual([LAST_ID_MAX, 0]);
  await closed;
});

test('a shutdown of many connections yields to the event loop', async () => {
  const clock = new SteppedClock();
  const { port, server } = await fixture.serve({ [METHOD]: echo }, { clock });
  const raws = await Promise.all([1, 2, 3].map(() => RawHttp2.connect(port)));
  fixture.atEnd(() => {
    for (const { socket } of raws) socket.destroy();
  });
  for (const raw of raws) await raw.until(() => raw.frames.length > 0);
  // Each look at the clock takes long.
  const now = clock.now();
  let looks = 0;
  clock.now = () => now + 5 * looks++;
  const before = clock.delays.length;
  // Each connection that sent GOAWAY has a timer for the client's acknowledgement.
  const received = (): number => clock.delays.slice(before).filter((delayMs) => delayMs > 0).length;
  const closed = server.close(LONG_MS);
  expect(received()).toBe(1);
  for (const raw of raws) await raw.until(() => goAways(raw).length === 1);
  expect(received()).toBeGreaterThanOrEqual(3);
  for (const { socket } of raws) socket.destroy();
  await closed;
});
