/**
 * The client's end of a connection, used by members to call other members, and by replicas to call their upstream.
 * Frames, header blocks, windows and output work as on the server (connection.ts); only the roles are exchanged:
 *
 *     client    preface, SETTINGS | HEADERS, DATA ...                   PING after a long silence
 *     server    SETTINGS          | HEADERS, DATA ..., HEADERS: status
 *
 * A server that breaks the protocol gets GOAWAY, and every call ends with the reason. Members send short responses, so
 * header blocks that do not fit into one frame are not read.
 */

import type { Duplex } from 'node:stream';
import { AscendingMap, type Bytes, type Clock, Status } from '../../base/index.ts';
import type { EncodedMessage } from '../../codec/index.ts';
import { Scheduler } from '../../scheduler/index.ts';
import { HeldBytes } from '../held-bytes.ts';
import type { CallStatus } from '../port.ts';
import { type CallHost, type CallListener, ClientCall } from './client-call.ts';
import {
  ConnectionError,
  FrameFlag,
  FrameType,
  Http2Code,
  headerBlockIn,
  PREFACE,
  readUint32,
  STREAM_ID_MAX,
} from './frame.ts';
import { FrameParser, type FrameSink } from './frame-parser.ts';
import { HeaderDecoder } from './header-decoder.ts';
import type { HeaderField } from './header-table.ts';
import { Keepalive } from './keepalive.ts';
import { CONNECTION_WINDOW_BYTES, HEADER_LIST_BYTES_MAX } from './limits.ts';
import { headersFrame } from './response-headers.ts';
import { clientSettings, INITIAL_SETTINGS, settingsAfter, windowAdded } from './settings.ts';
import { Transmitter } from './transmitter.ts';

export interface ClientConnectionOptions {
  /** May still be connecting. Writes wait for that. */
  readonly socket: Duplex;
  readonly scheme: 'http' | 'https';
  /** The host and port by which the server is called. */
  readonly authority: string;
  readonly clock: Clock;
  readonly responseBytesMax: number;
  /**
   * After this silence the server gets a PING, or the connection is closed if no call is open; and how long the
   * response may take.
   */
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
  /** 1 by default. A connection ends when its ids are used up, after 2^30 calls. */
  readonly firstStreamId?: number;
  /** Called when the server has sent its first frame. */
  readonly onOpen?: () => void;
  /** Called once, with the reason, when no more calls can begin. */
  readonly onClosed?: (problem: string) => void;
}

/** ASCII headers of a call beside gRPC's own. Names are in lower case. */
export type CallMetadata = ReadonlyMap<string, string>;

const NO_METADATA: CallMetadata = new Map();

/** Begins the message of a call that the server has certainly not processed. Clients know these words from grpc-js. */
export const REFUSED_STREAM = 'Stream refused by server';

const PING_PAYLOAD: Buffer = Buffer.from('hereyet?');

export class ClientConnection implements FrameSink, CallHost {
  readonly transmitter: Transmitter;
  readonly responseBytesMax: number;
  /** A client's connection never pauses its parser, because responses take little time. */
  readonly isHeld = false;
  readonly #options: ClientConnectionOptions;
  readonly #parser = new FrameParser(this, 'server');
  readonly #decoder = new HeaderDecoder(HEADER_LIST_BYTES_MAX);
  readonly #keepalive: Keepalive;
  readonly #calls = new AscendingMap<ClientCall>();
  /** The header blocks of earlier calls, by metadata and path. */
  readonly #heads = new WeakMap<CallMetadata, Map<string, Buffer>>();
  #nextId: number;
  #hasSettings = false;
  #peerSettings = INITIAL_SETTINGS;
  /** Bytes received since the server was last allowed more. */
  #receivedBytes = 0;
  #dataCall: ClientCall | undefined;
  /** Set when no more calls can begin. */
  #problem: string | undefined;
  #isOver = false;

