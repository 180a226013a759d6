/** The port that clients talk to: gRPC and plain HTTP on one socket. */

import type { Socket } from 'node:net';
import { unreachable } from '../base/index.ts';
import type { OnRejected, TlsPolicy } from '../tls/index.ts';
import { HeldBytes } from './held-bytes.ts';
import { HttpServer, type HttpServerOptions } from './http/server.ts';
import type { ListenAddress } from './listen.ts';
import { NativeServer } from './native/server.ts';
import { PortMux } from './port-mux.ts';
import type { GrpcServer, GrpcServerOptions, ServeHttp } from './server.ts';

/** The HTTP/2 server under gRPC: `native` is ours, `grpc-js` the library. */
export type WireKind = 'native' | 'grpc-js';

export interface ClientPortOptions {
  readonly wire: WireKind;
  readonly grpc: GrpcServerOptions;
  readonly http: HttpServerOptions;
  /** Whether plain HTTP is also served over HTTP/2. False if it has addresses of its own. */
  readonly servesHttp2?: boolean;
  /** The limit for each address, see PortMuxOptions. */
  readonly connectionsMax?: number | undefined;
  readonly onRejected?: OnRejected;
  /** What the port may buffer for all clients together, see HeldBytes. */
  readonly heldBytesMax?: number;
}

/** What one address of the port takes. */
export interface Entrance {
  /** Given for TLS. */
  readonly tls?: TlsPolicy | undefined;
  readonly takesPlain?: boolean;
  /** Both if not given. */
  readonly serves?: 'grpc' | 'http';
}

/** The response to HTTP/1 clients where only gRPC is served. */
const HTTP_ELSEWHERE =
  'HTTP/1.1 421 Misdirected Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n' +
  'This address serves gRPC alone. HTTP is served at --listen-client-http-urls.\n';

export class ClientPort {
  readonly #prefersHttp2: boolean;
  readonly #grpc: GrpcServer;
  readonly #http: HttpServer;
  readonly #gate: Pick<ClientPortOptions, 'connectionsMax' | 'onRejected'>;
  readonly #muxes: PortMux[] = [];

  private constructor(options: ClientPortOptions, grpc: GrpcServer, http: HttpServer) {
    // grpc-js serves nothing but gRPC over HTTP/2.
    this.#prefersHttp2 = options.wire === 'native';
    this.#grpc = grpc;
    this.#http = http;
    this.#gate = options;
  }

  /** Makes a port that does not listen yet. */
  static async make(options: ClientPortOptions): Promise<ClientPort> {
    const held = new HeldBytes(options.heldBytesMax);
    const http = new HttpServer({ held, ...options.http });
    const serveHttp: ServeHttp = (method, url) => http.serveHttp2(method, url);
    const overHttp2 = options.servesHttp2 === false ? {} : { http: serveHttp };
    const grpc = await grpcServer(options.wire, { held, ...options.grpc, ...overHttp2 });
    return new ClientPort(options, grpc, http);
  }

  /** Listens at one more address or Unix socket. Rejects if it is not available. */
  async listenAt(address: ListenAddress, { tls, takesPlain, serves }: Entrance): Promise<{ readonly port: number }> {
    const mux = new PortMux({
      grpc: (socket) => (serves === 'http' ? socket.destroy() : this.#grpc.accept(socket)),
      http: (socket) => (serves === 'grpc' ? sendElsewhere(socket) : this.#http.accept(socket)),
      tls,
      takesPlain,
      prefersHttp2: serves === undefined ? this.#prefersHttp2 : serves === 'grpc',
      connectionsMax: this.#gate.connectionsMax,
      onRejected: this.#gate.onRejected,
    });
    const listening = await mux.listenAt(address);
    this.#muxes.push(mux);
    return listening;
  }

  /**
   * Graceful shutdown: accepts no more connections, ends streams, and finishes the calls in flight within `graceMs`.
   * The rest is aborted.
   */
  async close(graceMs: number): Promise<void> {
    await Promise.all(this.#muxes.map((mux) => mux.close()));
    await Promise.all([this.#grpc.close(graceMs), this.#http.close(graceMs)]);
  }
}

function sendElsewhere(socket: Socket): void {
  socket.end(HTTP_ELSEWHERE, () => socket.destroy());
}

async function grpcServer(wire: WireKind, options: GrpcServerOptions): Promise<GrpcServer> {
  switch (wire) {
    case 'native':
      return new NativeServer(options);
    case 'grpc-js': {
      // Loaded only when it is used, because that takes an eighth of a member's start.
      const { GrpcJsServer } = await import('./grpc-js/server.ts');
      return new GrpcJsServer(options);
    }
    default:
      return unreachable(wire);
  }
}
