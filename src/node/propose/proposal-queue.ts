/**
 * Proposals between their callers and the log of some leader:
 *
 *     add -> waiting -> handed to the leader -> in its log -> applied       proposer.ts gets the outcome
 *               ^                |
 *               '- rejected, or lost with its leader: in no log, so it is proposed again
 *
 * A leader rejects proposals while too many bytes are uncommitted. They wait until it has committed some. A proposal
 * that waits for a leader for too long fails with noLeader. That is definite: it was never in any log.
 */

import { type Bytes, type Clock, type ErrorCode, RequestError } from '../../base/index.ts';
import type { ConfigurationChange, ForwardOutcome, MemberId, Raft } from '../../raft/index.ts';
import type { Proposed } from '../log/log.ts';
import { ProposalTracker } from './proposal-tracker.ts';

export interface ProposalQueueOptions {
  readonly clock: Clock;
  readonly raft: Pick<
    Raft,
    'isLeader' | 'isTransferring' | 'leader' | 'term' | 'propose' | 'proposeConfigurationChange'
  >;
  readonly isConnected: (member: MemberId) => boolean;
  /** How long a proposal waits while there is no leader, or none that is connected. */
  readonly leaderlessMs: number;
  /** Schedules handOver() for the end of this event-loop iteration. */
  readonly wake: () => void;
}

/** Limits for one event-loop iteration: an entry takes some 5 us until it is in the buffer of the write-ahead log. */
const BATCH_ENTRIES_MAX = 512;
const BATCH_BYTES_MAX = 1024 * 1024;

/** Bytes of all proposals that wait. Further ones are rejected. */
export const WAITING_BYTES_MAX: number = 128 * 1024 * 1024;

class QueuedProposal implements Proposed {
  /** Counts up in the order of arrival. */
  readonly number: number;
  readonly data: Bytes;
  readonly #proposed: Proposed;
  /** When it has waited for a leader for too long. Undefined while there is one. */
  deadline: number | undefined;
  /** If set, only the leader of this term may propose it. */
  readonly asLeaderOf: number | undefined;

  constructor(number: number, data: Bytes, proposed: Proposed, asLeaderOf: number | undefined) {
    this.number = number;
    this.data = data;
    this.#proposed = proposed;
    this.asLeaderOf = asLeaderOf;
  }

  get isAwaited(): boolean {
    return this.#proposed.isAwaited;
  }

  failed(error: RequestError): void {
    this.#proposed.failed(error);
  }
}

/** A change of membership is never proposed again: the members may have changed meanwhile. */
interface ProposedChange extends Proposed {
  readonly data?: undefined;
}

/** The proposer bounds how many proposals there are (PROPOSALS_PENDING_MAX), and this how many bytes wait. */
export class ProposalQueue {
  readonly #options: ProposalQueueOptions;
  readonly #tracker: ProposalTracker<QueuedProposal | ProposedChange>;
  /** By their numbers. */
  #waiting: QueuedProposal[] = [];
  #waitingBytes = 0;
  #added = 0;
  /** The leader has rejected proposals. It gets no more until the next tick, or until another member leads. */
  #isLeaderRejecting = false;
  /** Too much is uncommitted. The leader gets no more until the next tick, or until something is applied. */
  #isThrottled = false;

