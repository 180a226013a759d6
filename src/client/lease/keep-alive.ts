/**
 * Leases that a client keeps alive, on one stream, which is opened again when it is lost.
 *
 *     keepAlive(7) -> { 7 } ... <- { 7, 60 s }      again when a third of the TTL has passed
 *                                <- { 7, 0 s }      lost
 *                     (nothing for a TTL)           lost
 *
 * There is at most one outstanding keepalive for a lease, because more of them would not help a server that is late.
 * But if nothing at all comes on a stream for a third of a TTL, the client opens another one, at another member if
 * there is one. A member that was left for that reason gets twice as long the next time, until it responds in time.
 *
 * A process that was paused, or busy, has received nothing meanwhile. The member is not to blame for that. So the
 * client checks at the end of an event-loop iteration, when it has received what was waiting. And it measures silence
 * by a clock that stands still while the process does not listen:
 *
 *     send 7 .... paused for 3 s .... <- { 7, 60 s } ... check: alive, silent for at most 0.2 s
 */

import { type Bytes, type Clock, Status, type Timer } from '../../base/index.ts';
import { backgroundTimer, REAL_CLOCK } from '../../clock/index.ts';
import { isStaleTokenMessage } from '../../failover/index.ts';
import { etcdserverpb } from '../../gen/etcd.js';
import { ClientError, closedError } from '../error.ts';
import { bigintOf, numberOf } from '../message.ts';
import type { RawStream, StreamStatus } from '../transport/connection.ts';
import { backoffMs } from '../transport/deadline.ts';
import type { Transport } from '../transport/transport.ts';
import { LeaseLostError, leaseField } from './lease.ts';

export type KeepAliveTransport = Pick<Transport, 'duplex' | 'failed' | 'hasCredentials' | 'invalidateToken'>;

/** A lease that is kept alive, until `stop` or until it is lost. Made by `client.keepAlive(id)`. */
export interface KeepAlive {
  readonly id: bigint;
  /** Aborted when the lease is lost. The reason is a LeaseLostError or a ClientError. */
  readonly signal: AbortSignal;
  /**
   * The time in milliseconds, by `performance.now()`, until which the lease lives if nobody revokes it. 0 before the
   * first response.
   */
  readonly aliveUntil: number;
  /**
   * Resolves to the TTL in seconds with the server's first response. Rejects if the lease is lost or `stop` is called
   * before.
   */
  readonly begun: Promise<number>;
  /** Stops the keepalives. The lease ends when its TTL has passed. */
  stop(): void;
}

const METHOD = '/etcdserverpb.Lease/LeaseKeepAlive';
/** The time between two ticks, each of which checks all leases. Every lease has a TTL of at least a second. */
const TICK_MS = 100;
/** The most that counts as listening between two ticks. */
const LISTENED_MS_MAX = 2 * TICK_MS;
/** Limits until the first response, which brings the TTL: for a silent stream, and for the response itself. */
const FIRST_SILENCE_MS_MAX = 1000;
const FIRST_RESPONSE_MS_MAX = 30_000;
/** The number of keepalives in a TTL. */
const PER_TTL = 3;

/** Statuses after which another attempt would fail, too. */
const FATAL: ReadonlySet<Status> = new Set([
  Status.permissionDenied,
  Status.unauthenticated,
  Status.unimplemented,
  Status.failedPrecondition,
]);

class KeptLease implements KeepAlive {
  readonly id: bigint;
  readonly begun: Promise<number>;
  readonly #controller = new AbortController();
  readonly #stop: (kept: KeptLease) => void;
  #begin: (ttl: number) => void = () => undefined;
  #giveUp: (error: Error) => void = () => undefined;
  /** The time at which the outstanding keepalive was sent. All times are monotonic, in milliseconds. */
  sentAt: number | undefined;
  /** The same by the clock that counts only listening. */
  sentAtListened = 0;
  /** The time between two keepalives. */
  everyMs: number = FIRST_SILENCE_MS_MAX;
  nextAt = 0;
  lostAt: number;
  aliveUntil = 0;
  /** Runs from the close of the client to the loss. */
  lapse: Timer | undefined;

