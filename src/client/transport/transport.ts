/**
 * Calls and streams of bytes to one of several endpoints. All go to the same endpoint until it fails, then to the next
 * one. retry.ts decides which calls are repeated there. If there are several endpoints, one attempt at a read takes at
 * most half of the remaining time.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { InterceptingCall, type Interceptor, status } from '@grpc/grpc-js';
import { type Bytes, present } from '../../base/index.ts';
import { REAL_CLOCK } from '../../clock/index.ts';
import { etcdserverpb } from '../../gen/etcd.js';
import { ClientError, closedError } from '../error.ts';
import { numberOfInput } from '../kv/key-input.ts';
import { checkNames, checkSignal, type Names } from '../options.ts';
import { type Credentials, isStaleToken, NO_TOKEN, SignIn } from './authenticator.ts';
import { Connection, type RawStream, type StreamListeners, type UnaryOptions } from './connection.ts';
import { Deadline, unlessAborted } from './deadline.ts';
import { type ClientTls, endpointsOf } from './endpoint.ts';
import { isMemberRejection, isReasonToLeave, mayRetry, type Retry, retryWaitMs } from './retry.ts';

/** Options of all calls. */
export interface CallOptions {
  /** Aborts the call: it rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Milliseconds for the call with all its attempts. Then it rejects with the code `deadlineExceeded`. */
  readonly deadlineMs?: number | undefined;
  /** An auth token for this call in place of the client's; '' for none. */
  readonly token?: string | undefined;
}

export const CALL: Names<CallOptions> = { signal: true, deadlineMs: true, token: true };

/** Options of `connect`. */
export interface TransportOptions {
  /**
   * Addresses of members, written as for etcdctl: 'host:port' or 'host' (port 2379), also with 'http://' or 'https://'.
   * The first one that answers is used until it fails.
   */
  readonly endpoints: readonly string[];
  /** The user that the client logs in as. Needed if auth is on. */
  readonly credentials?: Credentials | undefined;
  /**
   * Turns TLS on for endpoints without a scheme, and says which certificates to use. Endpoints with 'https://' always
   * use TLS, those with 'http://' never.
   */
  readonly tls?: ClientTls | undefined;
  /** Milliseconds for calls without a `deadlineMs` of their own. Default: 10,000. */
  readonly deadlineMs?: number | undefined;
}

const CONNECT: Names<TransportOptions> = { endpoints: true, credentials: true, tls: true, deadlineMs: true };

export interface DuplexOptions extends Pick<CallOptions, 'token'> {
  /** The server is to end the stream if it loses the leader. Otherwise the stream would stay open without messages. */
  readonly requireLeader?: boolean;
}

const DEADLINE_MS_DEFAULT = 10_000;

export class Transport {
  readonly endpoints: readonly string[];
  readonly #deadlineMs: number;
  readonly #tls: ClientTls | undefined;
  readonly #connections = new Map<string, Connection>();
  readonly #signIn: SignIn | undefined;
  #current = 0;
  #closed = false;

  /** Throws a TypeError for a wrong endpoint. */
  constructor(options: TransportOptions) {
    if (options instanceof Promise) throw new TypeError('connect takes a server, not a promise of one: await it first');
    checkNames('connect', options, CONNECT, false);
    this.endpoints = endpointsOf(options.endpoints);
    this.#tls = options.tls;
    this.#deadlineMs = options.deadlineMs ?? DEADLINE_MS_DEFAULT;
    const { credentials: who } = options;
    if (who !== undefined) this.#signIn = new SignIn(() => this.#authenticate(who));
  }

  /** Makes a call of one request and one answer. Rejects with a ClientError or the signal's reason. */
  async unary(method: string, request: Bytes, retry: Retry, options: CallOptions = {}): Promise<Bytes> {
    const { signal } = options;
    checkSignal(signal);
    const deadline = this.deadlineOf(options);
    const tried = (token?: string): Promise<Bytes> => this.#tried(method, request, retry, { signal, deadline, token });
    const signIn = this.#signIn;
    if (signIn === undefined || options.token !== undefined) return await tried(options.token);
    const token = signIn.known ?? (await tokenInTime(signIn, options, deadline));
    try {
      return await tried(token);
    } catch (error) {
      if (!isStaleToken(error)) throw error;
      signIn.refused(token);
      return await tried(await tokenInTime(signIn, options, deadline));
    }
  }

  /** The time, by REAL_CLOCK, at which a call that begins now is given up. */
  deadlineOf({ deadlineMs }: CallOptions): number {
    return REAL_CLOCK.now() + numberOfInput(deadlineMs ?? this.#deadlineMs, 'deadlineMs');
  }

  async #authenticate(who: Credentials): Promise<string> {
    const request = etcdserverpb.AuthenticateRequest.encode(who).finish();
    const answer = await this.unary('/etcdserverpb.Auth/Authenticate', request, 'safe', { token: NO_TOKEN });
    return etcdserverpb.AuthenticateResponse.decode(answer).token;
  }

