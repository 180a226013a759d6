/**
 * HTTP for people, probes and Prometheus: routes to plain functions, on connections of HTTP/1 that the port hands over.
 */

import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { promisify } from 'node:util';
import { present } from '../../base/index.ts';
import { Connections } from '../connections.ts';
import { HeldBytes, type Holder } from '../held-bytes.ts';
import { HttpAccess } from './access.ts';
import { type ExchangeHandler, NodeExchange, splitUrl } from './exchange.ts';
import { cleanPath, type HttpResponse, type HttpRoutes, plainError, redirect } from './route.ts';

/** An import of node:http would also load Node's WebSocket client from release 22 on: 90 ms and 3 MB. */
const { createServer } = process.getBuiltinModule('node:http');

/** A connection that is idle for so long is closed. */
const IDLE_MS_MAX = 60_000;

/** How long a client may take to send its headers. Otherwise a slow sender could keep a connection for ever. */
const HEADER_MS_MAX = 60_000;

/** Requests that may wait behind another on a connection. A client that sends more is disconnected. */
export const PIPELINED_MAX = 1024;

export interface HttpServerOptions {
  readonly routes: HttpRoutes;
  /** The handlers of POST requests, by path. HTTP/1 only. */
  readonly exchanges?: ReadonlyMap<string, ExchangeHandler>;
  /** Unrestricted by default. */
  readonly access?: HttpAccess | undefined;
  /** The handler of a path for all methods. HTTP/1 only; no CORS headers are added. It has precedence. */
  readonly site?: ((path: string) => ExchangeHandler | undefined) | undefined;
  /** Shared with other servers of the process. By default it has its own. */
  readonly held?: HeldBytes | undefined;
  /** The response for a path that has no route, or not for this method. Default: 404 and 405 in plain text. */
  readonly missing?: ((path: string) => HttpResponse | undefined) | undefined;
  /** Called for errors that handlers throw. The client sees only status 500. */
  readonly onError: (path: string, error: unknown) => void;
  readonly headerMsMax?: number;
  readonly idleMsMax?: number;
}

export class HttpServer {
  readonly #options: HttpServerOptions;
  readonly #server: Server;
  readonly #connections = new Connections();
  readonly #held: HeldBytes;
  readonly #access: HttpAccess;
  readonly #holders = new WeakMap<Duplex, Holder>();
  /** Connections with a response in flight. */
  readonly #busy = new Set<Duplex>();
  readonly #exchanges = new Set<NodeExchange>();
  readonly #pipelined = new WeakMap<Duplex, { count: number }>();
  #closing = false;

