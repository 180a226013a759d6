/**
 * A watch stream of a replica that copies only some keys. Watchers of other keys are created upstream, on a separate
 * stream, and the client gets the answers of both:
 *
 *     client             here                  upstream
 *     create /app/       create, id 1
 *     create /other/                           create, id 2
 *     cancel 2                                 cancel 2
 *     progress           progress, once        progress: everything up to revision 9
 *                        9 is here
 *
 * The replica assigns the watch ids, so that both sides cannot use the same one. A client matches the answers to its
 * create requests by their order. So a watcher is created only after the other side has answered.
 */

import { type Bytes, Fifo, type KeyRange, rangeOf } from '../base/index.ts';
import { decodeWatchRequest } from '../codec/index.ts';
import type { CallContext, CallMetadata, CallStatus, DuplexHandler, DuplexStream, Message } from '../wire/index.ts';
import {
  beginsWithEvents,
  encodeWatchProgress,
  progressUpTo,
  readWatchAnswer,
  withWatchId,
} from './upstream/messages.ts';

export interface SplitWatchOptions {
  readonly here: DuplexHandler;
  readonly upstream: DuplexHandler;
  /** Whether the replica copies all keys of the range. */
  readonly holds: (range: KeyRange) => boolean;
  /** Resolves when the copy has the revision. */
  readonly reached: (revision: number) => Promise<void>;
}

/** Automatic ids go on behind a client's own, but not behind one that leaves them little room below 2^53. */
const FOLLOWED_ID_MAX: number = 2 ** 52;

export class SplitWatch {
  readonly #options: SplitWatchOptions;
  readonly #stream: DuplexStream;
  readonly #call: SidesCall;
  readonly #here: Side;
  #upstream: Side | undefined;
  /** The watchers that live, as the answers of the sides tell. */
  readonly #sideOf = new Map<number, Side>();
  /** Those of them whose cancel has no answer yet. */
  readonly #cancelling = new Set<number>();
  /** Watchers that the upstream has ended by itself. etcd keeps their ids until it gets a cancel. */
  readonly #endedUpstream = new Set<number>();
  #lastId = 0;
  readonly #waiting = new Fifo<Bytes>();
  /** True while the first waiting message needs an answer to an earlier one. */
  #isBlocked = false;
  /** True while the client's half-close waits behind its messages. */
  #isEndWaiting = false;
  /** The revision of the upstream's last progress answer. It goes to the client once the copy has that revision. */
  #toldUpstream: number | undefined;

  constructor(options: SplitWatchOptions, stream: DuplexStream, call: CallContext) {
    this.#options = options;
    this.#stream = stream;
    this.#call = new SidesCall(call);
    this.#here = new Side(this);
  }

