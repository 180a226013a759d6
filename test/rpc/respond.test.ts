/** Large responses and their budget: waiting, rejection, streaming, and clients that go or stall. */

import { expect, test } from 'vitest';
import { type Bytes, Status, type Steps } from '../../src/base/index.ts';
import {
  collected,
  type EncodedMessage,
  fragmentsOf,
  isStreamed,
  joined,
  type ListWriter,
} from '../../src/codec/index.ts';
import { ResponseBudget } from '../../src/node/index.ts';
import { respond } from '../../src/rpc/response/respond.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { FakeCall } from './watch/conversation.ts';

const BUDGET_BYTES = 1_000_000;
/** With its tag and length, a row has 10,000 bytes. */
const ROW_BYTES = 9997;

const rowOf = (index: number): Bytes => Buffer.alloc(ROW_BYTES, index);
const settle = (): Promise<void> => new Promise(setImmediate);

class Server {
  readonly budget = new ResponseBudget(BUDGET_BYTES);
  readonly clock = new SimulatedClock();
  /** Rows that were read, and responses that retain their revision. */
  rowsRead = 0;
  retained = 0;

  async request(
    rows: number,
    kind: 'read' | 'write',
    call = new FakeCall(),
    scratchBytes = 0,
  ): Promise<EncodedMessage> {
    const retain = (): (() => void) => {
      let isRetained = true;
      this.retained++;
      return () => {
        if (isRetained) this.retained--;
        isRetained = false;
      };
    };
    const remedy = kind === 'read' ? 'use a limit' : undefined;
    return await respond(this, call, { write: (out) => this.#write(out, rows), retain, remedy, scratchBytes });
  }

  *#write(out: ListWriter, rows: number): Steps<Bytes[]> {
    out.gap();
    for (let index = 0; index < rows; index++) {
      if (index > 0 && index % 5 === 0) yield;
      this.rowsRead++;
      out.add(1, rowOf(index));
    }
    out.gap();
    return [Buffer.from('<'), Buffer.from('>')];
  }

  expectIdle(): void {
    expect([this.budget.usedBytes, this.budget.waiting, this.retained]).toEqual([0, 0, 0]);
  }
}

async function expectWhole(message: EncodedMessage, rows: number): Promise<void> {
  const fields = Array.from({ length: rows }, (_, index) => [Buffer.of(0x0a, 0x8d, 0x4e), rowOf(index)]);
  const expected = Buffer.concat([Buffer.from('<'), ...fields.flat(), Buffer.from('>')]);
  if (isStreamed(message)) expect(message.streamedBytes).toBe(expected.length);
  expect(expected.equals(joined(await collected(message)))).toBe(true);
}

test('a response that fits is read once, and holds its memory until the client has taken it', async () => {
  const server = new Server();
  const response = await server.request(60, 'read');
  expect([server.rowsRead, server.budget.usedBytes, server.retained]).toEqual([60, 600_000, 0]);
  await expectWhole(response, 60);
  server.expectIdle();
});

test('reads wait in order for the memory of others, and small ones pass', async () => {
  const server = new Server();
  const first = await server.request(60, 'read');
  const done: string[] = [];
  const second = server.request(70, 'read').finally(() => done.push('second'));
  await settle();
  const third = server.request(35, 'read').finally(() => done.push('third'));
  await expectWhole(await server.request(12, 'read'), 12);
  await settle();
  expect([done, server.budget.waiting, server.budget.usedBytes]).toEqual([[], 2, 600_000]);
  await expectWhole(first, 60);
  await expectWhole(await second, 70);
  await expectWhole(await third, 35);
  expect(done).toEqual(['second', 'third']);
  server.expectIdle();
});

test('a read that can never fit is rejected as soon as it exceeds the budget', async () => {
  const server = new Server();
  await expect(server.request(10_000, 'read')).rejects.toMatchObject({
    status: {
      code: Status.resourceExhausted,
      message:
        'etcdserver: response is too large: it needs more than the 1000000 bytes of --quota-response-bytes; use a limit',
    },
  });
  expect([server.rowsRead, server.budget.rejections.tooLarge]).toEqual([105, 1]);
  server.expectIdle();
});

test('the response to a write is sent whatever its size, without waiting and in small parts', async () => {
  const server = new Server();
  const hog = await server.request(90, 'read');
  const response = await server.request(250, 'write');
  expect([server.budget.usedBytes, server.retained]).toEqual([900_000, 1]);
  if (!isStreamed(response)) throw new Error('not streamed');
  const parts: Bytes[] = [];
  for await (const part of response.parts) parts.push(Buffer.concat(fragmentsOf(part)));
  expect(Math.max(...parts.map(({ length }) => length))).toBeLessThan(128 * 1024);
  await expectWhole(parts, 250);
  await expectWhole(hog, 90);
  server.expectIdle();
});

test('a sort waits for its memory before it reads', async () => {
  const server = new Server();
  const hog = await server.request(90, 'read');
  const sorted = server.request(1, 'read', new FakeCall(), 200_000);
  await settle();
  expect(server.rowsRead).toBe(90);
  await expectWhole(hog, 90);
  await expectWhole(await sorted, 1);
  server.expectIdle();
});

test('a cancelled call releases what it holds, and leaves the queue', async () => {
  const server = new Server();
  const calls = [new FakeCall(), new FakeCall(), new FakeCall()] as const;
  await server.request(90, 'read', calls[0]);
  await server.request(200, 'write', calls[1]);
  const waiting = server.request(50, 'read', calls[2]);
  await settle();
  for (const call of calls.toReversed()) call.cancel();
  await expect(waiting).rejects.toMatchObject({ status: { code: Status.canceled } });
  server.expectIdle();
});

test('a client that does not read loses its response when others wait, or after a minute', async () => {
  const server = new Server();
  const stalled = await server.request(90, 'read');
  server.clock.advance(30_000);
  expect(server.budget.usedBytes).toBe(900_000);
  const waiting = server.request(50, 'read');
  await settle();
  server.clock.advance(10_000);
  await expectWhole(await waiting, 50);
  await expect(collected(stalled)).rejects.toThrow('the client does not read its response');
  await server.request(200, 'write');
  server.clock.advance(60_000);
  expect(server.budget.rejections.stalled).toBe(2);
  server.expectIdle();
});

test('a read waits for a minute at most', async () => {
  const server = new Server();
  server.budget.tryReserve(BUDGET_BYTES);
  const waiting = server.request(50, 'read');
  await settle();
  server.clock.advance(60_000);
  await expect(waiting).rejects.toThrow('too many requests');
  server.budget.release(BUDGET_BYTES);
  server.expectIdle();
});