  constructor(options: HttpServerOptions) {
    this.#options = options;
    this.#held = options.held ?? new HeldBytes();
    this.#access = options.access ?? new HttpAccess();
    const { headerMsMax = HEADER_MS_MAX, idleMsMax = IDLE_MS_MAX } = options;
    this.#server = createServer({ connectionsCheckingInterval: headerMsMax / 2 }, (request, response) => {
      void this.#respond(request, response);
    });
    this.#server.headersTimeout = headerMsMax;
    this.#server.timeout = idleMsMax;
    // Node's five seconds would make Prometheus reconnect for each scrape.
    this.#server.keepAliveTimeout = idleMsMax;
    // A body may be a stream of requests. A silent one is closed as idle.
    this.#server.requestTimeout = 0;
    // This server never listens itself, but Node enforces headersTimeout only after this event.
    this.#server.emit('listening');
  }

  accept(socket: Duplex): void {
    if (!this.#connections.add(socket)) return;
    const holder = this.#held.open(() => void socket.destroy());
    this.#holders.set(socket, holder);
    socket.once('close', () => holder.close());
    this.#server.emit('connection', socket);
    // The port has paused it. What was put back flows first.
    socket.resume();
  }

  /** Lets responses in flight finish for at most `graceMs`, then closes what is left. */
  close(graceMs: number): Promise<void> {
    this.#closing = true;
    this.#connections.destroyWhere((connection) => !this.#busy.has(connection));
    for (const exchange of this.#exchanges) exchange.leave();
    this.#server.close();
    return this.#connections.close(graceMs);
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { socket } = request;
    if (response.socket === null) await this.#afterPipelined(response, socket);
    if (socket.destroyed) return;
    this.#busy.add(socket);
    response.once('close', () => this.#busy.delete(socket));
    const held = present(this.#holders.get(socket), 'what is held for a connection');
    const rejection = this.#access.rejection(request.headers, request.url ?? '', socket instanceof TLSSocket);
    const cors = rejection === undefined ? this.#access.headersFor(request.headers.origin) : {};
    if (rejection === undefined && this.#exchange(request, response, held, cors)) return;
    // Nothing else takes a body; one that comes must not block the connection.
    request.resume();
    const result = rejection ?? (await this.#route(request.method ?? '', request.url ?? ''));
    const { status, headers, body } = await compressed(
      whole(result, cors),
      request.headers['accept-encoding']?.toString(),
    );
    if (this.#closing) response.shouldKeepAlive = false;
    response.writeHead(status, headers);
    held.add(body.length);
    response.end(body, () => held.add(-body.length));
  }

  /**
   * Waits until the requests before a pipelined one have their responses. Until then Node would not notify its handler
   * of a disconnect. Never resolves if the client disconnects.
   */
  async #afterPipelined(response: ServerResponse, socket: Duplex): Promise<void> {
    const waiting = this.#pipelined.get(socket) ?? { count: 0 };
    this.#pipelined.set(socket, waiting);
    if (++waiting.count > PIPELINED_MAX) socket.destroy();
    await new Promise((resolve) => response.once('socket', resolve));
    waiting.count--;
  }

  /** Begins the exchange for this request. Returns false if there is none. */
  #exchange(
    request: IncomingMessage,
    response: ServerResponse,
    held: Holder,
    headers: Readonly<Record<string, string>>,
  ): boolean {
    const { url = '' } = request;
    const [path] = splitUrl(url);
    const page = this.#options.site?.(path);
    const handler = page ?? (request.method === 'POST' ? this.#options.exchanges?.get(path) : undefined);
    if (handler === undefined) return false;
    const exchange = new NodeExchange(url, request, response, held);
    this.#exchanges.add(exchange);
    response.once('close', () => this.#exchanges.delete(exchange));
    if (this.#closing) response.shouldKeepAlive = false;
    if (page === undefined) for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
    handler(exchange);
    return true;
  }

  /**
   * Serves a request over HTTP/2. Never rejects. 'http1Only' makes the client retry over HTTP/1, also where the
   * response depends on request headers.
   */
  async serveHttp2(method: string, url: string): Promise<HttpResponse | 'http1Only'> {
    const [path] = splitUrl(url);
    if (this.#access.isRestricted || this.#options.site?.(path) !== undefined) return 'http1Only';
    if (method === 'POST' && this.#options.exchanges?.has(path) === true) return 'http1Only';
    return whole(await this.#route(method, url), this.#access.headersFor(undefined));
  }

  /** Never rejects. */
  async #route(method: string, url: string): Promise<HttpResponse> {
    const [path, query] = splitUrl(url);
    if (method === 'OPTIONS') return { status: 200, body: '' };
    const clean = cleanPath(path);
    if (clean !== path) return redirect(clean, query);
    const { routes } = this.#options;
    // Probes are often written with a slash at the end.
    const handler = routes.get(path) ?? routes.get(path.replace(/\/$/, ''));
    if (handler === undefined) {
      const isKnown = this.#options.exchanges?.has(path) === true;
      const result = this.#options.missing?.(path);
      return (
        result ??
        (isKnown ? plainError(405, 'Method Not Allowed', { Allow: 'POST' }) : plainError(404, '404 page not found'))
      );
    }
    try {
      return await handler({ method, path, query: new URLSearchParams(query) });
    } catch (error) {
      this.#options.onError(path, error);
      return plainError(500, 'Internal Server Error');
    }
  }
}

/** A response with all its headers. */
function whole(
  { status, headers, body }: HttpResponse,
  more: Readonly<Record<string, string>>,
): Required<HttpResponse> {
  return { status, headers: { ...more, ...headers, 'Content-Length': String(Buffer.byteLength(body)) }, body };
}

interface SentResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Buffer;
}

/** Shorter responses fit into a few packets as they are. */
const BYTES_MIN = 8 * 1024;
/** The fastest. Higher levels take twice as long for a few percent. */
const LEVEL = 1;

/**
 * Compresses long responses for clients that accept gzip: Prometheus gets 187 kB of metrics as 13 kB.
 *
 * Runs in Node's thread pool. `accepted` is the request's Accept-Encoding.
 */
async function compressed(response: Required<HttpResponse>, accepted = ''): Promise<SentResponse> {
  if (response.body.length < BYTES_MIN || !/\bgzip\b(?!\s*;\s*q=0(?:\.0*)?\s*(?:,|$))/i.test(accepted)) return response;
  // Loaded only here: few members send so much.
  const { gzip } = process.getBuiltinModule('node:zlib');
  const body = await promisify(gzip)(response.body, { level: LEVEL });
  const vary = [response.headers['Vary'], 'Accept-Encoding'].filter(Boolean).join(', ');
  const headers = { 'Content-Encoding': 'gzip', 'Content-Length': String(body.length), Vary: vary };
  return { status: response.status, headers: { ...response.headers, ...headers }, body };
}
