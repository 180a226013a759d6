/**
 * The watches of one gRPC stream. If the stream is lost, another one is opened.
 *
 *     watch() -> create_request ->  ...  <- created (in the order of the requests)  <- events, by watch_id
 *
 * The server confirms watches in the order of the requests. So a response belongs to the oldest request without one,
 * and many watches can be created at once. After the loss of a stream, the watches are created again on the next
 * endpoint, each from its next revision, unless the store has another history by then (history.ts).
 *
 * The stream also joins the fragments of large responses, and pauses while the buffer of a watch is full.
 */

import { type Bytes, present, Status } from '../../base/index.ts';
import { isStaleTokenMessage } from '../../failover/index.ts';
import { etcdserverpb } from '../../gen/etcd.js';
import { asError, ClientError, CompactedError, WatchCanceledError } from '../error.ts';
import { type BytesInput, described, type Extent, integerOfInput } from '../kv/key-input.ts';
import { isRange, type Keyspace } from '../kv/keyspace.ts';
import { numberOf, type WatchEvent, watchEventOf } from '../message.ts';
import { checkNames, checkSignal, EXTENT, isOn, type Names } from '../options.ts';
import { type RawStream, type StreamStatus } from '../transport/connection.ts';
import { backoffMs } from '../transport/deadline.ts';
import type { Transport } from '../transport/transport.ts';
import { HistoryCheck } from './history.ts';
import { FILTERS, Watch, type WatchFilter, type WatchHost } from './watch.ts';

/** Options of a watch. */
export interface WatchOptions extends Extent {
  /** The first revision to report. Default: the one after the revision at which the watch is created. */
  readonly startRevision?: number | undefined;
  /** Report the key before each change as `previous`. */
  readonly prevKv?: boolean | undefined;
  /** Events to leave out. */
  readonly filters?: readonly WatchFilter[] | undefined;
  /** Let the server send large responses in fragments. The client joins them. */
  readonly fragment?: boolean | undefined;
  /** Let the server send a batch without events from time to time, with its revision. */
  readonly progressNotify?: boolean | undefined;
  /** The most bytes that wait for a slow reader. Then the whole stream is paused. Default: 1 MiB. */
  readonly bufferBytesMax?: number | undefined;
  /** Ends the watch: the loop over it throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

const WATCH: Names<WatchOptions> = {
  ...EXTENT,
  startRevision: true,
  prevKv: true,
  filters: true,
  fragment: true,
  progressNotify: true,
  bufferBytesMax: true,
  signal: true,
};

const METHOD = '/etcdserverpb.Watch/Watch';
const BUFFER_BYTES_MAX_DEFAULT = 1024 * 1024;
/** Requests without a response. Further watches wait: grpc-js takes longer for each message, the more there are. */
const CREATING_MAX = 256;
/** The watch_id of a response to all watches of the stream, or to a request that was rejected. */
const EVERY_WATCH = -1;

/** Statuses after which another attempt would fail, too. */
const FATAL: ReadonlySet<Status> = new Set([
  Status.invalidArgument,
  Status.permissionDenied,
  Status.unauthenticated,
  Status.unimplemented,
  Status.failedPrecondition,
]);

interface Connected {
  readonly raw: RawStream;
  readonly byId: Map<number, Watch>;
  readonly ids: Map<Watch, number>;
  /** The revision in the last response to a progress request. */
  progressRevision: number;
  /** Watches that were requested and are not confirmed yet, the oldest first. */
  readonly creating: Watch[];
  /** Watches that are to be requested. */
  readonly waiting: Set<Watch>;
  /** The events of responses that are not complete yet, by watch_id. */
  readonly fragments: Map<number, { readonly events: WatchEvent[]; bytes: number }>;
}

export interface WatchStreamOptions {
  readonly transport: Transport;
  readonly space: Keyspace;
  /** If false, the watches end without an error when the stream is lost. Their readers then read the keys again. */
  readonly resumes: boolean;
  readonly onClose: () => void;
}

/** A stream for watches. Made by `client.watchStream()`. */
export class WatchStream implements WatchHost {
  readonly #transport: Transport;
  readonly #space: Keyspace;
  readonly #resumes: boolean;
  readonly #onClose: () => void;
  readonly #closing = new AbortController();
  readonly #watches = new Set<Watch>();
  readonly #full = new Set<Watch>();
  #connected: Connected | undefined;
  #retryTimer: NodeJS.Timeout | undefined;
  /** Set from the loss of a stream until the next one is opened. */
  #isReconnecting = false;
  #history = new HistoryCheck();
  #attempt = 0;
  #reconnections = 0;

  constructor({ transport, space, resumes, onClose }: WatchStreamOptions) {
    this.#resumes = resumes;
    this.#transport = transport;
    this.#space = space;
    this.#onClose = onClose;
  }

  /** Whether `close` was called. */
  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  /** How often the connection was lost. */
  get reconnections(): number {
    return this.#reconnections;
  }

