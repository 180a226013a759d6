/**
 * The sending half of a connection.
 *
 *     stream -- small, and nothing waits --------------------------> output --(after the current work)--> socket
 *     stream -- large, or others wait, or the window is used up --> ready     one frame each, round-robin
 *     stream -- only its end is left, and the socket is busy -----> ending    before the others; needs no window
 *
 * While the client keeps up, streams write straight into the output. Under backpressure each stream keeps its own data,
 * and waits in `ready`. Each time the socket has taken the last output, the next is made of one frame from each of
 * these streams. So a small event waits for at most one frame of each large response, and for the output in flight.
 */

import type { Duplex } from 'node:stream';
import type { EncodedMessage } from '../../codec/index.ts';
import type { Scheduler } from '../../scheduler/index.ts';
import type { Holder } from '../held-bytes.ts';
import {
  ConnectionError,
  FRAME_BYTES_MAX,
  FRAME_HEADER_BYTES,
  FrameFlag,
  FrameType,
  Http2Code,
  WINDOW_BYTES_INITIAL,
  WINDOW_BYTES_MAX,
  writeUint32,
} from './frame.ts';
import { CONTROL_BYTES_MAX, DATA_FRAME_BYTES_MAX, FLUSH_BYTES_MAX, OUTPUT_BYTES_MAX } from './limits.ts';
import { Output, UNCOPIED_BYTES_MIN } from './output.ts';
import { continued, withoutTable } from './response-headers.ts';
import { PREFIX_BYTES } from './send-queue.ts';

/** A stream that has something to send. */
export interface Sender {
  /** It has data, which only goes out as far as the client's windows allow. Without, its end is left to send. */
  readonly hasData: boolean;
  /** Sends one frame at most. Returns true if there is more and the stream's own window allows it. */
  sendNext(): boolean;
}

/** The stream id of the connection itself. */
const NO_STREAM = 0;

/** Responses that promises resolve together are then written together. */
const afterMicrotasks = (callback: () => void): void => process.nextTick(callback);

const EMPTY: Buffer = Buffer.alloc(0);

export class Transmitter {
  readonly output: Output = new Output();
  readonly #socket: Duplex;
  readonly #writes: Scheduler;
  readonly #held: Holder;
  /** Called with the reason when nothing more can be sent. */
  readonly #onFailure: (error: unknown) => void;
  #window = WINDOW_BYTES_INITIAL;
  /** The streams that wait with data, in round-robin order. */
  readonly #ready = new Set<Sender>();
  /** The streams that wait without: no window holds them back. */
  readonly #ending = new Set<Sender>();
  /**
   * The DATA frame at the end of the output, which can still grow: its stream, the offset of its header, and its
   * length.
   */
  #openStream = NO_STREAM;
  #openSlab: Buffer = EMPTY;
  #openAt = 0;
  #openBytes = 0;
  /** Whether header blocks must say that they use no table: the next one does. */
  #tableSize: 'default' | 'due' | 'sent' = 'default';
  #isWriting = false;
  #writeCount = 0;
  #isScheduled = false;
  #isClosed = false;
  #controlBytes = 0;
  #onFlushed: (() => void) | undefined;

  constructor(socket: Duplex, writes: Scheduler, held: Holder, onFailure: (error: unknown) => void) {
    this.#socket = socket;
    this.#writes = writes;
    this.#held = held;
    this.#onFailure = onFailure;
  }

  /** How many bytes the client accepts on all streams together. */
  get window(): number {
    return this.#window;
  }

  /** Whether streams may put frames into the output now. The connection's own frames always may. */
  get isOpen(): boolean {
    return !this.#isWriting && !this.#isClosed && this.output.bytes < OUTPUT_BYTES_MAX;
  }

  /** Whether a stream may send this many bytes now, as one frame and without queueing. */
  isFreeFor(bytes: number): boolean {
    return bytes <= DATA_FRAME_BYTES_MAX && this.#ready.size === 0 && bytes <= this.#window && this.isOpen;
  }

