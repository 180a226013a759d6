/** The replica's one watch at the upstream. Answers wait in a queue; when it is full, the upstream is held back. */

import { Fifo, Status } from '../../base/index.ts';
import { REPLICA_METADATA } from '../../rpc/index.ts';
import { CallError, type CallMetadata } from '../../wire/index.ts';
import type { Connection, ConnectionCall } from './link.ts';
import { decodeWatchAnswer, encodeWatchCreate, encodeWatchProgress, type WatchAnswer } from './messages.ts';
import { type Upstream, WATCH_METHOD } from './upstream.ts';

/** How many answers may wait. One flow-control window of answers may still arrive after that. */
const WAITING_MAX = 64;

/** The upstream has compacted the revision that was asked for. */
export class CompactedUpstreamError extends Error {
  override readonly name = 'CompactedUpstreamError';
  /** The oldest revision that is left. */
  readonly revision: number;

  constructor(revision: number) {
    super(`the upstream has compacted its history at revision ${revision}`);
    this.revision = revision;
  }
}

interface Reader {
  readonly resolve: (answer: WatchAnswer) => void;
  readonly reject: (error: Error) => void;
}

export class UpstreamWatch {
  readonly #answers = new Fifo<WatchAnswer>();
  #call: ConnectionCall | undefined;
  #reader: Reader | undefined;
  #isHeldBack = false;
  #failure: Error | undefined;

  private constructor() {}

  /**
   * A watch of everything from this revision on. With an introduction the upstream knows it for that of a replica.
   * Rejects with a CallError.
   */
  static async open(
    upstream: Upstream,
    connection: Connection,
    from: number,
    introduction?: string,
  ): Promise<UpstreamWatch> {
    const watch = new UpstreamWatch();
    const about: CallMetadata = new Map(introduction === undefined ? [] : [[REPLICA_METADATA, introduction]]);
    const call = await upstream.open(connection, WATCH_METHOD, about, {
      message: (bytes) => watch.#take(decodeWatchAnswer(bytes)),
      ended: (status) =>
        watch.#fail(
          new CallError(
            status.code === Status.ok ? { code: Status.unavailable, message: 'the watch has ended' } : status,
          ),
        ),
    });
    watch.#call = call;
    call.write(encodeWatchCreate(from));
    return watch;
  }

  /**
   * Resolves to the next answer. Rejects with CompactedUpstreamError if the requested revision was compacted, or with a
   * CallError when the watch has ended.
   */
  next(): Promise<WatchAnswer> {
    const answer = this.#answers.shift();
    if (answer !== undefined) {
      if (this.#isHeldBack && this.#answers.length < WAITING_MAX / 2) {
        this.#isHeldBack = false;
        this.#call?.resume();
      }
      return Promise.resolve(answer);
    }
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      this.#reader = { resolve, reject };
    });
  }

  /** Whether an answer is waiting. */
  get hasNext(): boolean {
    return this.#answers.length > 0;
  }

  /** Requests a progress answer. It comes after all earlier changes. */
  requestProgress(): void {
    this.#call?.write(encodeWatchProgress());
  }

  close(): void {
    this.#call?.cancel();
    this.#fail(new CallError({ code: Status.canceled, message: 'the watch was closed' }));
  }

  #take(answer: WatchAnswer): void {
    if (this.#failure !== undefined) return;
    if (answer.canceled) {
      const { compactRevision, reason } = answer;
      this.#call?.cancel();
      this.#fail(compactRevision > 0 ? new CompactedUpstreamError(compactRevision) : new CallError(rejection(reason)));
      return;
    }
    if (this.#reader !== undefined) {
      const { resolve } = this.#reader;
      this.#reader = undefined;
      resolve(answer);
      return;
    }
    this.#answers.push(answer);
    if (this.#answers.length < WAITING_MAX || this.#isHeldBack) return;
    this.#isHeldBack = true;
    this.#call?.pause();
  }

  /** Ends the watch. Answers that arrived before can still be read. */
  #fail(error: Error): void {
    this.#failure ??= error;
    this.#reader?.reject(this.#failure);
    this.#reader = undefined;
  }
}

/** Extracts the message from a rejection by auth, which has the form that gRPC's Go library prints. */
function rejection(reason: string): { code: Status; message: string } {
  const text = /desc = (.*)$/s.exec(reason)?.[1] ?? reason;
  return { code: Status.permissionDenied, message: text === '' ? 'the upstream has cancelled the watch' : text };
}
