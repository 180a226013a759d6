/**
 * etcd's serverWatchStream: one client's watch stream, between the wire and a WatchStream.
 *
 *     wire --onMessage--> recvLoop --create, cancel, progress--> WatchStream
 *                            |                                       |
 *                            | created, canceled                     | take
 *                            v                                       v
 *                       ctrlStream ---------- first ----------> sendLoop --write--> wire
 *
 * The send loop empties ctrlStream before it takes events from the channel. A watcher's `created` is in ctrlStream from
 * the moment the watcher exists, so its events never come first. When a watcher is cancelled, its queued events are
 * dropped before `canceled` is sent.
 *
 * Backpressure:
 *
 * - If a client does not read, write() returns false, the channel fills up, and the watchers become victims.
 * - If a client sends requests faster than it reads, ctrlStream fills up, and the stream is paused until it is empty.
 * - If the time slice for requests is over, each stream waits with one request, and is paused meanwhile.
 */

import {
  type Bytes,
  ERRORS,
  type ErrorCode,
  rangeOf,
  STEP_BYTES,
  STEP_ITEMS,
  Status,
  statusName,
} from '../../base/index.ts';
import {
  decodeWatchRequest,
  type EncodedMessage,
  lengthOf,
  ProtocolError,
  type WatchCancelRequest,
  type WatchCreateRequest,
} from '../../codec/index.ts';
import {
  ALL_WATCHERS,
  type Watcher,
  type WatchReader,
  type WatchRejection,
  type WatchResponse,
  type WatchStream,
} from '../../watch/index.ts';
import type { CallContext, CallStatus, DuplexStream } from '../../wire/index.ts';
import { isChunked, type Messages } from './delivery.ts';
import { ProgressTicker } from './progress-ticker.ts';
import type { Control } from './response-encoder.ts';
import type { Sending, SentCounts } from './send-loops.ts';
import type { WatchPermissions } from './watch-authorizer.ts';
import type { ReviewedStream, WatchService } from './watch-service.ts';

/** Responses that may wait in ctrlStream. At this number the stream is not read. */
export const CONTROL_RESPONSES_MAX = 16;

/** A stream sends at most this many messages, or STEP_BYTES, before the next stream is served. */
const SHARE_MESSAGES_MAX = 256;

/** The metadata in which a replica describes itself when it opens its watch. */
export const REPLICA_METADATA = 'watchraft-replica';
const REPLICA_METADATA_CHARS_MAX = 1000;

/** Why a watch was rejected, in etcd's words where it has them. */
const REJECTIONS: Readonly<Record<WatchRejection, string>> = {
  emptyRange: 'mvcc: watcher range is empty',
  duplicateId: 'mvcc: duplicate watch ID provided on the WatchStream',
  illegalId: 'mvcc: watch ID must not be negative or beyond 2^53',
  closed: 'mvcc: watch stream is closed',
};

const NO_SUCH_WATCHER = 'mvcc: watcher does not exist';

/** The reason in the response to a watch that auth forbids: the whole error, as gRPC's Go library prints it. */
function rejectionOf(code: ErrorCode): string {
  const { status, text } = ERRORS[code];
  return `rpc error: code = ${statusName(status)} desc = ${text}`;
}

/** Reasons not to read the stream, as bits. */
type PauseReason = 1 | 2;
const RESPONSES: PauseReason = 1;
const SCHEDULER: PauseReason = 2;

/** There may be a million of these, so fields that most streams do not need are created on demand. */
export class ServerWatchStream implements Sending, WatchReader, ReviewedStream {
  readonly user: string;
  readonly #service: WatchService;
  readonly #stream: DuplexStream;
  readonly #call: CallContext;
  readonly #watchStream: WatchStream;
  readonly #authorizer: WatchPermissions;
  /** Created with the first watcher with progress_notify. */
  #progress: ProgressTicker | undefined;
  /** Undefined while empty. */
  #ctrlStream: EncodedMessage[] | undefined;
  /** The response that is being sent, if it takes several messages or steps. */
  #delivery: Messages | undefined;
  /** The watchers that have lost their permission since that response was taken. */
  #revoked: Set<Watcher> | undefined;
  /** The stream is read while this is 0. */
  #pauses = 0;
  #isWritable = true;
  /** Watchers whose permission must be checked again after a change of auth. Nothing is sent meanwhile. */
  #underReview: Iterator<Watcher> | undefined;
  /** The change of permissions since which the watchers have been checked, or are under review. */
  #reviewed: number;
  #isScheduled = false;
  /** The client sends no more requests: queued responses are sent, then the call ends. */
  #isHalfClosed = false;
  #isEnded = false;

  constructor(service: WatchService, stream: DuplexStream, call: CallContext) {
    const { access, watchable } = service.options;
    this.user = access.userOf?.(call) ?? call.commonName ?? '';
    this.#service = service;
    this.#reviewed = service.review.changes;
    this.#stream = stream;
    this.#call = call;
    this.#authorizer = access.permissionsOf(call);
    this.#watchStream = watchable.newWatchStream(this);
  }

