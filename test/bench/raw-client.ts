/**
 * A gRPC client that costs less than the servers it loads: HTTP/2 by hand on a plain socket. A client on node:http2
 * spends some 2 us on each message it receives, which would measure itself; this one spends about 0.1 us.
 *
 *     socket -> one buffer, kept -> frames, read in place -> whole gRPC messages -> sink
 *
 * What makes it small is what it leaves out. Header blocks of responses are not decoded, so there is no HPACK: a call
 * that has brought a message and then ended has succeeded, one that ended without a message has failed (gRPC sends the
 * status of a failed call alone). Sending keeps to the windows of the server; receiving opens wide ones, but for
 * streams that are to stall.
 */

import { once } from 'node:events';
import { createConnection, type Socket } from 'node:net';
import {
  clientPreface,
  FRAME_HEADER_BYTES,
  FRAME_PAYLOAD_BYTES_MAX,
  FrameFlag,
  FrameType,
  frame,
  MESSAGE_HEADER_BYTES,
  SettingId,
  WINDOW_BYTES_INITIAL,
  windowUpdate,
} from './http2-frame.ts';
import { PartialMessage } from './partial-message.ts';

/** Receives the messages of a stream. */
export interface Sink {
  /**
   * One message is bytes[start] to bytes[end - 1], valid during the call only. It was read at `readAt`
   * (performance.now()).
   */
  message(bytes: DataView, start: number, end: number, readAt: number): void;
  /** The stream is over after so many messages: none means that the call has failed, or with it the connection. */
  ended(messages: number, connectionError?: Error): void;
}

/** How much a stream may bring: all that comes, or only the initial window, never opened again. */
export type StreamWindow = 'wide' | 'initial';

/** Both for a connection and for a wide stream. It is opened again when half is used. */
const WINDOW_BYTES_WIDE = 2 ** 30;
/** One read takes at most this: much more and it leaves the CPU's cache before it is parsed. */
const READ_BYTES_MAX = 256 * 1024;
/** The state of a stream is at its number modulo this: no more may be open at once on one connection. */
const STREAMS_MAX = 1 << 14;
const OUTPUT_BYTES = 256 * 1024;

interface Unsent {
  readonly stream: number;
  readonly message: Buffer;
  readonly endStream: boolean;
  sentBytes: number;
}

export class RawConnection {
  readonly #socket: Socket;
  readonly #input: Buffer;
  readonly #view: DataView;
  /** Bytes at the start of the input that are not yet a whole frame. */
  #keptBytes = 0;
  #output: Buffer = Buffer.alloc(OUTPUT_BYTES);
  #outputBytes = 0;
  #streams = 0;
  #usedBytes = 0;
  /** When the bytes that are being parsed were read: performance.now(). */
  #readAt = 0;
  readonly #streamUsedBytes = new Float64Array(STREAMS_MAX);
  readonly #streamMessages = new Uint32Array(STREAMS_MAX);
  readonly #streamSink: (Sink | undefined)[] = [];
  readonly #streamWide = new Uint8Array(STREAMS_MAX);
  readonly #partial: (PartialMessage | undefined)[] = [];
  #sendWindow = WINDOW_BYTES_INITIAL;
  #streamSendWindowInitial = WINDOW_BYTES_INITIAL;
  readonly #streamSendWindow = new Float64Array(STREAMS_MAX);
  /** Messages that wait for the server's windows, in order. */
  readonly #unsent: Unsent[] = [];
  #isOver = false;

  private constructor(socket: Socket, input: Buffer) {
    this.#socket = socket;
    this.#input = input;
    this.#view = new DataView(input.buffer, input.byteOffset, input.length);
  }