  /** Watches a key or a range on this stream. */
  watch(key: BytesInput, options: WatchOptions = {}): Watch {
    return this.watchIn(this.#space, key, options);
  }

  /**
   * As watch, for the keys of another keyspace.
   * @internal
   */
  watchIn(space: Keyspace, key: BytesInput, options: WatchOptions): Watch {
    checkNames('watch', options, WATCH);
    checkSignal(options.signal);
    // An empty key means the first possible one. The server would ignore the prefix of this client.
    const first = key?.length === 0 && !isRange(options.prefix) ? '\0' : key;
    for (const filter of options.filters ?? []) {
      if (!(filter in FILTERS)) throw new TypeError(`a filter is noPut or noDelete, not ${described(filter)}`);
    }
    const plan = {
      space,
      range: space.range(first, options),
      filters: options.filters ?? [],
      prevKv: isOn(options.prevKv),
      fragment: options.fragment ?? false,
      progressNotify: options.progressNotify ?? false,
    };
    const startRevision = integerOfInput(options.startRevision, 'startRevision');
    const watch = new Watch(this, plan, startRevision, options.bufferBytesMax ?? BUFFER_BYTES_MAX_DEFAULT);
    if (this.isClosed) {
      watch.finish(new ClientError(Status.canceled, 'the watch stream is closed'));
      return watch;
    }
    this.#watches.add(watch);
    this.#abortWith(watch, options.signal);
    if (this.#connected !== undefined) this.#create(this.#connected, watch);
    else if (!this.#isReconnecting && this.#watches.has(watch)) this.#connect();
    return watch;
  }

  /**
   * Requests a progress notification. Each watch gets the server's revision in a batch without events, after all events
   * up to it.
   */
  requestProgress(): void {
    this.#send({ request_union: 'progress_request', progress_request: {} });
  }

  /** Ends the stream and its watches. May be called again. */
  close(): void {
    if (this.isClosed) return;
    this.#closing.abort();
    clearTimeout(this.#retryTimer);
    this.#finish([...this.#watches], undefined);
    this.#connected?.raw.cancel();
    this.#connected = undefined;
    this.#onClose();
  }

  /** For the watches of the stream: the buffer of one is full, or has free space again. */
  setFull(watch: Watch, full: boolean): void {
    const wasHeld = this.#full.size > 0;
    if (full) this.#full.add(watch);
    else this.#full.delete(watch);
    const isHeld = this.#full.size > 0;
    if (isHeld && !wasHeld) this.#connected?.raw.pause();
    if (!isHeld && wasHeld) this.#connected?.raw.resume();
  }

  /** For the watches of the stream: one has ended. */
  cancel(watch: Watch): void {
    this.#watches.delete(watch);
    this.#connected?.waiting.delete(watch);
    const id = this.#connected?.ids.get(watch);
    if (id !== undefined) this.#cancelOnServer(id);
  }

  #abortWith(watch: Watch, signal: AbortSignal | undefined): void {
    if (!signal) return;
    const abort = (): void => {
      this.cancel(watch);
      watch.finish(asError(signal.reason));
    };
    if (signal.aborted) {
      abort();
      return;
    }
    signal.addEventListener('abort', abort, { once: true });
    watch.onFinish(() => signal.removeEventListener('abort', abort));
  }

  #connect(): void {
    // Without a watch to resume, the old history no longer matters.
    if (this.#resumable().length === 0) this.#history = new HistoryCheck();
    const connected: Connected = {
      raw: this.#transport.duplex(
        METHOD,
        {
          onMessage: (message) => {
            if (this.#connected === connected) this.#receive(connected, message);
          },
          onEnd: (status) => {
            if (this.#connected === connected) this.#lost(connected, status);
          },
        },
        { requireLeader: true, isMovable: true },
      ),
      byId: new Map(),
      ids: new Map(),
      progressRevision: 0,
      creating: [],
      waiting: new Set(),
      fragments: new Map(),
    };
    this.#connected = connected;
    if (this.#full.size > 0) connected.raw.pause();
    for (const watch of this.#watches) this.#create(connected, watch);
  }

  #lost(connected: Connected, status: StreamStatus): void {
    this.#connected = undefined;
    if (FATAL.has(status.code)) return this.#finish([...this.#watches], new ClientError(status.code, status.message));
    this.#reconnections++;
    this.#transport.failed(connected.raw.endpoint);
    if (!this.#resumes) this.#finish([...this.#watches], undefined);
    return this.#reconnectLater();
  }

  /** Opens another stream for all watches, because the server does not accept the token of this one. */
  #restart(connected: Connected): void {
    this.#connected = undefined;
    connected.raw.cancel();
    // If there is no other token, the next stream ends with the reason.
    this.#transport.invalidateToken();
    this.#reconnectLater();
  }

  #reconnectLater(): void {
    this.#isReconnecting = true;
    this.#retryTimer = setTimeout(() => void this.#reconnect(), backoffMs(++this.#attempt));
  }

  async #reconnect(): Promise<void> {
    const [first] = this.#resumable();
    try {
      const change = first && (await this.#history.verify(this.#transport, first.plan.range.key, this.#closing.signal));
      if (change !== undefined) this.#finish(this.#resumable(), change);
    } catch (error) {
      if (this.isClosed) return;
      if (error instanceof ClientError) return this.#reconnectLater();
      this.#finish(this.#resumable(), asError(error));
    }
    this.#isReconnecting = false;
    if (this.#watches.size > 0) this.#connect();
  }

  /** The watches that an earlier stream has confirmed. */
  #resumable(): Watch[] {
    return [...this.#watches].filter((watch) => watch.isConfirmed);
  }

  #finish(watches: readonly Watch[], error: Error | undefined): void {
    for (const watch of watches) {
      this.#watches.delete(watch);
      watch.finish(error);
    }
  }

  #create(connected: Connected, watch: Watch): void {
    if (connected.creating.length === CREATING_MAX) {
      connected.waiting.add(watch);
      return;
    }
    connected.creating.push(watch);
    this.#send({
      request_union: 'create_request',
      create_request: {
        ...watch.plan.range,
        start_revision: watch.nextRevision,
        filters: watch.plan.filters.map((filter) => FILTERS[filter]),
        prev_kv: watch.plan.prevKv,
        fragment: watch.plan.fragment,
        progress_notify: watch.plan.progressNotify,
      },
    });
  }

  #cancelOnServer(id: number): void {
    const watch = this.#connected?.byId.get(id);
    if (watch !== undefined) this.#connected?.ids.delete(watch);
    this.#connected?.byId.delete(id);
    this.#connected?.fragments.delete(id);
    this.#send({ request_union: 'cancel_request', cancel_request: { watch_id: id } });
  }

