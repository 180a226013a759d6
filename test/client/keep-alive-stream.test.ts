/**
 * The keepalives of a client whose process is held up, and of servers that are late or silent: a lease is lost only if
 * no server can be said to have kept it. Time is moved by hand; what servers answer waits until the process gets round
 * to hearing it.
 */

import { expect, test } from 'vitest';
import { type Bytes, type Clock, Status, type Timer } from '../../src/base/index.ts';
import { ClientError } from '../../src/client/error.ts';
import { KeepAliveStream } from '../../src/client/lease/keep-alive.ts';
import { KeepAlives } from '../../src/client/lease/keep-alives.ts';
import type { RawStream, StreamListeners } from '../../src/client/transport/connection.ts';
import { decodeLeaseKeepAlive, encodeLeaseResponse } from '../../src/codec/index.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

const TTL_SECONDS = 6;
const HEADER = { clusterId: 1n, memberId: 1n, revision: 1, term: 1 };

/** A process that can be paused: time passes and nothing happens, and late timers fire when it goes on. */
class Process implements Pick<Clock, 'now' | 'after'> {
  readonly #simulated = new SimulatedClock();
  #heldMs = 0;
  /** Called towards the end of each turn: what has come is handed out. */
  hear: () => void = () => undefined;

  now(): number {
    return this.#simulated.now() + this.#heldMs;
  }

  after(delayMs: number, fire: () => void): Timer {
    return this.#simulated.after(delayMs, () => {
      if (delayMs === 0) this.hear();
      fire();
    });
  }

  holdUp(ms: number): void {
    this.#heldMs += ms;
  }

  run(ms: number): void {
    this.#simulated.advance(ms);
  }
}

interface Arriving {
  readonly at: number;
  readonly id: bigint;
  readonly to: StreamListeners;
}

/** Messages that wait to be sent on a stream, and how many can still go in this turn. */
interface Sending {
  readonly waiting: (() => void)[];
  left: number;
}

/** Members that answer each keepalive after a time of their own, or never. */
class Members {
  readonly asked: { readonly endpoint: string; readonly id: bigint }[] = [];
  streams = 0;
  readonly hasCredentials = false;
  readonly invalidateToken = (): void => undefined;
  readonly #process: Process;
  latencyMs: readonly number[];
  #arriving: Arriving[] = [];
  /** On one stream; of each turn the process hears something in. */
  readonly #sentATurn: number;
  readonly #sending = new Map<StreamListeners, Sending>();
  #current = 0;

  constructor(process: Process, latencyMs: readonly number[], sentATurn = Infinity) {
    this.#process = process;
    this.latencyMs = latencyMs;
    this.#sentATurn = sentATurn;
    process.hear = () => this.#handOut();
  }

  duplex(_method: string, to: StreamListeners): RawStream {
    const number = this.#current;
    const endpoint = `member ${number}`;
    const sending: Sending = { waiting: [], left: this.#sentATurn };
    this.#sending.set(to, sending);
    this.streams++;
    return {
      endpoint,
      send: (message: Bytes) => {
        const id = decodeLeaseKeepAlive(Buffer.from(message));
        sending.waiting.push(() => {
          this.asked.push({ endpoint, id });
          this.#arriving.push({ at: this.#process.now() + (this.latencyMs[number] ?? 0), id, to });
        });
        send(sending);
      },
      halfClose: () => undefined,
      cancel: () => {
        this.#sending.delete(to);
        this.#arriving = this.#arriving.filter((one) => one.to !== to);
      },
      pause: () => undefined,
      resume: () => undefined,
    };
  }

  failed(): void {
    this.#current = (this.#current + 1) % this.latencyMs.length;
  }

  #handOut(): void {
    const now = this.#process.now();
    const come = this.#arriving.filter(({ at }) => at <= now);
    this.#arriving = this.#arriving.filter(({ at }) => at > now);
    for (const { id, to } of come) to.onMessage(encodeLeaseResponse(HEADER, id, TTL_SECONDS));
    for (const sending of this.#sending.values()) {
      sending.left = this.#sentATurn;
      send(sending);
    }
  }
}

function send(sending: Sending): void {
  const { left, waiting } = sending;
  const sent = waiting.splice(0, left);
  sending.left -= sent.length;
  for (const each of sent) each();
}

function setup(...latencyMs: readonly number[]) {
  const process = new Process();
  const members = new Members(process, latencyMs);
  return { process, members, client: new KeepAliveStream(members, process) };
}

test('many keepalives of one turn are not taken for a silent member', () => {
  const { process, members, client } = setup(1);
  const kept = Array.from({ length: 3000 }, (_, i) => {
    // It takes its time to begin, and nothing can be heard meanwhile.
    process.holdUp(1);
    return client.keepAlive(BigInt(i + 1));
  });
  process.run(200);
  expect(members.streams).toBe(1);
  expect(kept.filter(({ aliveUntil }) => aliveUntil > process.now())).toHaveLength(3000);
});

