/** Large responses lie in memory that is used again: not before the socket is done with it, and then it is. */

import { Duplex } from 'node:stream';
import { expect, test } from 'vitest';
import { type Fragments, joined } from '../../../src/codec/index.ts';
import { Output } from '../../../src/wire/native/output.ts';
import { SendQueue } from '../../../src/wire/native/send-queue.ts';
import { encodeResponse } from '../../support/range-response.ts';

const HEADER = { clusterId: 1n, memberId: 2n, revision: 3, term: 4 };
const PREFIX_BYTES = 5;

/** Some 200 KB of KeyValues that hold this number and nothing else. */
function response(filling: number): Fragments {
  const kvs = Array.from({ length: 1000 }, () => new Uint8Array(200).fill(filling));
  const message = encodeResponse(HEADER, { kind: 'range', kvs, more: false, count: 1000, revision: 3 });
  if (message instanceof Uint8Array) throw new Error('so large a response is in chunks');
  return message;
}

/** A socket that reads what it was given only when the test flushes it. */
class LazySocket extends Duplex {
  readonly #waiting: { readonly chunks: readonly Buffer[]; readonly done: () => void }[] = [];

  override _read(): void {}

  override _write(chunk: Buffer, _: string, done: () => void): void {
    this.#waiting.push({ chunks: [chunk], done });
  }

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: () => void): void {
    this.#waiting.push({ chunks: chunks.map(({ chunk }) => chunk), done });
  }

  writeNow(): Buffer {
    const waiting = this.#waiting.splice(0);
    const written = Buffer.concat(waiting.flatMap(({ chunks }) => chunks));
    for (const { done } of waiting) done();
    return written;
  }
}

function send(socket: Duplex, message: Fragments): Promise<void> {
  const queue = new SendQueue();
  queue.add(message);
  const output = new Output();
  while (queue.bytes > 0) queue.moveTo(output, Math.min(queue.bytes, 16 * 1024));
  return new Promise((resolve) => void output.writeTo(socket, resolve));
}

test("a response's memory is reused only after it was written", async () => {
  const socket = new LazySocket();
  const first = response(1);
  const chunks = [...(first.chunks ?? [])];
  expect(chunks.length).toBeGreaterThan(1);
  const expected = Buffer.from(joined(first));
  const sent = send(socket, first);
  const others = [response(2), response(3)];
  expect(socket.writeNow().subarray(PREFIX_BYTES).equals(expected)).toBe(true);
  await sent;
  const again = response(4);
  expect(again.chunks?.every((chunk) => chunks.includes(chunk))).toBe(true);
  expect(others.every((other) => other.chunks?.every((chunk) => !chunks.includes(chunk)))).toBe(true);
});

test('chunks that were sent twice are returned once', async () => {
  const socket = new LazySocket();
  const message = response(1);
  const sent = [send(socket, message), send(socket, message)];
  socket.writeNow();
  socket.writeNow();
  await Promise.all(sent);
  const [one, other] = [response(2), response(3)];
  expect(one.chunks?.some((chunk) => other.chunks?.includes(chunk))).toBe(false);
});