  serve(): void {
    this.#stream.onMessage((message) => {
      this.#waiting.push(message);
      this.#deliver();
    });
    this.#stream.onHalfClose(() => {
      this.#isEndWaiting = true;
      this.#deliver();
    });
    this.#stream.onWritable(() => {
      for (const side of this.#sides) side.writable();
    });
    void this.#options.here(this.#here, this.#call);
  }

  get #sides(): readonly Side[] {
    return this.#upstream === undefined ? [this.#here] : [this.#here, this.#upstream];
  }

  // ---- from the two sides ----

  write(side: Side, message: Message): boolean {
    if (beginsWithEvents(message)) return this.#stream.write(message);
    const { watchId, isCreated, isCanceled, progress } = readWatchAnswer(message);
    if (isCreated) side.creations--;
    // A rejection has both marks.
    if (isCreated && !isCanceled) this.#sideOf.set(watchId, side);
    if (isCanceled && !isCreated) this.#forget(side, watchId);
    const isWritable = progress === undefined ? this.#stream.write(message) : this.#progress(side, progress, message);
    if (isCreated || isCanceled) this.#deliver();
    return isWritable;
  }

  end(status?: CallStatus): void {
    this.#stream.end(status);
    this.#call.cancel();
  }

  fail(error: unknown): void {
    this.#stream.fail(error);
    this.#call.cancel();
  }

  /** Called when a side cannot accept more messages, or can again. */
  held(): void {
    if (this.#isBlocked || this.#sides.some(({ isPaused }) => isPaused)) this.#stream.pause();
    else this.#stream.resume();
  }

  #forget(side: Side, id: number): void {
    if (this.#sideOf.get(id) !== side) return;
    this.#sideOf.delete(id);
    const wasAsked = this.#cancelling.delete(id);
    if (!wasAsked && side === this.#upstream) this.#endedUpstream.add(id);
  }

  // ---- from the client ----

  #deliver(): void {
    for (let message = this.#waiting.shift(); message !== undefined; message = this.#waiting.shift()) {
      if (this.#take(message)) continue;
      this.#waiting.unshift(message);
      this.#isBlocked = true;
      this.held();
      return;
    }
    if (this.#isEndWaiting) {
      this.#isEndWaiting = false;
      for (const side of this.#sides) side.halfClose();
    }
    if (!this.#isBlocked) return;
    this.#isBlocked = false;
    this.held();
  }

  /** Returns false if the message must wait for answers to earlier ones. */
  #take(message: Bytes): boolean {
    const request = decodeWatchRequest(message);
    if (request.kind === 'create') {
      if (this.#cancelling.has(request.watchId)) return false;
      const isHere = this.#options.holds(rangeOf(request.key || '\0', request.rangeEnd));
      // An id that is in use goes to its side, which rejects it.
      const side = this.#sideOf.get(request.watchId) ?? (isHere ? this.#here : this.#openUpstream());
      if (this.#sides.some((other) => other !== side && other.creations > 0)) return false;
      this.#lastId = Math.max(this.#lastId + 1, request.watchId < FOLLOWED_ID_MAX ? request.watchId : 0);
      while (this.#sideOf.has(this.#lastId)) this.#lastId++;
      side.creations++;
      side.deliver(request.watchId === 0 ? withWatchId(message, this.#lastId) : message);
    } else if (request.kind === 'cancel') {
      return this.#cancel(Number(request.watchId), message);
    } else {
      (this.#upstream ?? this.#here).deliver(message);
    }
    return true;
  }

  #cancel(id: number, message: Bytes): boolean {
    const side = this.#sideOf.get(id);
    if (side !== undefined) {
      this.#cancelling.add(id);
      side.deliver(message);
      return true;
    }
    // The watcher may be one of those that are being created.
    if (this.#sides.some(({ creations }) => creations > 0)) return false;
    (this.#endedUpstream.delete(id) ? this.#openUpstream() : this.#here).deliver(message);
    return true;
  }

  #openUpstream(): Side {
    if (this.#upstream === undefined) {
      this.#upstream = new Side(this);
      void this.#options.upstream(this.#upstream, this.#call);
    }
    return this.#upstream;
  }

  /** Handles a progress answer of one side. The client gets one when both sides have reached the revision. */
  #progress(side: Side, revision: number, message: Message): boolean {
    if (this.#upstream === undefined) return this.#stream.write(message);
    if (side === this.#upstream) {
      this.#toldUpstream = revision;
      this.#options.reached(revision).then(
        () => this.#here.deliver(encodeWatchProgress()),
        (error: unknown) => this.fail(error),
      );
      return true;
    }
    const told = this.#toldUpstream;
    this.#toldUpstream = undefined;
    return told === undefined || this.#stream.write(progressUpTo(message, Math.min(told, revision)));
  }
}

/** The call as the sides see it. It is cancelled when one side ends the stream, so that the other cleans up. */
class SidesCall implements CallContext {
  readonly method: string;
  readonly metadata: CallMetadata;
  readonly peer: string;
  readonly commonName: string | undefined;
  cancelled: boolean;
  readonly #call: CallContext;
  readonly #listeners: (() => void)[] = [];

  constructor(call: CallContext) {
    this.method = call.method;
    this.metadata = call.metadata;
    this.peer = call.peer;
    this.commonName = call.commonName;
    this.cancelled = call.cancelled;
    this.#call = call;
    call.onCancelled(() => this.cancel());
  }

  onCancelled(listener: () => void): void {
    if (this.cancelled) queueMicrotask(listener);
    else this.#listeners.push(listener);
  }

  onEnded(listener: () => void): void {
    this.#call.onEnded(listener);
  }

  cancel(): void {
    this.cancelled = true;
    for (const listener of this.#listeners.splice(0)) listener();
  }
}

/** The stream as one side sees it. */
class Side implements DuplexStream {
  readonly #split: SplitWatch;
  /** Create requests without an answer. */
  creations = 0;
  isPaused = false;
  #messageListener: ((message: Bytes) => void) | undefined;
  #halfCloseListener: (() => void) | undefined;
  #writableListener: (() => void) | undefined;
  /** Messages that arrived while the side was paused. */
  readonly #waiting = new Fifo<Bytes>();

  constructor(split: SplitWatch) {
    this.#split = split;
  }

  deliver(message: Bytes): void {
    if (this.isPaused) this.#waiting.push(message);
    else this.#messageListener?.(message);
  }

  halfClose(): void {
    this.#halfCloseListener?.();
  }

  writable(): void {
    this.#writableListener?.();
  }

  write(message: Message): boolean {
    return this.#split.write(this, message);
  }

  end(status?: CallStatus): void {
    this.#split.end(status);
  }

  fail(error: unknown): void {
    this.#split.fail(error);
  }

  onMessage(listener: (message: Bytes) => void): void {
    this.#messageListener = listener;
  }

  onHalfClose(listener: () => void): void {
    this.#halfCloseListener = listener;
  }

  onWritable(listener: () => void): void {
    this.#writableListener = listener;
  }

  pause(): void {
    this.isPaused = true;
    this.#split.held();
  }

  resume(): void {
    this.isPaused = false;
    while (!this.isPaused) {
      const message = this.#waiting.shift();
      if (message === undefined) break;
      this.#messageListener?.(message);
    }
    this.#split.held();
  }
}
