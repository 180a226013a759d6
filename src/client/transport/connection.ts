/** Calls and streams of bytes to one endpoint, by grpc-js. They are reported to the route; nothing is retried here. */

import {
  type ClientDuplexStream,
  connectivityState,
  type Client as GrpcClient,
  type Interceptor,
  Metadata,
  type ServiceError,
  type StatusObject,
} from '@grpc/grpc-js';
import { type Bytes, EMPTY_BYTES, present, Status, TIMER_MS_MAX } from '../../base/index.ts';
import { REAL_CLOCK } from '../../clock/index.ts';
import { HEALTH_METHOD, type ProbeDone, type Route } from '../../failover/index.ts';
import { asError, ClientError } from '../error.ts';
import { type ClientTls, grpcClientOf } from './endpoint.ts';

/** The end of a stream. */
export interface StreamStatus {
  /** The gRPC status, a number. */
  readonly code: Status;
  readonly message: string;
}

/** The receiver of a stream's messages. */
export interface StreamListeners {
  /** Called for each message in order. */
  onMessage(message: Bytes): void;
  /** Called once, after the last message. */
  onEnd(status: StreamStatus): void;
}

/** A gRPC stream whose messages are bytes. */
export interface RawStream {
  /** The endpoint, as given to `connect`. */
  readonly endpoint: string;
  /** Sends a message. Has no effect after the end of the stream. */
  send(message: Bytes): void;
  /** Ends this side of the stream: nothing more is sent. */
  halfClose(): void;
  /** Cancels the stream. `onEnd` follows. */
  cancel(): void;
  /** Stops the delivery of messages. When the buffers on the way are full, flow control stops the server as well. */
  pause(): void;
  /** Resumes the delivery of messages after `pause`. */
  resume(): void;
}

/** @internal */
export interface UnaryOptions {
  readonly token: string | undefined;
  readonly signal: AbortSignal | undefined;
  /** A time by REAL_CLOCK, which the host's clock does not move. */
  readonly deadline: number;
  /** Whether there is another endpoint to try if connecting takes long. */
  readonly hasAlternative: boolean;
}

/** @internal */
export interface StreamOptions {
  readonly metadata: Readonly<Record<string, string>>;
  readonly interceptors: Interceptor[];
  /** Whether its owner opens it again when it is lost. Then it ends as soon as its route is dropped. */
  readonly isMovable: boolean;
}

const CONNECT_MS = 2000;

const { READY, TRANSIENT_FAILURE } = connectivityState;

/** grpc-js takes deadlines by the host's clock. */
const hostTime = (time: number): number => Date.now() + time - REAL_CLOCK.now();

const asIs = (bytes: Bytes): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
const asBytes = (buffer: Buffer): Bytes => buffer;

/** @internal */
export class Connection {
  readonly #route: Route<Connection>;
  readonly #client: GrpcClient;
  #isClosed = false;

  constructor(route: Route<Connection>, tls: ClientTls | undefined) {
    this.#route = route;
    this.#client = grpcClientOf(route.endpoint, tls);
  }

  /** Makes a unary call. Rejects with a ClientError or the signal's reason. */
  async unary(method: string, request: Bytes, options: UnaryOptions): Promise<Bytes> {
    if (this.#client.getChannel().getConnectivityState(false) !== READY) await this.#connect(options);
    const { signal, token, deadline } = options;
    signal?.throwIfAborted();
    if (!this.#route.isActive) throw this.#notConnected();
    return await new Promise((resolve, reject) => {
      const cancel = this.#call(method, request, token ? { token } : {}, hostTime(deadline), (error, response) => {
        untrack();
        signal?.removeEventListener('abort', cancel);
        if (error === undefined) resolve(response);
        else reject(signal?.aborted ? asError(signal.reason) : error);
      });
      const abort = (reason: string): void => {
        reject(new ClientError(Status.unavailable, `The connection was given up: ${reason}`));
        cancel();
      };
      const untrack = this.#route.track({ isMovable: false, abort });
      signal?.addEventListener('abort', cancel, { once: true });
    });
  }

