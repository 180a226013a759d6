/** A request over HTTP/1 with a body, whose answer may be given piece by piece, and while more of the body comes. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { TLSSocket } from 'node:tls';
import type { Bytes } from '../../base/index.ts';
import type { Holder } from '../held-bytes.ts';

export interface HttpExchange {
  readonly method: string;
  readonly path: string;
  readonly query: URLSearchParams;
  /** Whether it came over TLS. */
  readonly isEncrypted: boolean;
  /** A header of the request. The name is in lower case. */
  header(name: string): string | undefined;
  /** All headers of the request, with names in lower case. */
  readonly headers: Iterable<readonly [name: string, value: string]>;
  /** Address of the client, 'host:port'. */
  readonly peer: string;
  /** As it comes. Ends early if the client goes. */
  readonly body: AsyncIterable<Bytes>;
  /**
   * Tells how much memory is kept for the client just now: a body whose rest has not come, or an answer that is still
   * to be written.
   */
  keeps(bytes: number): void;
  /** Sends the head of the answer; once, before all else. */
  begin(status: number, headers: Readonly<Record<string, string>>): void;
  /** Sends a piece. False: enough is buffered; hold the next one until onWritable fires. */
  write(piece: string | Bytes): boolean;
  onWritable(listener: () => void): void;
  end(): void;
  /** The client has gone before the end. One listener. */
  onGone(listener: () => void): void;
  /** The server stops: what has no end of its own is to be ended. One listener. */
  onLeaving(listener: () => void): void;
}

/** Answers one. Must not reject. */
export type ExchangeHandler = (exchange: HttpExchange) => void;

export class NodeExchange implements HttpExchange {
  readonly path: string;
  readonly query: URLSearchParams;
  readonly peer: string;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #held: Holder;
  #keptBytes = 0;
  #leave: () => void = () => undefined;

  constructor(url: string, request: IncomingMessage, response: ServerResponse, held: Holder) {
    const [path, query] = splitUrl(url);
    this.path = path;
    this.query = new URLSearchParams(query);
    this.#held = held;
    const { remoteAddress = '', remotePort = 0 } = request.socket;
    this.peer = `${remoteAddress.includes(':') ? `[${remoteAddress}]` : remoteAddress}:${remotePort}`;
    this.#request = request;
    this.#response = response;
    // The idle limit cuts only a request whose body is incomplete and whose answer has not begun.
    response.on('timeout', () => {
      if (!request.complete && !response.headersSent) response.destroy();
    });
    // A client that goes while its body is read is heard of below.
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

  write(piece: string | Bytes): boolean {
    this.#held.add(piece.length);
    return this.#response.write(piece, () => this.#held.add(-piece.length));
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
