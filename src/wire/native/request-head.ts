/**
 * Reads the headers of a request. Calls with the same header block share one head.
 *
 *     :method POST, :scheme http, :path /etcdserverpb.KV/Put, :authority ...     for HTTP/2 (RFC 9113, section 8.3)
 *     te trailers, content-type application/grpc, grpc-timeout 5S, grpc-encoding gzip, grpc-accept-encoding
 *     anything else: metadata
 *
 * Headers that a client sends with every call are in HPACK's table after the first call. From then on a block is a few
 * indices, the same for every call of a method until the table changes. So heads are cached by their blocks.
 */

import { Status } from '../../base/index.ts';
import { timeoutMsOf } from '../call-status.ts';
import type { CallStatus } from '../port.ts';
import { ConnectionError, Http2Code } from './frame.ts';
import type { HeaderDecoder } from './header-decoder.ts';
import type { HeaderField } from './header-table.ts';
import { CONTINUATIONS_MAX, HEADER_BLOCK_BYTES_MAX } from './limits.ts';

export interface RequestHead {
  readonly path: string;
  /** ASCII metadata, without the headers of gRPC and HTTP. */
  readonly metadata: ReadonlyMap<string, string>;
  /** How long the client waits, in milliseconds, if it says so. */
  readonly timeoutMs: number | undefined;
  readonly isGzip: boolean;
  /** The announced length of the content, if any. */
  readonly contentLength: number | undefined;
  /** The status for a call that cannot be served. */
  readonly rejection: CallStatus | undefined;
}

/** A request that is not gRPC. */
export interface HttpHead {
  readonly method: string;
  /** With the query. */
  readonly url: string;
  readonly contentLength: number | undefined;
}

/**
 * Other results: a malformed block; one that is too large; a request that is not gRPC; a gRPC request that gets this
 * HTTP status.
 */
export type NoHead = 'malformed' | 'tooLarge' | { readonly http: HttpHead } | { readonly httpStatus: number };

/** How many heads are cached, and how long their blocks may be. */
const HEADS_CACHED_MAX = 64;
const BLOCK_CACHED_BYTES_MAX = 64;

const PSEUDO = new Set([':method', ':scheme', ':path', ':authority']);

/** Headers of HTTP/1 connections, which HTTP/2 forbids (RFC 9113, section 8.2.2). */
const CONNECTION_HEADERS = new Set(['connection', 'proxy-connection', 'keep-alive', 'transfer-encoding', 'upgrade']);

const NOT_METADATA = new Set(['te', 'content-type', 'grpc-timeout', 'grpc-encoding', 'grpc-accept-encoding']);

const CONTENT_TYPE = /^application\/grpc(?:[+;]|$)/;

export class RequestHeads {
  readonly #decoder: HeaderDecoder;
  readonly #cached = new Map<string, CachedHead>();
  /** The head that was found last. Comparing with it costs less than making a key. */
  #last: CachedHead | undefined;
  #cachedVersion = 0;

  constructor(decoder: HeaderDecoder) {
    this.#decoder = decoder;
  }

