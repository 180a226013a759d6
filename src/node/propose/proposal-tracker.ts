/**
 * What happened to proposals that were handed to a leader. The applier reports those that were applied. This reports
 * the others.
 *
 *     handed over in term 4 -> rejected                                  in no log: proposed again, or an error
 *                           -> applied                                  nothing to do
 *                           -> not applied, but an entry of term 5 is   certainly lost: proposed again
 *                           -> a snapshot replaces entries              may be among them: an indefinite error
 *
 * Why the third is certain: terms in a log never decrease, and a leader accepts proposals only in its own term. So once
 * an entry of a later term is applied, no further entry of term 4 ever will be. Every leader begins its term with an
 * entry of its own, so this is soon known.
 */

import { type ErrorCode, RequestError } from '../../base/index.ts';
import type { ForwardOutcome, ProposeResult, Rejection, RequestId } from '../../raft/index.ts';
import type { Proposed } from '../log/log.ts';

const CODES: Readonly<Record<Rejection, ErrorCode>> = {
  noLeader: 'noLeader',
  transferring: 'noLeader',
  tooManyUncommitted: 'tooManyRequests',
  tooManyForwarded: 'tooManyRequests',
  changePending: 'unhealthy',
  outdated: 'unhealthy',
  notJoint: 'unhealthy',
  noVoters: 'notEnoughStarted',
  noChange: 'memberNotFound',
  learnerBehind: 'learnerNotReady',
  invalidChange: 'memberNotFound',
};

/** Proposals that were handed over together. */
interface Batch<P> {
  /** The term in which a leader may have logged them. */
  term: number;
  /** The index of the last one; undefined if the leader has not reported it. */
  last: number | undefined;
  proposals: readonly P[];
}

/** Receives the proposals that are in no log and never will be, unless they are proposed again. */
export interface ProposalTrackerOptions<P> {
  /** There was no leader, or it accepts no proposals at the moment. */
  readonly noLeader: (proposals: readonly P[]) => void;
  /** Too much is uncommitted already. */
  readonly throttled: (proposals: readonly P[]) => void;
  /** The leader that accepted them has lost its leadership. */
  readonly lost: (proposals: readonly P[]) => void;
}

/** The proposer bounds how many there are (PROPOSALS_PENDING_MAX). */
export class ProposalTracker<P extends Proposed> {
  /** In the order they were handed over. */
  #batches: Batch<P>[] = [];
  readonly #byRequestId = new Map<RequestId, Batch<P>>();
  readonly #options: ProposalTrackerOptions<P>;

  constructor(options: ProposalTrackerOptions<P>) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#batches.length === 0;
  }

  /** Raft's result, in this term, to proposals that were made together. */
  proposed(result: ProposeResult, term: number, proposals: readonly P[]): void {
    if (result.kind === 'rejected') return this.#rejected(result.reason, proposals);
    const batch: Batch<P> = { term, last: undefined, proposals };
    this.#batches.push(batch);
    if (result.kind === 'forwarded') this.#byRequestId.set(result.requestId, batch);
    else batch.last = result.index + proposals.length - 1;
    return undefined;
  }

  /** The leader's response, or that there will be none. */
  forwarded({ requestId, verdict }: ForwardOutcome): void {
    const batch = this.#byRequestId.get(requestId);
    if (batch === undefined) return;
    this.#byRequestId.delete(requestId);
    if (verdict.kind === 'appended') {
      batch.term = verdict.term;
      batch.last = verdict.index + batch.proposals.length - 1;
    } else if (verdict.kind === 'rejected') {
      const { proposals } = batch;
      batch.proposals = [];
      this.#rejected(verdict.reason, proposals);
    }
  }

  /** The entry of this index and term and all before it are applied, and their proposers have their outcomes. */
  applied(index: number, term: number): void {
    const lost: P[] = [];
    this.#batches = this.#batches.filter((batch) => {
      if (batch.term < term) lost.push(...batch.proposals.filter(({ isAwaited }) => isAwaited));
      return batch.term > term || (batch.term === term && (batch.last ?? Number.POSITIVE_INFINITY) > index);
    });
    if (lost.length > 0) this.#options.lost(lost);
  }

  /** A snapshot has replaced the state by that after an entry of this term. Which entries it contains is unknown. */
  replaced(term: number): void {
    for (const batch of this.#batches) {
      if (batch.term > term) continue;
      for (const proposal of batch.proposals) proposal.failed(new RequestError('leaderChanged'));
      batch.proposals = [];
    }
    this.forget();
  }

  /**
   * Drops proposals that nobody waits for. Must be called now and then: after a lost response they would be kept for a
   * whole term.
   */
  forget(): void {
    this.#batches = this.#batches.filter(({ proposals }) => proposals.some(({ isAwaited }) => isAwaited));
  }

  #rejected(reason: Rejection, proposals: readonly P[]): void {
    const code = CODES[reason];
    if (code === 'noLeader') this.#options.noLeader(proposals);
    else if (code === 'tooManyRequests') this.#options.throttled(proposals);
    else for (const proposal of proposals) proposal.failed(new RequestError(code));
  }
}
