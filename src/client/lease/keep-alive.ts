/**
 * Leases that a client keeps alive, on one stream, which is opened again when it is lost.
 *
 *     keepAlive(7) -> { 7 } ... <- { 7, 60 s }      again when a third of the TTL has passed
 *                                <- { 7, 0 s }      lost
 *                     (nothing for a TTL)           lost
 *
 * There is at most one unanswered keepalive for a lease, because more of them would not help a server that is late. But
 * if nothing at all comes on a stream for a third of a TTL, the client opens another one, at another member if there is
 * one. A member that was left for that reason gets twice as long the next time, until it answers in time.
 *
 * A process that was paused, or busy, has received nothing meanwhile. The member is not to blame for that. So the
 * client looks at the end of a turn of the event loop, when it has received what was waiting. And it measures silence
 * by a clock that stands still while the process does not listen:
 *
 *     ask 7 .... paused for 3 s .... <- { 7, 60 s } ... look: alive, silent for at most 0.2 s
 */

import { type Bytes, type Clock, Status, type Timer } from '../../base/index.ts';
import { backgroundTimer } from '../../clock/index.ts';
import { isStaleTokenMessage } from '../../failover/index.ts';
import { etcdserverpb } from '../../gen/etcd.js';
import { ClientError, closedError } from '../error.ts';
import { bigintOf, numberOf } from '../integer.ts';
import { backoffMs } from '../transport/backoff.ts';
import type { RawStream, StreamStatus } from '../transport/connection.ts';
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
   * first answer.
   */
  readonly aliveUntil: number;
  /**
   * Resolves to the TTL in seconds with the server's first answer. Rejects if the lease is lost or `stop` is called
   * before.
   */
  readonly begun: Promise<number>;
  /** Stops the keepalives. The lease ends when its TTL has passed. */
  stop(): void;
}

const METHOD = '/etcdserverpb.Lease/LeaseKeepAlive';
/** The time between two looks at all leases. Every lease has a TTL of at least a second. */
const LOOK_EVERY_MS = 100;
/** The most that counts as listening between two looks. */
const LISTENED_MS_MAX = 2 * LOOK_EVERY_MS;
/** Limits until the first answer, which brings the TTL: for a silent stream, and for the answer itself. */
const FIRST_SILENCE_MS_MAX = 1000;
const FIRST_ANSWER_MS_MAX = 30_000;
/** The number of keepalives in a TTL. */
const PER_TTL = 3;

/** Statuses after which another attempt would fail, too. */
const FATAL: ReadonlySet<Status> = new Set([
  Status.permissionDenied,
  Status.unauthenticated,
  Status.unimplemented,
  Status.failedPrecondition,
]);

class Kept implements KeepAlive {
  readonly id: bigint;
  readonly begun: Promise<number>;
  readonly #controller = new AbortController();
  readonly #stop: (kept: Kept) => void;
  #begin: (ttl: number) => void = () => undefined;
  #giveUp: (error: Error) => void = () => undefined;
  /** The time at which the unanswered keepalive was sent. All times are monotonic, in milliseconds. */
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

  constructor(id: bigint, now: number, stop: (kept: Kept) => void) {
    this.id = id;
    this.#stop = stop;
    this.lostAt = now + FIRST_ANSWER_MS_MAX;
    this.begun = new Promise((resolve, reject) => {
      this.#begin = resolve;
      this.#giveUp = reject;
    });
    // The signal tells of the loss as well, so nobody has to wait for `begun`.
    this.begun.catch(() => undefined);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Ignores the answer to a keepalive that was sent before this one began. */
  answered(ttl: number): void {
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
  readonly #kept = new Map<bigint, Set<Kept>>();
  #raw: RawStream | undefined;
  #openAt = 0;
  #lookedAt = 0;
  /** The clock that counts only listening. */
  #listenedMs = 0;
  /** By that clock: the time of the last message on the stream, or of its opening. */
  #heardAt = 0;
  #attempt = 0;
  /** How often an endpoint was left for its silence since it has last answered in time. */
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
    const kept = new Kept(id, now, (one) => this.#forget(one));
    const some = this.#kept.get(id) ?? new Set();
    this.#kept.set(id, some.add(kept));
    if (this.#timer === undefined) this.#lookLater();
    try {
      // The other leases wait for the next look.
      if (this.#raw === undefined) this.#openWhenDue(now);
      else this.#askWhenDue(id, some, now);
    } catch (error) {
      // The client is closed. A later look would throw again, in a timer.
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

  #all(): Kept[] {
    return [...this.#kept.values()].flatMap((some) => [...some]);
  }

  /** Looks after the messages that have come by then. */
  #lookLater(): void {
    this.#timer = this.#clock.after(LOOK_EVERY_MS, () => {
      this.#timer = this.#clock.after(0, () => this.#look());
    });
  }

  #look(): void {
    const now = this.#clock.now();
    this.#timer = undefined;
    this.#listenedMs += Math.min(now - this.#lookedAt, LISTENED_MS_MAX);
    this.#lookedAt = now;
    for (const kept of this.#all()) {
      if (now >= kept.lostAt) this.#lose(kept, new LeaseLostError(kept.id, 'no server has answered in time'));
    }
    if (this.#kept.size === 0) return;
    if (this.#timer === undefined) this.#lookLater();
    if (this.#raw !== undefined && this.#isSilent(this.#raw)) {
      this.#silences.set(this.#raw.endpoint, this.#silencesOf(this.#raw) + 1);
      this.#giveUp(this.#raw);
    }
    if (this.#raw === undefined) this.#openWhenDue(now);
    else this.#askAllDue(now);
  }

  #silencesOf({ endpoint }: RawStream): number {
    return this.#silences.get(endpoint) ?? 0;
  }

  #isSilent(raw: RawStream): boolean {
    const patience = 2 ** this.#silencesOf(raw);
    return this.#all().some(
      ({ sentAt, sentAtListened, everyMs }) =>
        sentAt !== undefined && this.#listenedMs - Math.max(sentAtListened, this.#heardAt) >= everyMs * patience,
    );
  }

  #askAllDue(now: number): void {
    for (const [id, some] of this.#kept) this.#askWhenDue(id, some, now);
  }

  /** Sends one keepalive for all who keep this lease alive. */
  #askWhenDue(id: bigint, some: ReadonlySet<Kept>, now: number): void {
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
    this.#heardAt = this.#listenedMs;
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
    this.#askAllDue(now);
  }

  #receive({ endpoint }: RawStream, message: Bytes): void {
    this.#attempt = 0;
    this.#heardAt = this.#listenedMs;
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
      kept.answered(ttl);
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

  #lose(kept: Kept, error: Error): void {
    this.#forget(kept);
    kept.lose(error);
  }

  #forget(kept: Kept): void {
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
