/**
 * An HTTP/2 stream whose request is not gRPC: a probe, Prometheus, or a person with curl. It gets the same response as
 * over HTTP/1.
 *
 *     client       HEADERS (DATA: ignored) END_STREAM
 *     server                                              HEADERS, DATA as far as the windows allow, END_STREAM
 */

import type { HttpResponse } from '../http/route.ts';
import { END_OF_STREAM, WINDOW_BYTES_MAX } from './frame.ts';
import { DATA_FRAME_BYTES_MAX, STREAM_WINDOW_BYTES } from './limits.ts';
import { httpHeaders } from './response-headers.ts';
import type { OpenStream, StreamHost } from './stream-host.ts';
import type { Sender } from './transmitter.ts';

export class HttpStream implements OpenStream, Sender {
  readonly id: number;
  readonly startedAt: number;
  readonly #host: StreamHost;
  #sendWindow: number;
  #receiveWindow = STREAM_WINDOW_BYTES;
  #isHalfClosed = false;
  #isOver = false;
  /** Headers that are still to be sent. */
  #headers: Buffer | undefined;
  /** The part of the body that is still to be sent; undefined before there is a response. */
  #rest: Buffer | undefined;

  constructor(host: StreamHost, id: number, sendWindow: number) {
    this.id = id;
    this.startedAt = host.clock.now();
    this.#host = host;
    this.#sendWindow = sendWindow;
  }

  get isHalfClosed(): boolean {
    return this.#isHalfClosed;
  }

  /** Sets the response. To be called once. */
  respond({ status, headers = {}, body }: HttpResponse, isBodyWanted: boolean): void {
    if (this.#isOver) return;
    this.#headers = httpHeaders(status, headers);
    this.#rest = Buffer.from(isBodyWanted ? body : '');
    this.#host.transmitter.queued(this.#rest.length);
    this.#sendIfWhole();
  }

  /** The response waits for the end of the request, because until then the request may still be malformed. */
  #sendIfWhole(): void {
    if (this.#rest !== undefined && this.#isHalfClosed) this.#host.transmitter.ready(this);
  }

  // ---- Receiving: the content is ignored ----

  takeFromWindow(bytes: number): boolean {
    this.#receiveWindow -= bytes;
    return this.#receiveWindow >= 0;
  }

  receive(): void {}

  received(): void {
    const owed = STREAM_WINDOW_BYTES - this.#receiveWindow;
    if (owed < STREAM_WINDOW_BYTES / 2 || this.#isOver) return;
    this.#receiveWindow += owed;
    this.#host.transmitter.windowUpdate(this.id, owed);
  }

  halfClose(): void {
    this.#isHalfClosed = true;
    this.#sendIfWhole();
  }

  // ---- Sending ----

  openWindow(bytes: number): boolean {
    this.#sendWindow += bytes;
    if (this.#sendWindow > WINDOW_BYTES_MAX) return false;
    if (this.#sendWindow > 0) this.#sendIfWhole();
    return true;
  }

  get hasData(): boolean {
    return this.#rest !== undefined && this.#rest.length > 0;
  }

  sendNext(): boolean {
    const { transmitter } = this.#host;
    const rest = this.#rest;
    if (rest === undefined) return false;
    this.#host.sentSomething();
    if (this.#headers !== undefined) transmitter.frame(this.#headers, this.id);
    this.#headers = undefined;
    const bytes = Math.max(0, Math.min(rest.length, this.#sendWindow, transmitter.window, DATA_FRAME_BYTES_MAX));
    if (bytes > 0) {
      this.#sendWindow -= bytes;
      transmitter.dataHeader(this.id, bytes, 0);
      transmitter.output.add(rest, 0, bytes);
      transmitter.queued(-bytes);
    }
    this.#rest = rest.subarray(bytes);
    if (this.#rest.length > 0) return this.#sendWindow > 0;
    this.#end();
    return false;
  }

  #end(): void {
    const { transmitter } = this.#host;
    this.#isOver = true;
    transmitter.frame(END_OF_STREAM, this.id);
    this.#host.closed(this);
  }

  /** Nothing to do: the response comes soon, or not at all. */
  shutDown(): void {}

  abort(): void {}

  /** The client has reset the stream, or is gone. */
  cancel(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#host.transmitter.forget(this);
    this.#host.transmitter.queued(-(this.#rest?.length ?? 0));
    this.#rest = undefined;
  }
}
