/**
 * The stream that carries the forwarded watchers of one client stream to the upstream. It translates watch ids, because
 * the upstream assigns its own, and joins fragments, because nothing may be sent between them.
 */

import { type Bytes, Fifo } from '../../base/index.ts';
import { type EncodedMessage, joined } from '../../codec/index.ts';
import { ALL_WATCHERS } from '../../watch/index.ts';
import type { CallContext, CallStatus, DuplexHandler, DuplexStream } from '../../wire/index.ts';
import { MalformedResponseError } from '../upstream/connection.ts';
import { decodeWatchResponse, type ParsedWatchResponse } from '../upstream/messages.ts';
import { NestedCall, RequestSource } from './nested-call.ts';
import { cancelRequest, PROGRESS_REQUEST } from './watch-messages.ts';

/** A whole response of the upstream. */
export interface Received<W> {
  /** Undefined for a progress notification to all watchers. */
  readonly watcher: W | undefined;
  readonly fragments: readonly Bytes[];
  /** The last fragment. */
  readonly response: ParsedWatchResponse;
}

export interface UpstreamStreamOwner<W> {
  /** Whether responses can be passed on now. The owner calls flush() when that becomes true. */
  readonly acceptsUpstream: boolean;
  received(received: Received<W>): void;
  pauseChanged(): void;
  end(status?: CallStatus): void;
  fail(error: unknown): void;
}

/** W identifies a watcher to the owner. */
export class UpstreamStream<W extends object> extends RequestSource implements DuplexStream {
  readonly #owner: UpstreamStreamOwner<W>;
  readonly #call: NestedCall;
  /** Watchers whose create request has no response yet. Responses come in the order of the requests. */
  readonly #creating = new Fifo<W>();
  /** Each watcher's id at the upstream; undefined until it is created there. */
  readonly #idOf = new Map<W, number | undefined>();
  readonly #byId = new Map<number, W>();
  #fragments: Bytes[] = [];
  /** Flow control bounds it: write() returns false while it is not empty. */
  readonly #queue = new Fifo<Omit<Received<W>, 'watcher'>>();
  #onWritable: (() => void) | undefined;
  #isFull = false;

  constructor(owner: UpstreamStreamOwner<W>, forward: DuplexHandler, call: CallContext) {
    super();
    this.#owner = owner;
    this.#call = new NestedCall(call);
    void forward(this, this.#call);
  }

  get size(): number {
    return this.#idOf.size;
  }

  /** The watchers that the upstream has created. */
  get created(): Iterable<W> {
    return this.#byId.values();
  }

  has(watcher: W): boolean {
    return this.#idOf.has(watcher);
  }

  create(watcher: W, request: Bytes): void {
    this.#idOf.set(watcher, undefined);
    this.#creating.push(watcher);
    this.send(request);
  }

  /** No more responses are passed on for the watcher. etcd also needs this for a watcher that it has ended itself. */
  cancel(watcher: W): void {
    const id = this.#idOf.get(watcher);
    this.#idOf.delete(watcher);
    if (id === undefined) return;
    this.#byId.delete(id);
    this.send(cancelRequest(id));
  }

  requestProgress(): void {
    this.send(PROGRESS_REQUEST);
  }

  close(): void {
    this.#call.cancel();
  }

  /** Passes on the responses that wait. */
  flush(): void {
    while (this.#owner.acceptsUpstream && !this.#call.cancelled) {
      const next = this.#queue.shift();
      if (next !== undefined) {
        this.#dispatch(next);
        continue;
      }
      if (this.#isFull) {
        this.#isFull = false;
        this.#onWritable?.();
      }
      return;
    }
  }

  // ---- DuplexStream, for the handler that forwards the call ----

  write(message: EncodedMessage): boolean {
    const bytes = joined(message);
    const response = decodeWatchResponse(bytes);
    this.#fragments.push(bytes);
    if (response.isFragment) return true;
    this.#queue.push({ fragments: this.#fragments, response });
    this.#fragments = [];
    this.flush();
    this.#isFull = this.#queue.length > 0;
    return !this.#isFull;
  }

  onWritable(listener: () => void): void {
    this.#onWritable = listener;
  }

  end(status?: CallStatus): void {
    if (!this.#call.cancelled) this.#owner.end(status);
  }

  fail(error: unknown): void {
    if (!this.#call.cancelled) this.#owner.fail(error);
  }

  protected pauseChanged(): void {
    this.#owner.pauseChanged();
  }

  #dispatch({ fragments, response }: Omit<Received<W>, 'watcher'>): void {
    const { watchId, created, canceled } = response;
    if (!created) {
      const watcher = this.#byId.get(watchId);
      if (watcher !== undefined || watchId === ALL_WATCHERS) this.#owner.received({ watcher, fragments, response });
      return;
    }
    const watcher = this.#creating.shift();
    if (watcher === undefined) {
      this.fail(new MalformedResponseError('it has created a watcher that was not requested'));
    } else if (canceled) {
      if (this.has(watcher)) this.#owner.received({ watcher, fragments, response });
    } else if (this.has(watcher)) {
      this.#idOf.set(watcher, watchId);
      this.#byId.set(watchId, watcher);
    } else {
      this.send(cancelRequest(watchId));
    }
  }
}
