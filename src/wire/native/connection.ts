/**
 * One client's connection: what each frame means (RFC 9113), and what happens to a client that breaks the rules.
 *
 *     socket -> FrameParser -> here -> HEADERS, CONTINUATION   a header block is read; a Stream or an HttpStream begins
 *                                      DATA, RST_STREAM        go to their Stream
 *                                      SETTINGS, PING          are acknowledged
 *                                      WINDOW_UPDATE           lets the Transmitter or a Stream continue
 *                                      PRIORITY, GOAWAY        are ignored: all streams are served round-robin
 *
 * A client that breaks the protocol or a limit of limits.ts gets GOAWAY and is disconnected. Its calls are cancelled;
 * no other client is affected.
 */

import type { Duplex } from 'node:stream';
import { type Bytes, type Clock, Status, type Timer } from '../../base/index.ts';
import type { Scheduler } from '../../scheduler/index.ts';
import type { HeldBytes, Holder } from '../held-bytes.ts';
import type { CallStatus, Method } from '../port.ts';
import type { GrpcLimits, ServeHttp } from '../server.ts';
import {
  ConnectionError,
  dependsOn,
  FrameFlag,
  FrameType,
  Http2Code,
  headerBlockIn,
  readUint32,
  STREAM_ID_MAX,
} from './frame.ts';
import { FrameParser, type FrameSink } from './frame-parser.ts';
import { PingPolicy, ResetPolicy } from './frame-policies.ts';
import { HeaderDecoder } from './header-decoder.ts';
import { HttpStream } from './http-stream.ts';
import { Keepalive } from './keepalive.ts';
import * as limits from './limits.ts';
import { type HttpHead, type NoHead, OpenBlock, type RequestHead, RequestHeads } from './request-head.ts';
import { httpRejection, trailersOnly } from './response-headers.ts';
import { INITIAL_SETTINGS, ownSettings, settingsAfter, windowAdded } from './settings.ts';
import { type MethodRoute, Stream } from './stream.ts';
import type { CallStream, OpenStream, StreamHost } from './stream-host.ts';
import { StreamTable } from './stream-table.ts';
import { Transmitter } from './transmitter.ts';

/** The other end, as far as it is known. */
export interface Peer {
  /** 'host:port' */
  readonly address: string;
  /** The common name of the client's certificate, if it showed one. */
  readonly commonName: string | undefined;
}

/** What a connection gets from its server. */
export interface ConnectionContext extends GrpcLimits {
  readonly clock: Clock;
  /** Shared by all connections: one for frames and their handlers, one for socket writes. */
  readonly reads: Scheduler;
  readonly writes: Scheduler;
  readonly routes: ReadonlyMap<string, MethodRoute>;
  readonly http: ServeHttp | undefined;
  readonly held: HeldBytes;
  /** Called for a bug of the server, which ends only the connection where it showed. */
  readonly onError: (error: unknown) => void;
  readonly dispatch: (stream: CallStream, method: Method, request: Bytes) => void;
  readonly begin: (stream: CallStream, method: Method) => void;
  readonly guarded: (stream: CallStream, listener: () => void) => void;
}

const PING_PAYLOAD: Buffer = Buffer.from('watchful');
const SHUTDOWN_PING_PAYLOAD: Buffer = Buffer.from('farewell');
const EMPTY: Buffer = Buffer.alloc(0);

export class ServerConnection implements FrameSink, StreamHost {
  readonly transmitter: Transmitter;
  readonly peer: string;
  readonly commonName: string | undefined;
  readonly #context: ConnectionContext;
  readonly #socket: Duplex;
  readonly #parser = new FrameParser(this);
  readonly #decoder = new HeaderDecoder(limits.HEADER_LIST_BYTES_MAX);
  readonly #heads = new RequestHeads(this.#decoder);
  readonly #keepalive: Keepalive;
  readonly #pings: PingPolicy;
  readonly #controls = new limits.RateLimit(limits.CONTROL_FRAMES_PER_SECOND_MAX);
  readonly #settings = new limits.RateLimit(limits.SETTINGS_PER_SECOND_MAX);
  readonly #resets = new ResetPolicy();
  readonly #streams = new StreamTable();
  readonly #held: Holder;
  #httpStreams = 0;
  /** The time that a client has: for its first SETTINGS, and from GOAWAY to the end. */
  #deadline: Timer;
  #hasSettings = false;
  #block: OpenBlock | undefined;
  /** The stream of the DATA frame that is arriving. */
  #dataId = 0;
  #dataStream: OpenStream | undefined;
  #dataBytes = 0;
  #receiveWindow = limits.CONNECTION_WINDOW_BYTES;
  #keptBytes = 0;
  #peerSettings = INITIAL_SETTINGS;
  /**
   * 'goingAway': GOAWAY was sent, and new calls are still served. 'draining': no call begins, and the last one ends the
   * connection. 'over': nothing is read.
   */
  #state: 'open' | 'goingAway' | 'draining' | 'over' = 'open';
  /** Ends 'goingAway' if the client does not. */
  #shutdownTimer: Timer | undefined;
  #hasRest = false;

