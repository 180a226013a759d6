/** Calls and streams of bytes to one endpoint, by grpc-js. Nothing is repeated here. */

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
import { ClientError, closedError } from '../error.ts';
import { type ClientTls, grpcClientOf } from './endpoint.ts';
import { HealthProbe, SILENCE_MS } from './health-probe.ts';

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
  /** Goes on with the delivery of messages after `pause`. */
  resume(): void;
}

/** @internal */
export interface UnaryOptions {
  readonly token: string | undefined;
  readonly signal: AbortSignal | undefined;
  /** A time by REAL_CLOCK, which the host's clock does not move. */
  readonly deadline: number;
  /** Whether to fail if the member hangs, because there is another one. */
  readonly leaveWhenHung: boolean;
}

/** @internal */
export interface ConversationOptions extends Pick<UnaryOptions, 'leaveWhenHung'> {
  readonly metadata: Readonly<Record<string, string>>;
  readonly interceptors: Interceptor[];
}

const HEALTH_ANSWER_MS = 2000;
/** If the process learns so late of a deadline, it was paused itself, and the answer may be waiting. */
const HELD_UP_MS = 500;
const CONNECT_MS = 2000;
const HEALTH = '/grpc.health.v1.Health/Check';

const { READY, TRANSIENT_FAILURE } = connectivityState;

/** The library wants a time by the host's clock. */
const hostTime = (time: number): number => Date.now() + time - REAL_CLOCK.now();

const asIs = (bytes: Bytes): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
const asBytes = (buffer: Buffer): Bytes => buffer;

/** @internal */
export class Connection {
  readonly endpoint: string;
  readonly #client: GrpcClient;
  readonly #healthProbe: HealthProbe;
  #isClosed = false;

  constructor(endpoint: string, tls: ClientTls | undefined) {
    this.endpoint = endpoint;
    this.#client = grpcClientOf(endpoint, tls);
    this.#healthProbe = new HealthProbe(REAL_CLOCK, () => this.#answers());
  }

  /** Makes a call of one request and one answer. Rejects with a ClientError or the signal's reason. */
  async unary(method: string, request: Bytes, options: UnaryOptions): Promise<Bytes> {
    if (this.#client.getChannel().getConnectivityState(false) !== READY) await this.#connect(options);
    const { signal, leaveWhenHung } = options;
    signal?.throwIfAborted();
    return await new Promise((resolve, reject) => {
      const cancel = this.#call(method, request, options, (error, response) => {
        stopWaiting?.();
        signal?.removeEventListener('abort', cancel);
        if (error === undefined) resolve(response);
        else reject(signal?.aborted ? reasonOf(signal) : error);
      });
      const giveUp = (): void => {
        reject(new ClientError(Status.unavailable, this.#hangs));
        cancel();
      };
      const stopWaiting = leaveWhenHung ? this.#healthProbe.wait(giveUp) : undefined;
      signal?.addEventListener('abort', cancel, { once: true });
    });
  }

  /** Opens a stream. */
  duplex(method: string, listeners: StreamListeners, options: ConversationOptions): RawStream {
    const { metadata, interceptors, leaveWhenHung } = options;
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
      stopWaiting?.();
      listeners.onEnd(status);
    };
    const giveUp = (): void => {
      call.cancel();
      end({ code: Status.unavailable, message: this.#hangs });
    };
    const stopWaiting = leaveWhenHung ? this.#healthProbe.wait(giveUp) : undefined;
    call.on('data', (message: Bytes) => {
      this.#healthProbe.heard();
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
      endpoint: this.endpoint,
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

  /** Closes the connection. Calls that were sent may still be answered. */
  close(): void {
    this.#isClosed = true;
    this.#healthProbe.close();
    this.#client.close();
    // grpc-js resolves an IP address at the end of the turn, and then connects even if it is closed.
    setImmediate(() => this.#client.close());
  }

  get #hangs(): string {
    return `${this.endpoint} hangs: it has answered nothing for ${SILENCE_MS + HEALTH_ANSWER_MS} ms`;
  }

  /** Returns a function that cancels the call. */
  #call(
    method: string,
    request: Bytes,
    { token, deadline }: Pick<UnaryOptions, 'token' | 'deadline'>,
    done: (error: ClientError | undefined, response: Bytes) => void,
  ): () => void {
    const metadata = metadataOf(token ? { token } : {});
    const answered = (error: ServiceError | null, response: Bytes | undefined): void => {
      if (error === null) this.#healthProbe.heard();
      if (error === null) done(undefined, present(response, 'the answer of a call that succeeded'));
      else done(new ClientError(statusOf(error.code), error.details), EMPTY_BYTES);
    };
    const call = this.#client.makeUnaryRequest(
      method,
      asIs,
      asBytes,
      request,
      metadata,
      { deadline: hostTime(deadline) },
      answered,
    );
    return () => call.cancel();
  }

  /**
   * Resolves when there is a connection, or when connecting has failed: the call then fails with the reason. Rejects if
   * neither happens in time. Otherwise a host that drops packets would use up the whole deadline.
   */
  #connect({ deadline, signal, leaveWhenHung }: UnaryOptions): Promise<void> {
    const channel = this.#client.getChannel();
    const until = Math.min(hostTime(deadline), Date.now() + (leaveWhenHung ? CONNECT_MS : TIMER_MS_MAX));
    return new Promise((resolve, reject) => {
      const stop = (): void => resolve();
      signal?.addEventListener('abort', stop, { once: true });
      const settle = (error?: Error): void => {
        signal?.removeEventListener('abort', stop);
        if (error === undefined) resolve();
        else reject(error);
      };
      const look = (late?: Error): void => {
        if (this.#isClosed) {
          settle(closedError());
          return;
        }
        if (late !== undefined) {
          settle(new ClientError(Status.unavailable, `No connection established with ${this.endpoint} in time`));
          return;
        }
        const state = channel.getConnectivityState(true);
        if (state === READY || state === TRANSIENT_FAILURE) settle();
        else channel.watchConnectivityState(state, until, look);
      };
      look();
    });
  }

  /** Whether the member answers at all. A rejection is an answer, too. */
  #answers(): Promise<boolean> {
    const deadline = REAL_CLOCK.now() + HEALTH_ANSWER_MS;
    return new Promise((resolve) => {
      this.#call(HEALTH, EMPTY_BYTES, { token: undefined, deadline }, (error) => {
        const isHeldUp = REAL_CLOCK.now() > deadline + HELD_UP_MS;
        resolve(error?.status !== Status.deadlineExceeded || isHeldUp);
      });
    });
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

export function reasonOf(signal: AbortSignal): Error {
  return signal.reason instanceof Error ? signal.reason : new Error(String(signal.reason));
}
