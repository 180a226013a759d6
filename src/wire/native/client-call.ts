/**
 * One call at the client's end, between the caller and the connection.
 *
 *     write -> | waits for the windows | -> DATA ...
 *     message <---------------------------- DATA ...
 *     ended <------------------------------ HEADERS with END_STREAM, RST_STREAM, or the connection is lost
 */

import { type Bytes, Status } from '../../base/index.ts';
import { type EncodedMessage, lengthOf, type StreamedMessage, streamedMessage } from '../../codec/index.ts';
import type { CallStatus } from '../port.ts';
import { END_OF_STREAM, Http2Code, WINDOW_BYTES_MAX } from './frame.ts';
import { IncomingParts } from './incoming-parts.ts';
import { DATA_FRAME_BYTES_MAX, STREAM_QUEUED_BYTES_MAX, STREAM_WINDOW_BYTES } from './limits.ts';
import { MessageReader } from './message-reader.ts';
import { PREFIX_BYTES, SendQueue } from './send-queue.ts';
import type { Sender, Transmitter } from './transmitter.ts';

/** A listener with `streamed` gets a response that way once so much of it has arrived. */
const COLLECTED_BYTES_MAX = 128 * 1024;

/** The events of a call. */
export interface CallListener {
  message(bytes: Bytes): void;
  /**
   * For a unary call: gets a large response of any size while it arrives, instead of `message`. `head` is its first
   * part. The listener must read all parts or cancel the call.
   */
  streamed?(message: StreamedMessage, head: Bytes): void;
  /** A write may follow one that returned false. */
  writable?(): void;
  /** Called once, after everything else. Not called after `cancel`. */
  ended(status: CallStatus): void;
}

/** What a call needs of its connection. */
export interface CallHost {
  readonly transmitter: Transmitter;
  readonly responseBytesMax: number;
  left(call: ClientCall): void;
}

export class ClientCall implements Sender {
  readonly id: number;
  readonly #host: CallHost;
  readonly #listener: CallListener;
  readonly #reader: MessageReader;
  /** Set once the response is streamed. */
  #parts: IncomingParts | undefined;
  readonly #queue = new SendQueue();
  #queueCost = 0;
  #sendWindow: number;
  #isBackpressured = false;
  #isEnding = false;
  #hasEnded = false;
  /** Bytes received since the server was last allowed more. */
  #receivedBytes = 0;
  #isPaused = false;
  #isOver = false;

