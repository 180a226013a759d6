/**
 * The gRPC server on our own HTTP/2. It gets connections that begin with HTTP/2's preface. It knows HTTP/2 and gRPC,
 * and nothing of the services.
 *
 *     socket -- ServerConnection --+-- Stream: a call -- handler
 *                                  +-- Stream: a call -- handler
 *                      Transmitter: what all of them send, batched into one write
 */

import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import type { Bytes } from '../../base/index.ts';
import type { EncodedMessage } from '../../codec/index.ts';
import { Scheduler, Slices } from '../../scheduler/index.ts';
import { commonNameOf } from '../../tls/index.ts';
import { reportedStatusOf } from '../call-status.ts';
import { Connections } from '../connections.ts';
import { HeldBytes } from '../held-bytes.ts';
import type { CallStatus, DuplexHandler, Method } from '../port.ts';
import type { GrpcServer, GrpcServerOptions } from '../server.ts';
import { type ConnectionContext, type Peer, ServerConnection } from './connection.ts';
import type { MethodRoute } from './stream.ts';
import type { CallStream } from './stream-host.ts';

export class NativeServer implements GrpcServer {
  readonly #onError: GrpcServerOptions['onError'];
  readonly #context: ConnectionContext;
  readonly #connections = new Connections();
  readonly #serving = new Set<ServerConnection>();
  #isClosing = false;

  constructor(options: GrpcServerOptions) {
    this.#onError = options.onError;
    this.#context = {
      ...options,
      reads: new Scheduler(options.clock),
      writes: new Scheduler(options.clock),
      routes: routesOf(options),
      http: options.http,
      held: options.held ?? new HeldBytes(),
      onError: (error) => options.onError('', error),
      begin: (stream, method) => {
        if (method.kind === 'duplex') this.#guarded(stream, () => serveDuplex(stream, method.handler));
      },
      dispatch: (stream, method, request) => this.#dispatch(stream, method, request),
      guarded: (stream, listener) => this.#guarded(stream, listener),
    };
  }

  accept(socket: Duplex): void {
    if (this.#connections.add(socket)) this.#context.reads.run(() => this.#serve(socket));
  }

  #serve(socket: Duplex): void {
    // Nothing has been read from it, so the client knows that none of its calls has begun.
    if (this.#isClosing) socket.destroy();
    if (socket.destroyed) return;
    const connection = new ServerConnection(this.#context, socket, peerOf(socket));
    this.#serving.add(connection);
    socket.once('close', () => this.#serving.delete(connection));
  }

  async close(graceMs: number): Promise<void> {
    this.#isClosing = true;
    await this.#each((connection) => connection.drain());
    await this.#connections.close(graceMs, () => void this.#each((connection) => connection.abort()));
  }

  async #each(visit: (connection: ServerConnection) => void): Promise<void> {
    const slices = new Slices(this.#context.clock);
    for (const connection of this.#serving) {
      visit(connection);
      if (slices.isOver) await slices.next();
    }
  }

  #guarded(stream: CallStream, listener: () => void): void {
    try {
      listener();
    } catch (error) {
      stream.reject(this.#statusOf(stream, error));
    }
  }

  #dispatch(stream: CallStream, method: Method, request: Bytes): void {
    try {
      if (method.kind === 'unary') this.#unary(stream, method.handler(request, stream));
      else if (method.kind === 'serverStream') this.#stream(stream, method.handler(request, stream, stream));
    } catch (error) {
      stream.end(this.#statusOf(stream, error));
    }
  }

  #unary(stream: CallStream, response: EncodedMessage | Promise<EncodedMessage>): void {
    if (!(response instanceof Promise)) return stream.respond(response);
    void response.then(
      (message) => this.#respond(stream, message),
      (error: unknown) => stream.end(this.#statusOf(stream, error)),
    );
    return undefined;
  }

  #respond(stream: CallStream, message: EncodedMessage): void {
    try {
      stream.respond(message);
    } catch (error) {
      stream.end(this.#statusOf(stream, error));
    }
  }

  #stream(stream: CallStream, done: void | Promise<void>): void {
    if (done instanceof Promise) done.catch((error: unknown) => stream.end(this.#statusOf(stream, error)));
  }

  #statusOf(stream: CallStream, error: unknown): CallStatus {
    return reportedStatusOf(error, stream.method, this.#onError);
  }
}

function serveDuplex(stream: CallStream, handler: DuplexHandler): void {
  const done = handler(stream, stream);
  if (done instanceof Promise) done.catch((error: unknown) => stream.fail(error));
}

function routesOf({ methods, observer }: GrpcServerOptions): ReadonlyMap<string, MethodRoute> {
  const routes = new Map<string, MethodRoute>();
  for (const [name, method] of methods) routes.set(name, { name, method, observer: observer(name, method.kind) });
  return routes;
}

function peerOf(socket: Duplex): Peer {
  const { remoteAddress = '', remotePort = 0 } = socket instanceof Socket ? socket : {};
  const host = remoteAddress.includes(':') ? `[${remoteAddress}]` : remoteAddress;
  const commonName = socket instanceof TLSSocket ? commonNameOf(socket.getPeerCertificate()) : undefined;
  return { address: `${host}:${remotePort}`, commonName };
}
