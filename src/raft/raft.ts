/**
 * One member of a Raft cluster, as a pure state machine: messages, ticks and proposals go in, a Ready comes out. It
 * does no I/O, and its only time and randomness are ticks and the given Prng. The same calls give the same results.
 *
 * A companion to Ongaro's thesis, "Consensus: Bridging Theory and Practice" (2014). Its sections and their files:
 *
 *     3.4, 9.6, 4.2.3      election.ts                  4               configuration.ts, conf-change.ts, quorum.ts
 *     3.5                  follower.ts, log.ts          5               compact, installSnapshot
 *     3.5, 3.6.2, 10.2.1   replication.ts, progress.ts, inflight.ts
 *     3.8, 10.2.1          ready.ts, outbox.ts          6.4             read-index.ts
 *     3.10                 transfer.ts
 *
 * This file is the dispatcher: it compares terms, passes each message to its part, and assembles the Ready. All methods
 * are synchronous. They throw InvariantError if this member or another one has broken the protocol; the owner must stop
 * then.
 */

import { assert, type Bytes, unreachable } from '../base/index.ts';
import type { ConfigurationChange } from './conf-change.ts';
import { type Configuration, configurationOf, EMPTY_CONFIGURATION, type MemberId } from './configuration.ts';
import {
  awaitsOwnVote,
  campaign,
  giveUpOnLeader,
  ignoresVote,
  onRequestVote,
  onRequestVoteResponse,
  standForElection,
} from './election.ts';
import { entriesBytes } from './entry.ts';
import { onAppendEntries, onHeartbeat, onInstallSnapshot } from './follower.ts';
import { Inflight } from './inflight.ts';
import type { Message, MessageOf, RaftProposal, RequestId } from './message.ts';
import { onPropose, onProposeResponse, type ProposeResult, propose } from './proposal.ts';
import type { LogWrite, RaftStatus, Ready, SoftState, Stored } from './ready.ts';
import {
  checkQuorum,
  onAppendEntriesAccepted,
  onAppendEntriesRejected,
  onHeartbeatResponse,
  onOwnLogStable,
  onSnapshotReport,
  owesCommit,
  replicate,
  sendHeartbeats,
} from './replication.ts';
import { type LeaderState, type RaftOptions, RaftState } from './state.ts';
import { beginTransfer, offerLeadership, type TransferResult, tickTransfer, transferLeadership } from './transfer.ts';

/**
 * The first state of a member of a new cluster, the same on each. The configuration is the log's first entry, committed
 * (4.4).
 */
export function bootstrapped(voters: readonly MemberId[], data: Bytes): Stored {
  return {
    hardState: { term: 1, vote: undefined, commit: 1 },
    snapshot: { index: 0, term: 0, configuration: EMPTY_CONFIGURATION },
    entries: [{ kind: 'configuration', index: 1, term: 1, configuration: configurationOf(voters), data }],
  };
}

/** The first state of a member that joins a running cluster: empty. The leader sends it everything. */
export const JOINING: Stored = {
  hardState: { term: 0, vote: undefined, commit: 0 },
  snapshot: { index: 0, term: 0, configuration: EMPTY_CONFIGURATION },
  entries: [],
};

type MessageForLeader = MessageOf<
  'transferLeadership' | 'appendEntriesAccepted' | 'appendEntriesRejected' | 'heartbeatResponse'
>;

function isVoteRequest(message: Message): message is MessageOf<'requestVote' | 'requestPreVote'> {
  return message.kind === 'requestVote' || message.kind === 'requestPreVote';
}

/** Whether the sender is in the message's term. The term of a pre-vote and of its grant is only proposed. */
function raisesTerm(message: Message): boolean {
  return !(message.kind === 'requestPreVote' || (message.kind === 'requestPreVoteResponse' && message.granted));
}

