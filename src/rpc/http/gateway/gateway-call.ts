/**
 * Presents a JSON call to a handler as if it had come over gRPC.
 *
 *     unary     one response:        {"header":{..},"kvs":[..]}
 *     streams   a line for each:     {"result":{"header":{..},"events":[..]}}
 */

import { type Bytes, type Clock, Status, type Timer } from '../../../base/index.ts';
import {
  type EncodedMessage,
  fragmentsOf,
  isStreamed,
  lengthOf,
  returnChunks,
  type StreamedMessage,
  streamedMessage,
} from '../../../codec/index.ts';
import { Slices } from '../../../scheduler/index.ts';
import {
  type CallContext,
  type CallStatus,
  type DuplexStream,
  type HttpExchange,
  MessagePump,
  type MethodObserver,
  OK,
} from '../../../wire/index.ts';
import { CHUNK_BYTES, JsonChunks } from './json-chunks.ts';
import { errorBody, errorLine, httpStatusOf, jsonOf } from './json-response.ts';
import type { Shape } from './shape.ts';

const JSON_HEADERS = { 'Content-Type': 'application/json', 'Grpc-Metadata-Content-Type': 'application/grpc' };

const DEADLINE_EXCEEDED: CallStatus = { code: Status.deadlineExceeded, message: 'context deadline exceeded' };

/** The header 'Grpc-Metadata-Token: T' is the metadata 'token: T' of a gRPC call. */
const METADATA_PREFIX = 'grpc-metadata-';

export interface GatewayCallOptions {
  readonly method: string;
  /** Whether it may have several responses. Then each is in an object, and so is an error. */
  readonly streams: boolean;
  readonly exchange: HttpExchange;
  readonly response: Shape;
  readonly observer: MethodObserver;
  readonly clock: Clock;
  readonly statusOf: (error: unknown) => CallStatus;
}

