/**
 * The streams of the wire port on those of grpc-js.
 *
 * grpc-js counts buffered messages, but bytes fill memory. So the bytes that grpc-js has and the socket has not are
 * counted here.
 *
 *     write ... write -> false (>= SEND_BUFFER_BYTES_MAX waiting) ... socket drains ... onWritable (half of it left)
 */

import type { ServerDuplexStream, ServerWritableStream } from '@grpc/grpc-js';
import { type Bytes, Status } from '../../base/index.ts';
import { collected, type EncodedMessage, isStreamed, lengthOf } from '../../codec/index.ts';
import { OK, STOPPED } from '../call-status.ts';
import { MessagePump } from '../message-pump.ts';
import type { CallStatus, DuplexStream, SendStream } from '../port.ts';
import type { MethodObserver } from '../server.ts';
import type { GrpcJsCall } from './call.ts';

/**
 * write() returns false when this much is buffered. It is twice HTTP/2's initial window, so the connection never runs
 * dry.
 */
export const SEND_BUFFER_BYTES_MAX: number = 128 * 1024;

/** What a message costs beside its bytes, so that empty ones count as well. */
const MESSAGE_BYTES = 256;

export class GrpcJsSendStream implements SendStream {
  readonly #surface: ServerWritableStream<Bytes, EncodedMessage> | ServerDuplexStream<Bytes, EncodedMessage>;
  readonly #call: GrpcJsCall;
  readonly #observer: MethodObserver;
  readonly #failed: (error: unknown) => void;
  #bufferedBytes = 0;
  #isHeld = false;
  #onWritable: (() => void) | undefined;
  readonly #pump = new MessagePump({
    write: (message) => this.write(message),
    end: (status) => this.end(status),
    fail: (error) => this.#failed(error),
    // grpc-js takes only whole messages.
    stream: async (message) => void this.#send(await collected(message)),
    drained: () => {
      if (!this.#isHeld) this.guarded(() => this.#onWritable?.());
    },
  });

  /** `failed` gets the error of a listener. */
  constructor(
    surface: ServerWritableStream<Bytes, EncodedMessage> | ServerDuplexStream<Bytes, EncodedMessage>,
    call: GrpcJsCall,
    observer: MethodObserver,
    failed: (error: unknown) => void,
  ) {
    this.#surface = surface;
    this.#call = call;
    this.#observer = observer;
    this.#failed = failed;
    call.sendStopped = () => this.#sendStatus(STOPPED);
  }

  write(message: EncodedMessage): boolean {
    if (!this.#call.isOpen) return false;
    return this.#pump.isBusy || isStreamed(message) ? this.#pump.write(message) : this.#send(message);
  }

  #send(message: EncodedMessage): boolean {
    if (!this.#call.isOpen) return false;
    const bytes = lengthOf(message);
    const cost = bytes + MESSAGE_BYTES;
    this.#bufferedBytes += cost;
    this.#observer.sent(bytes);
    this.#surface.write(message, () => this.#written(cost));
    this.#isHeld = this.#bufferedBytes >= SEND_BUFFER_BYTES_MAX;
    return !this.#isHeld;
  }

  onWritable(listener: () => void): void {
    this.#onWritable = listener;
  }

  end(status: CallStatus = OK): void {
    if (this.#pump.isBusy) this.#pump.end(status);
    else this.#call.end(status.code, () => this.#sendStatus(status));
  }

  /** Aborts the call: sends the status, then notifies the handler. */
  reject(status: CallStatus): void {
    this.#call.cancel(status.code, () => this.#sendStatus(status));
  }

  /** Calls a listener of the handler, unless the call is over. */
  protected guarded(listener: () => void): void {
    if (!this.#call.isOpen) return;
    try {
      listener();
    } catch (error) {
      this.#failed(error);
    }
  }

  /** grpc-js catches this error and sends it as the status of the stream, after what is buffered. */
  #sendStatus(status: CallStatus): void {
    if (status.code === Status.ok) this.#surface.end();
    else this.#surface.emit('error', { code: status.code, details: status.message });
  }

  #written(cost: number): void {
    this.#bufferedBytes -= cost;
    if (!this.#isHeld || this.#bufferedBytes > SEND_BUFFER_BYTES_MAX / 2) return;
    this.#isHeld = false;
    if (!this.#pump.isBusy) this.guarded(() => this.#onWritable?.());
  }
}

export class GrpcJsDuplexStream extends GrpcJsSendStream implements DuplexStream {
  readonly #surface: ServerDuplexStream<Bytes, EncodedMessage>;
  readonly #failed: (error: unknown) => void;
  #onMessage: ((message: Bytes) => void) | undefined;
  #onHalfClose: (() => void) | undefined;
  /** The server is stopping: messages from the client are ignored from here on. */
  #isShuttingDown = false;

  constructor(
    surface: ServerDuplexStream<Bytes, EncodedMessage>,
    call: GrpcJsCall,
    observer: MethodObserver,
    failed: (error: unknown) => void,
  ) {
    super(surface, call, observer, failed);
    this.#surface = surface;
    this.#failed = failed;
    call.leave = () => {
      this.#isShuttingDown = true;
      this.guarded(() => this.#onHalfClose?.());
    };
    surface.on('data', (message: Bytes) => {
      if (this.#isShuttingDown) return;
      observer.received(message.length);
      this.guarded(() => this.#onMessage?.(message));
    });
    // A reset looks like an end at first, until the stream is closed as well: within this event-loop iteration.
    surface.on('end', () =>
      setImmediate(() => {
        if (!this.#isShuttingDown) this.guarded(() => this.#onHalfClose?.());
      }),
    );
  }

  override end(status: CallStatus = this.#isShuttingDown ? STOPPED : OK): void {
    super.end(status);
  }

  onMessage(listener: (message: Bytes) => void): void {
    this.#onMessage = listener;
  }

  onHalfClose(listener: () => void): void {
    this.#onHalfClose = listener;
  }

  fail(error: unknown): void {
    this.#failed(error);
  }

  pause(): void {
    this.#surface.pause();
  }

  resume(): void {
    this.#surface.resume();
  }
}