  constructor(id: bigint, now: number, stop: (kept: KeptLease) => void) {
    this.id = id;
    this.#stop = stop;
    this.lostAt = now + FIRST_RESPONSE_MS_MAX;
    this.begun = new Promise((resolve, reject) => {
      this.#begin = resolve;
      this.#giveUp = reject;
    });
    // The signal reports the loss as well, so nobody has to wait for `begun`.
    this.begun.catch(() => undefined);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Ignores the response to a keepalive that was sent before this one began. */
  onResponse(ttl: number): void {
    const { sentAt } = this;
    if (sentAt === undefined) return;
    this.sentAt = undefined;
    this.everyMs = (1000 * ttl) / PER_TTL;
    this.aliveUntil = sentAt + 1000 * ttl;
    this.lostAt = this.aliveUntil;
    this.nextAt = sentAt + this.everyMs;
    this.#begin(ttl);
  }

  lose(error: Error): void {
    this.#giveUp(error);
    this.#controller.abort(error);
  }

  stop(): void {
    this.lapse?.cancel();
    this.#stop(this);
    this.#giveUp(new ClientError(Status.canceled, 'the lease is kept alive no more'));
  }
}

export class KeepAliveStream {
  readonly #transport: KeepAliveTransport;
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  readonly #kept = new Map<bigint, Set<KeptLease>>();
  #raw: RawStream | undefined;
  #openAt = 0;
  #tickedAt = 0;
  /** The clock that counts only listening. */
  #listenedMs = 0;
  /** By that clock: the time of the last message on the stream, or of its opening. */
  #receivedAt = 0;
  #attempt = 0;
  /** How often an endpoint was left for its silence since it has last responded in time. */
  readonly #silences = new Map<string, number>();
  #timer: Timer | undefined;

  constructor(transport: KeepAliveTransport, clock: Pick<Clock, 'now' | 'after'>) {
    this.#transport = transport;
    this.#clock = clock;
  }

  /** The number of leases that are kept alive. */
  get size(): number {
    return this.#kept.size;
  }

  keeps(id: bigint): boolean {
    return this.#kept.has(id);
  }