export class Raft {
  readonly #state: RaftState;
  #hardState: Stored['hardState'];
  #softState: SoftState;
  #writeNumber = 0;
  #persistedNumber = 0;
  /** The entries that were handed out for applying and are not reported yet. It protects a slow state machine. */
  readonly #applying: Inflight;

  constructor(options: RaftOptions) {
    this.#state = new RaftState(options);
    this.#applying = new Inflight(Number.POSITIVE_INFINITY, options.limits.applyingBytesMax);
    this.#hardState = options.stored.hardState;
    this.#softState = { role: 'follower', term: this.#state.term, leader: undefined };
  }

  get id(): MemberId {
    return this.#state.id;
  }

  get term(): number {
    return this.#state.term;
  }

  get leader(): MemberId | undefined {
    return this.#state.leader;
  }

  get commit(): number {
    return this.#state.log.commit;
  }

  get isLeader(): boolean {
    return this.#state.standing.role === 'leader';
  }

  /** Whether it leads and is handing over leadership. Proposals are rejected meanwhile. */
  get isTransferring(): boolean {
    const { standing } = this.#state;
    return standing.role === 'leader' && standing.transfer !== undefined;
  }

  // ---- What comes in ----

  /** Must be called for every tick. */
  tick(): void {
    const state = this.#state;
    state.expireForwarded();
    state.electionElapsed++;
    if (state.isLeaderDown) giveUpOnLeader(state);
    if (state.standing.role === 'leader') {
      this.#tickLeader(state.standing);
    } else if (state.electionElapsed >= state.electionTimeout) {
      if (state.promotable) {
        if (!awaitsOwnVote(state)) campaign(state);
      } else {
        state.setLeader(undefined);
        state.resetElectionTimer();
      }
    }
  }