  /** Throws ConnectionError if the block cannot be read. */
  read(block: Buffer): RequestHead | NoHead {
    if (block.length > BLOCK_CACHED_BYTES_MAX) return readHead(this.#decoder.decode(block));
    if (this.#cachedVersion !== this.#decoder.tableVersion) this.#forget();
    if (this.#last !== undefined && isSame(block, this.#last.block)) return this.#last.head;
    const key = block.toString('latin1');
    this.#last = this.#cached.get(key);
    if (this.#last !== undefined) return this.#last.head;
    const head = readHead(this.#decoder.decode(block));
    // A block that changes the table must be decoded each time.
    const isCacheable = this.#cachedVersion === this.#decoder.tableVersion && this.#cached.size < HEADS_CACHED_MAX;
    if (isCacheable && typeof head === 'object' && 'path' in head) this.#cached.set(key, { block: key, head });
    return head;
  }

  /** The table has changed, so the same bytes may stand for other headers. */
  #forget(): void {
    if (this.#cached.size > 0) this.#cached.clear();
    this.#last = undefined;
    this.#cachedVersion = this.#decoder.tableVersion;
  }
}

interface CachedHead {
  /** A character for each byte. */
  readonly block: string;
  readonly head: RequestHead;
}

function isSame(bytes: Buffer, text: string): boolean {
  if (bytes.length !== text.length) return false;
  for (let at = 0; at < text.length; at++) if (bytes[at] !== text.charCodeAt(at)) return false;
  return true;
}

export function readHead(fields: readonly HeaderField[] | undefined): RequestHead | NoHead {
  if (fields === undefined) return 'tooLarge';
  const pseudo = new Map<string, string>();
  const headers = new Map<string, string>();
  for (const { name, value } of fields) {
    if (name.startsWith(':')) {
      // Each pseudo-header comes once, and before all other headers.
      if (!PSEUDO.has(name) || pseudo.has(name) || headers.size > 0) return 'malformed';
      pseudo.set(name, value);
    } else {
      if (!isAllowed(name, value)) return 'malformed';
      const before = headers.get(name);
      headers.set(name, before === undefined ? value : `${before}, ${value}`);
    }
  }
  const path = pseudo.get(':path');
  if (path === undefined || path === '' || !pseudo.has(':scheme')) return 'malformed';
  const method = pseudo.get(':method');
  if (method === undefined) return 'malformed';
  const length = headers.get('content-length');
  if (length !== undefined && !/^\d{1,15}$/.test(length)) return 'malformed';
  const contentLength = length === undefined ? undefined : Number(length);
  if (!CONTENT_TYPE.test(headers.get('content-type') ?? '')) return { http: { method, url: path, contentLength } };
  if (method !== 'POST') return { httpStatus: 405 };
  return { path, metadata: metadataOf(headers), contentLength, ...gRpcOf(headers) };
}

function isAllowed(name: string, value: string): boolean {
  if (name === '' || CONNECTION_HEADERS.has(name) || /[A-Z\s\0:]/.test(name)) return false;
  return !/[\0\r\n]/.test(value) && (name !== 'te' || value === 'trailers');
}

/** Most calls have no metadata. */
const NO_METADATA: ReadonlyMap<string, string> = new Map();

function metadataOf(headers: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const metadata = new Map<string, string>();
  for (const [name, value] of headers) {
    if (!NOT_METADATA.has(name) && !name.endsWith('-bin')) metadata.set(name, value);
  }
  return metadata.size === 0 ? NO_METADATA : metadata;
}

function gRpcOf(headers: ReadonlyMap<string, string>): Pick<RequestHead, 'timeoutMs' | 'isGzip' | 'rejection'> {
  const timeout = headers.get('grpc-timeout');
  const encoding = headers.get('grpc-encoding') ?? 'identity';
  const timeoutMs = timeout === undefined ? undefined : timeoutMsOf(timeout);
  let rejection: CallStatus | undefined;
  if (timeout !== undefined && timeoutMs === undefined) {
    rejection = { code: Status.internal, message: `malformed grpc-timeout: ${timeout}` };
  } else if (encoding !== 'identity' && encoding !== 'gzip') {
    rejection = {
      code: Status.unimplemented,
      message: `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`,
    };
  }
  return { timeoutMs, isGzip: encoding === 'gzip', rejection };
}

/** A request's header block that does not fit into its HEADERS frame and continues in CONTINUATION frames. */
export class OpenBlock {
  readonly streamId: number;
  readonly isEndOfStream: boolean;
  readonly #parts: Buffer[];
  #bytes: number;

  /** Begins with `part`, which is valid only during this call. */
  constructor(streamId: number, isEndOfStream: boolean, part: Buffer) {
    this.streamId = streamId;
    this.isEndOfStream = isEndOfStream;
    this.#parts = [Buffer.from(part)];
    this.#bytes = part.length;
  }

  /** Throws ConnectionError if it becomes too large. */
  add(part: Buffer): void {
    this.#parts.push(Buffer.from(part));
    this.#bytes += part.length;
    if (this.#bytes > HEADER_BLOCK_BYTES_MAX || this.#parts.length > CONTINUATIONS_MAX) {
      throw new ConnectionError(Http2Code.enhanceYourCalm, 'a header block too large');
    }
  }

  whole(): Buffer {
    return Buffer.concat(this.#parts);
  }
}