  constructor(options: ProposalQueueOptions) {
    this.#options = options;
    this.#tracker = new ProposalTracker({
      noLeader: (proposals) => {
        this.#isLeaderRejecting = true;
        this.#keep(proposals, 'noLeader');
        this.#setDeadlines();
      },
      throttled: (proposals) => {
        this.#isThrottled = true;
        this.#keep(proposals, 'tooManyRequests');
      },
      lost: (proposals) => {
        // There is another leader already, so their deadlines start again.
        for (const one of proposals) if (one instanceof QueuedProposal) one.deadline = undefined;
        this.#keep(proposals, 'noLeader');
        this.#setDeadlines();
        options.wake();
      },
    });
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0 && this.#tracker.isEmpty;
  }

  /**
   * Adds a proposal, or fails it with tooManyRequests. `asLeaderOf`: it fails with notLeader unless this member leads
   * in this term.
   */
  add(data: Bytes, proposed: Proposed, asLeaderOf?: number): void {
    // One of any size is taken. Otherwise a large one never would be.
    if (this.#waiting.length > 0 && this.#waitingBytes + data.length > WAITING_BYTES_MAX) {
      proposed.failed(new RequestError('tooManyRequests'));
      return;
    }
    this.#waitingBytes += data.length;
    this.#waiting.push(new QueuedProposal(this.#added++, data, proposed, asLeaderOf));
    this.#options.wake();
  }

  /** Proposes a change of membership at once. `data` is in its entry. It fails if there is no leader to take it. */
  change(change: ConfigurationChange, data: Bytes, failed: (error: RequestError) => void): void {
    if (!this.#hasLeader()) return failed(new RequestError('noLeader'));
    const { raft, wake } = this.#options;
    const { term } = raft;
    this.#tracker.proposed(raft.proposeConfigurationChange(change, data), term, [{ isAwaited: true, failed }]);
    wake();
  }

  /** Hands a batch of the waiting proposals to the leader, if there is one. The rest follows in the next iteration. */
  handOver(): void {
    if (this.#waiting.length === 0 || this.#isThrottled) return;
    if (!this.#hasLeader()) return this.#setDeadlines();
    const { raft, wake } = this.#options;
    const batch = this.#takeBatch().filter((one) => this.#isProposable(one));
    const { term } = raft;
    if (batch.length > 0) this.#tracker.proposed(raft.propose(batch.map(({ data }) => data)), term, batch);
    if (this.#waiting.length > 0) wake();
    return undefined;
  }

  /** Must be called every tick. */
  tick(): void {
    this.#isLeaderRejecting = false;
    this.#tracker.forget();
    if (this.#isThrottled) {
      this.#isThrottled = false;
      // Nobody waits for those that have timed out.
      this.#setWaiting(this.#waiting.filter(({ isAwaited }) => isAwaited));
    }
    const now = this.#options.clock.now();
    const isLate = ({ deadline = Number.POSITIVE_INFINITY }: QueuedProposal): boolean => deadline <= now;
    const late = this.#waiting.filter(isLate);
    if (late.length === 0) return;
    this.#setWaiting(this.#waiting.filter((one) => !isLate(one)));
    for (const one of late) one.failed(new RequestError('noLeader'));
  }

  /** Takes the leader's responses to forwarded proposals. */
  forwarded(outcomes: readonly ForwardOutcome[]): void {
    for (const outcome of outcomes) this.#tracker.forwarded(outcome);
  }

  leaderChanged(): void {
    this.#isLeaderRejecting = false;
  }

  /** The entry of this index and term and all before it are applied, and their proposers have their outcomes. */
  applied(index: number, term: number): void {
    this.#tracker.applied(index, term);
    if (!this.#isThrottled) return;
    this.#isThrottled = false;
    this.#options.wake();
  }

  /** A snapshot has replaced the state by that after an entry of this term. */
  replaced(term: number): void {
    this.#tracker.replaced(term);
  }

  /**
   * Whether a leader would take a proposal. A leader that is known and not connected may just have failed: a proposal
   * that is sent to it has an unknown outcome, while one that waits can go to the next leader.
   */
  #hasLeader(): boolean {
    const { isLeader, isTransferring, leader } = this.#options.raft;
    if (this.#isLeaderRejecting) return false;
    if (isLeader) return !isTransferring;
    return leader !== undefined && this.#options.isConnected(leader);
  }

  /** Whether somebody waits for it and this member may propose it. Fails it otherwise: it is in no log. */
  #isProposable(one: QueuedProposal): boolean {
    const { raft } = this.#options;
    const { asLeaderOf, isAwaited } = one;
    const isEntitled = asLeaderOf === undefined || (raft.isLeader && raft.term === asLeaderOf);
    if (isAwaited && isEntitled) return true;
    one.failed(new RequestError(isEntitled ? 'noLeader' : 'notLeader'));
    return false;
  }

  /** Takes as many waiting proposals as one message to the leader may have. */
  #takeBatch(): readonly QueuedProposal[] {
    const waiting = this.#waiting;
    let count = 0;
    let bytes = 0;
    for (const { data } of waiting) {
      bytes += data.length;
      if (count > 0 && (bytes > BATCH_BYTES_MAX || count === BATCH_ENTRIES_MAX)) break;
      count++;
    }
    this.#setWaiting(count === waiting.length ? [] : waiting.slice(count));
    return count === waiting.length ? waiting : waiting.slice(0, count);
  }

  /** Puts proposals that are in no log back into the queue. Changes of membership fail with `code`. */
  #keep(rejected: readonly (QueuedProposal | ProposedChange)[], code: ErrorCode): void {
    const kept: QueuedProposal[] = [];
    for (const one of rejected) {
      if (one instanceof QueuedProposal) kept.push(one);
      else one.failed(new RequestError(code));
    }
    // Several batches may come back, in any order. The oldest proposal must be the first to be proposed, and to time
    // out.
    this.#setWaiting([...kept, ...this.#waiting].sort((one, other) => one.number - other.number));
  }

  #setWaiting(waiting: QueuedProposal[]): void {
    this.#waiting = waiting;
    this.#waitingBytes = waiting.reduce((sum, { data }) => sum + data.length, 0);
  }

  #setDeadlines(): void {
    const deadline = this.#options.clock.now() + this.#options.leaderlessMs;
    for (const one of this.#waiting) one.deadline ??= deadline;
  }
}
