/**
 * A LeaseKeepAlive stream. It is served in rounds: requests that arrive during a round form the next one. So one
 * request to the leader renews many leases, whether they come from a thousand clients or from one client with a
 * thousand leases.
 *
 *     stream     a b | c d e f | g ...        responses in this order
 *     leader     a b ->        <- 60 60
 *                      c d e f ->      <- 60 0 60 60
 */

import { type Bytes, type Clock, RequestError, Status } from '../base/index.ts';
import { decodeLeaseKeepAlive, encodeLeaseResponse, ProtocolError } from '../codec/index.ts';
import type { Member } from '../node/index.ts';
import { nextTick, Slices } from '../scheduler/index.ts';
import type { CallContext, CallStatus, DuplexStream } from '../wire/index.ts';
import type { Callers } from './auth/callers.ts';
import { headerOf } from './header.ts';

export interface KeepAliveOptions {
  readonly member: Member;
  readonly clock: Clock;
  readonly callers: Callers;
}

const ROUND_LEASES_MAX = 1000;
/** Requests that may wait. At this number the stream is not read. */
const WAITING_MAX = 4000;

export class ServerKeepAliveStream {
  readonly #member: Member;
  readonly #callers: Callers;
  readonly #clock: Clock;
  readonly #stream: DuplexStream;
  readonly #call: CallContext;
  /** Set in the first round while auth was on. The stream keeps its user when the token expires. */
  #user: string | undefined;
  #waiting: bigint[] = [];
  #isServing = false;
  #isPaused = false;
  #isHalfClosed = false;
  #isOver = false;
  #writable: (() => void) | undefined;

  constructor({ callers, clock, member }: KeepAliveOptions, stream: DuplexStream, call: CallContext) {
    this.#member = member;
    this.#callers = callers;
    this.#clock = clock;
    this.#stream = stream;
    this.#call = call;
  }

  serve(): void {
    this.#stream.onMessage((message) => this.#onRequest(message));
    this.#stream.onHalfClose(() => {
      this.#isHalfClosed = true;
      if (!this.#isServing) this.#end();
    });
    this.#stream.onWritable(() => this.#go());
    this.#call.onCancelled(() => {
      this.#isOver = true;
      this.#go();
    });
  }

  #onRequest(message: Bytes): void {
    try {
      this.#waiting.push(decodeLeaseKeepAlive(message));
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#end({ code: Status.internal, message: error.message });
      return;
    }
    if (this.#waiting.length >= WAITING_MAX) {
      this.#isPaused = true;
      this.#stream.pause();
    }
    if (!this.#isServing) void this.#serve();
  }

  /** Never rejects. */
  async #serve(): Promise<void> {
    this.#isServing = true;
    try {
      while (this.#waiting.length > 0 && !this.#isOver) await this.#round();
      if (this.#isHalfClosed) this.#end();
    } catch (error) {
      this.#isOver = true;
      this.#stream.fail(error);
    } finally {
      this.#isServing = false;
    }
  }

  async #round(): Promise<void> {
    // Requests that arrive in this event-loop iteration join the round.
    await nextTick(this.#clock);
    const requested = this.#waiting.splice(0, ROUND_LEASES_MAX);
    if (this.#isPaused && this.#waiting.length < WAITING_MAX / 2) {
      this.#isPaused = false;
      this.#stream.resume();
    }
    const rejected = this.#firstRejected(requested);
    const ids = rejected === undefined ? requested : requested.slice(0, rejected);
    const ttls = ids.length === 0 ? [] : await this.#member.leases.renew(ids);
    const header = headerOf(this.#member);
    const slices = new Slices(this.#clock);
    for (const [i, id] of ids.entries()) {
      if (this.#isOver) return;
      const response = encodeLeaseResponse(header, id, ttls[i] ?? 0);
      if (!this.#stream.write(response)) await new Promise<void>((resolve) => (this.#writable = resolve));
      if (slices.isOver) await slices.next();
    }
    if (rejected !== undefined) throw new RequestError('permissionDenied');
  }

  /**
   * The index of the first lease that the client may not renew, because it may not write one of its keys. Throws
   * RequestError invalidAuthToken, userEmpty.
   */
  #firstRejected(ids: readonly bigint[]): number | undefined {
    const { auth, leases } = this.#member;
    if (!auth.enabled) return undefined;
    // A keepalive is a use of a simple token, as in etcd. Looking the token up renews it.
    this.#callers.userOf(this.#call);
    const user = (this.#user ??= this.#callers.of(this.#call).username);
    if (user === '') throw new RequestError('userEmpty');
    const rejected = ids.findIndex((id) => !auth.allowsKeys(user, 'write', leases.keysOf(id)));
    return rejected < 0 ? undefined : rejected;
  }

  #go(): void {
    const go = this.#writable;
    this.#writable = undefined;
    go?.();
  }

  #end(status?: CallStatus): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#stream.end(status);
  }
}