  serve(): void {
    this.#service.review.streams.add(this);
    this.#stream.onMessage((message) => this.#whenScheduled(() => this.#recvLoop(message)));
    // Goes through the scheduler too: an earlier request may be waiting.
    this.#stream.onHalfClose(() => this.#whenScheduled(() => this.#halfClosed()));
    this.#stream.onWritable(() => {
      this.#isWritable = true;
      this.#schedule();
    });
    this.#call.onEnded(() => this.#callEnded());
  }

  // ---- WatchReader ----

  get replica(): string | undefined {
    return this.#call.metadata.get(REPLICA_METADATA)?.slice(0, REPLICA_METADATA_CHARS_MAX);
  }

  get peer(): string {
    return this.#call.peer;
  }

  readable(): void {
    this.#schedule();
  }

  // ---- recvLoop ----

  #whenScheduled(work: () => void): void {
    const { scheduler } = this.#service;
    if (scheduler.isFree()) return this.#guarded(work);
    this.#pause(SCHEDULER);
    scheduler.defer(() => {
      this.#guarded(work);
      this.#resume(SCHEDULER);
    });
  }

  /** Runs `work`. An error ends the stream and its watchers: nobody else would catch it. */
  #guarded(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    this.#close();
    this.#stream.fail(error);
  }

  #recvLoop(message: Bytes): void {
    if (this.#isEnded || this.#isHalfClosed) return;
    try {
      this.#receive(message);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      const text = `grpc: failed to unmarshal the received message: ${error.message}`;
      this.#end({ code: Status.internal, message: text });
    }
  }

  #receive(message: Bytes): void {
    const request = decodeWatchRequest(message);
    switch (request.kind) {
      case 'create':
        return this.#create(request);
      case 'cancel':
        return this.#cancel(request);
      case 'progress':
        return this.#watchStream.requestProgressAll();
      case 'unknown':
        // An unknown request: newer clients may use the stream for more.
        return undefined;
      default:
        return request satisfies never;
    }
  }

  #create(request: WatchCreateRequest): void {
    const revision = this.#watchStream.rev();
    // The smallest key: there is no empty one.
    const key = request.key === '' ? '\0' : request.key;
    if (request.startRevision < 0) return this.#reject(ERRORS.compacted.text);
    const range = rangeOf(key, request.rangeEnd);
    const forbidden = this.#authorizer.rejectionOfCreate(range);
    if (forbidden !== undefined) return this.#reject(rejectionOf(forbidden));

    const result = this.#watchStream.watch({
      id: request.watchId,
      range,
      startRev: request.startRevision,
      options: request.options,
    });
    if (!result.ok) return this.#reject(REJECTIONS[result.rejection]);
    if (request.progressNotify) (this.#progress ??= this.#newTicker()).add(result.id);
    this.#respond(revision, { watchId: result.id, created: true });
  }

  #newTicker(): ProgressTicker {
    const { clock, prng, progressIntervalMs } = this.#service.options;
    return new ProgressTicker(clock, prng, progressIntervalMs, (watchId) =>
      this.#guarded(() => this.#watchStream.requestProgress(watchId)),
    );
  }

  /** Responds with `created` and `canceled` in one message, without an id. The stream stays open. */
  #reject(reason: string): void {
    this.#respond(this.#watchStream.rev(), { watchId: ALL_WATCHERS, created: true, canceled: true, reason });
  }

  #cancel({ watchId }: WatchCancelRequest): void {
    const id = Number(watchId);
    const found = this.#watchStream.cancel(id);
    if (found) this.#progress?.delete(id);
    const control: Control = { watchId, canceled: true };
    this.#respond(this.#watchStream.rev(), found ? control : { ...control, reason: NO_SUCH_WATCHER });
  }

  #respond(revision: number, control: Control): void {
    const response = this.#service.encoder.control(revision, control);
    if (this.#ctrlStream === undefined) this.#ctrlStream = [response];
    else if (this.#ctrlStream.push(response) >= CONTROL_RESPONSES_MAX) this.#pause(RESPONSES);
    this.#schedule();
  }

  #halfClosed(): void {
    if (this.#isEnded) return;
    this.#isHalfClosed = true;
    this.#progress?.stop();
    this.#watchStream.finish();
    this.#schedule();
  }

  // ---- permissions ----

  /** Nothing is sent until every watcher is checked. */
  review(): void {
    const { changes } = this.#service.review;
    if (this.#reviewed === changes || this.#isEnded) return;
    this.#reviewed = changes;
    this.#underReview = this.#authorizer.allowsAll ? undefined : this.#watchStream.watchers()[Symbol.iterator]();
    if (this.#underReview === undefined) this.#schedule();
    else this.#service.scheduler.run(() => this.#review());
  }

  #review(): void {
    for (let checked = 0; this.#underReview !== undefined && !this.#isEnded; checked++) {
      if (checked === STEP_ITEMS) {
        this.#service.scheduler.defer(() => this.#review());
        return;
      }
      const next = this.#underReview.next();
      if (next.done === true) this.#underReview = undefined;
      else this.#reviewOne(next.value);
    }
    this.#schedule();
  }

  #reviewOne(watcher: Watcher): void {
    const { id, key, end } = watcher;
    const rejection = this.#authorizer.reasonToCancel({ key, end });
    if (rejection === undefined) return;
    this.#watchStream.cancel(id);
    if (this.#delivery !== undefined) (this.#revoked ??= new Set()).add(watcher);
    this.#progress?.delete(id);
    this.#respond(this.#watchStream.rev(), { watchId: id, canceled: true, reason: rejectionOf(rejection) });
  }

  // ---- sendLoop ----

  /** Sends after the current work, so that everything which it produces is sent together. */
  #schedule(): void {
    if (this.#isScheduled || !this.#maySend) return;
    this.#isScheduled = true;
    this.#service.sendLoops.add(this);
  }

  get #maySend(): boolean {
    return this.#isWritable && !this.#isEnded && this.#underReview === undefined;
  }

  sendLoop(sent: SentCounts): boolean {
    try {
      return this.#send(sent);
    } catch (error) {
      this.#fail(error);
      return false;
    }
  }

  #send(sent: SentCounts): boolean {
    this.review();
    const { failpoints } = this.#service.options;
    for (let i = 0, bytes = 0; i < SHARE_MESSAGES_MAX && bytes < STEP_BYTES; i++) {
      const message = this.#maySend ? this.#nextMessage(sent) : undefined;
      if (message === undefined && this.#maySend && this.#delivery !== undefined) return true;
      if (message === undefined) {
        this.#isScheduled = false;
        if (this.#maySend && this.#isHalfClosed) this.#end();
        return false;
      }
      const held = failpoints?.reach('beforeSendWatchResponse');
      if (held !== undefined) {
        this.#sendAfter(held, message);
        return false;
      }
      bytes += lengthOf(message);
      this.#isWritable = this.#stream.write(message);
    }
    return true;
  }

  /**
   * Sends `message` and continues when `held` resolves. Until then the channel fills up, as if the client did not read.
   */
  #sendAfter(held: PromiseLike<unknown>, message: EncodedMessage): void {
    held.then(() =>
      this.#guarded(() => {
        if (this.#isEnded) return;
        this.#isWritable = this.#stream.write(message);
        this.#isScheduled = false;
        this.#schedule();
      }),
    );
  }

  #nextMessage(sent: SentCounts): EncodedMessage | undefined {
    const step = this.#delivery?.next();
    if (step?.done === false) return step.value;
    this.#delivery = undefined;
    this.#revoked = undefined;
    if (this.#ctrlStream !== undefined) return this.#nextControl(this.#ctrlStream, sent);
    const response = this.#watchStream.take();
    return response === undefined ? undefined : this.#deliver(response, sent);
  }

  #nextControl(responses: EncodedMessage[], sent: SentCounts): EncodedMessage | undefined {
    const control = responses.shift();
    if (responses.length === 0) {
      this.#ctrlStream = undefined;
      this.#resume(RESPONSES);
    }
    sent.control++;
    return control;
  }

  /** The first message of a response, if it could be encoded at once. There may be more. */
  #deliver(response: WatchResponse, sent: SentCounts): EncodedMessage | undefined {
    const { kind, watchers, list } = response;
    if (kind === 'progress') sent.progress++;
    else sent.responses += watchers.length;
    sent.events += watchers.length * list.count;
    if (kind === 'events') this.#progress?.sentEventsTo(watchers);
    else if (kind === 'compacted') for (const { id } of watchers) this.#progress?.delete(id);
    const { encoder, delivery } = this.#service;
    if (watchers.length <= 1 && !isChunked(response)) return encoder.message(response, watchers[0]?.id ?? ALL_WATCHERS);
    this.#delivery = delivery.messages(response, (watcher) => this.#revoked?.has(watcher) === true);
    return this.#nextMessage(sent);
  }

  #pause(reason: PauseReason): void {
    if (this.#pauses === 0) this.#stream.pause();
    this.#pauses |= reason;
  }

  #resume(reason: PauseReason): void {
    if (this.#pauses === 0) return;
    this.#pauses &= ~reason;
    if (this.#pauses === 0) this.#stream.resume();
  }

  /**
   * The call has ended, by either side. When a connection closes, many streams end at once, so the cleanup is
   * scheduled.
   */
  #callEnded(): void {
    if (this.#isEnded) return;
    // Nothing is sent until then.
    this.#isWritable = false;
    this.#service.scheduler.run(() => this.#guarded(() => this.#close()));
  }

  #end(status?: CallStatus): void {
    if (this.#isEnded) return;
    this.#close();
    this.#stream.end(status);
  }

  #close(): void {
    this.#isEnded = true;
    this.#service.review.streams.delete(this);
    this.#progress?.stop();
    this.#watchStream.close();
    this.#ctrlStream = undefined;
    this.#delivery?.return();
    this.#delivery = undefined;
  }
}
