/**
 * A member's whole state (thesis figure 3.1), and the steps that all parts of the protocol share: change the term,
 * follow a leader, send, extend or truncate the log. State that belongs to a role is in `standing` and is dropped with
 * it. So no vote and no progress can leak into a later term.
 */

import { assert, below, type Prng } from '../base/index.ts';
import { type Configuration, isVoter, type MemberId } from './configuration.ts';
import { ConfigurationHistory } from './configuration-history.ts';
import type { Entry, SnapshotMark } from './entry.ts';
import { checkedLimits, type Limits } from './limits.ts';
import { Log } from './log.ts';
import { addressed, type MessageBody, type RequestId } from './message.ts';
import { Outbox } from './outbox.ts';
import type { Progress } from './progress.ts';
import type { ReadRounds } from './read-index.ts';
import type { ForwardOutcome, ReadOutcome, Stored } from './ready.ts';

export interface Candidacy {
  readonly role: 'preCandidate' | 'candidate';
  readonly votes: Map<MemberId, boolean>;
}

export interface LeaderState {
  readonly role: 'leader';
  /** The progress of every member, this one included. */
  readonly progress: Map<MemberId, Progress>;
  readonly reads: ReadRounds;
  heartbeatElapsed: number;
  /** Bytes of the entries beyond the commit index that were proposed in this term. */
  uncommittedBytes: number;
  transfer: Transfer | undefined;
  /** The commit index when the quorum was checked last. */
  commitChecked: number;
  /** Members that allow a lazy commit learn of commits up to here, too, if no entries take the commit index along. */
  commitDue: number;
}

/** A transfer of leadership in progress (3.10). */
export interface Transfer {
  readonly target: MemberId;
  elapsed: number;
  /** Whether the target has been sent timeoutNow. */
  isTriggered: boolean;
}

export type Standing = { readonly role: 'follower' } | Candidacy | LeaderState;

/** What a member needs to start. */
export interface RaftOptions {
  readonly id: MemberId;
  readonly limits: Limits;
  /**
   * For election timeouts and request IDs. Each member needs a seed of its own; with the same seed they would call
   * elections at the same time.
   */
  readonly prng: Prng;
  readonly stored: Stored;
  /** The last entry that the owner's state machine has applied. 0 if it is rebuilt from the snapshot and the log. */
  readonly applied: number;
  /** Reject changes after which a majority would need voters that are not heard from. Default: false. */
  readonly keepsMajority?: boolean;
}

/** Requests sent to the leader, each with the tick it was sent at, oldest first. */
type ForwardedRequests = Map<RequestId, number>;

const REQUEST_IDS_PER_START = 2 ** 20;

export class RaftState {
  readonly id: MemberId;
  readonly limits: Limits;
  readonly keepsMajority: boolean;
  readonly log: Log;
  readonly configurations: ConfigurationHistory;
  readonly outbox: Outbox = new Outbox();
  readonly #prng: Prng;

  term: number;
  vote: MemberId | undefined;
  leader: MemberId | undefined;
  standing: Standing = { role: 'follower' };

  /**
   * Ticks since the leader was heard from, a vote was given or a campaign begun. On a leader: since its last check of
   * the quorum.
   */
  electionElapsed = 0;
  /** A campaign begins after this many ticks: electionTicks and a random share of it. */
  electionTimeout = 0;
  /** Members whose connections are closed or rejected. */
  readonly down: Set<MemberId> = new Set();

  /** Collected for the next Ready. */
  snapshot: SnapshotMark | undefined;
  reads: ReadOutcome[] = [];
  proposals: ForwardOutcome[] = [];

  readonly forwardedReads: ForwardedRequests = new Map();
  readonly forwardedProposals: ForwardedRequests = new Map();
  #ticks = 0;
  #requestId: RequestId;

  constructor(options: RaftOptions) {
    const { hardState, snapshot, entries } = options.stored;
    assert(options.id !== '', 'a member needs an id');
    this.id = options.id;
    this.limits = checkedLimits(options.limits);
    this.keepsMajority = options.keepsMajority ?? false;
    this.#prng = options.prng;
    this.log = new Log(snapshot, entries, hardState.commit, options.applied);
    this.configurations = new ConfigurationHistory(snapshot);
    this.configurations.append(entries);
    // A write that was torn may leave entries of a later term than the hard state's. No vote of that term was promised.
    this.term = Math.max(hardState.term, this.log.lastTerm);
    this.vote = this.term === hardState.term ? hardState.vote : undefined;
    this.#requestId = this.#prng.next() * REQUEST_IDS_PER_START;
    this.resetElectionTimer();
  }

