/** A gRPC proxy on loopback. It passes calls to a real server, or plays a member with a fault. */

import { once } from 'node:events';
import {
  type ClientHttp2Session,
  connect,
  constants,
  createServer,
  type Http2Server,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import type { AddressInfo } from 'node:net';
import { ERRORS, type ErrorCode } from '../../src/base/index.ts';

export interface ProxiedCall {
  /** The last part of the path: 'Put'. */
  readonly method: string;
  readonly requiresLeader: boolean;
  /** The number of the connection, from 1. */
  readonly connection: number;
}

/** Pass the call on, never respond, reset it with REFUSED_STREAM, or reject it with an error of etcd. */
export type Handling = 'pass' | 'hang' | 'refuse' | ErrorCode;

export const asLearner = ({ method }: ProxiedCall): Handling =>
  method === 'Status' ? 'pass' : 'notSupportedForLearner';

export function withoutLeader({ method, requiresLeader }: ProxiedCall): Handling {
  if (requiresLeader) return 'noLeader';
  return method === 'Status' || method === 'Check' ? 'pass' : 'hang';
}

export class GrpcProxy implements AsyncDisposable {
  readonly calls: ProxiedCall[] = [];
  connections = 0;
  #handle: (call: ProxiedCall) => Handling;
  readonly #server: Http2Server = createServer();
  readonly #sessions = new Set<ServerHttp2Session | ClientHttp2Session>();
  /** For each call that was passed on: applies the current handling to it. */
  readonly #passed = new Set<() => void>();

  private constructor(target: string, handle: (call: ProxiedCall) => Handling) {
    this.#handle = handle;
    this.#server.on('session', (session) => {
      const connection = ++this.connections;
      const upstream = connect(`http://${target}`).on('error', () => session.destroy());
      this.#sessions.add(session).add(upstream);
      session.on('close', () => upstream.destroy());
      upstream.on('close', () => session.destroy());
      session.on('stream', (stream, headers) => this.#serve(stream, headers, upstream, connection));
    });
  }

  /** `target` is 'host:port'. */
  static async start(target: string, handle: (call: ProxiedCall) => Handling = () => 'pass'): Promise<GrpcProxy> {
    const proxy = new GrpcProxy(target, handle);
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  get endpoint(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  count(method: string): number {
    return this.calls.filter((call) => call.method === method).length;
  }

  /** Changes the handling, also of the calls in flight. */
  set(handle: (call: ProxiedCall) => Handling): void {
    this.#handle = handle;
    for (const apply of this.#passed) apply();
  }

  /** Breaks all connections. */
  reset(): void {
    for (const session of this.#sessions) session.destroy();
    this.#sessions.clear();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.reset();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #serve(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    upstream: ClientHttp2Session,
    connection: number,
  ): void {
    const method = String(headers[':path']).split('/').at(-1) ?? '';
    const call = { method, requiresLeader: headers['hasleader'] === 'true', connection };
    this.calls.push(call);
    // Callers cancel their calls, and tests break connections.
    stream.on('error', () => {});
    const handling = this.#handle(call);
    if (handling !== 'pass' || upstream.closed || upstream.destroyed) return fail(stream, handling);
    const request = upstream.request(headers).on('error', () => stream.destroy());
    let trailers: IncomingHttpHeaders = {};
    stream.pipe(request);
    stream.on('wantTrailers', () => stream.sendTrailers(trailers));
    request.on('trailers', (received: IncomingHttpHeaders) => (trailers = received));
    request.on('response', (response) => {
      if (stream.destroyed || stream.headersSent) return;
      if ('grpc-status' in response) return stream.respond(response, { endStream: true });
      stream.respond(response, { waitForTrailers: true });
      request.pipe(stream);
    });
    const apply = (): void => {
      const now = this.#handle(call);
      if (now === 'pass') return;
      this.#passed.delete(apply);
      stream.unpipe(request);
      request.unpipe(stream).removeAllListeners('response');
      if (!stream.headersSent) return fail(stream, now);
      if (now === 'hang' || now === 'refuse') return;
      trailers = statusOf(now);
      stream.end();
    };
    this.#passed.add(apply);
    stream.on('close', () => {
      this.#passed.delete(apply);
      request.close(constants.NGHTTP2_CANCEL);
    });
  }
}

function fail(stream: ServerHttp2Stream, handling: Handling): void {
  if (handling === 'refuse') stream.close(constants.NGHTTP2_REFUSED_STREAM);
  if (handling === 'refuse' || handling === 'hang' || handling === 'pass') return;
  stream.respond({ 'content-type': 'application/grpc', ...statusOf(handling) }, { endStream: true });
}

function statusOf(code: ErrorCode): IncomingHttpHeaders {
  return { 'grpc-status': String(ERRORS[code].status), 'grpc-message': ERRORS[code].text };
}
