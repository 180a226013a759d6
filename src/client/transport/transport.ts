/**
 * Calls and streams of bytes to one of several endpoints. src/failover chooses the endpoint and decides which calls are
 * retried. If there are several endpoints, one attempt at a read takes at most half of the remaining time.
 */

import { InterceptingCall, type Interceptor, status } from '@grpc/grpc-js';
import { type Bytes, Status } from '../../base/index.ts';
import { REAL_CLOCK } from '../../clock/index.ts';
import {
  Balancer,
  isLearnerRejection,
  isMemberRejection,
  isStaleTokenMessage,
  isTransient,
  isUnusable,
  mayRetry,
  NO_TOKEN,
  type Retry,
  type Route,
} from '../../failover/index.ts';
import { asError, ClientError, closedError } from '../error.ts';
import { numberOfInput } from '../kv/key-input.ts';
import { checkNames, checkSignal, type Names } from '../options.ts';
import { Authenticator, type Credentials } from './authenticator.ts';
import {
  Connection,
  type RawStream,
  type StreamListeners,
  type StreamStatus,
  type UnaryOptions,
} from './connection.ts';
import { backoffMs, Deadline, sleep, unlessAborted } from './deadline.ts';
import { type ClientTls, endpointsOf } from './endpoint.ts';

/** Options of all calls. */
export interface CallOptions {
  /** Aborts the call: it rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Milliseconds for the call with all its attempts. Then it rejects with the code `deadlineExceeded`. */
  readonly deadlineMs?: number | undefined;
  /** An auth token for this call instead of the client's; '' for none. */
  readonly token?: string | undefined;
}

export const CALL: Names<CallOptions> = { signal: true, deadlineMs: true, token: true };

/** Options of `connect`. */
export interface TransportOptions {
  /**
   * Addresses of members, written as for etcdctl: 'host:port' or 'host' (port 2379), also with 'http://' or 'https://'.
   * The first one that responds is used until it fails.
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
  /** The caller opens the stream again when it ends as unavailable. So it need not stay at a bad endpoint. */
  readonly isMovable?: boolean;
}

const DEADLINE_MS_DEFAULT = 10_000;

export class Transport {
  readonly endpoints: readonly string[];
  readonly #deadlineMs: number;
  readonly #balancer: Balancer<Connection>;
  readonly #authenticator: Authenticator | undefined;
  /** The endpoints whose last stream was rejected by a learner. */
  readonly #learners = new Set<string>();
  #closed = false;

