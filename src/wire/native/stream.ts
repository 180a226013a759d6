/**
 * One HTTP/2 stream, which is one gRPC call: the side that handlers see, and the side that the connection drives.
 *
 *                      client                            server
 *     begins           HEADERS                           (headers go out before the first message, or with the status)
 *     continues        DATA ...                          DATA ...
 *     half-closes      END_STREAM                        -
 *     ends             -                                 HEADERS with END_STREAM: the status
 *                      RST_STREAM, deadline, lost        (RST_STREAM): cancelled
 *
 * There may be a million streams, so closures, promises and queues are made only when there is something to put into
 * them.
 */

import { type Bytes, Fifo, Status, type Timer } from '../../base/index.ts';
import { type EncodedMessage, isStreamed, lengthOf, type StreamedMessage } from '../../codec/index.ts';
import { OK, STOPPED } from '../call-status.ts';
import { MessagePump } from '../message-pump.ts';
import type { CallStatus, Method } from '../port.ts';
import type { MethodObserver } from '../server.ts';
import { Http2Code, WINDOW_BYTES_MAX } from './frame.ts';
import { DATA_FRAME_BYTES_MAX, STREAM_QUEUED_BYTES_MAX, STREAM_WINDOW_BYTES } from './limits.ts';
import { inflated, isOneMessage, MessageReader, messageIn, type ReadMessage } from './message-reader.ts';
import type { RequestHead } from './request-head.ts';
import { RESPONSE_HEADERS, trailers, trailersOnly } from './response-headers.ts';
import { PREFIX_BYTES, SendQueue } from './send-queue.ts';
import type { CallStream, StreamHost } from './stream-host.ts';
import type { Sender } from './transmitter.ts';

/** A method, and the observer that counts its calls. */
export interface MethodRoute {
  readonly name: string;
  readonly method: Method;
  readonly observer: MethodObserver;
}

/** How long a half-close waits before it reaches the handler, because a reset may follow at once. */
const HALF_CLOSE_MS = 5;

/** What a buffered chunk costs beside its bytes. */
const HELD_COST_BYTES = 128;

const CANCELLED: CallStatus = { code: Status.canceled, message: 'cancelled' };
const DEADLINE_EXCEEDED: CallStatus = { code: Status.deadlineExceeded, message: 'Deadline exceeded' };
const TOO_MUCH: CallStatus = {
  code: Status.resourceExhausted,
  message: 'grpc: too much is being received on this connection',
};

export class Stream implements CallStream, Sender {
  readonly id: number;
  readonly startedAt: number;
  readonly #host: StreamHost;
  readonly #route: MethodRoute;
  readonly metadata: ReadonlyMap<string, string>;
  readonly #isGzip: boolean;
  #deadline: Timer | undefined;
  #state: 'open' | 'ended' | 'cancelled' = 'open';
  #cancelListeners: (() => void)[] | undefined;
  #onEnded: (() => void) | undefined;

  // Receiving.
  #receiveWindow = STREAM_WINDOW_BYTES;
  /** Half-closed by the client: 'halfClosing' until the handler was notified. */
  #input: 'open' | 'halfClosing' | 'halfClosed' = 'open';
  /** 'resuming': content that was held is delivered in a microtask. */
  #delivery: 'flowing' | 'paused' | 'resuming' = 'flowing';
  /** Content that arrived while the handler had paused the stream. */
  #held: Fifo<Buffer> | undefined;
  #heldBytes = 0;
  /** The bytes that the connection counts for this stream. */
  #kept = 0;
  #reader: MessageReader | undefined;
  /** The request of a call that takes one message. */
  #request: Bytes | undefined;
  #onMessage: ((message: Bytes) => void) | undefined;
  #onHalfClose: (() => void) | undefined;