  keepAlive(id: bigint): KeepAlive {
    const now = this.#clock.now();
    const kept = new KeptLease(id, now, (one) => this.#forget(one));
    const some = this.#kept.get(id) ?? new Set();
    this.#kept.set(id, some.add(kept));
    if (this.#timer === undefined) this.#scheduleTick();
    try {
      // The other leases wait for the next tick.
      if (this.#raw === undefined) this.#openWhenDue(now);
      else this.#sendWhenDue(id, some, now);
    } catch (error) {
      // The client is closed. A later tick would throw again, in a timer.
      this.#forget(kept);
      throw error;
    }
    return kept;
  }

  /** Nobody renews the leases any more, so each is lost when its TTL has passed. */
  close(): void {
    for (const kept of this.#all()) {
      kept.stop();
      kept.lapse = backgroundTimer(Math.max(1, kept.lostAt - this.#clock.now()), () => kept.lose(closedError()));
    }
  }

  #all(): KeptLease[] {
    return [...this.#kept.values()].flatMap((some) => [...some]);
  }

  /** The tick runs after the messages that have arrived by then. */
  #scheduleTick(): void {
    this.#timer = this.#clock.after(TICK_MS, () => {
      this.#timer = this.#clock.after(0, () => this.#tick());
    });
  }

  #tick(): void {
    const now = this.#clock.now();
    this.#timer = undefined;
    this.#listenedMs += Math.min(now - this.#tickedAt, LISTENED_MS_MAX);
    this.#tickedAt = now;
    for (const kept of this.#all()) {
      if (now >= kept.lostAt) this.#lose(kept, new LeaseLostError(kept.id, 'no server has answered in time'));
    }
    if (this.#kept.size === 0) return;
    if (this.#timer === undefined) this.#scheduleTick();
    if (this.#raw !== undefined && this.#isSilent(this.#raw)) {
      this.#silences.set(this.#raw.endpoint, this.#silencesOf(this.#raw) + 1);
      this.#giveUp(this.#raw);
    }
    if (this.#raw === undefined) this.#openWhenDue(now);
    else this.#sendAllDue(now);
  }

  #silencesOf({ endpoint }: RawStream): number {
    return this.#silences.get(endpoint) ?? 0;
  }

  #isSilent(raw: RawStream): boolean {
    const factor = 2 ** this.#silencesOf(raw);
    return this.#all().some(
      ({ sentAt, sentAtListened, everyMs }) =>
        sentAt !== undefined && this.#listenedMs - Math.max(sentAtListened, this.#receivedAt) >= everyMs * factor,
    );
  }

  #sendAllDue(now: number): void {
    for (const [id, some] of this.#kept) this.#sendWhenDue(id, some, now);
  }

  /** Sends one keepalive for all who keep this lease alive. */
  #sendWhenDue(id: bigint, some: ReadonlySet<KeptLease>, now: number): void {
    let isDue = false;
    for (const kept of some) {
      if (kept.sentAt !== undefined) return;
      isDue ||= now >= kept.nextAt;
    }
    if (!isDue || this.#raw === undefined) return;
    for (const kept of some) {
      kept.sentAt = now;
      kept.sentAtListened = this.#listenedMs;
    }
    const request = etcdserverpb.LeaseKeepAliveRequest.fromObject({ ID: leaseField(id) });
    this.#raw.send(etcdserverpb.LeaseKeepAliveRequest.encode(request).finish());
  }

  #openWhenDue(now: number): void {
    if (now < this.#openAt) return;
    this.#receivedAt = this.#listenedMs;
    const raw: RawStream = this.#transport.duplex(
      METHOD,
      {
        onMessage: (message) => {
          if (this.#raw === raw) this.#receive(raw, message);
        },
        onEnd: (status) => {
          if (this.#raw === raw) this.#ended(raw, status);
        },
      },
      { isMovable: true },
    );
    this.#raw = raw;
    for (const kept of this.#all()) kept.nextAt = 0;
    this.#sendAllDue(now);
  }

  #receive({ endpoint }: RawStream, message: Bytes): void {
    this.#attempt = 0;
    this.#receivedAt = this.#listenedMs;
    const { ID, TTL } = etcdserverpb.LeaseKeepAliveResponse.decode(message);
    const id = bigintOf(ID);
    const ttl = numberOf(TTL);
    for (const kept of this.#kept.get(id) ?? []) {
      if (ttl <= 0) {
        this.#lose(kept, new LeaseLostError(id, 'the server says that it is gone'));
        continue;
      }
      if (kept.sentAt !== undefined && this.#listenedMs - kept.sentAtListened < kept.everyMs)
        this.#silences.delete(endpoint);
      kept.onResponse(ttl);
    }
  }

  #ended(raw: RawStream, { code, message }: StreamStatus): void {
    const error = new ClientError(code, message);
    if (this.#transport.hasCredentials && isStaleTokenMessage(message)) {
      // If there is no other token, the next stream ends with the reason.
      this.#transport.invalidateToken();
    } else if (FATAL.has(code)) {
      for (const kept of this.#all()) this.#lose(kept, error);
    }
    this.#giveUp(raw);
  }

  #giveUp(raw: RawStream): void {
    this.#raw = undefined;
    raw.cancel();
    for (const kept of this.#all()) kept.sentAt = undefined;
    this.#transport.failed(raw.endpoint);
    this.#openAt = this.#clock.now() + backoffMs(++this.#attempt);
  }

  #lose(kept: KeptLease, error: Error): void {
    this.#forget(kept);
    kept.lose(error);
  }

  #forget(kept: KeptLease): void {
    const some = this.#kept.get(kept.id);
    some?.delete(kept);
    if (some?.size === 0) this.#kept.delete(kept.id);
    if (this.#kept.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#raw?.cancel();
    this.#raw = undefined;
  }
}

const LEASES_PER_STREAM = 32;
const STREAMS_MAX = 32;

/**
 * The leases that a client keeps alive, on several streams. grpc-js sends one message per stream in each
 * event-loop iteration. In a busy process these are long, so a single stream could not renew thousands of leases in
 * time.
 *
 *     1 2 3 ... 32      one stream
 *     ... 1024          a stream for each 32
 *     ... more          32 streams, and more on each
 */
export class KeepAlives {
  readonly #transport: KeepAliveTransport;
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  readonly #streams: KeepAliveStream[] = [];

  constructor(transport: KeepAliveTransport, clock: Pick<Clock, 'now' | 'after'> = REAL_CLOCK) {
    this.#transport = transport;
    this.#clock = clock;
  }

  keepAlive(id: bigint): KeepAlive {
    return this.#streamFor(id).keepAlive(id);
  }

  close(): void {
    for (const stream of this.#streams) stream.close();
  }

  /** Returns the stream that keeps the lease already, else the one with the fewest leases, or a new one. */
  #streamFor(id: bigint): KeepAliveStream {
    const streams = this.#streams;
    const own = streams.find((stream) => stream.keeps(id));
    if (own !== undefined) return own;
    const emptiest = streams.toSorted((a, b) => a.size - b.size)[0];
    if (emptiest !== undefined && (emptiest.size < LEASES_PER_STREAM || streams.length === STREAMS_MAX))
      return emptiest;
    const added = new KeepAliveStream(this.#transport, this.#clock);
    streams.push(added);
    return added;
  }
}
