/**
 * A client's watch stream on a replica. The local watch service serves it, except for watchers that need what the copy
 * lacks: keys outside of --prefix, or revisions up to the copy's base. Those are forwarded (forwarded-watchers.ts).
 *
 * Every request goes to the local service. For a forwarded watcher it gets a placeholder, which filters out all events.
 * So the local service alone keeps the ids, checks permissions, and responds to creates and cancels in order.
 *
 * There may be a million of these. One without forwarded watchers passes events through without decoding them.
 */

import { type Bytes, rangeOf } from '../../base/index.ts';
import {
  decodeWatchRequest,
  type EncodedMessage,
  isStreamed,
  joined,
  type WatchCreateRequest,
} from '../../codec/index.ts';
import type { CallContext, CallStatus, DuplexStream } from '../../wire/index.ts';
import { decodeWatchResponse } from '../upstream/messages.ts';
import { type ClientStream, ForwardedWatchers, RESUME, type SplitWatchOptions } from './forwarded-watchers.ts';
import { NestedCall, RequestSource } from './nested-call.ts';
import { beginsWithEvents, changedCreate } from './watch-messages.ts';

const PLACEHOLDER = { start_revision: 0, progress_notify: false, filters: ['NOPUT', 'NODELETE'] };
/** Automatic ids never get this far, so they need not skip a client's ids above it. */
const ASSIGNED_ID_MAX = 2 ** 48;

export class SplitWatch extends RequestSource implements DuplexStream, ClientStream {
  readonly options: SplitWatchOptions;
  readonly call: NestedCall;
  readonly ids: Set<number> = new Set();
  isWritable = true;
  pendingCancels = 0;
  readonly #stream: DuplexStream;
  /** Create requests that the local service was sent, and has responded to. */
  #creates = 0;
  #created = 0;
  /** The highest id so far, if automatic ids are assigned here; else 0. */
  #lastId = 0;
  #forwarded: ForwardedWatchers | undefined;
  #onWritable: (() => void) | undefined;

  constructor(options: SplitWatchOptions, stream: DuplexStream, call: CallContext) {
    super();
    this.options = options;
    this.#stream = stream;
    this.call = new NestedCall(call);
    call.onCancelled(() => this.#cancel());
  }

  serve(): void | Promise<void> {
    this.#stream.onMessage((message) => this.#receive(message));
    this.#stream.onHalfClose(() => this.send('halfClose'));
    this.#stream.onWritable(() => {
      this.isWritable = true;
      this.#forwarded?.flush();
      this.#onWritable?.();
    });
    return this.options.local(this, this.call);
  }

  createLocally(request: Bytes): number {
    this.send(request);
    return ++this.#creates;
  }

  cancelLocally(request: Bytes): void {
    this.pendingCancels++;
    this.send(request);
  }

  sendToClient(message: EncodedMessage): boolean {
    this.isWritable = this.#stream.write(message);
    return this.isWritable;
  }

  pauseChanged(): void {
    if (this.isPaused || this.#forwarded?.isPaused === true) this.#stream.pause();
    else this.#stream.resume();
  }

  // ---- DuplexStream, for the local service ----

  write(message: EncodedMessage): boolean {
    const forwarded = this.#forwarded;
    if (isStreamed(message)) return forwarded?.localEvents(message) ?? this.sendToClient(message);
    if (forwarded === undefined && beginsWithEvents(message)) return this.sendToClient(message);
    const bytes = joined(message);
    const response = decodeWatchResponse(bytes);
    const { watchId, created, canceled, compactRevision } = response;
    if (compactRevision > 0 && this.options.state.base > 0) {
      // A new copy has replaced the watcher's history. Only the upstream knows how much of that is compacted.
      this.end(RESUME);
      return false;
    }
    if (created) this.#created++;
    else if (canceled && compactRevision === 0) this.pendingCancels--;
    // A rejected create request has both flags.
    if (created && !canceled) this.ids.add(watchId);
    else if (canceled && !created) this.ids.delete(watchId);
    if (forwarded === undefined) return this.sendToClient(message);
    forwarded.localResponse(bytes, response, this.#created);
    if (forwarded.isEmpty) this.#forwarded = undefined;
    return this.isWritable;
  }

  onWritable(listener: () => void): void {
    this.#onWritable = listener;
  }

  end(status?: CallStatus): void {
    this.#stream.end(status);
    this.#cancel();
  }

  fail(error: unknown): void {
    this.#stream.fail(error);
    this.#cancel();
  }

  #cancel(): void {
    this.#forwarded?.close();
    this.call.cancel();
  }

  #receive(message: Bytes): void {
    const request = decodeWatchRequest(message);
    if (request.kind === 'create') return this.#create(message, request);
    if (request.kind === 'cancel') return this.cancelLocally(message);
    if (request.kind === 'progress') this.#forwarded?.progressRequested();
    return this.send(message);
  }

  #create(message: Bytes, { key, rangeEnd, startRevision, watchId }: WatchCreateRequest): void {
    const { keys, state } = this.options;
    // An empty key stands for the smallest one, as in the watch service.
    const range = rangeOf(key || '\0', rangeEnd);
    const isLocal = startRevision < 0 || (keys.holds(range) && !state.lacksEventsFrom(startRevision));
    const id = this.#assignId(watchId, isLocal);
    if (isLocal) {
      this.createLocally(id === undefined ? message : changedCreate(message, id));
      return;
    }
    this.#forwarded ??= new ForwardedWatchers(this);
    this.#forwarded.add(this.#creates + 1, { request: message, range, startRevision });
    this.createLocally(changedCreate(message, { ...PLACEHOLDER, ...id }));
  }

  /**
   * A watcher with id 0 cannot move to the copy: a request for that id gets an automatic one. So if a stream begins
   * with a forwarded watcher, its automatic ids are assigned here, from 1 on. All of them are, or the local service
   * would use 1 again, and a late cancel request for its first watcher would end the second.
   */
  #assignId(requested: number, isLocal: boolean): { readonly watch_id: number } | undefined {
    if (this.#lastId === 0 && (isLocal || requested !== 0 || this.#creates > 0)) return undefined;
    if (requested === 0) return { watch_id: ++this.#lastId };
    if (requested < ASSIGNED_ID_MAX) this.#lastId = Math.max(this.#lastId, requested);
    return undefined;
  }
}
