/** A server that speaks gRPC and does with a call what a test wants: respond, reject, or stay silent. */

import { createServer, type Http2Server, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';

/** Handles a call. `method` is the last part of its path: 'Put'. */
export type Reaction = (stream: ServerHttp2Stream, method: string) => void;

/** A response of no bytes: every message of etcd's may be empty. */
export const respond: Reaction = (stream) => {
  stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
  stream.end(Buffer.alloc(5));
};

export const reject =
  (status: number, message: string): Reaction =>
  (stream) => {
    const trailers = { 'grpc-status': String(status), 'grpc-message': message };
    stream.respond({ 'content-type': 'application/grpc', ...trailers }, { endStream: true });
  };

/** As a process that is stopped: nothing comes back. */
export const hang: Reaction = () => {};

export class FakeEndpoint implements AsyncDisposable {
  /** The methods that were called, in order. */
  readonly called: string[] = [];
  readonly #server: Http2Server;
  readonly #sessions = new Set<ServerHttp2Session>();

  private constructor(reaction: Reaction) {
    this.#server = createServer();
    this.#server.on('session', (session) => this.#sessions.add(session));
    this.#server.on('stream', (stream, headers) => {
      const method = String(headers[':path']).split('/').at(-1) ?? '';
      this.called.push(method);
      stream.on('error', () => {});
      reaction(stream, method);
    });
  }

  static async start(reaction: Reaction, host = '127.0.0.1', port = 0): Promise<FakeEndpoint> {
    const fake = new FakeEndpoint(reaction);
    await new Promise<void>((resolve) => fake.#server.listen(port, host, resolve));
    return fake;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get endpoint(): string {
    return `127.0.0.1:${this.port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const session of this.#sessions) session.destroy();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}
