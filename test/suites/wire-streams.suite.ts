/** The wire port: streams, both ways, with back-pressure and ends of all kinds. */

import { once } from 'node:events';
import { afterEach, describe, expect, test } from 'vitest';
import { Status } from '../../src/base/index.ts';
import { streamedMessage } from '../../src/codec/index.ts';
import type { DuplexStream } from '../../src/wire/index.ts';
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
  text,
  unary,
  WireFixture,
} from '../support/wire-fixture.ts';

const PART_BYTES = 100_000;

/** Part i consists of the byte i. */
async function* parts(count: number, error?: Error): AsyncGenerator<Uint8Array> {
  for (let i = 0; i < count; i++) yield Buffer.alloc(PART_BYTES, i);
  if (error !== undefined) throw error;
}

export function wireStreamsSuite(name: string, makeServer: MakeServer): void {
  const fixture = new WireFixture(makeServer);

  afterEach(() => fixture.end());

  describe(`${name}: streams`, () => {
    test('a stream of messages, and its end', async () => {
      const { client } = await fixture.serve({
        [METHOD]: serverStream((stream, request) => {
          for (let i = 0; i < 100; i++) stream.write([request, bytes(String(i))]);
          stream.end();
        }),
      });
      const response = await responseOf(client.serverStream(METHOD, bytes('n')));
      expect(response.code).toBe(0);
      expect(response.messages.map(text)).toEqual(Array.from({ length: 100 }, (_, i) => `n${i}`));
    });

    test('a streamed message arrives as one, before what is written after it', async () => {
      const { client } = await fixture.serve({
        [METHOD]: serverStream((stream) => {
          stream.write(bytes('before'));
          stream.write(streamedMessage(20 * PART_BYTES, parts(20)));
          stream.write(bytes('after'));
          stream.end();
        }),
        [OTHER]: unary(() => streamedMessage(20 * PART_BYTES, parts(20))),
      });
      const whole = text(Buffer.concat(Array.from({ length: 20 }, (_, i) => Buffer.alloc(PART_BYTES, i))));
      const { code, messages } = await responseOf(client.serverStream(METHOD, bytes('')));
      expect([code, ...messages.map(text).map((one) => (one === whole ? 'whole' : one))]).toEqual([
        0,
        'before',
        'whole',
        'after',
      ]);
      const response = await client.unary(OTHER, bytes(''));
      expect(response.messages.map((message) => text(message) === whole)).toEqual([true]);
    });

    test('a streamed message whose parts fail ends its call, and no other', async () => {
      const running = await fixture.serve({
        [METHOD]: echo,
        [OTHER]: unary(() => streamedMessage(20 * PART_BYTES, parts(10, new Error('a bug')))),
      });
      const response = await running.client.unary(OTHER, bytes(''));
      expect([response.code === Status.ok, response.messages]).toEqual([false, []]);
      await expectServing(running);
    });

    test('a status comes after the messages', async () => {
      const { client } = await fixture.serve({
        [METHOD]: serverStream((stream) => {
          stream.write(bytes('first'));
          stream.end({ code: Status.canceled, message: 'etcdserver: watch canceled' });
        }),
      });
      expect(await responseOf(client.serverStream(METHOD, bytes('')))).toEqual({
        code: Status.canceled,
        message: 'etcdserver: watch canceled',
        messages: [bytes('first')],
      });
    });

    test('nothing follows after the first end', async () => {
      const { client } = await fixture.serve({
        [METHOD]: serverStream((stream) => {
          stream.end();
          stream.write(bytes('too late'));
          stream.end({ code: Status.aborted, message: 'too late' });
        }),
      });
      expect(await responseOf(client.serverStream(METHOD, bytes('')))).toMatchObject({ code: 0, messages: [] });
    });

    test('a bidirectional stream', async () => {
      const { client } = await fixture.serve({
        [METHOD]: duplex((stream) => {
          stream.onMessage((message) => stream.write([bytes('re: '), message]));
          stream.onHalfClose(() => stream.end());
        }),
      });
      const call = client.duplex(METHOD);
      call.write(bytes('a'));
      expect(text((await once(call, 'data'))[0])).toBe('re: a');
      call.write(bytes('b'));
      call.end();
      expect(await responseOf(call)).toMatchObject({ code: 0, messages: [bytes('re: b')] });
    });

    test('a half-closed client is still served', async () => {
      const { client } = await fixture.serve({
        [METHOD]: duplex((stream) => {
          stream.onHalfClose(() => {
            stream.write(bytes('I go on'));
            setImmediate(() => {
              stream.write(bytes('and on'));
              stream.end();
            });
          });
        }),
      });
      const call = client.duplex(METHOD);
      call.end();
      expect((await responseOf(call)).messages.map(text)).toEqual(['I go on', 'and on']);
    });

    test('a cancelled conversation does not count as half-closed', async () => {
      let gone = signal();
      const seen: string[] = [];
      const running = await fixture.serve({
        [METHOD]: echo,
        [OTHER]: duplex((stream, call) => {
          stream.onHalfClose(() => seen.push('half-close'));
          stream.onMessage(() => stream.write(bytes('here')));
          call.onCancelled(() => gone.resolve());
        }),
      });
      for (let i = 0; i < 30; i++) {
        gone = signal();
        const call = running.client.duplex(OTHER);
        call.write(bytes('there?'));
        await once(call, 'data');
        call.cancel();
        await gone.promise;
      }
      await expectServing(running);
      expect(seen).toEqual([]);
    });

    test('a client that does not read holds the writer back, and gets everything later', async () => {
      const message = Buffer.alloc(10_000, 'm');
      const held = signal<number>();
      const total = 1000;
      const { client } = await fixture.serve({
        [METHOD]: serverStream((stream) => {
          let written = 0;
          const fill = (): void => {
            while (written < total) {
              written++;
              if (!stream.write(message)) {
                held.resolve(written);
                return;
              }
            }
            stream.end();
          };
          stream.onWritable(fill);
          fill();
        }),
      });
      const call = client.serverStream(METHOD, bytes(''));
      // Nothing is read until somebody listens. Buffers of both ends and the socket's lie between.
      expect(await held.promise).toBeLessThan(total / 2);
      const response = await responseOf(call);
      expect(response.code).toBe(0);
      expect(response.messages.length).toBe(total);
      expect(response.messages.every((one) => one.equals(message))).toBe(true);
    });

    test('a stuck stream does not delay others of its connection', async () => {
      const stuck = signal();
      const running = await fixture.serve({
        [METHOD]: echo,
        [OTHER]: serverStream((stream) => {
          while (stream.write(Buffer.alloc(10_000)));
          stuck.resolve();
        }),
      });
      const call = running.client.serverStream(OTHER, bytes(''));
      await stuck.promise;
      await expectServing(running);
      call.cancel();
    });

    test('a paused stream delivers nothing until it is resumed, and then all in order', async () => {
      const received: string[] = [];
      const paused = signal<DuplexStream>();
      const all = signal();
      const total = 300;
      const running = await fixture.serve({
        [METHOD]: echo,
        [OTHER]: duplex((stream) => {
          stream.onMessage((message) => {
            received.push(text(message));
            if (received.length === 1) {
              stream.pause();
              paused.resolve(stream);
            }
            if (received.length === total) all.resolve();
          });
        }),
      });
      const call = running.client.duplex(OTHER);
      for (let i = 0; i < total; i++) call.write(bytes(String(i)));
      const stream = await paused.promise;
      await expectServing(running);
      expect(received).toEqual(['0']);
      stream.resume();
      await all.promise;
      expect(received).toEqual(Array.from({ length: total }, (_, i) => String(i)));
      call.cancel();
    });
  });
}