  get configuration(): Configuration {
    return this.configurations.latest;
  }

  /**
   * Whether this member may call an election: as a voter, or while the newest configuration leaves it out and is not
   * known to be committed (4.2.2, figure 4.6). In the second case it may be the only one that can win. Example: 1 led 1
   * and 4, appended a configuration with 4 alone, and failed. 4 needs the vote of 1 and does not get it, because the
   * log of 1 is longer. Such a member does not vote for itself.
   */
  get promotable(): boolean {
    const { configurations, log } = this;
    if (isVoter(configurations.latest, this.id)) return true;
    const { latestIndex } = configurations;
    return latestIndex > log.commit && isVoter(configurations.at(latestIndex - 1), this.id);
  }

  /** Whether an entry of this term is committed. Only then does the leader know every earlier commit (3.6.2, 6.4). */
  get hasCommittedInTerm(): boolean {
    return this.log.termAt(this.log.commit) === this.term;
  }

  /**
   * Whether a leader was heard from recently, so that no election is needed (4.2.3). A leader trusts itself, because it
   * checks its quorum.
   */
  get holdsLease(): boolean {
    return this.leader !== undefined && this.electionElapsed < this.limits.electionTicks;
  }

  get isLeaderDown(): boolean {
    return this.leader !== undefined && this.down.has(this.leader);
  }

  resetElectionTimer(): void {
    this.electionElapsed = 0;
    this.electionTimeout = this.limits.electionTicks + below(this.#prng, this.limits.electionTicks);
  }

  /** Enters `term` (or stays in it) as a follower of `leader`, if one is known. */
  becomeFollower(term: number, leader: MemberId | undefined): void {
    assert(term >= this.term, `the term cannot fall from ${this.term} to ${term}`);
    const before = this.standing;
    this.standing = { role: 'follower' };
    this.enterTerm(term);
    this.setLeader(leader);
    this.resetElectionTimer();
    if (before.role !== 'leader') return;
    for (const read of before.reads.all()) this.respondToRead(read.from, read.requestId, undefined);
  }

  /** In a new term, no vote is given yet. */
  enterTerm(term: number): void {
    if (term === this.term) return;
    this.term = term;
    this.vote = undefined;
    this.giveUpForwarded();
  }

  setLeader(leader: MemberId | undefined): void {
    if (leader === this.leader) return;
    this.leader = leader;
    this.giveUpForwarded();
  }

  /** Sends `body` at once; it becomes the message. Only pre-votes have another term than this member's. */
  send(to: MemberId, body: MessageBody, term: number = this.term): void {
    this.outbox.send(addressed(body, this.id, to, term));
  }

  /** Sends once everything known so far is on disk. A message to this member itself is stepped then. */
  sendOncePersisted(to: MemberId, body: MessageBody): void {
    this.outbox.hold(addressed(body, this.id, to, this.term));
  }

  /** Adds entries at the log's end. Returns whether they changed the configuration. */
  append(entries: readonly Entry[]): boolean {
    this.log.append(entries);
    return this.configurations.append(entries);
  }

  /** Removes the entries from `from` on. */
  truncate(from: number): void {
    this.log.truncate(from);
    this.configurations.truncate(from);
  }

  /** Replaces the whole log by a snapshot. */
  restore(mark: SnapshotMark): void {
    this.log.restore(mark);
    this.configurations.restore(mark);
    this.snapshot = mark;
  }

  respondToRead(to: MemberId, requestId: RequestId, index: number | undefined): void {
    if (to === this.id) this.reads.push({ requestId, index });
    else this.send(to, { kind: 'readIndexResponse', requestId, index });
  }

  nextRequestId(): RequestId {
    return this.#requestId++;
  }

  /** Records a request to the leader. */
  noteForwarded(forwarded: ForwardedRequests, requestId: RequestId): void {
    forwarded.set(requestId, this.#ticks);
  }

  /** Gives up requests that are older than an election timeout: they or their responses were lost. Called each tick. */
  expireForwarded(): void {
    this.#ticks++;
    this.giveUpForwarded(this.#ticks - this.limits.electionTicks);
  }

  /** Gives up every request to the leader that was sent at tick `until` or before. */
  giveUpForwarded(until: number = this.#ticks): void {
    for (const [requestId, at] of this.forwardedReads) {
      if (at > until) break;
      this.forwardedReads.delete(requestId);
      this.reads.push({ requestId, index: undefined });
    }
    for (const [requestId, at] of this.forwardedProposals) {
      if (at > until) break;
      this.forwardedProposals.delete(requestId);
      this.proposals.push({ requestId, verdict: { kind: 'unknown' } });
    }
  }
}