  /** Throws a TypeError for a wrong endpoint. */
  constructor(options: TransportOptions) {
    if (options instanceof Promise) throw new TypeError('connect takes a server, not a promise of one: await it first');
    checkNames('connect', options, CONNECT, false);
    this.endpoints = endpointsOf(options.endpoints);
    this.#deadlineMs = options.deadlineMs ?? DEADLINE_MS_DEFAULT;
    const { credentials, tls } = options;
    this.#balancer = new Balancer({
      endpoints: this.endpoints,
      clock: REAL_CLOCK,
      open: (route) => new Connection(route, tls),
      // With one endpoint there is nowhere else to go, so idle watches need not cost health checks.
      probesWhenSilent: this.endpoints.length > 1,
    });
    if (credentials === undefined) return;
    this.#authenticator = new Authenticator(credentials, (method, request) =>
      this.unary(method, request, 'safe', { token: NO_TOKEN }),
    );
  }

  /**
   * Makes a unary call. Rejects with a ClientError or the signal's reason. If the token is rejected, the call is made
   * again with a new one. That is safe for writes too, because a rejected call had no effect.
   */
  async unary(method: string, request: Bytes, retry: Retry, options: CallOptions = {}): Promise<Bytes> {
    const { signal } = options;
    checkSignal(signal);
    const deadline = this.deadlineOf(options);
    const call = (token?: string): Promise<Bytes> =>
      this.#withRetries(method, request, retry, { signal, deadline, token });
    const authenticator = this.#authenticator;
    if (authenticator === undefined || options.token !== undefined) return await call(options.token);
    const token = authenticator.cached ?? (await tokenInTime(authenticator, options, deadline));
    try {
      return await call(token);
    } catch (error) {
      if (!(error instanceof ClientError && isStaleTokenMessage(error.message))) throw error;
      authenticator.invalidate(token);
      return await call(await tokenInTime(authenticator, options, deadline));
    }
  }

  /** The time, by REAL_CLOCK, at which a call that begins now is given up. */
  deadlineOf({ deadlineMs }: CallOptions): number {
    return REAL_CLOCK.now() + numberOfInput(deadlineMs ?? this.#deadlineMs, 'deadlineMs');
  }

  async #withRetries(
    method: string,
    request: Bytes,
    retry: Retry,
    options: Omit<UnaryOptions, 'hasAlternative'>,
  ): Promise<Bytes> {
    const { signal, token, deadline } = options;
    const hasAlternative = this.endpoints.length > 1;
    let rejections = 0;
    let earlier: ClientError | undefined;
    for (let attempt = 1; ; attempt++) {
      signal?.throwIfAborted();
      const route = this.#route();
      const attemptDeadline = hasAlternative && retry === 'safe' ? (REAL_CLOCK.now() + deadline) / 2 : deadline;
      try {
        const unaryOptions = { token, signal, deadline: attemptDeadline, hasAlternative };
        return await route.connection.unary(method, request, unaryOptions);
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        if (this.#closed) throw error.unsent ? closedError() : error;
        route.failed(error);
        if (isMemberRejection(error)) rejections++;
        const waitMs = backoffMs(attempt);
        if (rejections >= this.endpoints.length || !mayRetry(error, retry)) throw error;
        // An attempt that was cut short before it was sent does not know what is wrong. The one before it does.
        if (REAL_CLOCK.now() + waitMs >= deadline) throw error.unsent ? (earlier ?? error) : error;
        earlier = error;
        await sleep(waitMs, signal);
      }
    }
  }

  /** Opens a stream to the current endpoint. It is not opened again when it is lost. */
  duplex(method: string, listeners: StreamListeners, options: DuplexOptions = {}): RawStream {
    const { token, requireLeader, isMovable = false } = options;
    const authenticator = token === undefined ? this.#authenticator : undefined;
    const metadata = { ...(token ? { token } : {}), ...(requireLeader ? { hasleader: 'true' } : {}) };
    const interceptors = authenticator === undefined ? [] : [withToken(authenticator)];
    const route = this.#route();
    const onEnd = (end: StreamStatus): void => {
      const mayPass = this.#streamEnded(route, end);
      listeners.onEnd(isMovable && mayPass ? { code: Status.unavailable, message: end.message } : end);
    };
    const onMessage = (message: Bytes): void => listeners.onMessage(message);
    return route.connection.duplex(method, { onMessage, onEnd }, { metadata, interceptors, isMovable });
  }

  /** Whether the client logs in as a user. */
  get hasCredentials(): boolean {
    return this.#authenticator !== undefined;
  }

  /** Forgets the token, because a stream was rejected for it. The next call or stream logs in again. */
  invalidateToken(): void {
    this.#authenticator?.invalidate(this.#authenticator.cached);
  }

  /** Reports that a stream to this endpoint was lost or is silent. The next calls go to another one. */
  failed(endpoint: string): void {
    if (this.#balancer.endpoint === endpoint) this.#balancer.opened?.suspect();
  }

  /** Ends all connections. Calls that were sent may still get their responses. */
  close(): void {
    this.#closed = true;
    this.#balancer.close();
  }

  /** Leaves an unusable endpoint. Returns true if a learner rejected the stream and another endpoint may accept it. */
  #streamEnded(route: Route<Connection>, { code, message }: StreamStatus): boolean {
    const failure = { status: code, message };
    if (isUnusable(failure)) route.leave(message);
    if (isLearnerRejection(failure)) this.#learners.add(route.endpoint);
    else this.#learners.delete(route.endpoint);
    return isLearnerRejection(failure) && this.endpoints.some((endpoint) => !this.#learners.has(endpoint));
  }

  #route(): Route<Connection> {
    if (this.#closed) throw closedError();
    return this.#balancer.route();
  }
}

/** Waits for the login as long as one call may. The login continues for the others. */
async function tokenInTime(
  authenticator: Authenticator,
  { signal, deadlineMs }: CallOptions,
  deadline: number,
): Promise<string> {
  signal?.throwIfAborted();
  // The login has the client's deadline itself, and its error says more.
  const timeoutMs = deadlineMs === undefined ? undefined : Math.max(1, Math.ceil(deadline - REAL_CLOCK.now()));
  const timeout = new Deadline('No login', { signal, timeoutMs });
  try {
    return await unlessAborted(authenticator.token(), timeout.signal);
  } finally {
    timeout.end();
  }
}

/** Starts a stream when there is a token for it. If there is none, the stream ends with the reason. */
function withToken(authenticator: Authenticator): Interceptor {
  return (options, nextCall) => {
    const call: InterceptingCall = new InterceptingCall(nextCall(options), {
      start: (metadata, listener, next) => {
        void setToken(authenticator, (token) => metadata.set('token', token)).then((failure) => {
          // oxlint-disable-next-line promise/no-callback-in-promise -- this is grpc-js's continuation, not a callback
          next(metadata, listener);
          if (failure === undefined) return;
          const mayPass = failure instanceof ClientError && isTransient(failure);
          call.cancelWithStatus(mayPass ? status.UNAVAILABLE : status.UNAUTHENTICATED, failure.message);
        });
      },
    });
    return call;
  };
}

/** Resolves to the error if there is no token. */
async function setToken(authenticator: Authenticator, set: (token: string) => void): Promise<Error | undefined> {
  try {
    const token = await authenticator.token();
    if (token !== NO_TOKEN) set(token);
    return undefined;
  } catch (error) {
    return asError(error);
  }
}