  async #tried(
    method: string,
    request: Bytes,
    retry: Retry,
    options: Omit<UnaryOptions, 'leaveWhenHung'>,
  ): Promise<Bytes> {
    const { signal, token, deadline } = options;
    const hasOthers = this.endpoints.length > 1;
    let rejections = 0;
    let earlier: ClientError | undefined;
    for (let attempt = 1; ; attempt++) {
      signal?.throwIfAborted();
      const connection = this.#connection();
      const attemptDeadline = hasOthers && retry === 'safe' ? (REAL_CLOCK.now() + deadline) / 2 : deadline;
      try {
        const unaryOptions = { token, signal, deadline: attemptDeadline, leaveWhenHung: hasOthers };
        return await connection.unary(method, request, unaryOptions);
      } catch (error) {
        if (!(error instanceof ClientError) || this.#closed) throw error;
        if (isReasonToLeave(error)) this.failed(connection.endpoint);
        if (isMemberRejection(error)) rejections++;
        const waitMs = retryWaitMs(attempt);
        if (rejections >= this.endpoints.length || !mayRetry(error, retry)) throw error;
        // An attempt that was cut short before it was sent does not know what is wrong. The one before it does.
        if (REAL_CLOCK.now() + waitMs >= deadline) throw error.unsent ? (earlier ?? error) : error;
        earlier = error;
        // An abort ends the wait, and the next round throws its reason.
        await sleep(waitMs, undefined, signal === undefined ? {} : { signal }).catch(() => {});
      }
    }
  }

  /** Opens a stream to the current endpoint. It is not opened again when it is lost. */
  duplex(method: string, listeners: StreamListeners, options: DuplexOptions = {}): RawStream {
    const { token, requireLeader } = options;
    const signIn = token === undefined ? this.#signIn : undefined;
    const metadata = { ...(token ? { token } : {}), ...(requireLeader ? { hasleader: 'true' } : {}) };
    const interceptors = signIn === undefined ? [] : [withToken(signIn)];
    const leaveWhenHung = this.endpoints.length > 1;
    return this.#connection().duplex(method, listeners, { metadata, interceptors, leaveWhenHung });
  }

  /** Whether the client logs in as a user. */
  get signsIn(): boolean {
    return this.#signIn !== undefined;
  }

  /** Gets another token, after a stream was rejected for its old one. */
  async renewToken(): Promise<void> {
    const signIn = this.#signIn;
    if (signIn !== undefined) signIn.refused(await signIn.token());
  }

  /** Leaves an endpoint that has not answered: the next calls go to another one. */
  failed(endpoint: string): void {
    if (this.#endpoint() === endpoint) this.#current = (this.#current + 1) % this.endpoints.length;
  }

  /** Ends all connections. Calls that were sent may still be answered. */
  close(): void {
    this.#closed = true;
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
  }

  #endpoint(): string {
    return present(this.endpoints[this.#current], 'the current endpoint');
  }

  #connection(): Connection {
    if (this.#closed) throw closedError();
    const endpoint = this.#endpoint();
    let connection = this.#connections.get(endpoint);
    if (connection === undefined) {
      connection = new Connection(endpoint, this.#tls);
      this.#connections.set(endpoint, connection);
    }
    return connection;
  }
}

/** Waits for the login as long as one call may. The login goes on for the others. */
async function tokenInTime(signIn: SignIn, { signal, deadlineMs }: CallOptions, deadline: number): Promise<string> {
  signal?.throwIfAborted();
  // The login has the client's deadline itself, and its error says more.
  const timeoutMs = deadlineMs === undefined ? undefined : Math.max(1, Math.ceil(deadline - REAL_CLOCK.now()));
  const patience = new Deadline('No login', { signal, timeoutMs });
  try {
    return await unlessAborted(signIn.token(), patience.signal);
  } finally {
    patience.end();
  }
}

/** Starts a stream when there is a token for it. If there is none, the stream ends with the reason. */
function withToken(signIn: SignIn): Interceptor {
  return (options, nextCall) => {
    const call: InterceptingCall = new InterceptingCall(nextCall(options), {
      start: (metadata, listener, next) => {
        void setToken(signIn, (token) => metadata.set('token', token)).then((failure) => {
          // oxlint-disable-next-line promise/no-callback-in-promise -- it is what the library calls the way on
          next(metadata, listener);
          if (failure === undefined) return;
          const isAway = failure instanceof ClientError && isReasonToLeave(failure);
          call.cancelWithStatus(isAway ? status.UNAVAILABLE : status.UNAUTHENTICATED, failure.message);
        });
      },
    });
    return call;
  };
}

/** Resolves to the error if there is no token. */
async function setToken(signIn: SignIn, set: (token: string) => void): Promise<Error | undefined> {
  try {
    const token = await signIn.token();
    if (token !== NO_TOKEN) set(token);
    return undefined;
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}