test('a process that was paused reads its answers before it gives up a stream or a lease', () => {
  const { process, members, client } = setup(1);
  const kept = client.keepAlive(1n);
  process.run(200);
  // Until it is asked again, a third of the TTL later; and the answer waits while the first one ends.
  process.run(1850);
  expect(members.asked).toHaveLength(2);
  process.holdUp(5000);
  expect(kept.aliveUntil).toBeLessThan(process.now());
  process.run(200);
  expect(kept.signal.aborted).toBe(false);
  expect(kept.aliveUntil).toBeGreaterThan(process.now());
  expect(members.streams).toBe(1);
});

test('a process that is paused again and again keeps its leases and its stream', () => {
  const { process, members, client } = setup(50);
  const kept = Array.from({ length: 100 }, (_, i) => client.keepAlive(BigInt(i + 1)));
  for (let i = 0; i < 100; i++) {
    process.holdUp(1500);
    process.run(100);
  }
  expect(kept.filter(({ signal }) => signal.aborted)).toEqual([]);
  expect(members.streams).toBe(1);
});

test('a slow member keeps the leases: it gets more time after it was given up once', () => {
  const { process, members, client } = setup(1000 * TTL_SECONDS * 0.4);
  const kept = Array.from({ length: 100 }, (_, i) => client.keepAlive(BigInt(i + 1)));
  process.run(120_000);
  expect(kept.filter(({ signal }) => signal.aborted)).toEqual([]);
  // Two times, at the first question: after one second, after two more.
  expect(members.streams).toBe(3);
});

test('a process that is slow to send spreads its leases over streams', () => {
  const process = new Process();
  const members = new Members(process, [1], 2);
  const client = new KeepAlives(members, process);
  const ids = Array.from({ length: 640 }, (_, i) => BigInt(i + 1));
  // Twice each: what is the same lease is on the same stream.
  const kept = [...ids, ...ids].map((id) => client.keepAlive(id));
  expect(members.streams).toBe(20);
  process.run(60_000);
  expect(kept.filter(({ signal }) => signal.aborted)).toEqual([]);
  // Three a TTL, and not one for each who asks.
  expect(members.asked.length).toBeLessThan(640 * 32);
});

test('a silent member is left for the next one', () => {
  const { process, members, client } = setup(Infinity, Infinity, 1);
  const kept = client.keepAlive(1n);
  process.run(2500);
  expect(members.asked.map(({ endpoint }) => endpoint)).toEqual(['member 0', 'member 1', 'member 2']);
  expect(kept.aliveUntil).toBeGreaterThan(0);
  members.latencyMs = [1, Infinity, Infinity];
  process.run(60_000);
  expect(kept.signal.aborted).toBe(false);
});

test('a lease is lost when its TTL has passed since the last answered keepalive was sent', () => {
  const { process, members, client } = setup(1);
  const kept = client.keepAlive(1n);
  process.run(1000);
  members.latencyMs = [Infinity];
  process.run(1000 * TTL_SECONDS - 1001);
  expect(kept.signal.aborted).toBe(false);
  process.run(101);
  expect(kept.signal.aborted).toBe(true);
});

test('a client that is closed refuses to keep a lease alive, and leaves it at that', () => {
  const process = new Process();
  const closed = new ClientError(Status.canceled, 'the client is closed');
  const transport = {
    duplex: () => {
      throw closed;
    },
    hasCredentials: false,
    invalidateToken: () => undefined,
    failed: () => undefined,
  };
  expect(() => new KeepAlives(transport, process).keepAlive(7n)).toThrow(closed);
  // A timer that opened the stream again would end the process.
  process.run(1000);
});

test.each([true, false])(
  'a lease outlives a refused token if the client can sign in again: %s',
  async (hasCredentials) => {
    const process = new Process();
    const streams: StreamListeners[] = [];
    let renewals = 0;
    const members = new Members(process, [0]);
    const transport = {
      hasCredentials,
      invalidateToken: () => void renewals++,
      failed: () => undefined,
      duplex: (method: string, listeners: StreamListeners) => {
        streams.push(listeners);
        return members.duplex(method, listeners);
      },
    };
    const alive = new KeepAliveStream(transport, process).keepAlive(1n);
    process.run(1000);
    await alive.begun;
    streams[0]?.onEnd({ code: Status.unauthenticated, message: 'etcdserver: invalid auth token' });
    process.run(3 * TTL_SECONDS * 1000);
    expect([alive.signal.aborted, renewals, streams.length]).toEqual(hasCredentials ? [false, 1, 2] : [true, 0, 1]);
  },
);