  constructor(host: CallHost, id: number, listener: CallListener, sendWindow: number) {
    this.id = id;
    this.#host = host;
    this.#listener = listener;
    this.#reader = new MessageReader(
      listener.streamed === undefined ? host.responseBytesMax : Number.POSITIVE_INFINITY,
    );
    this.#sendWindow = sendWindow;
  }

  // ---- For the caller ----

  /** Sends a message. Returns false if enough is buffered: wait for `writable` before the next one. */
  write(message: EncodedMessage): boolean {
    if (this.#isOver || this.#isEnding) return false;
    const { transmitter } = this.#host;
    const length = lengthOf(message);
    const bytes = PREFIX_BYTES + length;
    if (!this.hasData && bytes <= this.#sendWindow && transmitter.isFreeFor(bytes)) {
      this.#sendWindow -= bytes;
      transmitter.message(this.id, message, length);
      return true;
    }
    this.#queue.add(message);
    this.#recount();
    if (this.#sendWindow > 0) transmitter.ready(this);
    this.#isBackpressured = this.#queueCost >= STREAM_QUEUED_BYTES_MAX;
    return !this.#isBackpressured;
  }

  /** Sends a message at once as far as the server accepts it, and not at the end of the event-loop iteration. */
  writeNow(message: EncodedMessage): void {
    this.#host.transmitter.expectFlush();
    this.write(message);
    this.#host.transmitter.flush();
  }

  /** Says that no more messages follow. */
  end(): void {
    if (this.#isOver || this.#isEnding) return;
    this.#isEnding = true;
    this.#host.transmitter.ready(this);
  }

  /** Ends the call now. The listener is not called again. */
  cancel(): void {
    this.#leave(Http2Code.cancel);
  }

  /** Holds the server back. What it has sent already still arrives, at most STREAM_WINDOW_BYTES. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#allowMore();
  }

  // ---- For the connection ----

  /** A DATA frame of this length begins. */
  takeFromWindow(bytes: number): void {
    this.#receivedBytes += bytes;
    if (this.#receivedBytes > STREAM_WINDOW_BYTES) this.#fail(Status.internal, 'the server sends more than it may');
  }

  receive(content: Buffer): void {
    if (this.#isOver) return;
    if (this.#parts !== undefined) {
      return this.#parts.add(content) ? undefined : this.#fail(Status.internal, 'a second response to a unary call');
    }
    this.#reader.give(content);
    for (let message = this.#reader.next(); message !== undefined; message = this.#reader.next()) {
      if (typeof message === 'number') return this.#fail(Status.resourceExhausted, 'an answer that is too large');
      if (message.isCompressed) return this.#fail(Status.internal, 'an answer that is compressed');
      this.#listener.message(message.bytes);
      if (this.#isOver) return undefined;
    }
    const isLarge = this.#listener.streamed !== undefined && this.#reader.waitingBytes >= COLLECTED_BYTES_MAX;
    return isLarge ? this.#streamResponse() : undefined;
  }

  #streamResponse(): void {
    const { unfinished } = this.#reader;
    if (unfinished === undefined) return this.#fail(Status.internal, 'an answer that is compressed');
    this.#parts = new IncomingParts(unfinished.length, this);
    this.#parts.add(unfinished.head);
    return this.#listener.streamed?.(streamedMessage(unfinished.length, this.#parts), unfinished.head);
  }

  /** A DATA frame has ended. */
  received(): void {
    if (!this.#isPaused) this.#allowMore();
  }

  /** The server accepts more data. Returns false if the window would exceed its maximum. */
  openWindow(bytes: number): boolean {
    this.#sendWindow += bytes;
    if (this.#sendWindow > WINDOW_BYTES_MAX) return false;
    if (this.#queue.bytes > 0 && this.#sendWindow > 0) this.#host.transmitter.ready(this);
    return true;
  }

  get hasData(): boolean {
    return this.#queue.bytes > 0;
  }

  sendNext(): boolean {
    const { transmitter } = this.#host;
    const bytes = Math.max(0, Math.min(this.#queue.bytes, this.#sendWindow, transmitter.window, DATA_FRAME_BYTES_MAX));
    if (bytes > 0) {
      this.#sendWindow -= bytes;
      transmitter.dataHeader(this.id, bytes, 0);
      this.#queue.moveTo(transmitter.output, bytes);
      this.#recount();
    }
    if (this.#queue.bytes > 0) return this.#sendWindow > 0;
    if (this.#isEnding && !this.#hasEnded) {
      this.#hasEnded = true;
      transmitter.frame(END_OF_STREAM, this.id);
    }
    return false;
  }

  /** The server has ended the call, or is gone. */
  over(status: CallStatus): void {
    if (this.#isOver) return;
    // A server that has said everything needs no reset.
    this.#leave(this.#hasEnded ? undefined : Http2Code.noError);
    this.#listener.ended(status);
  }

  // ---- Private ----

  #fail(code: Status, message: string): void {
    if (this.#isOver) return;
    this.#leave(Http2Code.cancel);
    this.#listener.ended({ code, message });
  }

  #leave(reset: Http2Code | undefined): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#parts?.end();
    const { transmitter } = this.#host;
    transmitter.forget(this);
    transmitter.queued(-this.#queueCost);
    if (reset !== undefined) transmitter.resetStream(this.id, reset);
    this.#host.left(this);
  }

  #allowMore(): void {
    if (this.#isOver || this.#receivedBytes < STREAM_WINDOW_BYTES / 2) return;
    this.#host.transmitter.windowUpdate(this.id, this.#receivedBytes);
    this.#receivedBytes = 0;
  }

  /** Updates the count of waiting bytes, and lets the caller continue when half of them are sent. */
  #recount(): void {
    const { cost } = this.#queue;
    this.#host.transmitter.queued(cost - this.#queueCost);
    this.#queueCost = cost;
    if (!this.#isBackpressured || cost > STREAM_QUEUED_BYTES_MAX / 2) return;
    this.#isBackpressured = false;
    // In a task of its own: the output is being made right here, and the caller may write a lot.
    queueMicrotask(() => {
      if (!this.#isOver) this.#listener.writable?.();
    });
  }
}