  /** Sends a message of this length. The transmitter must be free for it and its prefix. */
  message(streamId: number, message: EncodedMessage, length: number): void {
    const { output } = this;
    const at = this.dataHeader(streamId, PREFIX_BYTES + length, PREFIX_BYTES);
    output.slab[at] = 0;
    writeUint32(output.slab, at + 1, length);
    if (message instanceof Uint8Array) output.add(message, 0, length);
    else for (const chunk of message) output.add(chunk, 0, chunk.length);
  }

  /** The caller is about to add output and to call flush(), so that output needs no scheduled flush. */
  expectFlush(): void {
    this.#isScheduled = true;
  }

  /**
   * Writes the header of a DATA frame and returns where its payload, which the caller adds, begins. If the last thing
   * in the output is a frame of the same stream that is not full, that frame grows instead: many small messages of a
   * stream make one frame.
   */
  dataHeader(streamId: number, bytes: number, reservedBytes: number): number {
    this.#window -= bytes;
    if (this.#openStream === streamId && this.#openBytes + bytes <= DATA_FRAME_BYTES_MAX) {
      this.#openBytes += bytes;
      writeUint32(this.#openSlab, this.#openAt, this.#openBytes << 8);
      return this.output.reserve(reservedBytes);
    }
    const at = this.output.reserve(FRAME_HEADER_BYTES + reservedBytes);
    const { slab } = this.output;
    writeUint32(slab, at, bytes << 8);
    slab[at + 4] = 0;
    writeUint32(slab, at + 5, streamId);
    this.#openStream = streamId;
    this.#openSlab = slab;
    this.#openAt = at;
    this.#openBytes = bytes;
    this.schedule();
    return at + FRAME_HEADER_BYTES;
  }

  /** The other end keeps less than HPACK's default table, and must be informed that we use none. Once is enough. */
  announceTableSize(): void {
    this.#tableSize = this.#tableSize === 'sent' ? 'sent' : 'due';
  }

  /** Sends a whole frame that was made beforehand. */
  frame(prepared: Buffer, streamId: number): void {
    if (this.#tableSize === 'due' && prepared[3] === FrameType.headers) {
      this.#tableSize = 'sent';
      return this.frame(withoutTable(prepared), streamId);
    }
    if (prepared.length > FRAME_HEADER_BYTES + FRAME_BYTES_MAX) {
      for (const part of continued(prepared)) this.frame(part, streamId);
      return undefined;
    }
    this.schedule();
    this.#openStream = NO_STREAM;
    if (prepared.length > UNCOPIED_BYTES_MIN) {
      const frame = Buffer.from(prepared);
      writeUint32(frame, 5, streamId);
      return this.output.add(frame, 0, frame.length);
    }
    const at = this.output.reserve(prepared.length);
    const { slab } = this.output;
    slab.set(prepared, at);
    writeUint32(slab, at + 5, streamId);
    return undefined;
  }

  windowUpdate(streamId: number, bytes: number): void {
    const payload = Buffer.allocUnsafe(4);
    writeUint32(payload, 0, bytes);
    this.control(FrameType.windowUpdate, 0, streamId, payload);
  }

  resetStream(streamId: number, code: Http2Code): void {
    const payload = Buffer.allocUnsafe(4);
    writeUint32(payload, 0, code);
    this.control(FrameType.resetStream, 0, streamId, payload);
  }

  goAway(lastStreamId: number, code: Http2Code, message: string): void {
    const text = Buffer.from(message);
    const payload = Buffer.allocUnsafe(8 + text.length);
    writeUint32(payload, 0, lastStreamId);
    writeUint32(payload, 4, code);
    text.copy(payload, 8);
    this.control(FrameType.goAway, 0, 0, payload);
  }

  /** Sends a frame of the connection itself, or one about a stream. */
  control(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    if (this.#isClosed) return;
    const bytes = FRAME_HEADER_BYTES + payload.length;
    if (this.#isWriting) {
      this.#controlBytes += bytes;
      if (this.#controlBytes > CONTROL_BYTES_MAX) {
        return this.#onFailure(new ConnectionError(Http2Code.enhanceYourCalm, 'too much is waiting to be read'));
      }
    }
    this.#openStream = NO_STREAM;
    const at = this.output.reserve(bytes);
    const { slab } = this.output;
    writeUint32(slab, at, (payload.length << 8) | type);
    slab[at + 4] = flags;
    writeUint32(slab, at + 5, streamId);
    slab.set(payload, at + FRAME_HEADER_BYTES);
    this.schedule();
  }

  acknowledge(type: number, payload: Uint8Array): void {
    this.control(type, FrameFlag.ack, 0, payload);
  }

  /** The stream has something to send that must be queued. */
  ready(sender: Sender): void {
    if (this.#isClosed) return;
    (sender.hasData ? this.#ready : this.#ending).add(sender);
    if (!this.#isWriting) this.schedule();
  }

  /** The stream has nothing more to send. */
  forget(sender: Sender): void {
    this.#ready.delete(sender);
    this.#ending.delete(sender);
  }

  /** Counts bytes that streams keep for this client; negative when they have been sent. */
  queued(bytes: number): void {
    this.#held.add(bytes);
  }

  /** The client accepts more data. Returns false if the window would exceed its maximum. */
  openWindow(bytes: number): boolean {
    this.#window += bytes;
    if (this.#window > WINDOW_BYTES_MAX) return false;
    if (this.#ready.size > 0) this.schedule();
    return true;
  }

  /** Calls `listener` once, when the socket has everything that can be sent now. */
  afterFlush(listener: () => void): void {
    this.#onFlushed = listener;
    this.schedule();
  }

  close(): void {
    this.#isClosed = true;
    this.#ready.clear();
    this.#ending.clear();
  }

  schedule(): void {
    if (this.#isScheduled || this.#isClosed) return;
    this.#isScheduled = true;
    this.#writes.soon(() => this.flush(), afterMicrotasks);
  }

  flush(): void {
    try {
      this.#flush();
    } catch (error) {
      this.#isScheduled = false;
      this.#onFailure(error);
    }
  }

  #flush(): void {
    // What is put into the output here is written here, and needs no flush of its own.
    this.#isScheduled = true;
    const hasRest = this.#writeAll();
    this.#isScheduled = false;
    if (hasRest) return this.schedule();
    if (this.#isWriting || this.#isClosed || this.#onFlushed === undefined) return;
    const listener = this.#onFlushed;
    this.#onFlushed = undefined;
    listener();
  }

  /** Writes as much as the socket takes. Returns true if there is more than FLUSH_BYTES_MAX. */
  #writeAll(): boolean {
    let bytesLeft = FLUSH_BYTES_MAX;
    while (!this.#isWriting && !this.#isClosed) {
      if (this.#hasMore()) this.#fill();
      if (this.output.bytes === 0) return false;
      bytesLeft -= this.#write();
      if (bytesLeft <= 0 && !this.#isWriting && this.#hasMore()) return true;
    }
    return false;
  }

  /** Takes the ends of streams, and one frame of each of the others, until there is enough. */
  #fill(): void {
    for (const sender of this.#ending) {
      if (this.output.bytes >= OUTPUT_BYTES_MAX) return;
      this.#ending.delete(sender);
      sender.sendNext();
    }
    for (const sender of this.#ready) {
      if (this.#window <= 0 || this.output.bytes >= OUTPUT_BYTES_MAX) return;
      this.#ready.delete(sender);
      // It goes to the end of the queue.
      if (sender.sendNext()) this.#ready.add(sender);
    }
  }

  #hasMore(): boolean {
    return this.#ending.size > 0 || (this.#ready.size > 0 && this.#window > 0);
  }

  #write(): number {
    if (this.#socket.destroyed || this.#socket.writableEnded) {
      this.close();
      return 0;
    }
    this.#controlBytes = 0;
    this.#openStream = NO_STREAM;
    this.#isWriting = true;
    const number = ++this.#writeCount;
    const bytes = this.output.writeTo(this.#socket, () => {
      if (number !== this.#writeCount || !this.#isWriting) return;
      this.#isWriting = false;
      this.#held.add(-bytes);
      if (this.output.bytes > 0 || this.#hasMore() || this.#onFlushed !== undefined) this.schedule();
    });
    // The system mostly takes everything at once, and the callback comes later.
    if (this.#socket.writableLength === 0) this.#isWriting = false;
    else this.#held.add(bytes);
    return bytes;
  }
}