  // Sending.
  #sendWindow: number;
  #hasSentHeaders = false;
  #queue: SendQueue | undefined;
  #queueCost = 0;
  #status: CallStatus | undefined;
  #isBackpressured = false;
  /** The server is stopping: messages from the client are ignored from here on. */
  #isShuttingDown = false;
  #onWritable: (() => void) | undefined;
  #pump: MessagePump | undefined;
  /** Set while a streamed message waits for space in the queue. */
  #resumeParts: (() => void) | undefined;

  constructor(host: StreamHost, id: number, route: MethodRoute, head: RequestHead, sendWindow: number) {
    this.id = id;
    this.#host = host;
    this.#route = route;
    this.metadata = head.metadata;
    this.#isGzip = head.isGzip;
    this.#sendWindow = sendWindow;
    this.startedAt = host.clock.now();
    route.observer.started();
    if (head.timeoutMs !== undefined)
      this.#deadline = host.clock.after(head.timeoutMs, () => this.#abort(DEADLINE_EXCEEDED));
  }

  // ---- CallContext ----

  get method(): string {
    return this.#route.name;
  }

  get peer(): string {
    return this.#host.peer;
  }

  get commonName(): string | undefined {
    return this.#host.commonName;
  }

  get cancelled(): boolean {
    return this.#state === 'cancelled';
  }