  /** Connects to 127.0.0.1. Rejects if nobody listens there. */
  static async open(port: number): Promise<RawConnection> {
    const input = Buffer.alloc(READ_BYTES_MAX + FRAME_HEADER_BYTES + FRAME_PAYLOAD_BYTES_MAX);
    // The socket needs a buffer for its first bytes before there is a connection.
    const box: { connection?: RawConnection } = {};
    const socket = createConnection({
      host: '127.0.0.1',
      port,
      noDelay: true,
      onread: {
        buffer: () => box.connection?.readInto() ?? input.subarray(0, READ_BYTES_MAX),
        callback: (byteCount) => box.connection?.received(byteCount) ?? true,
      },
    });
    const connection = new RawConnection(socket, input);
    box.connection = connection;
    await once(socket, 'connect');
    socket.on('error', (error) => connection.#break(error));
    socket.on('close', () => connection.#break(new Error('the server closed the connection')));
    connection.#write(clientPreface(WINDOW_BYTES_WIDE));
    connection.flush();
    return connection;
  }

  /** Opens a stream and gives its number. `headers` is made by requestHeaders. */
  openStream(headers: Buffer, window: StreamWindow, sink: Sink): number {
    if (this.#isOver) throw new Error('the connection is closed');
    const stream = this.#streams++;
    const slot = stream % STREAMS_MAX;
    this.#streamUsedBytes[slot] = 0;
    this.#streamMessages[slot] = 0;
    this.#streamSink[slot] = sink;
    this.#streamWide[slot] = window === 'wide' ? 1 : 0;
    this.#streamSendWindow[slot] = this.#streamSendWindowInitial;
    this.#partial[slot] = undefined;
    this.#write(frame(FrameType.headers, FrameFlag.endHeaders, idOf(stream), headers));
    if (window === 'wide') this.#write(windowUpdate(idOf(stream), WINDOW_BYTES_WIDE - WINDOW_BYTES_INITIAL));
    return stream;
  }

  /**
   * Sends a message made by grpcMessage; it is kept, not copied, while the server's windows are closed. Needs a flush.
   */
  send(stream: number, message: Buffer, endStream: boolean): void {
    this.#unsent.push({ stream, message, endStream, sentBytes: 0 });
    this.#sendUnsent();
  }

  /** Writes the buffered output. Responses to what was read are flushed by themselves. */
  flush(): void {
    if (this.#outputBytes === 0 || this.#isOver) return;
    this.#socket.write(Buffer.from(this.#output.subarray(0, this.#outputBytes)));
    this.#outputBytes = 0;
  }

  /** Reads nothing more until it is closed: the client that has gone to sleep. */
  stopReading(): void {
    this.#socket.pause();
  }

  close(): void {
    this.#isOver = true;
    this.#socket.destroy();
  }

  readInto(): Buffer {
    return this.#input.subarray(this.#keptBytes, this.#keptBytes + READ_BYTES_MAX);
  }

  received(byteCount: number): boolean {
    this.#readAt = performance.now();
    const end = this.#keptBytes + byteCount;
    let at = 0;
    while (end - at >= FRAME_HEADER_BYTES && !this.#isOver) {
      const lengthAndType = this.#view.getUint32(at);
      const next = at + FRAME_HEADER_BYTES + (lengthAndType >>> 8);
      if (next > end) break;
      const id = this.#view.getUint32(at + 5) & 0x7fff_ffff;
      this.#frame(lengthAndType & 0xff, this.#view.getUint8(at + 4), id, at + FRAME_HEADER_BYTES, next);
      at = next;
    }
    if (at > 0) this.#input.copyWithin(0, at, end);
    this.#keptBytes = end - at;
    if (this.#keptBytes > FRAME_HEADER_BYTES + FRAME_PAYLOAD_BYTES_MAX) this.#break(new Error('a frame is too large'));
    this.flush();
    return true;
  }

  #frame(type: number, flags: number, id: number, start: number, end: number): void {
    switch (type) {
      case FrameType.data:
        this.#data(flags, id, start, end);
        break;
      case FrameType.headers:
        if ((flags & FrameFlag.endStream) !== 0) this.#ended(id);
        break;
      case FrameType.resetStream:
        // Whatever it had brought, a call that is reset has failed.
        this.#streamMessages[slotOf(id)] = 0;
        this.#ended(id);
        break;
      case FrameType.settings:
        if ((flags & FrameFlag.ack) === 0) this.#settings(start, end);
        break;
      case FrameType.ping:
        if ((flags & FrameFlag.ack) === 0) {
          this.#write(frame(FrameType.ping, FrameFlag.ack, 0, this.#input.subarray(start, end)));
        }
        break;
      case FrameType.windowUpdate:
        this.#opened(id, this.#view.getUint32(start) & 0x7fff_ffff);
        break;
      case FrameType.goAway:
        this.#break(new Error(`the server says GOAWAY: ${this.#input.toString('latin1', start + 8, end)}`));
        break;
      default: // other frames are not needed here
    }
  }

  #data(flags: number, id: number, start: number, end: number): void {
    const slot = slotOf(id);
    this.#use(id, slot, end - start);
    const isPadded = (flags & FrameFlag.padded) !== 0;
    const dataEnd = isPadded ? end - this.#view.getUint8(start) : end;
    const dataStart = isPadded ? start + 1 : start;
    const partial = this.#partial[slot];
    if (partial === undefined) this.#messages(slot, this.#view, dataStart, dataEnd);
    else this.#join(partial, slot, dataStart, dataEnd);
    if ((flags & FrameFlag.endStream) !== 0) this.#ended(id);
  }

  /** Whole messages go to the sink; what is left of the bytes is copied and waits for the next frame of the stream. */
  #messages(slot: number, bytes: DataView, start: number, end: number): void {
    let at = start;
    while (end - at >= MESSAGE_HEADER_BYTES) {
      const next = at + MESSAGE_HEADER_BYTES + bytes.getUint32(at + 1);
      if (next > end) break;
      this.#streamMessages[slot] = (this.#streamMessages[slot] ?? 0) + 1;
      this.#streamSink[slot]?.message(bytes, at + MESSAGE_HEADER_BYTES, next, this.#readAt);
      at = next;
    }
    this.#partial[slot] = at < end ? PartialMessage.of(bytes, at, end) : undefined;
  }

  #join(partial: PartialMessage, slot: number, start: number, end: number): void {
    partial.add(this.#view, start, end);
    const { view, length } = partial;
    if (length < MESSAGE_HEADER_BYTES || length < MESSAGE_HEADER_BYTES + view.getUint32(1)) return;
    this.#messages(slot, view, 0, length);
    partial.release();
  }

  /** Counts received bytes, and opens the windows again that are half used. */
  #use(id: number, slot: number, byteCount: number): void {
    this.#usedBytes += byteCount;
    if (this.#usedBytes > WINDOW_BYTES_WIDE / 2) {
      this.#write(windowUpdate(0, this.#usedBytes));
      this.#usedBytes = 0;
    }
    const used = (this.#streamUsedBytes[slot] ?? 0) + byteCount;
    const isHalf = used > WINDOW_BYTES_WIDE / 2 && this.#streamWide[slot] === 1;
    if (isHalf) this.#write(windowUpdate(id, used));
    this.#streamUsedBytes[slot] = isHalf ? 0 : used;
  }

  #ended(id: number): void {
    const slot = slotOf(id);
    const sink = this.#streamSink[slot];
    this.#streamSink[slot] = undefined;
    sink?.ended(this.#streamMessages[slot] ?? 0);
  }

  #settings(start: number, end: number): void {
    for (let at = start; at + 6 <= end; at += 6) {
      if (this.#view.getUint16(at) !== SettingId.initialWindowSize) continue;
      const change = this.#view.getUint32(at + 2) - this.#streamSendWindowInitial;
      this.#streamSendWindowInitial += change;
      for (let slot = 0; slot < STREAMS_MAX; slot++) {
        this.#streamSendWindow[slot] = (this.#streamSendWindow[slot] ?? 0) + change;
      }
    }
    this.#write(frame(FrameType.settings, FrameFlag.ack, 0, Buffer.alloc(0)));
    this.#sendUnsent();
  }

  #opened(id: number, byteCount: number): void {
    if (id === 0) this.#sendWindow += byteCount;
    else {
      const slot = slotOf(id);
      this.#streamSendWindow[slot] = (this.#streamSendWindow[slot] ?? 0) + byteCount;
    }
    this.#sendUnsent();
  }

  /**
   * Sends in order as far as the windows go. A stream whose window is closed holds up those behind it: the sender's own
   * affair.
   */
  #sendUnsent(): void {
    let sent = 0;
    for (const unsent of this.#unsent) {
      if (!this.#sendOne(unsent)) break;
      sent += 1;
    }
    if (sent > 0) this.#unsent.splice(0, sent);
  }

  #sendOne(unsent: Unsent): boolean {
    const slot = unsent.stream % STREAMS_MAX;
    while (unsent.sentBytes < unsent.message.length) {
      const left = unsent.message.length - unsent.sentBytes;
      const streamWindow = this.#streamSendWindow[slot] ?? 0;
      const byteCount = Math.min(left, this.#sendWindow, streamWindow, FRAME_PAYLOAD_BYTES_MAX);
      if (byteCount <= 0) return false;
      const flags = unsent.endStream && byteCount === left ? FrameFlag.endStream : 0;
      const payload = unsent.message.subarray(unsent.sentBytes, unsent.sentBytes + byteCount);
      this.#writeFrame(FrameType.data, flags, idOf(unsent.stream), payload);
      unsent.sentBytes += byteCount;
      this.#sendWindow -= byteCount;
      this.#streamSendWindow[slot] = streamWindow - byteCount;
    }
    return true;
  }

  #writeFrame(type: number, flags: number, id: number, payload: Buffer): void {
    this.#reserve(FRAME_HEADER_BYTES + payload.length);
    const output = this.#output;
    output.writeUInt32BE(payload.length * 256 + type, this.#outputBytes);
    output[this.#outputBytes + 4] = flags;
    output.writeUInt32BE(id, this.#outputBytes + 5);
    output.set(payload, this.#outputBytes + FRAME_HEADER_BYTES);
    this.#outputBytes += FRAME_HEADER_BYTES + payload.length;
  }

  #write(bytes: Buffer): void {
    this.#reserve(bytes.length);
    this.#output.set(bytes, this.#outputBytes);
    this.#outputBytes += bytes.length;
  }

  #reserve(byteCount: number): void {
    if (this.#outputBytes + byteCount > this.#output.length) this.flush();
  }

  #break(error: Error): void {
    if (this.#isOver) return;
    this.close();
    for (const sink of this.#streamSink) sink?.ended(0, error);
  }
}

/** A client's streams have the odd identifiers. */
function idOf(stream: number): number {
  return stream * 2 + 1;
}

function slotOf(id: number): number {
  return ((id - 1) / 2) % STREAMS_MAX;
}