  constructor(options: ClientConnectionOptions) {
    const { socket, clock } = options;
    this.#options = options;
    this.responseBytesMax = options.responseBytesMax;
    this.#nextId = options.firstStreamId ?? 1;
    const held = new HeldBytes().open(() => this.#fail('too much is waiting to be read'));
    this.transmitter = new Transmitter(socket, new Scheduler(clock), held, (error) => this.#fail(String(error)));
    this.#keepalive = new Keepalive(clock, {
      intervalMs: options.keepaliveIntervalMs,
      timeoutMs: options.keepaliveTimeoutMs,
      ping: () => this.#onSilence(),
      cut: () => this.#fail('the server gives no sign of life'),
    });
    this.transmitter.output.add(PREFACE, 0, PREFACE.length);
    this.transmitter.control(FrameType.settings, 0, 0, clientSettings());
    this.transmitter.windowUpdate(0, windowAdded(CONNECTION_WINDOW_BYTES));
    socket.on('data', (chunk: Buffer) => this.#feed(chunk));
    socket.on('end', () => this.#fail('the server has closed the connection'));
    socket.on('error', (error) => this.#fail(String(error)));
    socket.on('close', () => this.#fail('the connection is gone'));
  }

  /** Whether calls can begin. */
  get isOpen(): boolean {
    return this.#problem === undefined;
  }

  /** The server's limit of concurrent calls, known after `onOpen`. It rejects the calls beyond it. */
  get streamsMax(): number {
    return this.#peerSettings.streamsMax;
  }

  /** Begins a call of '/package.Service/Method'. Throws an Error if no more calls can begin. */
  call(path: string, listener: CallListener, metadata: CallMetadata = NO_METADATA): ClientCall {
    if (this.#problem !== undefined) throw new Error(this.#problem);
    const head = this.#head(path, metadata);
    const call = new ClientCall(this, this.#nextId, listener, this.#peerSettings.streamWindow);
    this.#nextId += 2;
    this.#calls.set(call.id, call);
    this.transmitter.frame(head, call.id);
    // Later calls find this connection closed and open another. Open calls are finished.
    if (this.#nextId > STREAM_ID_MAX) this.#problem = 'the connection has made all its calls';
    return call;
  }

  #head(path: string, metadata: CallMetadata): Buffer {
    let heads = this.#heads.get(metadata);
    if (heads === undefined) this.#heads.set(metadata, (heads = new Map()));
    let head = heads.get(path);
    if (head === undefined) heads.set(path, (head = requestHeaders(this.#options, path, metadata)));
    return head;
  }

  /**
   * Sends one request and returns its response. Rejects with an Error that has the text of the status, or if the
   * response takes too long.
   */
  unary(path: string, request: EncodedMessage, timeoutMs: number): Promise<Bytes> {
    return new Promise((resolve, reject) => {
      let response: Bytes | undefined;
      const call = this.call(path, {
        message: (bytes) => {
          response = bytes;
        },
        ended: ({ code, message }) => {
          timer.cancel();
          if (code === Status.ok && response !== undefined) resolve(response);
          else reject(new Error(message === '' ? 'no answer' : message));
        },
      });
      const timer = this.#options.clock.after(timeoutMs, () => {
        call.cancel();
        reject(new Error(`no answer in ${timeoutMs} ms`));
      });
      call.write(request);
      call.end();
    });
  }

  /** Takes no more calls, and closes when the open ones are over. */
  close(): void {
    this.#problem ??= 'the connection was closed';
    if (this.#calls.size === 0) this.#end();
  }

  // ---- Receiving ----

  #feed(chunk: Buffer): void {
    if (this.#isOver) return;
    this.#keepalive.received();
    try {
      this.#parser.feed(chunk);
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      this.transmitter.goAway(0, error.code, error.message);
      this.#fail(`the server breaks the protocol: ${error.message}`);
    }
  }

  dataBegin(streamId: number, payloadBytes: number): void {
    this.#expectBegun(streamId);
    this.#receivedBytes += payloadBytes;
    // Undefined if the call was cancelled and the server did not know that yet.
    this.#dataCall = this.#calls.get(streamId);
    this.#dataCall?.takeFromWindow(payloadBytes);
  }

  data(content: Buffer): void {
    this.#dataCall?.receive(content);
  }

  dataEnd(isEndOfStream: boolean): void {
    if (isEndOfStream) this.#dataCall?.over(NO_STATUS);
    else this.#dataCall?.received();
    this.#dataCall = undefined;
    if (this.#receivedBytes < CONNECTION_WINDOW_BYTES / 4) return;
    this.transmitter.windowUpdate(0, this.#receivedBytes);
    this.#receivedBytes = 0;
  }

  frame(type: number, flags: number, streamId: number, payload: Buffer): void {
    if (!this.#hasSettings && type !== FrameType.settings) {
      throw new ConnectionError(Http2Code.protocolError, 'SETTINGS come first');
    }
    switch (type) {
      case FrameType.headers:
        return this.#headers(flags, streamId, payload);
      case FrameType.resetStream:
        this.#expectBegun(streamId);
        return this.#calls.get(streamId)?.over(resetStatus(payload));
      case FrameType.settings:
        return this.#takeSettings(flags, payload);
      case FrameType.ping:
        if ((flags & FrameFlag.ack) === 0) this.transmitter.acknowledge(FrameType.ping, payload);
        return undefined;
      case FrameType.windowUpdate:
        return this.#windowUpdate(streamId, payload);
      case FrameType.goAway:
        return this.#goAway(payload);
      case FrameType.pushPromise:
      case FrameType.continuation:
        throw new ConnectionError(Http2Code.protocolError, `a frame of type ${type}, which nobody has asked for`);
      default:
        return undefined;
    }
  }

  #headers(flags: number, streamId: number, payload: Buffer): void {
    this.#expectBegun(streamId);
    if ((flags & FrameFlag.endHeaders) === 0) {
      throw new ConnectionError(Http2Code.enhanceYourCalm, 'headers that do not fit into a frame');
    }
    const fields = this.#decoder.decode(headerBlockIn(flags, streamId, payload));
    const status = responseStatus(fields, (flags & FrameFlag.endStream) !== 0);
    if (status !== undefined) this.#calls.get(streamId)?.over(status);
  }

  #takeSettings(flags: number, payload: Buffer): void {
    if (!this.#hasSettings) this.#options.onOpen?.();
    this.#hasSettings = true;
    if ((flags & FrameFlag.ack) !== 0) return;
    const before = this.#peerSettings;
    this.#peerSettings = settingsAfter(payload, before);
    this.transmitter.acknowledge(FrameType.settings, payload.subarray(0, 0));
    if (this.#peerSettings.wantsTableSize) this.transmitter.announceTableSize();
    const change = this.#peerSettings.streamWindow - before.streamWindow;
    for (const call of this.#calls.values()) openWindow(call, change);
  }

  #windowUpdate(streamId: number, payload: Buffer): void {
    if (payload.length !== 4) throw new ConnectionError(Http2Code.frameSizeError, 'WINDOW_UPDATE of a wrong size');
    const bytes = readUint32(payload, 0) & 0x7fff_ffff;
    if (streamId === 0) return openWindow(this.transmitter, bytes);
    this.#expectBegun(streamId);
    const call = this.#calls.get(streamId);
    if (call !== undefined) openWindow(call, bytes);
    return undefined;
  }

  /** The server finishes the calls up to the last id in the frame. */
  #goAway(payload: Buffer): void {
    if (payload.length < 8) throw new ConnectionError(Http2Code.frameSizeError, 'GOAWAY of a wrong size');
    const last = readUint32(payload, 0) & 0x7fff_ffff;
    this.#problem ??=
      `the server takes no more calls (${readUint32(payload, 4)}) ${payload.toString('utf8', 8)}`.trim();
    const status = { code: Status.unavailable, message: `${REFUSED_STREAM}: ${this.#problem}` };
    for (const call of this.#calls.values()) if (call.id > last) call.over(status);
    this.close();
  }

  #expectBegun(streamId: number): void {
    if (streamId % 2 === 0 || streamId >= this.#nextId) {
      throw new ConnectionError(Http2Code.protocolError, `a frame of stream ${streamId}, which nobody has begun`);
    }
  }

  // ---- The end ----

  left(call: ClientCall): void {
    this.#calls.delete(call.id);
    if (this.#problem !== undefined && this.#calls.size === 0) this.#end();
  }

  /** The server has been silent for too long. */
  #onSilence(): void {
    if (this.#calls.size === 0) this.close();
    else this.transmitter.control(FrameType.ping, 0, 0, PING_PAYLOAD);
  }

  #fail(problem: string): void {
    if (this.#isOver) return;
    this.#problem = problem;
    const calls = this.#calls.values();
    this.#end();
    for (const call of calls) call.over({ code: Status.unavailable, message: problem });
  }

  /** What was written still goes out, if the system takes it at once. */
  #end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#keepalive.stop();
    this.transmitter.flush();
    this.transmitter.close();
    this.#options.socket.destroy();
    this.#options.onClosed?.(this.#problem ?? 'the connection was closed');
  }
}

function requestHeaders({ scheme, authority }: ClientConnectionOptions, path: string, metadata: CallMetadata): Buffer {
  return headersFrame(
    [
      [':method', 'POST'],
      [':scheme', scheme],
      [':path', path],
      [':authority', authority],
      ['te', 'trailers'],
      ['content-type', 'application/grpc'],
      ...metadata,
    ],
    false,
  );
}

const NO_STATUS: CallStatus = {
  code: Status.unknown,
  message: 'the server has ended the call without a status',
};

/**
 * Reads the outcome of a call from response headers: gRPC's status, or why this is not a gRPC response.
 *
 * Undefined if the response has only begun. `fields` is undefined if the headers were too large.
 */
function responseStatus(fields: readonly HeaderField[] | undefined, isEnd: boolean): CallStatus | undefined {
  if (fields === undefined) return { code: Status.internal, message: 'an answer with too many headers' };
  const headers = new Map(fields.map(({ name, value }) => [name, value]));
  const http = headers.get(':status') ?? '200';
  const code = headers.get('grpc-status');
  if (code === undefined) {
    if (http !== '200') return { code: Status.unknown, message: `the server answers with the status ${http} of HTTP` };
    return isEnd ? NO_STATUS : undefined;
  }
  const status = Object.values(Status).find((one) => String(one) === code) ?? Status.unknown;
  return { code: status, message: decoded(headers.get('grpc-message') ?? '') };
}

/** gRPC writes a byte that is not printable ASCII as %XX. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch (error) {
    // gRPC requires that an invalid encoding is passed on as it is.
    if (error instanceof URIError) return text;
    throw error;
  }
}

function resetStatus(payload: Buffer): CallStatus {
  if (payload.length !== 4) throw new ConnectionError(Http2Code.frameSizeError, 'RST_STREAM of a wrong size');
  const error = readUint32(payload, 0);
  const message = error === Http2Code.refusedStream ? REFUSED_STREAM : `the server has reset the call (${error})`;
  return { code: Status.unavailable, message };
}

function openWindow(whose: { openWindow(bytes: number): boolean }, bytes: number): void {
  if (!whose.openWindow(bytes)) throw new ConnectionError(Http2Code.flowControlError, 'a window too large');
}