  onCancelled(listener: () => void): void {
    if (this.#state === 'cancelled') this.#soon(listener);
    if (this.#state !== 'open') return;
    if (this.#cancelListeners === undefined) this.#cancelListeners = [listener];
    else this.#cancelListeners.push(listener);
  }

  onEnded(listener: () => void): void {
    if (this.#state === 'open') this.#onEnded = listener;
    else this.#soon(listener);
  }

  /** Runs a listener in a microtask. Only this class can catch what it throws there. */
  #soon(listener: () => void): void {
    queueMicrotask(() => this.#host.guarded(this, listener));
  }

  // ---- Receiving, for handlers ----

  onMessage(listener: (message: Bytes) => void): void {
    this.#onMessage = listener;
  }

  onHalfClose(listener: () => void): void {
    this.#onHalfClose = listener;
  }

  pause(): void {
    this.#delivery = 'paused';
  }

  /** Content that arrived meanwhile is delivered soon, not within this call. */
  resume(): void {
    if (this.#delivery === 'resuming') return;
    this.#delivery = 'resuming';
    this.#soon(() => {
      if (this.#delivery !== 'resuming') return;
      this.#delivery = 'flowing';
      this.#deliver();
    });
  }

  /** A DATA frame begins. Returns false if it is larger than the window. */
  takeFromWindow(bytes: number): boolean {
    this.#receiveWindow -= bytes;
    return this.#receiveWindow >= 0;
  }

  /** Takes content of a DATA frame. */
  receive(content: Buffer): void {
    if (this.#state !== 'open') return;
    if (this.#mustWait()) this.#hold(content);
    else this.#read(content);
  }

  /** A DATA frame has ended; the client may send as many bytes again. */
  received(): void {
    const owed = STREAM_WINDOW_BYTES - this.#receiveWindow - this.#heldBytes;
    if (owed < STREAM_WINDOW_BYTES / 2 || this.isHalfClosed || this.#state !== 'open') return;
    this.#receiveWindow += owed;
    this.#host.transmitter.windowUpdate(this.id, owed);
  }

  /** The client sends nothing more. */
  halfClose(): void {
    this.#input = 'halfClosing';
    if (this.#route.method.kind !== 'duplex') return this.#deliverHalfClose();
    // Node's client ends a stream that it cancels and resets it one event-loop iteration later. That is not a
    // half-close.
    this.#host.clock.after(HALF_CLOSE_MS, () => this.#host.defer(() => this.#deliverHalfClose()));
    return undefined;
  }

  #deliverHalfClose(): void {
    if (this.#input === 'halfClosing' && !this.#mustWait()) this.#halfClosed();
  }

  get isHalfClosed(): boolean {
    return this.#input !== 'open';
  }

  /** Whether new content has to wait behind content that is not delivered yet. */
  #mustWait(): boolean {
    return this.#delivery !== 'flowing' || this.#held !== undefined;
  }

  #hold(content: Buffer): void {
    (this.#held ??= new Fifo()).push(content);
    this.#heldBytes += content.length;
    this.#account();
  }

  /** Reports to the connection how many received bytes are buffered here. */
  #account(): void {
    const kept = this.#heldBytes + (this.#held?.length ?? 0) * HELD_COST_BYTES + (this.#reader?.allocatedBytes ?? 0);
    if (kept === this.#kept) return;
    const isFine = this.#host.keep(kept - this.#kept);
    this.#kept = kept;
    if (!isFine) this.reject(TOO_MUCH);
  }

  #deliver(): void {
    while (this.#held !== undefined && this.#delivery !== 'paused' && this.#state === 'open') {
      const content = this.#held.shift();
      if (this.#held.length === 0) this.#held = undefined;
      if (content === undefined) break;
      this.#heldBytes -= content.length;
      this.#read(content);
    }
    if (this.#state !== 'open' || this.#delivery === 'paused') return;
    this.#account();
    this.received();
    if (this.#input === 'halfClosing') this.#halfClosed();
  }

  #read(content: Buffer): void {
    if (this.#reader === undefined && isOneMessage(content)) return this.#message(messageIn(content));
    const reader = (this.#reader ??= new MessageReader(this.#host.requestBytesMax));
    reader.give(content);
    let message = reader.next();
    for (; message !== undefined; message = reader.next()) {
      if (typeof message === 'number') return this.reject(this.#tooLarge(message));
      this.#compressible(message);
      if (this.#state !== 'open') return undefined;
      if (this.#delivery !== 'paused') continue;
      const rest = reader.rest();
      if (rest.length > 0) {
        (this.#held ??= new Fifo()).unshift(rest);
        this.#heldBytes += rest.length;
      }
      break;
    }
    if (reader.waitingBytes === 0) this.#reader = undefined;
    this.#account();
    return undefined;
  }

  #compressible({ bytes, isCompressed }: ReadMessage): void {
    if (!isCompressed) return this.#message(bytes);
    const message = inflated(bytes, this.#isGzip, this.#host.requestBytesMax);
    if (message instanceof Uint8Array) this.#message(message);
    else this.reject(message);
    return undefined;
  }

  #message(message: Bytes): void {
    this.#route.observer.received(message.length);
    if (this.#isShuttingDown) return;
    if (this.#route.method.kind === 'duplex') {
      this.#host.guarded(this, () => this.#onMessage?.(message));
    } else if (this.#request === undefined) {
      this.#request = message;
    } else {
      this.reject({ code: Status.unimplemented, message: 'grpc: a second request where there can be one only' });
    }
  }

  #halfClosed(): void {
    if (this.#state !== 'open' || this.#isShuttingDown) return;
    this.#input = 'halfClosed';
    if (this.#reader !== undefined) {
      this.reject({ code: Status.internal, message: 'grpc: the request ends within a message' });
    } else if (this.#route.method.kind === 'duplex') {
      this.#host.guarded(this, () => this.#onHalfClose?.());
    } else if (this.#request === undefined) {
      this.reject({ code: Status.unimplemented, message: 'grpc: no request' });
    } else {
      const request = this.#request;
      this.#request = undefined;
      this.#host.dispatch(this, this.#route.method, request);
    }
  }

  #tooLarge(bytes: number): CallStatus {
    return {
      code: Status.resourceExhausted,
      message: `grpc: received message larger than max (${bytes} vs. ${this.#host.requestBytesMax})`,
    };
  }

  // ---- Sending, for handlers ----

  write(message: EncodedMessage): boolean {
    if (this.#state !== 'open') return false;
    if (this.#pump?.isBusy === true || isStreamed(message)) return (this.#pump ??= this.#newPump()).write(message);
    const length = lengthOf(message);
    this.#route.observer.sent(length);
    const bytes = PREFIX_BYTES + length;
    const { transmitter } = this.#host;
    if (this.#queue === undefined && bytes <= this.#sendWindow && transmitter.isFreeFor(bytes)) {
      this.#sendHeaders();
      this.#host.sentSomething();
      this.#sendWindow -= bytes;
      transmitter.message(this.id, message, length);
      return true;
    }
    (this.#queue ??= new SendQueue()).add(message);
    return this.#queued();
  }

  /** The queue has grown. Returns whether more may be added. */
  #queued(): boolean {
    this.#recount();
    if (this.#sendWindow > 0) this.#host.transmitter.ready(this);
    this.#isBackpressured = this.#queueCost >= STREAM_QUEUED_BYTES_MAX;
    return !this.#isBackpressured;
  }

  #newPump(): MessagePump {
    return new MessagePump({
      write: (message) => this.write(message),
      end: (status) => this.end(status),
      fail: (error) => this.fail(error),
      stream: (message) => this.#sendParts(message),
      drained: () => {
        if (!this.#isBackpressured && this.#state === 'open') this.#onWritable?.();
      },
    });
  }

  async #sendParts(message: StreamedMessage): Promise<void> {
    if (this.#state !== 'open') return;
    this.#route.observer.sent(message.streamedBytes);
    (this.#queue ??= new SendQueue()).add(message);
    this.#queued();
    for await (const part of message.parts) {
      if (this.#state !== 'open') return;
      (this.#queue ??= new SendQueue()).addPart(part);
      if (this.#queued()) continue;
      await new Promise<void>((resolve) => {
        this.#resumeParts = resolve;
      });
      this.#resumeParts = undefined;
      if (this.#state !== 'open') return;
    }
  }

  onWritable(listener: () => void): void {
    this.#onWritable = listener;
  }

  end(status: CallStatus = this.#isShuttingDown ? STOPPED : OK): void {
    if (this.#state !== 'open') return;
    if (this.#pump?.isBusy === true) return this.#pump.end(status);
    this.#state = 'ended';
    this.#finish(status);
    return this.#sendStatus(status);
  }

  fail(error: unknown): void {
    this.#host.guarded(this, () => {
      throw error;
    });
  }

  respond(message: EncodedMessage): void {
    this.write(message);
    this.end();
  }

  /** The client accepts more data on this stream. Returns false if the window would exceed its maximum. */
  openWindow(bytes: number): boolean {
    this.#sendWindow += bytes;
    if (this.#sendWindow > WINDOW_BYTES_MAX) return false;
    if (this.#queue !== undefined && this.#sendWindow > 0) this.#host.transmitter.ready(this);
    return true;
  }

  get hasData(): boolean {
    return this.#queue !== undefined;
  }

  sendNext(): boolean {
    const { transmitter } = this.#host;
    this.#host.sentSomething();
    this.#sendHeaders();
    const queue = this.#queue;
    if (queue !== undefined) {
      const bytes = Math.min(queue.bytes, this.#sendWindow, transmitter.window, DATA_FRAME_BYTES_MAX);
      if (bytes > 0) {
        this.#sendWindow -= bytes;
        transmitter.dataHeader(this.id, bytes, 0);
        queue.moveTo(transmitter.output, bytes);
      }
      if (queue.bytes === 0) this.#queue = undefined;
      this.#recount();
    }
    if (this.#queue !== undefined) return this.#sendWindow > 0;
    if (this.#status !== undefined) this.#sendTrailers(this.#status);
    return false;
  }

  #sendHeaders(): void {
    if (this.#hasSentHeaders) return;
    // A status without messages carries the headers as well.
    if (this.#queue === undefined && this.#status !== undefined) return;
    this.#hasSentHeaders = true;
    this.#host.transmitter.frame(RESPONSE_HEADERS, this.id);
  }

  #sendStatus(status: CallStatus): void {
    const { transmitter } = this.#host;
    if (this.#queue === undefined && transmitter.isOpen) return this.#sendTrailers(status);
    this.#status = status;
    // If the window is used up, the stream is served when it opens again.
    if (this.#queue === undefined || this.#sendWindow > 0) transmitter.ready(this);
    return undefined;
  }

  #sendTrailers(status: CallStatus): void {
    const { transmitter } = this.#host;
    this.#host.sentSomething();
    transmitter.frame(this.#hasSentHeaders ? trailers(status) : trailersOnly(status), this.id);
    // Makes the client stop sending, because nobody reads it.
    if (!this.isHalfClosed) transmitter.resetStream(this.id, Http2Code.noError);
    this.#host.closed(this);
  }

  /** Updates the count of queued bytes, and lets the handler continue when half of them are sent. */
  #recount(): void {
    const cost = this.#queue?.cost ?? 0;
    this.#host.transmitter.queued(cost - this.#queueCost);
    this.#queueCost = cost;
    if (!this.#isBackpressured || cost > STREAM_QUEUED_BYTES_MAX / 2 || this.#state !== 'open') return;
    this.#isBackpressured = false;
    this.#resumeParts?.();
    // In a microtask, because the handler may write a lot and the output is being made right here.
    this.#soon(() => {
      if (this.#state === 'open' && this.#pump?.isBusy !== true) this.#onWritable?.();
    });
  }

  // ---- The end ----

  /** The client has reset the stream or is gone: nothing more can be sent. */
  cancel(): void {
    this.#drop();
    this.#cancelled(CANCELLED);
  }

  shutDown(): void {
    if (this.#route.method.kind !== 'duplex' || this.#state !== 'open' || this.#isShuttingDown) return;
    this.#isShuttingDown = true;
    const wasNotified = this.#input === 'halfClosed';
    if (this.isHalfClosed) this.#input = 'halfClosed';
    if (!wasNotified) this.#host.guarded(this, () => this.#onHalfClose?.());
  }

  reject(status: CallStatus): void {
    if (this.#state !== 'open') return;
    if (this.#pump?.isBusy === true) return this.#abort(status);
    this.#cancelled(status);
    return this.#sendStatus(status);
  }

  abort(): void {
    this.#abort(STOPPED);
  }

  #abort(status: CallStatus): void {
    if (this.#state !== 'open') return;
    const isWithinMessage = this.#queue?.isWithinMessage === true || this.#pump?.isBusy === true;
    this.#drop();
    this.#cancelled(status);
    if (!isWithinMessage) return this.#sendStatus(status);
    this.#host.transmitter.resetStream(this.id, Http2Code.cancel);
    this.#host.closed(this);
    return undefined;
  }

  #cancelled(status: CallStatus): void {
    if (this.#state !== 'open') return;
    this.#state = 'cancelled';
    const listeners = this.#cancelListeners ?? [];
    this.#finish(status);
    for (const listener of listeners) this.#host.guarded(this, listener);
  }

  #finish(status: CallStatus): void {
    this.#deadline?.cancel();
    this.#resumeParts?.();
    this.#cancelListeners = undefined;
    this.#held = undefined;
    this.#heldBytes = 0;
    this.#reader = undefined;
    this.#account();
    this.#request = undefined;
    const onEnded = this.#onEnded;
    this.#onEnded = undefined;
    if (onEnded !== undefined) this.#host.guarded(this, onEnded);
    const seconds = (this.#host.clock.now() - this.startedAt) / 1000;
    // The call is complete, even if the observer throws.
    this.#host.guarded(this, () => this.#route.observer.handled(status.code, seconds));
  }

  #drop(): void {
    this.#host.transmitter.forget(this);
    this.#queue = undefined;
    this.#status = undefined;
    this.#recount();
  }
}
