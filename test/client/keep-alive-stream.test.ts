/**
 * The keepalives of a client whose process is paused, and of servers that are late or silent: a lease is lost only if
 * no server can be said to have kept it. Time is moved by hand; responses wait until the process
 * receives them.
 */

import { expect, test } from 'vitest';
import { type Bytes, type Clock, Status, type Timer } from '../../src/base/index.ts';
import { ClientError } from '../../src/client/error.ts';
import { KeepAliveStream, KeepAlives } from '../../src/client/lease/keep-alive.ts';
import type { RawStream, StreamListeners } from '../../src/client/transport/connection.ts';
import { decodeLeaseKeepAlive, encodeLeaseResponse } from '../../src/codec/index.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

const TTL_SECONDS = 6;
const HEADER = { clusterId: 1n, memberId: 1n, revision: 1, term: 1 };

/** A process that can be paused: time passes and nothing happens, and late timers fire when it resumes. */
class Process implements Pick<Clock, 'now' | 'after'> {
  readonly #simulated = new SimulatedClock();
  #heldMs = 0;
  /** Called towards the end of each event-loop iteration: delivers what has arrived. */
  receive: () => void = () => undefined;

  now(): number {
    return this.#simulated.now() + this.#heldMs;
  }

  after(delayMs: number, fire: () => void): Timer {
    return this.#simulated.after(delayMs, () => {
      if (delayMs === 0) this.receive();
      fire();
    });
  }

  pause(ms: number): void {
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

/** Messages that wait to be sent on a stream, and how many can still go in this event-loop iteration. */
interface Sending {
  readonly waiting: (() => void)[];
  left: number;
}

/** Members that respond to each keepalive after a time of their own, or never. */
class Members {
  readonly requested: { readonly endpoint: string; readonly id: bigint }[] = [];
  streams = 0;
  readonly hasCredentials = false;
  readonly invalidateToken = (): void => undefined;
  readonly #process: Process;
  latencyMs: readonly number[];
  #arriving: Arriving[] = [];
  /** Messages per stream and event-loop iteration. */
  readonly #sentPerTick: number;
  readonly #sending = new Map<StreamListeners, Sending>();
  #current = 0;

  constructor(process: Process, latencyMs: readonly number[], sentPerTick = Infinity) {
    this.#process = process;
    this.latencyMs = latencyMs;
    this.#sentPerTick = sentPerTick;
    process.receive = () => this.#handOut();
  }

  duplex(_method: string, to: StreamListeners): RawStream {
    const number = this.#current;
    const endpoint = `member ${number}`;
    const sending: Sending = { waiting: [], left: this.#sentPerTick };
    this.#sending.set(to, sending);
    this.streams++;
    return {
      endpoint,
      send: (message: Bytes) => {
        const id = decodeLeaseKeepAlive(Buffer.from(message));
        sending.waiting.push(() => {
          this.requested.push({ endpoint, id });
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
      sending.left = this.#sentPerTick;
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

test('many keepalives of one event-loop iteration are not taken for a silent member', () => {
  const { process, members, client } = setup(1);
  const kept = Array.from({ length: 3000 }, (_, i) => {
    // It takes its time to begin, and nothing can be heard meanwhile.
    process.pause(1);
    return client.keepAlive(BigInt(i + 1));
  });
  process.run(200);
  expect(members.streams).toBe(1);
  expect(kept.filter(({ aliveUntil }) => aliveUntil > process.now())).toHaveLength(3000);
});

test('a process that was paused reads its responses before it gives up a stream or a lease', () => {
  const { process, members, client } = setup(1);
  const kept = client.keepAlive(1n);
  process.run(200);
  // Until the next keepalive, a third of the TTL later; and the response waits while the first one ends.
  process.run(1850);
  expect(members.requested).toHaveLength(2);
  process.pause(5000);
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
    process.pause(1500);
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
  // Two times, at the first keepalive: after one second, after two more.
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
  // Three per TTL, and not one for each caller.
  expect(members.requested.length).toBeLessThan(640 * 32);
});

test('a silent member is left for the next one', () => {
  const { process, members, client } = setup(Infinity, Infinity, 1);
  const kept = client.keepAlive(1n);
  process.run(2500);
  expect(members.requested.map(({ endpoint }) => endpoint)).toEqual(['member 0', 'member 1', 'member 2']);
  expect(kept.aliveUntil).toBeGreaterThan(0);
  members.latencyMs = [1, Infinity, Infinity];
  process.run(60_000);
  expect(kept.signal.aborted).toBe(false);
});

test('a lease is lost when its TTL has passed since the last acknowledged keepalive was sent', () => {
  const { process, members, client } = setup(1);
  const kept = client.keepAlive(1n);
  process.run(1000);
  members.latencyMs = [Infinity];
  process.run(1000 * TTL_SECONDS - 1001);
  expect(kept.signal.aborted).toBe(false);
  process.run(101);
  expect(kept.signal.aborted).toBe(true);
});

test('a client that is closed rejects a keepalive, and sets no timer', () => {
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
  'a lease outlives a rejected token if the client can log in again: %s',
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
