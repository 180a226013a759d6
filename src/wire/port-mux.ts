/**
 * One port for gRPC and HTTP/1. An HTTP/2 client that knows what it talks to begins with a preface that HTTP/1 leaves
 * unused (RFC 9113, section 3.4), so the first bytes distinguish the two:
 *
 *     PRI * HTTP/2.0\r\n...     gRPC
 *     GET /health HTTP/1.1      HTTP/1, from the first byte that differs
 *     (nothing, for 10 s)       closed
 *
 * Everything else goes to HTTP/1, which rejects it in words that a person can read.
 *
 * The port waits for no more bytes than the preface has, and puts back what it has read. On a TLS port the handshake
 * comes first (tls/acceptor.ts), and the decrypted bytes are examined: a client that agreed on `h2` begins with the
 * preface as well. A port may take TLS and plain text; the first byte distinguishes them.
 */

import { createServer, type Server, type Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { addressOf, type OnRejected, TLS_HANDSHAKE, TlsAcceptor, type TlsPolicy } from '../tls/index.ts';
import { Connections } from './connections.ts';
import { type ListenAddress, listenAt } from './listen.ts';
import { PREFACE } from './native/frame.ts';

/** How long a client may take to show which protocol it speaks. */
export const SNIFF_MS_MAX = 10_000;

/** After this silence, TCP sends keepalive probes. */
const TCP_KEEPALIVE_MS = 30_000;

export interface PortMuxOptions {
  readonly grpc: (socket: Socket) => void;
  readonly http: (socket: Socket) => void;
  readonly sniffMsMax?: number;
  /** Set if the port speaks TLS. */
  readonly tls?: TlsPolicy | undefined;
  /** Whether a TLS port takes plain text as well. */
  readonly takesPlain?: boolean | undefined;
  /** Whether a TLS client that offers both protocols gets HTTP/2. True if `grpc` serves plain HTTP as well. */
  readonly prefersHttp2?: boolean;
  /** Connections that may be open at a time; further ones are closed. */
  readonly connectionsMax?: number | undefined;
  /** Called for each connection that is rejected: too many, TLS on one end only, or not allowed. */
  readonly onRejected?: OnRejected | undefined;
}

export class PortMux {
  readonly #options: PortMuxOptions;
  readonly #server: Server;
  readonly #protocols: readonly string[];
  /** One for all connections, except on a Unix socket: see #acceptorFor. */
  readonly #acceptors = new Set<TlsAcceptor>();
  readonly #onRejected: OnRejected;
  /** Connections that have not shown their protocol yet. */
  readonly #undecided = new Connections();

  constructor(options: PortMuxOptions) {
    this.#options = options;
    this.#onRejected = options.onRejected ?? (() => {});
    this.#protocols = options.prefersHttp2 === true ? ['h2', 'http/1.1'] : ['http/1.1', 'h2'];
    this.#server = createServer(
      { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: TCP_KEEPALIVE_MS },
      (socket) => {
        if (options.tls === undefined || options.takesPlain === true) this.accept(socket);
        else this.#acceptorFor(socket, options.tls).accept(socket);
      },
    );
    const { connectionsMax } = options;
    if (connectionsMax !== undefined) {
      this.#server.maxConnections = connectionsMax;
      this.#server.on('drop', (dropped) => {
        const error = `there are ${connectionsMax} connections already, which is the limit`;
        this.#onRejected({ address: `${dropped?.remoteAddress ?? '?'}:${dropped?.remotePort ?? 0}`, error });
      });
    }
  }

  /** Port 0 takes any free one. Rejects if the address is not available. */
  async listenAt(address: ListenAddress): Promise<{ readonly port: number }> {
    return { port: await listenAt(this.#server, address) };
  }

  /**
   * Takes no more connections, and closes those that have not shown their protocol. The others belong to their servers.
   */
  async close(): Promise<void> {
    this.#server.close();
    for (const acceptor of this.#acceptors) acceptor.close();
    await this.#undecided.close(0);
  }

  /** Finds out what a new connection speaks, decrypted if necessary, and hands it on. */
  accept(socket: Socket): void {
    // An error of the socket must not end the process, wherever the socket is by then.
    socket.on('error', () => socket.destroy());
    if (!this.#undecided.add(socket)) return;
    const timer = setTimeout(() => socket.destroy(), this.#options.sniffMsMax ?? SNIFF_MS_MAX);
    let seen = Buffer.alloc(0);

    const handTo = (server: (socket: Socket) => void): void => {
      release();
      this.#undecided.remove(socket);
      socket.pause();
      socket.unshift(seen);
      server(socket);
    };
    const onData = (data: Buffer): void => {
      seen = Buffer.concat([seen, data]);
      if (seen[0] === TLS_HANDSHAKE && !(socket instanceof TLSSocket)) {
        const { tls } = this.#options;
        if (tls !== undefined) return handTo((raw) => this.#secure(raw, tls));
        this.#onRejected({ address: addressOf(socket), error: 'TLS on a port that does not speak it' });
        socket.destroy();
        return;
      }
      const length = Math.min(seen.length, PREFACE.length);
      if (!seen.subarray(0, length).equals(PREFACE.subarray(0, length))) handTo(this.#options.http);
      else if (length === PREFACE.length) handTo(this.#options.grpc);
    };
    // A client that ends here has sent no request.
    const onEnd = (): void => void socket.destroy();
    const release = (): void => {
      clearTimeout(timer);
      socket.off('data', onData);
      socket.off('end', onEnd);
      socket.off('close', release);
    };
    socket.on('data', onData);
    socket.on('end', onEnd);
    socket.on('close', release);
  }

  /** Puts back the bytes that were read; they are delivered first. */
  #secure(socket: Socket, tls: TlsPolicy): void {
    this.#acceptorFor(socket, tls).accept(socket);
    socket.resume();
  }

  /**
   * The TLS acceptor identifies connections by their addresses, and on a Unix socket all have the same. So each gets
   * its own acceptor there, which costs a millisecond.
   */
  #acceptorFor(socket: Socket, tls: TlsPolicy): TlsAcceptor {
    const isUnix = socket.remoteAddress === undefined;
    const [shared] = this.#acceptors;
    if (shared !== undefined && !isUnix) return shared;
    const acceptor = new TlsAcceptor(tls, this.#protocols, (secured) => this.accept(secured), this.#onRejected);
    this.#acceptors.add(acceptor);
    if (isUnix) socket.once('close', () => this.#acceptors.delete(acceptor));
    return acceptor;
  }
}
