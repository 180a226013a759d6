/**
 * The wire port on @grpc/grpc-js. Messages pass through as bytes: no serializer of grpc-js ever sees a field.
 *
 * grpc-js is not given a port. Connections are injected into it (see port-mux.ts), so that HTTP/1 can live on the same
 * one.
 */

import type { Duplex } from 'node:stream';
import * as grpc from '@grpc/grpc-js';
import { type Bytes, Status, TIMER_MS_MAX } from '../../base/index.ts';
import { collected, type EncodedMessage, isStreamed, lengthOf } from '../../codec/index.ts';
import { reportedStatusOf, STOPPED } from '../call-status.ts';
import { Connections } from '../connections.ts';
import type { CallStatus, DuplexHandler, Method, ServerStreamHandler, UnaryHandler } from '../port.ts';
import type { GrpcServer, GrpcServerOptions, MethodObserver } from '../server.ts';
import { GrpcJsCall } from './call.ts';
import { GrpcJsDuplexStream, GrpcJsSendStream } from './stream.ts';

export class GrpcJsServer implements GrpcServer {
  readonly #options: GrpcServerOptions;
  readonly #server: grpc.Server;
  readonly #injector: ReturnType<grpc.Server['createConnectionInjector']>;
  readonly #connections = new Connections();
  readonly #calls = new Set<GrpcJsCall>();

  constructor(options: GrpcServerOptions) {
    this.#options = options;
    this.#server = new grpc.Server({
      'grpc.max_receive_message_length': options.requestBytesMax,
      'grpc.max_send_message_length': -1,
      'grpc.max_concurrent_streams': options.streamsMax,
      // The library hands them to a timer as they are.
      'grpc.keepalive_time_ms': Math.min(options.keepaliveIntervalMs, TIMER_MS_MAX),
      'grpc.keepalive_timeout_ms': Math.min(options.keepaliveTimeoutMs, TIMER_MS_MAX),
      'grpc.enable_channelz': 0,
    });
    for (const [name, method] of options.methods) this.#register(name, method);
    this.#injector = this.#server.createConnectionInjector(grpc.ServerCredentials.createInsecure());
  }

  accept(socket: Duplex): void {
    // HTTP/2 has no half-closed connections: when the client ends one, it is over.
    socket.allowHalfOpen = false;
    if (this.#connections.add(socket)) this.#injector.injectConnection(socket);
  }

  async close(graceMs: number): Promise<void> {
    // Its own time limit comes after ours.
    this.#injector.drain(2 * graceMs);
    for (const call of this.#calls) call.leave();
    await this.#connections.close(graceMs, () => {
      for (const call of this.#calls) call.abort();
    });
    this.#server.forceShutdown();
  }

  #register(name: string, method: Method): void {
    const observer = this.#options.observer(name, method.kind);
    switch (method.kind) {
      case 'unary':
        this.#server.register(name, this.#unary(name, method.handler, observer), serialized, deserialized, 'unary');
        break;
      case 'serverStream':
        this.#server.register(
          name,
          this.#serverStream(name, method.handler, observer),
          serialized,
          deserialized,
          'serverStream',
        );
        break;
      case 'duplex':
        this.#server.register(name, this.#duplex(name, method.handler, observer), serialized, deserialized, 'bidi');
        break;
      default:
        method satisfies never;
    }
  }

  #unary(name: string, handler: UnaryHandler, observer: MethodObserver): grpc.handleUnaryCall<Bytes, EncodedMessage> {
    return (surface, respond) => {
      const call = new GrpcJsCall(name, surface, observer, this.#options.onError, this.#calls);
      observer.received(surface.request.length);
      call.sendStopped = () => respond(statusObject(STOPPED));
      const succeed = (response: EncodedMessage): void => {
        if (!call.isOpen) return;
        // grpc-js takes only whole messages.
        if (isStreamed(response)) return void collected(response).then(succeed).catch(fail);
        observer.sent(lengthOf(response));
        return call.end(Status.ok, () => respond(null, response));
      };
      const fail = (error: unknown): void => {
        const status = reportedStatusOf(error, name, this.#options.onError);
        call.end(status.code, () => respond(statusObject(status)));
      };
      try {
        const response = handler(surface.request, call);
        if (response instanceof Promise) response.then(succeed).catch(fail);
        else succeed(response);
      } catch (error) {
        fail(error);
      }
    };
  }

  #serverStream(
    name: string,
    handler: ServerStreamHandler,
    observer: MethodObserver,
  ): grpc.handleServerStreamingCall<Bytes, EncodedMessage> {
    return (surface) => {
      const call = new GrpcJsCall(name, surface, observer, this.#options.onError, this.#calls);
      observer.received(surface.request.length);
      const fail = (error: unknown): void => stream.end(reportedStatusOf(error, name, this.#options.onError));
      const stream: GrpcJsSendStream = new GrpcJsSendStream(surface, call, observer, fail);
      try {
        const done = handler(surface.request, stream, call);
        if (done instanceof Promise) done.catch(fail);
      } catch (error) {
        fail(error);
      }
    };
  }

  #duplex(
    name: string,
    handler: DuplexHandler,
    observer: MethodObserver,
  ): grpc.handleBidiStreamingCall<Bytes, EncodedMessage> {
    return (surface) => {
      const call = new GrpcJsCall(name, surface, observer, this.#options.onError, this.#calls);
      const fail = (error: unknown): void => stream.reject(reportedStatusOf(error, name, this.#options.onError));
      const stream: GrpcJsDuplexStream = new GrpcJsDuplexStream(surface, call, observer, fail);
      try {
        const done = handler(stream, call);
        if (done instanceof Promise) done.catch(fail);
      } catch (error) {
        fail(error);
      }
    };
  }
}

function statusObject(status: CallStatus): Partial<grpc.StatusObject> {
  // oxlint-disable-next-line typescript/no-unsafe-enum-assignment -- both enums have gRPC's numbers
  return { code: status.code, details: status.message };
}

/**
 * A message in chunks, as grpc-js takes it. grpc-js copies what a serializer returns behind gRPC's five-byte prefix:
 *
 *     output = allocate(5 + given.byteLength)     given.copy(output, 5)
 *
 * and uses nothing else of it. So the chunks of a message can copy themselves and need not be joined first. A response
 * of 60 MB is copied once instead of twice, and each event makes one buffer less.
 */
class Chunks {
  readonly byteLength: number;
  readonly #chunks: readonly Bytes[];

  constructor(chunks: readonly Bytes[]) {
    this.#chunks = chunks;
    this.byteLength = lengthOf(chunks);
  }

  copy(to: Uint8Array, begin: number): void {
    let at = begin;
    for (const chunk of this.#chunks) {
      to.set(chunk, at);
      at += chunk.length;
    }
  }
}

/** The serializer of every method. */
function serialized(message: EncodedMessage): Buffer {
  if (!(message instanceof Uint8Array)) {
    // grpc-js uses only those methods of a Buffer that Chunks has.
    return new Chunks(message) as unknown as Buffer;
  }
  return Buffer.isBuffer(message) ? message : Buffer.from(message.buffer, message.byteOffset, message.length);
}

/** The deserializer of every method. */
const deserialized = (buffer: Buffer): Bytes => buffer;
