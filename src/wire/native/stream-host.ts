/** What a stream needs of its connection. */

import type { Bytes, Clock } from '../../base/index.ts';
import type { EncodedMessage } from '../../codec/index.ts';
import type { CallContext, CallStatus, DuplexStream, Method } from '../port.ts';
import type { Transmitter } from './transmitter.ts';

/** A stream as its connection sees it. */
export interface OpenStream {
  readonly id: number;
  readonly startedAt: number;
  /** Whether the client has said that it sends nothing more. */
  readonly isHalfClosed: boolean;
  /** A DATA frame begins. Returns false if it is larger than the window. */
  takeFromWindow(bytes: number): boolean;
  /** Takes content of a DATA frame. */
  receive(content: Buffer): void;
  /** A DATA frame has ended; the client may send as many bytes again. */
  received(): void;
  halfClose(): void;
  /** The client accepts more data on this stream. Returns false if the window would exceed its maximum. */
  openWindow(bytes: number): boolean;
  /** The client has reset the stream or is gone: nothing more can be sent. */
  cancel(): void;
  /** The server shuts down: a bidirectional stream ends gracefully. */
  shutDown(): void;
  /** The grace period is over: ends the call for client and handler. */
  abort(): void;
}

/** The stream of a call, as the server sees it. */
export interface CallStream extends OpenStream, CallContext, DuplexStream {
  /** Sends one message and ends the call. */
  respond(message: EncodedMessage): void;
  /**
   * Ends a call that cannot continue, by the client's fault or the server's. The client gets the status after what was
   * written, and the handler is notified that the call is over.
   */
  reject(status: CallStatus): void;
}

export interface StreamHost {
  readonly transmitter: Transmitter;
  readonly clock: Clock;
  readonly requestBytesMax: number;
  readonly peer: string;
  readonly commonName: string | undefined;
  /** Data of a call is being sent. */
  sentSomething(): void;
  /**
   * Counts received bytes that are buffered, or no more buffered if negative. Returns false beyond the connection's
   * limit.
   */
  keep(bytes: number): boolean;
  /** Runs the task after all frames that have arrived already. */
  defer(task: () => void): void;
  /** The request of a call with one request has arrived. */
  dispatch(stream: CallStream, method: Method, request: Bytes): void;
  /** Calls a handler's listener. If it throws, the call ends. */
  guarded(stream: CallStream, listener: () => void): void;
  /** The server has ended this stream. */
  closed(stream: OpenStream): void;
}