  /**
   * How many ticks in a row change nothing but the time, if nothing else comes: none unless this is a follower that
   * hears from its leader and has no request in flight.
   */
  get idleTicks(): number {
    const { electionElapsed, forwardedProposals, forwardedReads, leader, limits, standing } = this.#state;
    const isIdle = forwardedProposals.size === 0 && forwardedReads.size === 0;
    if (standing.role !== 'follower' || leader === undefined || this.#state.isLeaderDown || !isIdle) return 0;
    return Math.max(0, limits.electionTicks - 1 - electionElapsed);
  }

  /** Takes a message from another member. */
  step(message: Message): void {
    const state = this.#state;
    assert(message.to === state.id, () => `message for ${message.to} came to ${state.id}`);
    if (isVoteRequest(message) && ignoresVote(state, message)) return;
    if (message.term > state.term) {
      if (raisesTerm(message)) state.becomeFollower(message.term, undefined);
    } else if (message.term < state.term && this.#rejectsStale(message)) {
      return;
    }
    this.#dispatch(message);
  }

  /** Proposes entries, in this order and without others in between. */
  propose(data: readonly Bytes[]): ProposeResult {
    assert(data.length > 0, 'nothing to propose');
    const proposals = data.map((one): RaftProposal => ({ kind: 'normal', data: one }));
    return propose(this.#state, proposals);
  }

  /** Proposes a change of membership. `data` is in the entry, for the owner. */
  proposeConfigurationChange(change: ConfigurationChange, data: Bytes): ProposeResult {
    return propose(this.#state, [{ kind: 'configuration', change, data }]);
  }

  /**
   * Requests a read index (6.4). The response is in Ready.reads, under this request ID. Undefined: rejected, because
   * there is no leader or too many reads wait.
   */
  readIndex(): RequestId | undefined {
    const state = this.#state;
    const { standing, leader } = state;
    const requestId = state.nextRequestId();
    if (standing.role === 'leader') return standing.reads.add({ from: state.id, requestId }) ? requestId : undefined;
    if (leader === undefined || state.forwardedReads.size >= state.limits.readsWaitingMax) return undefined;
    state.noteForwarded(state.forwardedReads, requestId);
    state.send(leader, { kind: 'readIndex', requestId });
    return requestId;
  }

  /** Starts a leadership transfer to `target` (3.10). Ready.softState shows the result. */
  transferLeadership(target: MemberId): TransferResult {
    return transferLeadership(this.#state, target);
  }

  /** Starts a campaign, as if the election timeout had passed. */
  campaign(): void {
    campaign(this.#state);
  }

  /**
   * Skips `ticks` of the first election timeout, at most up to the shortest timeout: a starting cluster has no leader
   * to wait for.
   */
  fastForward(ticks: number): void {
    const state = this.#state;
    if (state.leader !== undefined || state.standing.role !== 'follower') return;
    const latest = state.limits.electionTicks - 1;
    state.electionElapsed = Math.max(state.electionElapsed, Math.min(state.electionElapsed + ticks, latest));
  }

  /** Write `number` and all before it are synced. */
  persisted(number: number): void {
    assert(
      number > this.#persistedNumber && number <= this.#writeNumber,
      () => `write ${number} is not in flight (${this.#persistedNumber} to ${this.#writeNumber})`,
    );
    this.#persistedNumber = number;
    this.#state.log.writesDone(number);
    this.#release();
    const { standing } = this.#state;
    if (standing.role === 'leader') onOwnLogStable(this.#state, standing);
  }

  /**
   * Whether the last commit is withheld from members that allow a lazy commit, to piggyback on the next entries. If
   * none come soon, sendCommit must be called.
   */
  get owesCommit(): boolean {
    const { standing } = this.#state;
    return standing.role === 'leader' && owesCommit(this.#state, standing);
  }

  /** Lets every member learn of the commits up to `index`. */
  sendCommit(index: number): void {
    const { standing } = this.#state;
    if (standing.role === 'leader') standing.commitDue = index;
  }

  appliedTo(index: number): void {
    this.#state.log.appliedTo(index);
    this.#applying.freeTo(index);
  }

  /** The transfer of a snapshot to `to` has ended. `arrived`: the member has all of it. */
  reportSnapshot(to: MemberId, arrived: boolean): void {
    const { standing } = this.#state;
    if (standing.role === 'leader') onSnapshotReport(standing, to, arrived);
  }

  /** The connections to another member are closed or rejected, or it can be reached again. Affects only timeouts. */
  reportDown(member: MemberId, isDown: boolean): void {
    if (isDown) this.#state.down.add(member);
    else this.#state.down.delete(member);
  }

  /** Returns the index behind which the entries up to `index` have at most `bytesMax`. */
  indexBefore(index: number, bytesMax: number): number {
    return this.#state.log.indexBefore(index, bytesMax);
  }

  /**
   * Drops log entries up to `index`. They must be applied and durable in the owner's state. Members that lack them will
   * need a snapshot.
   */
  compact(index: number): void {
    const { log, configurations } = this.#state;
    if (index <= log.offset.index) return;
    log.compact(index);
    configurations.compact(index);
  }

  // ---- What comes out ----

  /**
   * Makes the messages that are sent once for a whole event-loop iteration, such as the appends for everything proposed
   * in it. Returns whether there is anything to do: ready() then has it.
   */
  flush(): boolean {
    this.#flush();
    const state = this.#state;
    return (
      state.outbox.hasFree ||
      this.#hasWrite() ||
      (state.log.hasApplicable && !this.#applying.full) ||
      state.reads.length > 0 ||
      state.proposals.length > 0 ||
      this.#softStateNow() !== undefined
    );
  }

  /** Returns everything that has to be done, once. ready.ts says how. */
  ready(): Ready {
    this.#flush();
    const state = this.#state;
    const write = this.#takeWrite();
    const softState = this.#softStateNow();
    if (softState !== undefined) this.#softState = softState;
    const committed = this.#applying.full ? [] : state.log.takeApplicable(state.limits.committedBytesMax);
    if (committed.length > 0) this.#applying.add(state.log.applying, entriesBytes(committed));
    const { reads, proposals } = state;
    state.reads = [];
    state.proposals = [];
    const messages = state.outbox.takeFree();
    return { softState, write, messages, committed, reads, proposals };
  }

  /** The configuration after the entry at `index`, for a snapshot there. The entry must not be compacted. */
  configurationAt(index: number): Configuration {
    return this.#state.configurations.at(index);
  }

  /** The term of the entry at `index`; undefined if it is compacted or not there. */
  termAt(index: number): number | undefined {
    return this.#state.log.termAt(index);
  }

  status(): RaftStatus {
    const { id, term, vote, leader, log, configuration, standing } = this.#state;
    const progress = standing.role === 'leader' ? [...standing.progress] : [];
    return {
      id,
      role: standing.role,
      term,
      vote,
      leader,
      offset: log.offset.index,
      applied: log.applied,
      commit: log.commit,
      stable: log.stable,
      lastIndex: log.lastIndex,
      configuration,
      progress: progress
        .map(([id, { state, match, next, active, inflight }]) => {
          return { id, state, match, next, active, inflightMessages: inflight.messages };
        })
        .sort((a, b) => (a.id < b.id ? -1 : 1)),
      transferee: standing.role === 'leader' ? standing.transfer?.target : undefined,
    };
  }

  // ---- Private ----

  #tickLeader(leadership: LeaderState): void {
    const state = this.#state;
    tickTransfer(state, leadership);
    if (state.electionElapsed >= state.limits.electionTicks) {
      state.electionElapsed = 0;
      if (!checkQuorum(state, leadership)) {
        state.becomeFollower(state.term, undefined);
        return;
      }
    }
    leadership.heartbeatElapsed++;
    if (leadership.heartbeatElapsed >= state.limits.heartbeatTicks) sendHeartbeats(state, leadership);
  }

  /**
   * Handles a message of an earlier term. The sender is sent the current term if it has to step down or catch up.
   * Requests that only need a leader are still valid. Returns whether the message is done with.
   */
  #rejectsStale(message: Message): boolean {
    const state = this.#state;
    switch (message.kind) {
      case 'appendEntries':
      case 'installSnapshot':
        state.send(message.from, { kind: 'appendEntriesRejected', prevIndex: 0, agreeIndex: 0, agreeTerm: 0 });
        return true;
      case 'heartbeat':
        state.send(message.from, { kind: 'heartbeatResponse', round: 0 });
        return true;
      case 'requestVote':
      case 'requestPreVote':
      case 'transferLeadership':
      case 'propose':
      case 'proposeResponse':
      case 'readIndex':
      case 'readIndexResponse':
        return false;
      case 'requestVoteResponse':
      case 'requestPreVoteResponse':
      case 'appendEntriesAccepted':
      case 'appendEntriesRejected':
      case 'heartbeatResponse':
      case 'timeoutNow':
        return true;
      default:
        return unreachable(message);
    }
  }

  #dispatch(message: Message): void {
    const state = this.#state;
    switch (message.kind) {
      case 'requestVote':
      case 'requestPreVote':
        return onRequestVote(state, message);
      case 'requestVoteResponse':
      case 'requestPreVoteResponse':
        return onRequestVoteResponse(state, message);
      case 'appendEntries':
        this.#follow(message.from);
        return onAppendEntries(state, message);
      case 'heartbeat':
        this.#follow(message.from);
        return onHeartbeat(state, message);
      case 'installSnapshot':
        this.#follow(message.from);
        return onInstallSnapshot(state, message);
      case 'timeoutNow':
        if (state.standing.role === 'follower' && state.promotable) standForElection(state, true);
        return;
      case 'propose':
        return onPropose(state, message);
      case 'proposeResponse':
        return onProposeResponse(state, message);
      case 'readIndexResponse':
        if (state.forwardedReads.delete(message.requestId)) {
          state.reads.push({ requestId: message.requestId, index: message.index });
        }
        return;
      case 'readIndex':
        this.#takeRead(message);
        return;
      case 'transferLeadership':
      case 'appendEntriesAccepted':
      case 'appendEntriesRejected':
      case 'heartbeatResponse':
        if (state.standing.role === 'leader') this.#dispatchToLeader(state.standing, message);
        return;
      default:
        return unreachable(message);
    }
  }

  #dispatchToLeader(leadership: LeaderState, message: MessageForLeader): void {
    const state = this.#state;
    switch (message.kind) {
      case 'transferLeadership':
        beginTransfer(state, leadership, message.target);
        return;
      case 'appendEntriesAccepted':
        return onAppendEntriesAccepted(state, leadership, message);
      case 'appendEntriesRejected':
        return onAppendEntriesRejected(state, leadership, message);
      case 'heartbeatResponse':
        return onHeartbeatResponse(state, leadership, message);
      default:
        return unreachable(message);
    }
  }

  /** A member has forwarded a read. */
  #takeRead({ from, requestId }: MessageOf<'readIndex'>): void {
    const { standing } = this.#state;
    if (standing.role === 'leader' && standing.reads.add({ from, requestId })) return;
    this.#state.respondToRead(from, requestId, undefined);
  }

  /** The leader of this term has sent a message. */
  #follow(leader: MemberId): void {
    const state = this.#state;
    assert(state.standing.role !== 'leader', () => `${leader} and ${state.id} both lead term ${state.term}`);
    assert(
      state.leader === undefined || state.leader === leader,
      () => `${leader} and ${state.leader} both lead term ${state.term}`,
    );
    if (state.standing.role !== 'follower') state.becomeFollower(state.term, leader);
    state.setLeader(leader);
    state.electionElapsed = 0;
  }

  /**
   * The work that is done once for a whole event-loop iteration: appends, read rounds, the end of a transfer, and the
   * writes that held messages wait for.
   */
  #flush(): void {
    const state = this.#state;
    if (state.standing.role === 'leader') {
      replicate(state, state.standing);
      offerLeadership(state, state.standing);
    }
    if (state.outbox.hasUntagged && !this.#hasWrite()) {
      // They wait for the writes in flight, if there are any.
      state.outbox.tag(this.#writeNumber);
      this.#release();
    }
  }

  /** Sends the messages whose writes are done. One to this member itself is handled at once. */
  #release(): void {
    for (const message of this.#state.outbox.release(this.#persistedNumber)) {
      if (message.to === this.#state.id) this.step(message);
      else this.#state.outbox.send(message);
    }
  }

  #hasWrite(): boolean {
    const { term, vote, log, snapshot } = this.#state;
    const { term: writtenTerm, vote: writtenVote } = this.#hardState;
    return term !== writtenTerm || vote !== writtenVote || log.hasUnwritten || snapshot !== undefined;
  }

  /** The commit index alone does not need a write. It is part of the others. */
  #takeWrite(): LogWrite | undefined {
    if (!this.#hasWrite()) return undefined;
    const state = this.#state;
    this.#writeNumber++;
    const { term, vote, snapshot } = state;
    const before = this.#hardState;
    const hardState = { term, vote, commit: state.log.commit };
    const isChanged = term !== before.term || vote !== before.vote || hardState.commit !== before.commit;
    this.#hardState = hardState;
    state.snapshot = undefined;
    state.outbox.tag(this.#writeNumber);
    return {
      number: this.#writeNumber,
      snapshot,
      entries: state.log.takeUnwritten(this.#writeNumber),
      hardState: isChanged ? hardState : undefined,
    };
  }

  #softStateNow(): SoftState | undefined {
    const { standing, term, leader } = this.#state;
    const before = this.#softState;
    if (before.role === standing.role && before.term === term && before.leader === leader) return undefined;
    return { role: standing.role, term, leader };
  }
}
