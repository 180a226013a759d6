/**
 * The watchers of a split stream that the upstream serves.
 *
 * One that was forwarded for its start revision moves to the copy as soon as the copy has its next revision. Otherwise
 * the clients of a new replica would keep their load on the cluster.
 *
 *     create from 90    upstream: 93, 97, 104    |    copy with base 100: from 105 on, under the same id
 *
 * The upstream and the copy are rarely at the same revision, and a progress notification must not be below an event
 * that a watcher has received. So each side's progress goes to its own watchers, one by one. The notification for the
 * whole stream follows only if both sides are at the same revision. Without local watchers it is the upstream's.
 */

import { type Bytes, ERRORS, type KeyRange, present } from '../../base/index.ts';
import type { EncodedMessage } from '../../codec/index.ts';
import { ALL_WATCHERS } from '../../watch/index.ts';
import type { CallContext, CallStatus, DuplexHandler } from '../../wire/index.ts';
import type { CopiedKeys } from '../copy/copied-keys.ts';
import type { CopiedState } from '../copy/copied-state.ts';
import type { ParsedWatchResponse } from '../upstream/messages.ts';
import { type Received, UpstreamStream, type UpstreamStreamOwner } from './upstream-stream.ts';
import { asCancellation, cancelRequest, changedCreate, withWatchId } from './watch-messages.ts';

export interface SplitWatchOptions {
  readonly local: DuplexHandler;
  readonly forward: DuplexHandler;
  readonly keys: Pick<CopiedKeys, 'holds'>;
  readonly state: Pick<CopiedState, 'base' | 'lacksEventsFrom'>;
  /** Whether the local service would accept a new watcher of this caller now. */
  readonly mayWatch: (call: CallContext, range: KeyRange) => boolean;
}

/** Makes a client resume its watchers on a new stream. */
export const RESUME: CallStatus = {
  code: ERRORS.leaderChanged.status,
  message: 'the replica cannot continue this watch; resume it',
};

/** What forwarded watchers need of the stream that they are on (split-watch.ts). */
export interface ClientStream {
  readonly options: SplitWatchOptions;
  readonly call: CallContext;
  /** The ids that the local service has in use, placeholders included. */
  readonly ids: ReadonlySet<number>;
  /** Whether the last write to the client left capacity for more. */
  readonly isWritable: boolean;
  /** Cancel requests that the local service has not responded to. It responds to each. */
  readonly pendingCancels: number;
  /** Sends a create request to the local service. Returns its number, which its response will have. */
  createLocally(request: Bytes): number;
  cancelLocally(request: Bytes): void;
  sendToClient(message: EncodedMessage): boolean;
  pauseChanged(): void;
  end(status?: CallStatus): void;
  fail(error: unknown): void;
}

interface Requested {
  /** The client's create request. */
  readonly request: Bytes;
  readonly range: KeyRange;
  readonly startRevision: number;
}

interface ForwardedWatcher extends Requested {
  readonly id: number;
  /** The first revision that the client has not been notified of. */
  next: number;
  /** Set when the replica has cancelled the placeholder: the client must not see the response. */
  isLeaving?: true;
}

type WatchSource = 'local' | 'upstream';

export class ForwardedWatchers implements UpstreamStreamOwner<ForwardedWatcher> {
  readonly #split: ClientStream;
  /** Placeholders and moved watchers that the local service has not created yet, by the number of their request. */
  readonly #placing = new Map<number, Requested>();
  readonly #moving = new Set<number>();
  readonly #byId = new Map<number, ForwardedWatcher>();
  #upstream: UpstreamStream<ForwardedWatcher> | undefined;
  #isLocalFragmentOpen = false;
  #isProgressRequested = false;
  /** The progress of the side that responded first, while nothing has been sent since. */
  #progress: { readonly side: WatchSource; readonly revision: number } | undefined;

  constructor(split: ClientStream) {
    this.#split = split;
  }

  get isEmpty(): boolean {
    return this.#placing.size + this.#moving.size + this.#byId.size === 0;
  }

  get isPaused(): boolean {
    return this.#upstream?.isPaused === true;
  }

  /** `number` is that of the placeholder's create request. */
  add(number: number, requested: Requested): void {
    this.#placing.set(number, requested);
  }

  /** The request goes upstream with the first local response: by then all earlier watchers were sent there. */
  progressRequested(): void {
    this.#isProgressRequested = true;
  }

  /** Handles a response of the local service. If it is one to a create request, `number` is that of the request. */
  localResponse(bytes: Bytes, response: ParsedWatchResponse, number: number): void {
    this.#isLocalFragmentOpen = response.isFragment;
    if (response.created) this.#created(bytes, response, number);
    else if (response.canceled) this.#canceled(bytes, response.watchId);
    else if (response.spans.length === 0) this.#localProgress(bytes, response);
    else this.#send(bytes);
    this.flush();
  }

