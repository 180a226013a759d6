/** gRPC messages are read and sent unchanged, however they are split. */

import { PassThrough } from 'node:stream';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isOneMessage, MessageReader } from '../../../src/wire/native/message-reader.ts';
import { Output, UNCOPIED_BYTES_MIN } from '../../../src/wire/native/output.ts';
import { SendQueue } from '../../../src/wire/native/send-queue.ts';
import { grpcMessage } from '../../bench/http2-frame.ts';

const BYTES_MAX = 10_000;

const message = fc
  .uint8Array({ maxLength: 50 })
  .chain((small) =>
    fc.nat(3).map((times) => Buffer.concat(Array.from({ length: times === 3 ? 100 : 1 }, () => Buffer.from(small)))),
  );
const numbers = fc.array(fc.nat(), { maxLength: 30 });

test('messages are read back, however the bytes are divided', () => {
  fc.assert(
    fc.property(fc.array(message, { maxLength: 6 }), numbers, (messages, cuts) => {
      const whole = Buffer.concat(messages.map((one) => grpcMessage(one)));
      const reader = new MessageReader(BYTES_MAX);
      const read: Buffer[] = [];
      const ends = cuts.map((at) => at % (whole.length + 1)).sort((a, b) => a - b);
      let from = 0;
      for (const end of [...ends, whole.length]) {
        reader.give(whole.subarray(from, end));
        from = end;
        for (let next = reader.next(); next !== undefined; next = reader.next()) {
          if (typeof next === 'number') throw new Error('none is too large');
          read.push(Buffer.from(next.bytes));
        }
      }
      expect(read).toEqual(messages);
      expect(reader.waitingBytes).toBe(0);
    }),
    { seed: 5, numRuns: 300 },
  );
});

test('a message that is too large is rejected by its announced length', () => {
  const reader = new MessageReader(100);
  reader.give(Buffer.of(0, 0, 0, 0, 101));
  expect(reader.next()).toBe(101);
});

test('an announced length takes no memory', () => {
  const reader = new MessageReader(2 ** 30);
  reader.give(Buffer.of(0, 0x3f, 0, 0, 0, 1, 2, 3));
  expect(reader.next()).toBeUndefined();
  expect([reader.waitingBytes, reader.allocatedBytes]).toEqual([8, 64]);
});

test('a message in several full frames is collected in one buffer of its size', () => {
  const whole = grpcMessage(Buffer.alloc(100_000, 7));
  const reader = new MessageReader(2 ** 20);
  reader.give(whole.subarray(0, 16_384));
  expect(reader.next()).toBeUndefined();
  expect(reader.allocatedBytes).toBe(whole.length);
  reader.give(whole.subarray(16_384));
  expect(reader.next()).toEqual({ bytes: whole.subarray(5), isCompressed: false });
});

test('a message in one chunk is recognized', () => {
  expect(isOneMessage(grpcMessage(Buffer.from('abc')))).toBe(true);
  expect(isOneMessage(grpcMessage(Buffer.alloc(0)))).toBe(true);
  expect(isOneMessage(Buffer.concat([grpcMessage(Buffer.from('abc')), Buffer.alloc(1)]))).toBe(false);
  expect(isOneMessage(grpcMessage(Buffer.from('abc')).subarray(0, 7))).toBe(false);
  expect(isOneMessage(Buffer.of(1, 0, 0, 0, 0))).toBe(false);
  expect(isOneMessage(Buffer.of(0, 0, 0))).toBe(false);
});

test('queued messages go out in order, in steps of any size', async () => {
  const large = Buffer.alloc(UNCOPIED_BYTES_MIN + 100, 'large');
  const chunk = fc.oneof(message, fc.constant(large));
  const queued = fc.oneof(chunk, fc.array(chunk, { maxLength: 4 }));
  await fc.assert(
    fc.asyncProperty(fc.array(queued, { maxLength: 6 }), numbers, async (messages, steps) => {
      const queue = new SendQueue();
      const output = new Output();
      const expected: Buffer[] = [];
      let step = 0;
      const move = (): void => {
        const bytes = 1 + ((steps[step++ % Math.max(steps.length, 1)] ?? 0) % queue.bytes);
        const before = queue.bytes;
        queue.moveTo(output, bytes);
        // There may be thousands of steps, and expect() would take most of their time.
        if (queue.bytes !== before - bytes) throw new Error(`${queue.bytes} bytes are left of ${before} - ${bytes}`);
      };
      for (const one of messages) {
        queue.add(one);
        expected.push(grpcMessage(one instanceof Uint8Array ? one : Buffer.concat(one)));
        if (step % 2 === 0) move();
      }
      while (queue.bytes > 0) move();
      expect(queue.cost).toBe(0);
      expect(queue.isWithinMessage).toBe(false);
      const whole = Buffer.concat(expected);
      expect(output.bytes).toBe(whole.length);
      expect((await written(output)).equals(whole)).toBe(true);
    }),
    { seed: 6, numRuns: 200 },
  );
});

test('large payloads are not copied, small ones are joined', async () => {
  const large = Buffer.alloc(UNCOPIED_BYTES_MIN);
  const output = new Output();
  for (let i = 0; i < 10; i++) output.add(Buffer.from('small'), 0, 5);
  output.add(large, 0, large.length);
  output.add(Buffer.from('last'), 0, 4);
  const socket = new PassThrough();
  const chunks: unknown[] = [];
  socket._write = (chunk: unknown, _encoding, done): void => {
    chunks.push(chunk);
    done();
  };
  await new Promise<void>((resolve) => output.writeTo(socket, resolve));
  expect(chunks).toHaveLength(3);
  expect(chunks[1]).toBe(large);
});

/** The bytes that a socket gets, after which the buffers are used again. */
async function written(output: Output): Promise<Buffer> {
  if (output.bytes === 0) return Buffer.alloc(0);
  const socket = new PassThrough({ highWaterMark: 2 ** 20 });
  const parts: Buffer[] = [];
  socket.on('data', (part: Buffer) => parts.push(Buffer.from(part)));
  await new Promise<void>((resolve) => output.writeTo(socket, resolve));
  return Buffer.concat(parts);
}
