/**
 * A watch of all keys at the upstream, read one whole revision at a time. Revisions wait in a queue as they were
 * received, outside of V8's heap. When the queue is full, flow control holds the upstream back.
 */

import { type Bytes, Fifo, Status } from '../../base/index.ts';
import type { KeyValue } from '../../mvcc/index.ts';
import { REPLICA_METADATA } from '../../rpc/index.ts';
import { CallError, type CallMetadata, type CallStatus } from '../../wire/index.ts';
import { type ConnectionCall, MalformedResponseError, type UpstreamConnection } from './connection.ts';
import { decodeEvents, decodeWatchResponse, type EventSpan, encodeWatchCreate } from './messages.ts';
import { type Upstream, WATCH_METHOD } from './upstream.ts';

/**
 * The size of the queue. It is large so that the watch stays synced at the upstream while a new copy is loaded: a
 * synced watcher survives a compaction.
 */
const QUEUED_BYTES_MAX: number = 32 * 1024 * 1024;
/** What a queued span takes besides its events. */
const SPAN_OVERHEAD_BYTES = 256;

/** The upstream has compacted the requested revision. */
export class CompactedUpstreamError extends Error {
  override readonly name = 'CompactedUpstreamError';
  /** The oldest revision that is left. */
  readonly revision: number;

  constructor(revision: number) {
    super(`the upstream has compacted its history at revision ${revision}`);
    this.revision = revision;
  }
}

/** An event is not of a later revision than those before it. */
export class OutOfOrderError extends MalformedResponseError {}

/** All events of one revision. */
export class UpstreamRevision {
  readonly main: number;
  /** The number of changes. */
  count = 0;
  sizeBytes = 0;
  readonly #spans: EventSpan[] = [];

  constructor(main: number) {
    this.main = main;
  }

  add(span: EventSpan): void {
    this.#spans.push(span);
    this.count += span.count;
    this.sizeBytes += span.bytes.length + SPAN_OVERHEAD_BYTES;
  }

  /** Decodes the changes lazily, in order. Version 0 marks a delete. */
  changes(): Iterable<KeyValue> {
    return decodeEvents(this.#spans);
  }
}

interface PendingNext {
  readonly resolve: (revision: UpstreamRevision) => void;
  readonly reject: (error: Error) => void;
}

export class UpstreamWatch {
  /** The newest revision that was received whole. */
  newest: number;
  readonly #queue = new Fifo<UpstreamRevision>();
  #queuedBytes = 0;
  /** The revision that the next fragment may continue. */
  #open: UpstreamRevision | undefined;
  #call: ConnectionCall | undefined;
  #reader: PendingNext | undefined;
  #isPaused = false;
  #isCreated = false;
  #failure: Error | undefined;

  private constructor(from: number) {
    this.newest = from - 1;
  }

  /** Watches from revision `from` on. `description` describes a replica to the upstream. Rejects with a CallError. */
  static async open(
    upstream: Upstream,
    connection: UpstreamConnection,
    from: number,
    description?: string,
  ): Promise<UpstreamWatch> {
    const watch = new UpstreamWatch(from);
    const metadata: CallMetadata = new Map(description === undefined ? [] : [[REPLICA_METADATA, description]]);
    watch.#call = await upstream.open(connection, WATCH_METHOD, metadata, {
      message: (bytes) => watch.#receive(bytes),
      ended: (status) => watch.#fail(new CallError(status.code === Status.ok ? ENDED : status)),
    });
    watch.#call.write(encodeWatchCreate(from));
    return watch;
  }

  /** Whether the upstream has accepted the watch, and has not ended it. */
  get isRunning(): boolean {
    return this.#isCreated && this.#failure === undefined;
  }

  /** Whether next() settles without waiting for the upstream. */
  get hasNext(): boolean {
    return this.#queue.length > 0 || this.#failure !== undefined;
  }

  /** Rejects with CompactedUpstreamError, or with a CallError, once the watch has ended and the queue is empty. */
  next(): Promise<UpstreamRevision> {
    const revision = this.#queue.shift();
    if (revision !== undefined) {
      this.#queuedBytes -= revision.sizeBytes;
      if (this.#isPaused && this.#queuedBytes < QUEUED_BYTES_MAX / 2) {
        this.#isPaused = false;
        this.#call?.resume();
      }
      return Promise.resolve(revision);
    }
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      this.#reader = { resolve, reject };
    });
  }

  close(): void {
    this.#cancel(new CallError({ code: Status.canceled, message: 'the watch was closed' }));
  }

  #receive(bytes: Bytes): void {
    if (this.#failure !== undefined) return;
    const { created, canceled, compactRevision, reason, isFragment, spans } = decodeWatchResponse(bytes);
    if (canceled) {
      this.#cancel(
        compactRevision > 0 ? new CompactedUpstreamError(compactRevision) : new CallError(rejection(reason)),
      );
      return;
    }
    this.#isCreated ||= created;
    for (const span of spans) {
      if (this.#open?.main !== span.revision) this.#finishRevision();
      if (span.revision <= this.newest) {
        this.#cancel(new OutOfOrderError(`an event of revision ${span.revision} after revision ${this.newest}`));
        return;
      }
      (this.#open ??= new UpstreamRevision(span.revision)).add(span);
    }
    if (!isFragment) this.#finishRevision();
  }

  #finishRevision(): void {
    const revision = this.#open;
    if (revision === undefined) return;
    this.#open = undefined;
    this.newest = revision.main;
    if (this.#reader !== undefined) {
      this.#reader.resolve(revision);
      this.#reader = undefined;
      return;
    }
    this.#queue.push(revision);
    this.#queuedBytes += revision.sizeBytes;
    if (this.#queuedBytes < QUEUED_BYTES_MAX || this.#isPaused) return;
    this.#isPaused = true;
    this.#call?.pause();
  }

  #cancel(error: Error): void {
    this.#call?.cancel();
    this.#fail(error);
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#reader?.reject(this.#failure);
    this.#reader = undefined;
  }
}

const ENDED: CallStatus = { code: Status.unavailable, message: 'the watch has ended' };

/** Extracts the message from an auth error, which has the form that gRPC's Go library prints. */
function rejection(reason: string): CallStatus {
  const text = /desc = (.*)$/s.exec(reason)?.[1] ?? reason;
  return { code: Status.permissionDenied, message: text === '' ? 'the upstream has cancelled the watch' : text };
}
