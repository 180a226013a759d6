/**
 * etcd's API as JSON over HTTP, for clients without gRPC, such as curl and Patroni.
 *
 *     curl http://localhost:2379/v3/kv/put -d '{"key":"Zm9v","value":"YmFy"}'
 *
 * A request is encoded as its gRPC message and goes through the same guards to the same handler. The response is
 * converted to JSON. Nothing here depends on a particular service.
 */

import { type Bytes, type Clock, Status } from '../../../base/index.ts';
import { Scheduler } from '../../../scheduler/index.ts';
import {
  CallError,
  type CallObserver,
  type CallStatus,
  type ExchangeHandler,
  type HttpExchange,
  type HttpResponse,
  type Method,
  type MethodObserver,
  type Methods,
  reportedStatusOf,
  STOPPED,
  timeoutMsOf,
} from '../../../wire/index.ts';
import { METHOD_TABLE } from '../../method-table.ts';
import { GatewayCall } from './gateway-call.ts';
import { requestOf } from './json-request.ts';
import { errorBody, httpStatusOf } from './json-response.ts';
import { JsonError } from './json-text.ts';
import { JsonValues } from './json-values.ts';
import { type MethodShape, Shapes } from './shape.ts';

export interface GatewayOptions {
  readonly methods: Methods;
  readonly observer: CallObserver;
  readonly clock: Clock;
  /** The limit for an encoded request. Its JSON may be twice as long. */
  readonly requestBytesMax: number;
  /** Called with unexpected errors. The client gets only the status Internal. */
  readonly onError: (method: string, error: unknown) => void;
}

/**
 * These streams continue after the end of the request body. Others end once all their requests have their responses.
 */
const OUTLIVES_BODY: ReadonlySet<string> = new Set(['/etcdserverpb.Watch/Watch']);

/** The second prefix is that of etcd 3.3. */
const PREFIXES = ['/v3/', '/v3beta/'];

/** The full name of the method by path. */
export const GATEWAY_PATHS: ReadonlyMap<string, string> = new Map(
  [...METHOD_TABLE].flatMap(([name, { paths }]) =>
    PREFIXES.flatMap((prefix) => paths.map((path) => [prefix + path, name] as const)),
  ),
);

/** The handlers by path. */
export function gatewayExchanges(options: GatewayOptions): ReadonlyMap<string, ExchangeHandler> {
  const shapes = new Shapes();
  const scheduler = new Scheduler(options.clock);
  const handlers = new Map<string, ExchangeHandler>();
  for (const [path, name] of GATEWAY_PATHS) {
    const method = options.methods.get(name);
    if (method === undefined) continue;
    const route = new GatewayRoute(options, scheduler, name, method, shapes.method(name));
    handlers.set(path, (exchange) => void route.serve(exchange));
  }
  return handlers;
}

/** The response to an unknown path, or to a known one without POST. Undefined if the path is not the gateway's. */
export function gatewayMissing(path: string): HttpResponse | undefined {
  if (!PREFIXES.some((prefix) => path.startsWith(prefix))) return undefined;
  const isKnown = GATEWAY_PATHS.has(path);
  const status: CallStatus = isKnown
    ? { code: Status.unimplemented, message: 'Method Not Allowed' }
    : { code: Status.notFound, message: 'Not Found' };
  const headers = { 'Content-Type': 'application/json', ...(isKnown ? { Allow: 'POST' } : {}) };
  return { status: httpStatusOf(status), headers, body: errorBody(status) };
}

class GatewayRoute {
  readonly #options: GatewayOptions;
  /** Reading a long request takes a millisecond, and a hundred may come together. */
  readonly #scheduler: Scheduler;
  readonly #name: string;
  readonly #method: Method;
  readonly #shape: MethodShape;
  readonly #observer: MethodObserver;

  constructor(options: GatewayOptions, scheduler: Scheduler, name: string, method: Method, shape: MethodShape) {
    this.#options = options;
    this.#scheduler = scheduler;
    this.#name = name;
    this.#method = method;
    this.#shape = shape;
    this.#observer = options.observer(name, method.kind);
  }