  /** Handles a local response that is too large to be held in memory. It is never a fragment. */
  localEvents(message: EncodedMessage): boolean {
    this.#isLocalFragmentOpen = false;
    this.#send(message);
    this.flush();
    return this.#split.isWritable;
  }

  flush(): void {
    this.#upstream?.flush();
  }

  close(): void {
    this.#upstream?.close();
    this.#upstream = undefined;
  }

  // ---- UpstreamStreamOwner ----

  /** While a cancel is pending, its id may come to belong to another watcher. */
  get acceptsUpstream(): boolean {
    return this.#split.isWritable && this.#split.pendingCancels === 0 && !this.#isLocalFragmentOpen;
  }

  received({ watcher, fragments, response }: Received<ForwardedWatcher>): void {
    const first = present(fragments[0], 'a message');
    if (watcher === undefined) return this.#upstreamProgress(first, response.revision);
    const reached = response.spans.at(-1)?.revision ?? response.revision;
    if (response.created) this.#send(asCancellation(first, watcher.id));
    else if (response.canceled || reached >= watcher.next - 1) {
      for (const fragment of fragments) this.#send(withWatchId(fragment, watcher.id));
    }
    if (response.canceled) return this.#leave(watcher);
    watcher.next = Math.max(watcher.next, reached + 1);
    return this.#moveIfCopied(watcher);
  }

  pauseChanged(): void {
    this.#split.pauseChanged();
  }

  end(status?: CallStatus): void {
    this.#split.end(status);
  }

  fail(error: unknown): void {
    this.#split.fail(error);
  }

  #send(message: EncodedMessage): void {
    this.#progress = undefined;
    this.#split.sendToClient(message);
  }

  #created(bytes: Bytes, { watchId: id, canceled, revision }: ParsedWatchResponse, number: number): void {
    if (this.#moving.delete(number)) {
      if (canceled) this.end(RESUME);
      return;
    }
    this.#send(bytes);
    const requested = this.#placing.get(number);
    this.#placing.delete(number);
    if (requested === undefined || canceled || this.#split.call.cancelled) return;
    // A client that watches from now on resumes after the revision of the response.
    const watcher = { ...requested, id, next: requested.startRevision || revision + 1 };
    this.#byId.set(id, watcher);
    this.#upstream ??= new UpstreamStream(this, this.#split.options.forward, this.#split.call);
    this.#upstream.create(watcher, changedCreate(watcher.request, { watch_id: 0, start_revision: watcher.next }));
  }

  #canceled(bytes: Bytes, id: number): void {
    const watcher = this.#byId.get(id);
    this.#byId.delete(id);
    if (watcher?.isLeaving === true) return;
    if (watcher !== undefined) this.#cancelUpstream(watcher);
    this.#send(bytes);
  }

  #cancelUpstream(watcher: ForwardedWatcher): void {
    this.#upstream?.cancel(watcher);
    if (this.#upstream?.size !== 0) return;
    this.close();
    this.pauseChanged();
  }

  #leave(watcher: ForwardedWatcher): void {
    watcher.isLeaving = true;
    this.#cancelUpstream(watcher);
    this.#split.cancelLocally(cancelRequest(watcher.id));
  }

  #moveIfCopied(watcher: ForwardedWatcher): void {
    const { options, call } = this.#split;
    const { id, range, next, request } = watcher;
    if (id === 0 || !options.keys.holds(range) || options.state.lacksEventsFrom(next)) return;
    if (!options.mayWatch(call, range)) return;
    this.#leave(watcher);
    this.#moving.add(this.#split.createLocally(changedCreate(request, { watch_id: id, start_revision: next })));
  }

  #localProgress(bytes: Bytes, { watchId, revision }: ParsedWatchResponse): void {
    if (this.#isProgressRequested) this.#upstream?.requestProgress();
    this.#isProgressRequested = false;
    if (watchId !== ALL_WATCHERS) {
      if (!this.#byId.has(watchId)) this.#send(bytes);
      return;
    }
    for (const id of this.#split.ids) if (!this.#byId.has(id)) this.#split.sendToClient(withWatchId(bytes, id));
    this.#progressed('local', bytes, revision);
  }

  /** No watcher moves because of this: etcd before 3.4.25 and 3.5.8 may send it ahead of events. */
  #upstreamProgress(bytes: Bytes, revision: number): void {
    const due = [...(this.#upstream?.created ?? [])].filter(({ next }) => revision >= next - 1);
    if (due.length === this.#split.ids.size && this.#moving.size === 0) return this.#send(bytes);
    for (const { id } of due) this.#split.sendToClient(withWatchId(bytes, id));
    return due.length === this.#byId.size ? this.#progressed('upstream', bytes, revision) : undefined;
  }

  #progressed(side: WatchSource, bytes: Bytes, revision: number): void {
    const other = this.#progress;
    if (other !== undefined && other.side !== side && other.revision === revision) this.#send(bytes);
    else this.#progress = { side, revision };
  }
}
