/** An HTTP/1 request with a body, whose response may be written in chunks while the body is still arriving. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { TLSSocket } from 'node:tls';
import type { Bytes } from '../../base/index.ts';
import type { Holder } from '../held-bytes.ts';

export interface HttpExchange {
  readonly method: string;
  readonly path: string;
  /** Whether it came over TLS. */
  readonly isEncrypted: boolean;
  /** A header of the request. The name is in lower case. */
  header(name: string): string | undefined;
  /** All headers of the request, with names in lower case. */
  readonly headers: Iterable<readonly [name: string, value: string]>;
  /** Address of the client, 'host:port'. */
  readonly peer: string;
  /** Ends early if the client disconnects. */
  readonly body: AsyncIterable<Bytes>;
  /** Reports the memory that is held for the client now: an incomplete body, or a response that is not written yet. */
  keeps(bytes: number): void;
  /** Sends the status and the headers. Must be called once, first. */
  begin(status: number, headers: Readonly<Record<string, string>>): void;
  /** Sends a chunk. Returns false for backpressure: wait for onWritable before the next one. */
  write(chunk: string | Bytes): boolean;
  onWritable(listener: () => void): void;
  end(): void;
  /** The client has disconnected before the end. One listener. */
  onGone(listener: () => void): void;
  /** The server shuts down: an endless stream must be ended. One listener. */
  onLeaving(listener: () => void): void;
}

/** Must not throw. */
export type ExchangeHandler = (exchange: HttpExchange) => void;

export class NodeExchange implements HttpExchange {
  readonly path: string;
  readonly peer: string;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #held: Holder;
  #keptBytes = 0;
  #leave: () => void = () => undefined;

  constructor(url: string, request: IncomingMessage, response: ServerResponse, held: Holder) {
    [this.path] = splitUrl(url);
    this.#held = held;
    const { remoteAddress = '', remotePort = 0 } = request.socket;
    this.peer = `${remoteAddress.includes(':') ? `[${remoteAddress}]` : remoteAddress}:${remotePort}`;
    this.#request = request;
    this.#response = response;
    // The idle limit ends only a request whose body is incomplete and whose response has not begun.
    response.on('timeout', () => {
      if (!request.complete && !response.headersSent) response.destroy();
    });
    // These report only a disconnect, which the 'close' event handles.
    request.on('error', () => undefined);
    response.on('error', () => undefined);
    response.once('close', () => this.keeps(0));
  }

  get method(): string {
    return this.#request.method ?? '';
  }

  get isEncrypted(): boolean {
    return this.#request.socket instanceof TLSSocket;
  }

  header(name: string): string | undefined {
    const value = this.#request.headers[name];
    return Array.isArray(value) ? value.join(', ') : value;
  }

  get headers(): Iterable<readonly [string, string]> {
    return Object.keys(this.#request.headers).map((name) => [name, this.header(name) ?? '']);
  }

  get body(): AsyncIterable<Bytes> {
    return chunksOf(this.#request);
  }

  keeps(bytes: number): void {
    this.#held.add(bytes - this.#keptBytes);
    this.#keptBytes = bytes;
  }

  begin(status: number, headers: Readonly<Record<string, string>>): void {
    this.#response.writeHead(status, headers);
    this.#response.flushHeaders();
  }

  write(chunk: string | Bytes): boolean {
    this.#held.add(chunk.length);
    return this.#response.write(chunk, () => this.#held.add(-chunk.length));
  }

  onWritable(listener: () => void): void {
    this.#response.on('drain', listener);
  }

  end(): void {
    this.#response.end();
  }

  onGone(listener: () => void): void {
    this.#response.once('close', () => {
      if (!this.#response.writableFinished) listener();
    });
  }

  onLeaving(listener: () => void): void {
    this.#leave = listener;
  }

  leave(): void {
    this.#leave();
  }
}

/** '/a/b?c=d' -> ['/a/b', 'c=d'] */
export function splitUrl(url: string): [path: string, query: string] {
  const at = url.indexOf('?');
  return at < 0 ? [url, ''] : [url.slice(0, at), url.slice(at + 1)];
}

async function* chunksOf(request: IncomingMessage): AsyncIterable<Bytes> {
  try {
    for await (const chunk of request) yield chunk as Bytes;
  } catch (error) {
    // The client has gone.
    if (!request.destroyed) throw error;
  }
}