  /** Never rejects. */
  async serve(exchange: HttpExchange): Promise<void> {
    const call = new GatewayCall({
      method: this.#name,
      streams: this.#method.kind !== 'unary',
      exchange,
      response: this.#shape.response,
      observer: this.#observer,
      clock: this.#options.clock,
      statusOf: (error) => this.#statusOf(error),
    });
    try {
      const timeoutMs = timeoutOf(exchange);
      if (timeoutMs > 0) call.endAfter(timeoutMs);
      const method = this.#method;
      if (method.kind === 'duplex') {
        exchange.onLeaving(() => call.abort(STOPPED));
        await Promise.all([method.handler(call, call), this.#readStream(exchange, call)]);
        return;
      }
      const request = await this.#request(exchange);
      this.#observer.received(request.length);
      if (!call.isOpen) return;
      if (method.kind === 'unary') await call.respond(await method.handler(request, call));
      else await method.handler(request, call, call);
    } catch (error) {
      const status = this.#statusOf(error);
      // As in etcd, an unreadable request is no part of a stream.
      if (error instanceof JsonError) call.abort(status, errorBody(status));
      else if (this.#method.kind === 'duplex') call.abort(status);
      else call.end(status);
    }
  }

  /** Reads the request of a unary call. As in etcd, an empty body is an empty message, and text after it is ignored. */
  async #request(exchange: HttpExchange): Promise<Bytes> {
    const values = new JsonValues();
    for await (const chunk of exchange.body) {
      const [text] = values.push(chunk);
      if (text !== undefined) return this.#message(text);
      this.#checkSize(values.keptBytes / 2);
      exchange.keeps(values.keptBytes);
    }
    return this.#message(values.finish() ?? '{}');
  }

  async #readStream(exchange: HttpExchange, call: GatewayCall): Promise<void> {
    const values = new JsonValues();
    for await (const chunk of exchange.body) {
      for (const text of values.push(chunk)) await this.#deliver(call, text);
      if (!call.isOpen) return;
      this.#checkSize(values.keptBytes / 2);
      exchange.keeps(values.keptBytes);
    }
    const last = values.finish();
    if (last !== undefined) await this.#deliver(call, last);
    if (!OUTLIVES_BODY.has(this.#name)) call.halfClosed();
  }

  async #deliver(call: GatewayCall, text: string): Promise<void> {
    if (!call.isOpen) return;
    const message = await this.#message(text);
    if (call.isOpen) await call.received(message);
  }

  #message(text: string): Promise<Bytes> {
    return this.#scheduler.call(() => this.#encoded(text));
  }

  #encoded(text: string): Bytes {
    const message = requestOf(this.#shape.request, text);
    this.#checkSize(message.length);
    return message;
  }

  #checkSize(bytes: number): void {
    if (bytes > this.#options.requestBytesMax) throw new TooLargeError(this.#options.requestBytesMax);
  }

  #statusOf(error: unknown): CallStatus {
    if (error instanceof JsonError) {
      // etcd's gateway returns Unknown for a stream that ends because of its request.
      const code = this.#method.kind === 'duplex' ? Status.unknown : Status.invalidArgument;
      return { code, message: error.message };
    }
    if (error instanceof TooLargeError) return { code: Status.resourceExhausted, message: error.message };
    return reportedStatusOf(error, this.#name, this.#options.onError);
  }
}

/** In milliseconds. 0: the client sets no limit. */
function timeoutOf(exchange: HttpExchange): number {
  const text = exchange.header('grpc-timeout') ?? '';
  const timeoutMs = text === '' ? 0 : timeoutMsOf(text);
  if (timeoutMs !== undefined) return timeoutMs;
  throw new CallError({ code: Status.invalidArgument, message: `invalid grpc-timeout: ${text}` });
}

class TooLargeError extends Error {
  override readonly name = 'TooLargeError';

  constructor(bytesMax: number) {
    super(`grpc: received message larger than max (${bytesMax})`);
  }
}
