/**
 * A gRPC server as the rest of the program sees it. It gets the methods, and connections that begin with HTTP/2's
 * preface. Each implementation passes test/suites/wire.suite.ts.
 */

import type { Duplex } from 'node:stream';
import type { Clock, Status } from '../base/index.ts';
import type { HeldBytes } from './held-bytes.ts';
import type { HttpResponse } from './http/route.ts';
import type { Method, Methods } from './port.ts';

export interface GrpcLimits {
  /** The largest message from a client. A larger one gets ResourceExhausted. */
  readonly requestBytesMax: number;
  /** Open calls on one connection. Clients hold back the rest. */
  readonly streamsMax: number;
  /** How long a connection may be silent before it gets a PING, and how long the acknowledgement may take. */
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
  /** A client that sends PINGs more often than this is disconnected, by servers that support it. */
  readonly clientPingMinMs: number;
}

/** Serves a request that is not gRPC, unless that needs HTTP/1. Never rejects. `url` is the path with its query. */
export type ServeHttp = (method: string, url: string) => Promise<HttpResponse | 'http1Only'>;

/**
 * What a server reports about its calls, for the metrics. Called for each message, so implementations must be quick.
 */
export interface MethodObserver {
  /** A call has begun. */
  started(): void;
  /** A message came in; bytes without gRPC's prefix. */
  received(bytes: number): void;
  /** A message was handed over for sending. */
  sent(bytes: number): void;
  /** A call is over: completed or cancelled. Once for each call that started. */
  handled(status: Status, seconds: number): void;
}

/** Called once for each method when the server is made. */
export type CallObserver = (method: string, kind: Method['kind']) => MethodObserver;

/** Observes nothing. */
export const unobserved: CallObserver = () => ({ started() {}, received() {}, sent() {}, handled() {} });

export interface GrpcServerOptions extends GrpcLimits {
  readonly methods: Methods;
  readonly clock: Clock;
  readonly observer: CallObserver;
  /** For clients that speak HTTP/2 but not gRPC, by servers that support it. Without it they are rejected. */
  readonly http?: ServeHttp | undefined;
  /** Shared with other servers of the process, by servers that support it. By default each has its own. */
  readonly held?: HeldBytes | undefined;
  /** Called for errors that are bugs of the server. The client only sees Internal. */
  readonly onError: (method: string, error: unknown) => void;
}

export interface GrpcServer {
  /** Takes over a connection. Bytes that were read from it must have been put back. */
  accept(socket: Duplex): void;
  /**
   * Graceful shutdown: sends GOAWAY and finishes the calls in flight. Bidirectional streams end when all their requests
   * have a response: their handlers see a half-close, and their clients the status "server stopped". After `graceMs`
   * the remaining calls get the same status and are aborted. Resolves when every connection is closed.
   */
  close(graceMs: number): Promise<void>;
}