  /** Opens a stream. */
  duplex(method: string, listeners: StreamListeners, options: StreamOptions): RawStream {
    const { metadata, interceptors, isMovable } = options;
    const call: ClientDuplexStream<Bytes, Bytes> = this.#client.makeBidiStreamRequest(
      method,
      asIs,
      asBytes,
      metadataOf(metadata),
      { interceptors },
    );
    let ended = false;
    const end = (status: StreamStatus): void => {
      if (ended) return;
      ended = true;
      untrack();
      listeners.onEnd(status);
    };
    const abort = (reason: string): void => {
      call.cancel();
      end({ code: Status.unavailable, message: `The connection was given up: ${reason}` });
    };
    const untrack = this.#route.track({ isMovable, abort });
    call.on('data', (message: Bytes) => {
      this.#route.received();
      if (!ended) listeners.onMessage(message);
    });
    // The 'status' has the error as well. Without a listener the 'error' would be thrown.
    call.on('error', () => {});
    let isComplete = false;
    call.on('status', ({ code, details }: StatusObject) => {
      const status = { code: statusOf(code), message: details };
      isComplete = status.code === Status.ok;
      // The status overtakes the messages that wait in a paused stream.
      if (isComplete && call.readableLength > 0) call.once('end', () => end(status));
      else end(status);
    });
    return {
      endpoint: this.#route.endpoint,
      send: (message) => {
        if (!ended) call.write(message);
      },
      halfClose: () => void call.end(),
      cancel: () => {
        call.cancel();
        if (isComplete) queueMicrotask(() => end({ code: Status.canceled, message: 'Cancelled on client' }));
      },
      pause: () => void call.pause(),
      resume: () => void call.resume(),
    };
  }

  /** Sends a health check. Returns a function that cancels it. */
  probe(done: ProbeDone): () => void {
    return this.#call(HEALTH_METHOD, EMPTY_BYTES, { hasleader: 'true' }, Infinity, done);
  }

  /** Closes the connection. Calls that were sent may still get their responses. */
  close(): void {
    this.#isClosed = true;
    this.#client.close();
    // grpc-js resolves an IP address at the end of the event-loop iteration, and then connects even if it is closed.
    setImmediate(() => this.#client.close());
  }

  /** `deadline` is by the host's clock. Returns a function that cancels the call. */
  #call(
    method: string,
    request: Bytes,
    metadata: Readonly<Record<string, string>>,
    deadline: number,
    done: (error: ClientError | undefined, response: Bytes) => void,
  ): () => void {
    const onResponse = (error: ServiceError | null, response: Bytes | undefined): void => {
      if (error !== null) return done(new ClientError(statusOf(error.code), error.details), EMPTY_BYTES);
      this.#route.received();
      return done(undefined, present(response, 'the response of a call that succeeded'));
    };
    const headers = metadataOf(metadata);
    const call = this.#client.makeUnaryRequest(method, asIs, asBytes, request, headers, { deadline }, onResponse);
    return () => call.cancel();
  }

  /**
   * Resolves when there is a connection, or when connecting has failed: the call then fails with the reason. Rejects if
   * neither happens in time. Otherwise a host that drops packets would use up the whole deadline.
   */
  #connect({ deadline, signal, hasAlternative }: UnaryOptions): Promise<void> {
    const channel = this.#client.getChannel();
    const until = Math.min(hostTime(deadline), Date.now() + (hasAlternative ? CONNECT_MS : TIMER_MS_MAX));
    return new Promise((resolve, reject) => {
      const settle = (error?: Error): void => {
        untrack();
        signal?.removeEventListener('abort', stop);
        if (error === undefined) resolve();
        else reject(error);
      };
      const stop = (): void => settle();
      signal?.addEventListener('abort', stop, { once: true });
      const untrack = this.#route.track({ isMovable: true, abort: stop });
      const check = (timeout?: Error): void => {
        if (this.#isClosed || timeout !== undefined) return settle(this.#notConnected());
        const state = channel.getConnectivityState(true);
        if (state === READY || state === TRANSIENT_FAILURE) return settle();
        return channel.watchConnectivityState(state, until, check);
      };
      check();
    });
  }

  #notConnected(): ClientError {
    return new ClientError(Status.unavailable, `No connection established with ${this.#route.endpoint} in time`);
  }
}

function metadataOf(values: Readonly<Record<string, string>>): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(values)) metadata.set(name, value);
  return metadata;
}

function statusOf(code: number): Status {
  return Object.values(Status).find((status) => status === code) ?? Status.unknown;
}
