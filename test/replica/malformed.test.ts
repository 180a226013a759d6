/** What a replica's connection does with malformed and with large messages of its upstream. */

import { once } from 'node:events';
import { createServer } from 'node:http2';
import { type AddressInfo, connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { type Bytes, EMPTY_BYTES } from '../../src/base/index.ts';
import { RealClock } from '../../src/clock/index.ts';
import { mvccpb, etcdserverpb as pb } from '../../src/gen/etcd.js';
import { EVERYTHING } from '../../src/replica/upstream/messages.ts';
import { RANGE_METHOD, Upstream } from '../../src/replica/upstream/upstream.ts';
import { UpstreamWatch } from '../../src/replica/upstream/upstream-watch.ts';
import { ClientConnection } from '../../src/wire/index.ts';
import { grpcMessage } from '../bench/http2-frame.ts';

const MALFORMED = /^the upstream has sent a malformed message: ./;
/** A header of 127 bytes that are not there. */
const TRUNCATED = Buffer.from([0x0a, 0x7f]);

/** An upstream on loopback that passes the check of a new connection, and then responds to all calls with `message`. */
async function upstreamThatSends(message: Bytes): Promise<Upstream> {
  const responses = [pb.RangeResponse.encode({ header: { cluster_id: 1 } }).finish()];
  const server = createServer().on('stream', (stream) => {
    // The replica resets a call whose message it cannot read.
    stream.on('error', () => {}).resume();
    stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    stream.end(grpcMessage(Buffer.from(responses.shift() ?? message)));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const clock = new RealClock();
  const upstream = new Upstream({
    endpoints: [`127.0.0.1:${port}`],
    open: (authority, events) =>
      new ClientConnection({
        socket: connect({ port, host: '127.0.0.1' }),
        scheme: 'http',
        authority,
        clock,
        responseBytesMax: 4 * 1024 * 1024,
        keepaliveIntervalMs: 10_000,
        keepaliveTimeoutMs: 10_000,
        ...events,
      }),
    clock,
    credentials: undefined,
    showsCertificate: false,
    onProblem: ({ reason }) => expect.fail(reason),
  });
  onTestFinished(() => {
    upstream.link.close();
    server.close();
  });
  return upstream;
}

const { PUT, DELETE } = mvccpb.Event.EventType;
const withEvent = (type: mvccpb.Event.EventType, revision: number, version: number): Bytes =>
  pb.WatchResponse.encode({ events: [{ type, kv: { mod_revision: revision, version } }] }).finish();

test.each([
  ['a truncated response', TRUNCATED],
  ['an event with a truncated value', Buffer.from([0x5a, 6, 0x12, 4, 0x18, 5, 0x2a, 0x7f])],
  ['an event whose key is a number', Buffer.from([0x5a, 6, 0x12, 4, 0x08, 1, 0x18, 5])],
  ['an event from before the start', withEvent(PUT, 4, 1)],
  ['a put without a version', withEvent(PUT, 5, 0)],
  ['a delete with a version', withEvent(DELETE, 5, 1)],
])('%s ends the watch with its cause', async (_, message) => {
  const upstream = await upstreamThatSends(message);
  const watch = await UpstreamWatch.open(upstream, await upstream.link.connection(), 5);
  await expect(watch.next()).rejects.toThrow(MALFORMED);
});

test('a malformed response fails a read and a probe with its cause', async () => {
  const upstream = await upstreamThatSends(TRUNCATED);
  await expect(upstream.range({ range: EVERYTHING })).rejects.toThrow(MALFORMED);
  await expect(upstream.now()).rejects.toThrow(MALFORMED);
});

test('a large response is passed on while it arrives', async () => {
  const connection = await (await upstreamThatSends(Buffer.alloc(1024 * 1024))).link.connection();
  const first = await new Promise((resolve) => {
    const call = connection.call(RANGE_METHOD, {
      message: () => resolve('collected'),
      streamed: () => resolve('streamed'),
      ended: resolve,
    });
    call.write(EMPTY_BYTES);
    call.end();
  });
  expect(first).toBe('streamed');
});
