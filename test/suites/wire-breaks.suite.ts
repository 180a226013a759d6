/** The wire port: calls that neither their client nor their handler has ended, and listeners that throw. */

import { once } from 'node:events';
import * as http2 from 'node:http2';
import { afterEach, describe, expect, test } from 'vitest';
import { Status } from '../../src/base/index.ts';
import { signal } from '../support/signal.ts';
import { responseOf } from '../support/wire-client.ts';
import {
  bytes,
  duplex,
  echo,
  expectServing,
  type MakeServer,
  METHOD,
  OTHER,
  serverStream,
  unary,
  WireFixture,
} from '../support/wire-fixture.ts';

const MESSAGE = Buffer.of(0, 0, 0, 0, 1, 42);

export function wireBreaksSuite(name: string, makeServer: MakeServer): void {
  const fixture = new WireFixture(makeServer);

  afterEach(() => fixture.end());

  describe(`${name}: what breaks`, () => {
    test.each([
      ['that is too large', Buffer.of(0, 0x7f, 0, 0, 0), Status.resourceExhausted],
      ['that says that it is compressed, and is not,', Buffer.of(1, 0, 0, 0, 1, 42), Status.internal],
    ])('a bidirectional stream with a message %s: its handler is notified, once', async (_, broken, code) => {
      const received: string[] = [];
      const over = signal();
      const running = await fixture.serve({
        [METHOD]: echo,
        [OTHER]: duplex((stream, call) => {
          call.onCancelled(() => received.push('cancelled'));
          call.onEnded(() => over.resolve());
          stream.onMessage((message) => void stream.write(message));
          stream.onHalfClose(() => received.push('half-closed'));
        }),
      });
      const session = http2.connect(`http://127.0.0.1:${running.port}`);
      fixture.atEnd(() => session.destroy());
      const stream = session.request({
        ':method': 'POST',
        ':path': OTHER,
        'content-type': 'application/grpc',
        'grpc-encoding': 'gzip',
        te: 'trailers',
      });
      stream.on('error', () => {});
      stream.write(MESSAGE);
      await once(stream, 'data');
      const trailers = once(stream.resume(), 'trailers');
      stream.write(broken);
      const [headers] = (await trailers) as [http2.IncomingHttpHeaders];
      await over.promise;
      await expectServing(running);
      expect({ received, code: Number(headers['grpc-status']) }).toEqual({ received: ['cancelled'], code });
    });

    test('after an error of a listener every part of the stream is notified', async () => {
      const received = signal();
      const running = await fixture.serve({
        [METHOD]: echo,
        [OTHER]: duplex((stream, call) => {
          call.onCancelled(() => received.resolve());
          stream.onMessage(() => {
            throw new Error('a bug');
          });
        }),
      });
      const call = running.client.duplex(OTHER);
      call.write(bytes('x'));
      expect((await responseOf(call)).code).toBe(Status.internal);
      await received.promise;
      await expectServing(running);
    });

    test('errors of listeners at or after the end of a call have no effect on others', async () => {
      const throws = (what: string) => () => {
        throw new Error(what);
      };
      const thrown = signal();
      const running = await fixture.serve({
        [METHOD]: echo,
        [OTHER]: duplex((stream, call) => {
          call.onCancelled(throws('cancelled'));
          call.onCancelled(() => {
            call.onCancelled(throws('cancelled, late'));
            call.onEnded(throws('ended, late'));
            setImmediate(() => setImmediate(thrown.resolve));
          });
          stream.onMessage((message) => void stream.write(message));
        }),
        '/test.Test/Writes': serverStream((stream) => {
          stream.onWritable(throws('writable'));
          while (stream.write(Buffer.alloc(10_000)));
        }),
        '/test.Test/Ends': unary((request, call) => {
          call.onEnded(throws('ended'));
          return request;
        }),
      });
      const call = running.client.duplex(OTHER);
      call.write(bytes('x'));
      await once(call, 'data');
      call.cancel();
      await thrown.promise;
      await running.client.unary('/test.Test/Ends', bytes('x'));
      expect((await responseOf(running.client.serverStream('/test.Test/Writes', bytes('')))).code).toBe(
        Status.internal,
      );
      await expectServing(running);
      const messages = running.errors.map((error) => (error as Error).message);
      expect(messages.toSorted()).toEqual(['cancelled', 'cancelled, late', 'ended', 'ended, late', 'writable']);
    });
  });
}
