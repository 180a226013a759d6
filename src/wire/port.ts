/**
 * The interface between the services (rpc/) and the gRPC server below them. Services know calls, bytes and
 * backpressure, not the library or the protocol. native/ and grpc-js/ implement it.
 *
 * Messages are bytes in both directions, without gRPC's five-byte prefix. A response may be a list of chunks, which are
 * sent as one message, so that bytes which are already encoded need not be copied. Do not change a message after
 * handing it over.
 */

import type { Bytes, Status } from '../base/index.ts';
import type { EncodedMessage } from '../codec/index.ts';

/** How a call ended. `message` is what the client sees as grpc-message. */
export interface CallStatus {
  readonly code: Status;
  readonly message: string;
}

export interface CallContext {
  /** '/etcdserverpb.KV/Put' */
  readonly method: string;
  /** ASCII metadata, names in lower case; a name given twice is joined with ', '. */
  readonly metadata: ReadonlyMap<string, string>;
  /** Address of the client, 'host:port'. */
  readonly peer: string;
  /** Common name of the client's certificate, if it showed one. */
  readonly commonName: string | undefined;
  /**
   * Whether the call has ended without its handler: cancelled, past its deadline, broken, or its connection lost. The
   * response is not needed then.
   */
  readonly cancelled: boolean;
  /** Calls `listener` once when the call becomes cancelled. If it already is, soon, but not within this call. */
  onCancelled(listener: () => void): void;
  /**
   * Calls `listener` once when the call is over, however it ended. If it already is, soon, but not within this call.
   * One listener.
   */
  onEnded(listener: () => void): void;
}

/** A context of this caller that is never cancelled, and never reports its end. */
export function uncancelled(caller: Omit<CallContext, 'cancelled' | 'onCancelled' | 'onEnded'>): CallContext {
  const { method, metadata, peer, commonName } = caller;
  return { method, metadata, peer, commonName, cancelled: false, onCancelled() {}, onEnded() {} };
}

/**
 * Handles a unary call. Throws (or rejects with) a RequestError for a status of the table. Any other error becomes
 * Internal and is logged.
 */
export type UnaryHandler = (request: Bytes, call: CallContext) => EncodedMessage | Promise<EncodedMessage>;

export interface SendStream {
  /**
   * Sends a message. Returns false if enough is buffered: wait for onWritable before the next one. A write after the
   * end is ignored.
   */
  write(message: EncodedMessage): boolean;
  /** Fires each time a write may follow one that returned false. One listener. */
  onWritable(listener: () => void): void;
  /** Ends the call, with Status.ok if no status is given. Further calls do nothing. */
  end(status?: CallStatus): void;
}

/** Both sides of a stream. Set the listeners before the handler returns. */
export interface DuplexStream extends SendStream {
  /** One listener, called for each message in order. */
  onMessage(listener: (message: Bytes) => void): void;
  /** The client sends nothing more. */
  onHalfClose(listener: () => void): void;
  /** Stops delivering messages (the client is held back by flow control) until resume. */
  pause(): void;
  resume(): void;
  /** Ends the call as if a listener had thrown `error`. For work that the handler has scheduled itself. */
  fail(error: unknown): void;
}

export type ServerStreamHandler = (request: Bytes, stream: SendStream, call: CallContext) => void | Promise<void>;

/**
 * Handles a bidirectional stream. If it or a listener throws, the call ends as with a UnaryHandler. If it returns a
 * promise, a rejection counts as well.
 */
export type DuplexHandler = (stream: DuplexStream, call: CallContext) => void | Promise<void>;

export type Method =
  | { readonly kind: 'unary'; readonly handler: UnaryHandler }
  | { readonly kind: 'serverStream'; readonly handler: ServerStreamHandler }
  | { readonly kind: 'duplex'; readonly handler: DuplexHandler };

/** All methods by full name: '/package.Service/Method'. Others return Unimplemented. */
export type Methods = ReadonlyMap<string, Method>;