  constructor(context: ConnectionContext, socket: Duplex, peer: Peer) {
    this.#context = context;
    this.#socket = socket;
    this.peer = peer.address;
    this.commonName = peer.commonName;
    this.#held = context.held.open(() => this.#fail(Http2Code.enhanceYourCalm, 'too much is waiting to be read'));
    this.transmitter = new Transmitter(socket, context.writes, this.#held, (error) => this.#failed(error));
    this.#pings = new PingPolicy(context.clientPingMinMs);
    this.#deadline = context.clock.after(limits.HANDSHAKE_MS_MAX, () => socket.destroy());
    this.#keepalive = new Keepalive(context.clock, {
      intervalMs: context.keepaliveIntervalMs,
      timeoutMs: context.keepaliveTimeoutMs,
      ping: () => this.transmitter.control(FrameType.ping, 0, 0, PING_PAYLOAD),
      cut: () => socket.destroy(),
    });
    this.transmitter.control(FrameType.settings, 0, 0, ownSettings(context.streamsMax));
    this.transmitter.windowUpdate(0, windowAdded(limits.CONNECTION_WINDOW_BYTES));
    socket.on('data', (chunk: Buffer) => this.#feed(chunk));
    // Else the socket would close itself when the client ends, and a thousand of them would do so at once.
    socket.allowHalfOpen = true;
    socket.on('end', () => context.reads.run(() => socket.destroy()));
    socket.on('close', () => this.#closed());
    socket.resume();
  }

  /**
   * Graceful shutdown: finishes the calls in flight, accepts no more, and closes. Calls that cross the GOAWAY must not
   * end with an unknown outcome (RFC 9113, section 6.8):
   *
   *     server    GOAWAY, last: any | PING          serves 7 and 9           GOAWAY, last: 9
   *     client    7                   9 | PING, acknowledged: no more calls here
   */
  drain(): void {
    if (this.#state !== 'open') return;
    this.#state = 'goingAway';
    this.transmitter.goAway(STREAM_ID_MAX, Http2Code.noError, '');
    this.transmitter.control(FrameType.ping, 0, 0, SHUTDOWN_PING_PAYLOAD);
    this.#shutdownTimer = this.clock.after(limits.SHUTDOWN_PING_MS_MAX, () => this.#acceptNoMore());
    for (const stream of this.#streams.all()) stream.shutDown();
  }

  #acceptNoMore(): void {
    if (this.#state === 'over' || this.#state === 'draining') return;
    this.#shutdownTimer?.cancel();
    this.#state = 'draining';
    this.transmitter.goAway(this.#streams.lastId, Http2Code.noError, '');
    for (const stream of this.#streams.all()) stream.shutDown();
    this.#closeIfDone();
  }

  /** Ends the calls that are left. */
  abort(): void {
    this.#acceptNoMore();
    for (const stream of this.#streams.all()) stream.abort();
  }

  // ---- Receiving ----

  get isHeld(): boolean {
    if (this.#state === 'over' || this.#held.isClosed) return true;
    // A connection that has waited gets at least one frame parsed, however slow the machine is.
    const hasWaited = this.#hasRest;
    this.#hasRest = false;
    return !hasWaited && !this.#context.reads.hasTime();
  }

  #feed(chunk: Buffer): void {
    if (this.#state === 'over') return;
    this.#keepalive.received();
    this.#attempt(() => {
      const taken = this.#parser.feed(chunk);
      if (taken < chunk.length && this.#state !== 'over') this.#keepRest(chunk.subarray(taken));
    });
  }

  /** Runs the work that frames cause, at once or later. An error ends this connection and nothing else. */
  #attempt(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#failed(error);
    }
  }

  /** The time slice is over. The socket is not read until the rest of this chunk was parsed. */
  #keepRest(rest: Buffer): void {
    this.#hasRest = true;
    this.#socket.pause();
    this.#context.reads.defer(() => {
      this.#feed(rest);
      if (!this.#hasRest && this.#state !== 'over') this.#socket.resume();
    });
  }

  dataBegin(streamId: number, payloadBytes: number): void {
    this.#expectNoBlock();
    if (streamId === 0 || this.#streams.isIdle(streamId))
      throw new ConnectionError(Http2Code.protocolError, 'DATA of no stream');
    this.#receiveWindow -= payloadBytes;
    if (this.#receiveWindow < 0)
      throw new ConnectionError(Http2Code.flowControlError, 'more than the window of the connection');
    this.#dataBytes = payloadBytes;
    const stream = this.#streams.get(streamId);
    this.#dataId = streamId;
    if (stream === undefined) {
      // Unless the frame was sent before the client knew that the server had ended the stream.
      if (this.#streams.past(streamId) !== 'cutShort') this.#streamError(streamId, Http2Code.streamClosed);
    } else if (stream.isHalfClosed) this.#streamError(streamId, Http2Code.streamClosed);
    else if (!stream.takeFromWindow(payloadBytes)) this.#streamError(streamId, Http2Code.flowControlError);
    else this.#dataStream = stream;
  }

  data(content: Buffer): void {
    if (this.#dataStream === undefined) return;
    if (this.#streams.isAsPromised(this.#dataId, content.length, false)) this.#dataStream.receive(content);
    else this.#streamError(this.#dataId, Http2Code.protocolError);
  }

  dataEnd(isEndOfStream: boolean): void {
    if (this.#dataBytes === 0 && !isEndOfStream) this.#countControl();
    const stream = this.#dataStream;
    this.#dataStream = undefined;
    if (isEndOfStream) this.#halfClose(this.#dataId, stream);
    else stream?.received();
    // A stream that waits for the rest of a message must not delay the others. How much it may buffer is limited
    // elsewhere.
    const owed = limits.CONNECTION_WINDOW_BYTES - this.#receiveWindow;
    if (owed < limits.CONNECTION_WINDOW_BYTES / 4) return;
    this.#receiveWindow += owed;
    this.transmitter.windowUpdate(0, owed);
  }

  frame(type: number, flags: number, streamId: number, payload: Buffer): void {
    if (type !== FrameType.continuation) this.#expectNoBlock();
    if (!this.#hasSettings && type !== FrameType.settings)
      throw new ConnectionError(Http2Code.protocolError, 'SETTINGS come first');
    switch (type) {
      case FrameType.headers:
        return this.#headers(flags, streamId, payload);
      case FrameType.continuation:
        return this.#continuation(flags, streamId, payload);
      case FrameType.resetStream:
        return this.#resetStream(streamId, payload);
      case FrameType.settings:
        return this.#takeSettings(flags, streamId, payload);
      case FrameType.ping:
        return this.#ping(flags, streamId, payload);
      case FrameType.windowUpdate:
        return this.#windowUpdate(streamId, payload);
      case FrameType.goAway:
        if (streamId !== 0) throw new ConnectionError(Http2Code.protocolError, 'GOAWAY of a stream');
        // The client opens no more streams. Those that are open are finished.
        return this.#countControl();
      case FrameType.priority:
        if (streamId === 0) throw new ConnectionError(Http2Code.protocolError, 'PRIORITY of no stream');
        if (payload.length !== 5) return this.#streamError(streamId, Http2Code.frameSizeError);
        if (dependsOn(payload, 0) === streamId) return this.#streamError(streamId, Http2Code.protocolError);
        return this.#countControl();
      case FrameType.pushPromise:
        throw new ConnectionError(Http2Code.protocolError, 'a client that pushes');
      default:
        return this.#countControl();
    }
  }

  // ---- Calls ----

  #headers(flags: number, streamId: number, payload: Buffer): void {
    if (streamId % 2 === 0) throw new ConnectionError(Http2Code.protocolError, 'HEADERS of no stream of a client');
    const isEndOfStream = (flags & FrameFlag.endStream) !== 0;
    const part = headerBlockIn(flags, streamId, payload);
    if ((flags & FrameFlag.endHeaders) !== 0) this.#readBlock(streamId, isEndOfStream, part);
    else this.#block = new OpenBlock(streamId, isEndOfStream, part);
  }

  #continuation(flags: number, streamId: number, payload: Buffer): void {
    const block = this.#block;
    if (block?.streamId !== streamId) throw new ConnectionError(Http2Code.protocolError, 'CONTINUATION of nothing');
    block.add(payload);
    if ((flags & FrameFlag.endHeaders) === 0) return;
    this.#block = undefined;
    this.#readBlock(streamId, block.isEndOfStream, block.whole());
  }

  #readBlock(streamId: number, isEndOfStream: boolean, block: Buffer): void {
    if (this.#streams.isIdle(streamId)) {
      this.#streams.begin(streamId);
      this.#beginStream(streamId, isEndOfStream, this.#heads.read(block));
      if (!isEndOfStream && this.#streams.get(streamId) === undefined) this.#streams.cutShort(streamId);
      return undefined;
    }
    // Trailers, which nothing here needs. They must be decoded all the same, because they may change the header table.
    this.#decoder.decode(block);
    const stream = this.#streams.get(streamId);
    if (stream === undefined) this.#expectCrossed(streamId);
    else if (stream.isHalfClosed) return this.#streamError(streamId, Http2Code.streamClosed);
    else if (!isEndOfStream) return this.#streamError(streamId, Http2Code.protocolError);
    if (isEndOfStream) this.#halfClose(streamId, stream);
    return undefined;
  }

  /** HEADERS arrived for a stream that is over. That is allowed only if the server ended it first. */
  #expectCrossed(streamId: number): void {
    const past = this.#streams.past(streamId);
    if (past === 'ended') throw new ConnectionError(Http2Code.streamClosed, 'HEADERS of a stream that has ended');
    if (past === 'never') throw new ConnectionError(Http2Code.protocolError, 'a stream that comes too late');
  }

  /** The client has sent everything on this stream, which may already be over here. */
  #halfClose(streamId: number, stream: OpenStream | undefined): void {
    if (stream === undefined) this.#streams.ended(streamId);
    else if (this.#streams.isAsPromised(streamId, 0, true)) stream.halfClose();
    else this.#streamError(streamId, Http2Code.protocolError);
  }

  #beginStream(streamId: number, isEndOfStream: boolean, head: RequestHead | NoHead): void {
    if (head === 'malformed') return this.#streamError(streamId, Http2Code.protocolError);
    if (head === 'tooLarge') return this.#streamError(streamId, Http2Code.enhanceYourCalm);
    if (this.#state === 'draining' || this.#streams.size >= Math.min(this.#context.streamsMax, limits.STREAMS_MAX)) {
      return this.#refuseStream(streamId);
    }
    if ('http' in head) return this.#beginHttp(streamId, isEndOfStream, head.http);
    if ('httpStatus' in head) return this.#reject(streamId, isEndOfStream, httpRejection(head.httpStatus));
    const route = this.#context.routes.get(head.path);
    if (head.rejection !== undefined) return this.#reject(streamId, isEndOfStream, trailersOnly(head.rejection));
    if (route === undefined) return this.#reject(streamId, isEndOfStream, trailersOnly(unknownMethod(head.path)));
    const stream = new Stream(this, streamId, route, head, this.#peerSettings.streamWindow);
    this.#streams.add(stream, head.contentLength);
    this.#context.begin(stream, route.method);
    if (isEndOfStream) this.#halfClose(streamId, stream);
    return undefined;
  }

  #beginHttp(streamId: number, isEndOfStream: boolean, { method, url, contentLength }: HttpHead): void {
    const { http } = this.#context;
    if (http === undefined) return this.#reject(streamId, isEndOfStream, httpRejection(415));
    if (this.#httpStreams >= limits.HTTP_STREAMS_MAX) return this.#refuseStream(streamId);
    this.#httpStreams++;
    const stream = new HttpStream(this, streamId, this.#peerSettings.streamWindow);
    this.#streams.add(stream, contentLength);
    if (isEndOfStream) this.#halfClose(streamId, stream);
    // Counted until the response is made, not until it is sent: making it costs the most, and the transmitter counts
    // what waits.
    void http(method, url).then((response) => {
      this.#httpStreams--;
      this.#attempt(() => {
        if (response !== 'http1Only') stream.respond(response, method !== 'HEAD');
        else if (this.#streams.get(streamId) === stream) this.#reset(streamId, Http2Code.http11Required);
      });
    });
    return undefined;
  }

  /** Rejects a stream because too many are open. The client may try again. */
  #refuseStream(streamId: number): void {
    this.#resets.completed();
    this.transmitter.resetStream(streamId, Http2Code.refusedStream);
  }

  /** Rejects a call before it begins. */
  #reject(streamId: number, isEndOfStream: boolean, response: Buffer): void {
    this.#resets.completed();
    this.transmitter.frame(response, streamId);
    if (!isEndOfStream) this.transmitter.resetStream(streamId, Http2Code.noError);
  }

  #resetStream(streamId: number, payload: Buffer): void {
    if (payload.length !== 4) throw new ConnectionError(Http2Code.frameSizeError, 'RST_STREAM of a wrong size');
    if (streamId === 0 || this.#streams.isIdle(streamId))
      throw new ConnectionError(Http2Code.protocolError, 'RST_STREAM of no stream');
    const stream = this.#streams.get(streamId);
    if (this.#resets.isTooManyAt(this.clock.now(), stream?.startedAt)) throw tooManyResets();
    stream?.cancel();
    this.#remove(streamId);
    this.#streams.ended(streamId);
  }

  /** Ends a stream whose rules the client has broken. */
  #streamError(streamId: number, code: Http2Code): void {
    this.#dataStream = undefined;
    this.#reset(streamId, code);
    if (this.#resets.isBrokenTooOftenAt(this.clock.now())) throw tooManyResets();
  }

  #reset(streamId: number, code: Http2Code): void {
    this.#streams.get(streamId)?.cancel();
    this.#remove(streamId);
    this.transmitter.resetStream(streamId, code);
  }

  // ---- The connection itself ----

  #takeSettings(flags: number, streamId: number, payload: Buffer): void {
    if (streamId !== 0) throw new ConnectionError(Http2Code.protocolError, 'SETTINGS of a stream');
    const isAck = (flags & FrameFlag.ack) !== 0;
    if (isAck && payload.length > 0)
      throw new ConnectionError(Http2Code.frameSizeError, 'an acknowledgement with content');
    if (this.#settings.isExceededAt(this.clock.now()))
      throw new ConnectionError(Http2Code.enhanceYourCalm, 'too many SETTINGS');
    if (isAck) return;
    if (!this.#hasSettings) this.#deadline.cancel();
    this.#hasSettings = true;
    const before = this.#peerSettings;
    this.#peerSettings = settingsAfter(payload, before);
    this.transmitter.acknowledge(FrameType.settings, EMPTY);
    if (this.#peerSettings.wantsTableSize) this.transmitter.announceTableSize();
    const change = this.#peerSettings.streamWindow - before.streamWindow;
    if (change === 0) return;
    for (const stream of this.#streams.all()) {
      if (!stream.openWindow(change)) throw new ConnectionError(Http2Code.flowControlError, 'a window too large');
    }
  }

  #ping(flags: number, streamId: number, payload: Buffer): void {
    if (streamId !== 0) throw new ConnectionError(Http2Code.protocolError, 'PING of a stream');
    if (payload.length !== 8) throw new ConnectionError(Http2Code.frameSizeError, 'PING of a wrong size');
    if ((flags & FrameFlag.ack) !== 0) {
      if (this.#state === 'goingAway' && payload.equals(SHUTDOWN_PING_PAYLOAD)) this.#acceptNoMore();
      return this.#countControl();
    }
    // grpc-go sends a PING for each chunk of a large response that it reads: more than a thousand a second.
    if (!this.#pings.isForgiven) this.#countControl();
    this.transmitter.acknowledge(FrameType.ping, payload);
    if (this.#pings.isTooManyAt(this.clock.now(), this.#streams.size > 0)) {
      throw new ConnectionError(Http2Code.enhanceYourCalm, 'too_many_pings');
    }
  }

  #windowUpdate(streamId: number, payload: Buffer): void {
    if (payload.length !== 4) throw new ConnectionError(Http2Code.frameSizeError, 'WINDOW_UPDATE of a wrong size');
    const bytes = readUint32(payload, 0) & 0x7fff_ffff;
    if (streamId === 0) {
      if (bytes === 0) throw new ConnectionError(Http2Code.protocolError, 'WINDOW_UPDATE by nothing');
      if (!this.transmitter.openWindow(bytes))
        throw new ConnectionError(Http2Code.flowControlError, 'a window too large');
      return;
    }
    if (this.#streams.isIdle(streamId))
      throw new ConnectionError(Http2Code.protocolError, 'WINDOW_UPDATE of no stream');
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    if (bytes === 0) this.#streamError(streamId, Http2Code.protocolError);
    else if (!stream.openWindow(bytes)) this.#streamError(streamId, Http2Code.flowControlError);
  }

  #expectNoBlock(): void {
    if (this.#block !== undefined)
      throw new ConnectionError(Http2Code.protocolError, 'a header block that is broken off');
  }

  #countControl(): void {
    if (this.#controls.isExceededAt(this.clock.now()))
      throw new ConnectionError(Http2Code.enhanceYourCalm, 'too many control frames');
  }

  // ---- StreamHost ----

  get clock(): Clock {
    return this.#context.clock;
  }

  get requestBytesMax(): number {
    return this.#context.requestBytesMax;
  }

  sentSomething(): void {
    this.#pings.forgive();
  }

  keep(bytes: number): boolean {
    this.#keptBytes += bytes;
    this.#held.add(bytes);
    return bytes <= 0 || this.#keptBytes <= limits.RECEIVED_BYTES_MAX;
  }

  defer(task: () => void): void {
    this.#context.reads.defer(task);
  }

  dispatch(stream: CallStream, method: Method, request: Bytes): void {
    this.#context.dispatch(stream, method, request);
  }

  guarded(stream: CallStream, listener: () => void): void {
    this.#context.guarded(stream, listener);
  }

  closed({ id }: OpenStream): void {
    this.#resets.completed();
    this.#remove(id);
  }

  #remove(streamId: number): void {
    this.#streams.remove(streamId);
    this.#closeIfDone();
  }

  // ---- The end ----

  #closeIfDone(): void {
    if (this.#state !== 'draining' || this.#streams.size > 0) return;
    this.#state = 'over';
    this.#closeGracefully();
  }

  #failed(error: unknown): void {
    if (error instanceof ConnectionError) return this.#fail(error.code, error.message);
    this.#context.onError(error);
    return this.#fail(Http2Code.internalError, 'internal error');
  }

  #fail(code: Http2Code, message: string): void {
    if (this.#state === 'over') return;
    this.#state = 'over';
    if (!this.#parser.hasPreface) return void this.#socket.destroy();
    this.#cancelAll();
    this.transmitter.goAway(this.#streams.lastId, code, message);
    this.#closeGracefully();
    return undefined;
  }

  /**
   * Closes the connection when the client has received everything, or after a while. Until then it keeps reading, or
   * the system would discard what was sent.
   */
  #closeGracefully(): void {
    this.#deadline.cancel();
    this.#deadline = this.clock.after(limits.LINGER_MS_MAX, () => this.#socket.destroy());
    this.#socket.resume();
    this.transmitter.afterFlush(() => this.#socket.end());
  }

  #closed(): void {
    this.#state = 'over';
    this.#deadline.cancel();
    this.#shutdownTimer?.cancel();
    this.#keepalive.stop();
    this.transmitter.close();
    this.#held.close();
    this.#cancelInSlices(this.#streams.clear().values());
  }

  /** Thousands of calls may end at once, those of one client or of many. */
  #cancelInSlices(streams: Iterator<OpenStream>): void {
    const { reads } = this.#context;
    for (let next = streams.next(); next.done !== true; next = streams.next()) {
      next.value.cancel();
      if (!reads.hasTime()) return reads.defer(() => this.#cancelInSlices(streams));
    }
    return undefined;
  }

  #cancelAll(): void {
    for (const stream of this.#streams.clear()) stream.cancel();
  }
}

/** The text of gRPC's Go library, which clients of etcd know. */
function unknownMethod(path: string): CallStatus {
  const [, service = '', method = ''] = /^\/?(.*?)\/?([^/]*)$/.exec(path) ?? [];
  return { code: Status.unimplemented, message: `unknown method ${method} for service ${service}` };
}

function tooManyResets(): ConnectionError {
  return new ConnectionError(Http2Code.enhanceYourCalm, 'too many resets');
}
