/**
 * The interceptor that rejects calls which this member cannot serve.
 *
 * A client may require a leader (metadata `hasleader: true`). Its calls are rejected while this member knows of none,
 * and its streams end if that lasts (LeaderBound). A learner rejects most calls, because it may be far behind.
 */

import { type Clock, ERRORS, RequestError, type Timer } from '../base/index.ts';
import type { Member } from '../node/index.ts';
import type { CallContext, CallStatus, Interceptor, SendStream } from '../wire/index.ts';

export interface PreconditionOptions {
  readonly member: Pick<Member, 'leader' | 'isLearner'>;
  readonly clock: Clock;
  /** --election-timeout */
  readonly electionMs: number;
  /** Called for each call, with the API version that the client states (metadata `client-api-version`). */
  readonly called?: ((kind: 'unary' | 'stream', apiVersion: string | undefined) => void) | undefined;
}

/** A learner serves only serializable ranges; kv.ts checks that. */
const SERVED_BY_LEARNERS: ReadonlySet<string> = new Set([
  '/etcdserverpb.KV/Range',
  '/etcdserverpb.Maintenance/Status',
  '/etcdserverpb.Maintenance/Snapshot',
]);

export function preconditions({ member, clock, electionMs, called }: PreconditionOptions): Interceptor {
  const leaderBound = new LeaderBound(clock, electionMs, () => member.leader !== 0n);
  return (next, { name, kind }) =>
    (call) => {
      const { context, stream } = call;
      called?.(kind === 'unary' ? 'unary' : 'stream', context.metadata.get('client-api-version'));
      const requiresLeader = context.metadata.get('hasleader') === 'true';
      if (requiresLeader && member.leader === 0n) throw new RequestError('noLeader');
      if (member.isLearner && !SERVED_BY_LEARNERS.has(name)) throw new RequestError('notSupportedForLearner');
      if (!requiresLeader || stream === undefined) return next(call);
      return next({ ...call, context: leaderBound.bind(context, stream) });
    };
}

/** Checks in a row without a leader that end the streams. etcd's number. */
export const CHECKS_WITHOUT_LEADER_MAX = 3;

const { status, text } = ERRORS.noLeader;
const NO_LEADER: CallStatus = { code: status, message: text };

/**
 * Streams whose clients require a leader (metadata `hasleader: true`). A member that is partitioned from its leader
 * would keep them open and silent. They are ended instead, so that their clients move to another member.
 *
 *     a check each election timeout:   leader   -   leader   -   -   -
 *     checks in a row without one:       0      1     0      1   2   3: all of them are ended, with `no leader`
 */
export class LeaderBound {
  readonly #clock: Clock;
  readonly #electionMs: number;
  readonly #hasLeader: () => boolean;
  readonly #calls = new Set<LeaderBoundCall>();
  #checksWithoutLeader = 0;
  /** Runs while there are such streams. */
  #timer: Timer | undefined;

  constructor(clock: Clock, electionMs: number, hasLeader: () => boolean) {
    this.#clock = clock;
    this.#electionMs = electionMs;
    this.#hasLeader = hasLeader;
  }

  /** The call as its handler sees it: cancelled as well when the leader is lost. */
  bind(call: CallContext, stream: SendStream): CallContext {
    const bound = new LeaderBoundCall(call, stream);
    this.#calls.add(bound);
    call.onEnded(() => {
      this.#left(bound);
      bound.ended();
    });
    this.#checkLater();
    return bound;
  }

  #left(call: LeaderBoundCall): void {
    this.#calls.delete(call);
    if (this.#calls.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#checksWithoutLeader = 0;
  }

  #checkLater(): void {
    this.#timer ??= this.#clock.after(this.#electionMs, () => {
      this.#timer = undefined;
      this.#checksWithoutLeader = this.#hasLeader() ? 0 : this.#checksWithoutLeader + 1;
      if (this.#checksWithoutLeader >= CHECKS_WITHOUT_LEADER_MAX) for (const call of this.#calls) call.leaderLost();
      if (this.#calls.size > 0) this.#checkLater();
    });
  }
}

/** Cancelled when the client's call is, and when the leader is lost. */
class LeaderBoundCall implements CallContext {
  readonly #call: CallContext;
  readonly #stream: SendStream;
  #isCancelled = false;
  #listeners: (() => void)[] = [];
  /** The call has one listener for its end: this class. The handler's listener is called from here. */
  #isEnded = false;
  #onEnded: (() => void) | undefined;

  constructor(call: CallContext, stream: SendStream) {
    this.#call = call;
    this.#stream = stream;
    call.onCancelled(() => this.#cancel());
  }

  get method(): string {
    return this.#call.method;
  }

  get metadata(): ReadonlyMap<string, string> {
    return this.#call.metadata;
  }

  get peer(): string {
    return this.#call.peer;
  }

  get commonName(): string | undefined {
    return this.#call.commonName;
  }

  get cancelled(): boolean {
    return this.#isCancelled || this.#call.cancelled;
  }

  onCancelled(listener: () => void): void {
    if (this.cancelled) queueMicrotask(listener);
    else this.#listeners.push(listener);
  }

  onEnded(listener: () => void): void {
    if (this.#isEnded) queueMicrotask(listener);
    else this.#onEnded = listener;
  }

  ended(): void {
    this.#isEnded = true;
    this.#onEnded?.();
  }

  leaderLost(): void {
    // Ends the stream before the handler is notified, so that a status from the handler is ignored.
    this.#stream.end(NO_LEADER);
    this.#cancel();
  }

  #cancel(): void {
    if (this.#isCancelled) return;
    this.#isCancelled = true;
    for (const listener of this.#listeners.splice(0)) listener();
  }
}