  #send(request: etcdserverpb.WatchRequest.$Properties): void {
    this.#connected?.raw.send(etcdserverpb.WatchRequest.encode(request).finish());
  }

  #receive(connected: Connected, message: Bytes): void {
    const response = etcdserverpb.WatchResponse.decode(message);
    const id = numberOf(response.watch_id);
    const revision = numberOf(response.header?.revision);
    if (response.canceled && this.#transport.hasCredentials && isStaleTokenMessage(response.cancel_reason)) {
      this.#restart(connected);
      return;
    }
    this.#attempt = 0;
    this.#history.record(response);
    if (response.created) {
      this.#created(connected, id, revision, response);
    } else if (response.canceled) {
      const watch = connected.byId.get(id);
      if (watch === undefined) return;
      // The server may keep the id until the client has cancelled the watch, too.
      this.#cancelOnServer(id);
      this.#fail(watch, response);
    } else if (id === EVERY_WATCH) {
      // etcd before 3.4.25 and 3.5.8 may send this before the events up to it. Then it holds with the next such
      // response.
      const { progressRevision } = connected;
      connected.progressRevision = revision;
      for (const watch of connected.byId.values())
        watch.deliver({ revision, events: [] }, message.length, progressRevision);
    } else {
      this.#events(connected, id, revision, response, message.length);
    }
  }

  #created(connected: Connected, id: number, revision: number, response: etcdserverpb.WatchResponse): void {
    const watch = present(connected.creating.shift(), 'the create request that the server responds to');
    for (const next of connected.waiting) {
      connected.waiting.delete(next);
      this.#create(connected, next);
      break;
    }
    if (response.canceled) {
      this.#fail(watch, response);
      return;
    }
    connected.byId.set(id, watch);
    connected.ids.set(watch, id);
    if (watch.ended) this.#cancelOnServer(id);
    else watch.confirm(revision);
  }

  #fail(watch: Watch, response: etcdserverpb.WatchResponse): void {
    this.#watches.delete(watch);
    const compactRevision = numberOf(response.compact_revision);
    watch.finish(
      compactRevision > 0 ? new CompactedError(compactRevision) : new WatchCanceledError(response.cancel_reason),
    );
  }

  #events(
    connected: Connected,
    id: number,
    revision: number,
    response: etcdserverpb.WatchResponse,
    bytes: number,
  ): void {
    const watch = connected.byId.get(id);
    if (watch === undefined) return;
    const events = response.events.map((event) => watchEventOf(watch.plan.space, event));
    const begun = connected.fragments.get(id);
    if (begun === undefined && !response.fragment) {
      watch.deliver({ revision, events }, bytes);
      return;
    }
    const whole = begun ?? { events: [], bytes: 0 };
    for (const event of events) whole.events.push(event);
    whole.bytes += bytes;
    if (response.fragment) {
      connected.fragments.set(id, whole);
    } else {
      connected.fragments.delete(id);
      watch.deliver({ revision, events: whole.events }, whole.bytes);
    }
  }
}