export class GatewayCall implements CallContext, DuplexStream {
  readonly method: string;
  readonly metadata: ReadonlyMap<string, string>;
  readonly peer: string;
  /** Calls over JSON are not authenticated by certificate, as in etcd, whose gateway calls with its own. */
  readonly commonName = undefined;
  readonly #streams: boolean;
  readonly #exchange: HttpExchange;
  readonly #response: Shape;
  readonly #observer: MethodObserver;
  readonly #clock: Clock;
  readonly #statusOf: (error: unknown) => CallStatus;
  readonly #begunAt = performance.now();
  #state: 'open' | 'cancelled' | 'ended' = 'open';
  #hasBegun = false;
  #deadline: Timer | undefined;
  #onCancelled: (() => void)[] = [];
  #onEnded: () => void = () => undefined;
  #onMessage: (message: Bytes) => void = () => undefined;
  #onHalfClose: () => void = () => undefined;
  /** Resolves when the handler resumes the stream. */
  #paused: Promise<void> | undefined;
  #resume: () => void = () => undefined;
  #onWritable: () => void = () => undefined;
  /** Set while a large message waits for the socket to drain. */
  #resumeSending: (() => void) | undefined;
  readonly #pump = new MessagePump({
    write: (message) => this.write(message),
    end: (status) => this.end(status),
    fail: (error) => this.fail(error),
    stream: (message) => this.#sendLarge(message, '{"result":', '}\n'),
    drained: () => {
      if (this.isOpen) this.#guarded(this.#onWritable);
    },
  });

  constructor({ method, streams, exchange, response, observer, clock, statusOf }: GatewayCallOptions) {
    this.method = method;
    this.#streams = streams;
    this.#statusOf = statusOf;
    this.peer = exchange.peer;
    this.metadata = metadataOf(exchange);
    this.#exchange = exchange;
    this.#response = response;
    this.#observer = observer;
    this.#clock = clock;
    observer.started();
    exchange.onGone(() => this.#cancel(Status.canceled));
    exchange.onWritable(() => {
      if (this.#resumeSending !== undefined) this.#resumeSending();
      else if (!this.#pump.isBusy) this.#guarded(this.#onWritable);
    });
  }

  // ---- For the gateway ----

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  /** Ends the call with deadlineExceeded after so many milliseconds. */
  endAfter(ms: number): void {
    this.#deadline = this.#clock.after(ms, () => this.abort(DEADLINE_EXCEEDED));
  }

  /** Delivers a message of the client. Resolves when the next one may follow. */
  async received(message: Bytes): Promise<void> {
    this.#observer.received(message.length);
    this.#onMessage(message);
    while (this.#paused !== undefined && this.isOpen) await this.#paused;
  }

  halfClosed(): void {
    if (this.isOpen) this.#onHalfClose();
  }

  /** Sends the response of a unary call. Resolves when it is sent, or cannot be. */
  async respond(message: EncodedMessage): Promise<void> {
    if (!this.isOpen) return;
    if (isSmall(message)) {
      this.#observer.sent(lengthOf(message));
      this.#whole(200, jsonOf(this.#response, message));
      this.#over('ended', OK.code);
      return;
    }
    this.#deadline?.cancel();
    await this.#sendLarge(message, '', '');
    this.end();
  }

  // ---- CallContext ----

  get cancelled(): boolean {
    return this.#state === 'cancelled';
  }

  onCancelled(listener: () => void): void {
    if (this.cancelled) queueMicrotask(() => this.#guarded(listener));
    else this.#onCancelled.push(listener);
  }

  onEnded(listener: () => void): void {
    if (this.isOpen) this.#onEnded = listener;
    else queueMicrotask(() => this.#guarded(listener));
  }

  // ---- DuplexStream ----

  write(message: EncodedMessage): boolean {
    if (!this.isOpen) return false;
    if (!isSmall(message)) return this.#pump.write(this.#asStreamed(message));
    if (this.#pump.isBusy) return this.#pump.write(message);
    this.#observer.sent(lengthOf(message));
    this.#begin();
    return this.#exchange.write(`{"result":${jsonOf(this.#response, message)}}\n`);
  }

  onWritable(listener: () => void): void {
    this.#onWritable = listener;
  }

  end(status: CallStatus = OK): void {
    if (!this.isOpen) return;
    if (this.#pump.isBusy) return this.#pump.end(status);
    this.#sendStatus(status);
    return this.#over('ended', status.code);
  }

  fail(error: unknown): void {
    this.abort(this.#statusOf(error));
  }

  /**
   * Ends a call that cannot continue: the client gets the status, and the handler sees a cancellation. `body` is for a
   * client that has had no response yet.
   */
  abort(status: CallStatus, body?: string): void {
    if (!this.isOpen) return;
    this.#sendStatus(status, body);
    this.#cancel(status.code);
  }

  #sendStatus(status: CallStatus, body = this.#streams ? errorLine(status) : errorBody(status)): void {
    if (status.code === OK.code) {
      this.#begin();
      this.#exchange.end();
    } else if (this.#hasBegun) {
      this.#exchange.write(errorLine(status));
      this.#exchange.end();
    } else this.#whole(httpStatusOf(status), body, challengeOf(status));
  }

  onMessage(listener: (message: Bytes) => void): void {
    this.#onMessage = listener;
  }

  onHalfClose(listener: () => void): void {
    this.#onHalfClose = listener;
  }

  pause(): void {
    this.#paused ??= new Promise((resolve) => {
      this.#resume = resolve;
    });
  }

  resume(): void {
    this.#paused = undefined;
    this.#resume();
  }

  // ---- Private ----

  #begin(): void {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    this.#exchange.begin(200, JSON_HEADERS);
  }

  #whole(httpStatus: number, body: string, more: Readonly<Record<string, string>> = {}): void {
    this.#exchange.begin(httpStatus, { ...JSON_HEADERS, ...more, 'Content-Length': String(Buffer.byteLength(body)) });
    this.#exchange.write(body);
    this.#exchange.end();
  }

  /** Converts and sends a message in slices, at the client's pace, between two texts. */
  async #sendLarge(message: EncodedMessage, before: string, after: string): Promise<void> {
    const { streamedBytes, parts } = this.#asStreamed(message);
    this.#observer.sent(streamedBytes);
    const json = new JsonChunks(this.#response, streamedBytes);
    const slices = new Slices(this.#clock);
    await this.#sendText(before);
    for await (const part of parts) {
      for (const fragment of fragmentsOf(part)) {
        for (const text of json.push(fragment)) {
          await this.#sendText(text);
          if (!this.isOpen) return;
          if (slices.isOver) await slices.next();
        }
      }
      if ('chunks' in part && part.chunks !== undefined) returnChunks(part.chunks.splice(0));
    }
    await this.#sendText(after);
  }

  async #sendText(text: string): Promise<void> {
    if (!this.isOpen || text === '') return;
    this.#begin();
    if (this.#exchange.write(text)) return;
    await new Promise<void>((resolve) => {
      this.#resumeSending = resolve;
    });
    this.#resumeSending = undefined;
  }

  /** A message that is in memory counts against the limit of the port until it is sent. */
  #asStreamed(message: EncodedMessage): StreamedMessage {
    return isStreamed(message) ? message : streamedMessage(lengthOf(message), keptWhileSent(this.#exchange, message));
  }

  #cancel(code: Status): void {
    if (!this.isOpen) return;
    const listeners = this.#onCancelled;
    this.#over('cancelled', code);
    for (const listener of listeners) this.#guarded(listener);
  }

  #over(state: 'cancelled' | 'ended', code: Status): void {
    this.#state = state;
    this.#deadline?.cancel();
    this.#onCancelled = [];
    this.#resume();
    this.#resumeSending?.();
    this.#guarded(this.#onEnded);
    this.#observer.handled(code, (performance.now() - this.#begunAt) / 1000);
  }

  /** Calls a listener of the handler. An error ends the call, unless it is over. */
  #guarded(listener: () => void): void {
    try {
      listener();
    } catch (error) {
      this.fail(error);
    }
  }
}

async function* keptWhileSent(exchange: HttpExchange, message: EncodedMessage): AsyncGenerator<EncodedMessage> {
  exchange.keeps(lengthOf(message));
  yield message;
  exchange.keeps(0);
}

function isSmall(message: EncodedMessage): boolean {
  return !isStreamed(message) && lengthOf(message) <= CHUNK_BYTES;
}

/** HTTP wants this header with status 401. Its text is that of etcd's gateway. */
function challengeOf(status: CallStatus): Readonly<Record<string, string>> {
  return httpStatusOf(status) === 401 ? { 'WWW-Authenticate': status.message.replaceAll(/[^ -~]/g, '') } : {};
}

function metadataOf(exchange: HttpExchange): ReadonlyMap<string, string> {
  const metadata = new Map<string, string>();
  for (const [name, value] of exchange.headers) {
    if (name.startsWith(METADATA_PREFIX)) metadata.set(name.slice(METADATA_PREFIX.length), value);
  }
  const authorization = exchange.header('authorization');
  if (authorization !== undefined) metadata.set('authorization', authorization);
  const agent = exchange.header('user-agent');
  if (agent !== undefined) metadata.set('user-agent', agent);
  return metadata;
}
