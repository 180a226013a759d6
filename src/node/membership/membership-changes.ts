/**
 * Changes of membership that operators request, on any member. A change is planned here from the current membership
 * (after a read index, because this member may be behind), then proposed. If another change reaches the leader first,
 * the leader rejects this one, and it is planned again:
 *
 *     promote 4     4 is a learner: good -> the leader      outdated -> planned again: there is no 4
 *     remove 4                              removed first
 *
 * A change that could cost the cluster its quorum is rejected (--strict-reconfig-check): after it, a majority of the
 * voters must have started and be connected to this member. A new voter counts as down, because it has not started:
 *
 *     5 voters, 1 down    6 need 4, and 4 are there: added
 *     3 voters, 1 down    4 need 3, and 2 are there: rejected (remove the one that is down first)
 */

import { createHash } from 'node:crypto';
import { type Clock, type ErrorCode, type Failpoints, RequestError } from '../../base/index.ts';
import { encodeMemberUpdate, raftId } from '../../codec/index.ts';
import {
  type ClusterMember,
  encodeMembershipChange,
  hasOneOf,
  type Membership,
  type Replacement,
} from '../../machine/index.ts';
import { configurationOf, type MemberChange, type MemberId, majority } from '../../raft/index.ts';
import { pause } from '../../scheduler/index.ts';
import type { RaftLog } from '../log/raft-log.ts';
import { type MembershipAccess, resultOf } from '../member.ts';
import type { Proposer } from '../propose/proposer.ts';

/** How long a change waits for connections to a majority, which may take a moment after a start. */
const CONNECT_MS = 2000;
/** Longest time for a change. etcdctl gives up after 5 s, and would not hear the reason. */
const CHANGE_MS_MAX = 4000;
/** Pause between two checks: whether leadership has moved, or another change is finished. */
const LOOK_MS = 20;

export interface MembershipChangesOptions {
  readonly clock: Clock;
  readonly membership: () => Membership;
  readonly proposer: Proposer;
  /** Resolves when this member has applied everything acknowledged before. */
  readonly readIndex: () => Promise<void>;
  readonly log: RaftLog;
  readonly isConnected: (id: MemberId) => boolean;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  /** --max-learners */
  readonly learnersMax: number;
  /** --strict-reconfig-check */
  readonly strict: boolean;
  /** How long a transfer of leadership may take. */
  readonly transferMs: number;
  /** How long a change may wait for earlier changes and for a leader. */
  readonly timeoutMs: number;
  readonly failpoints?: Failpoints | undefined;
}

interface Plan {
  readonly changes: readonly MemberChange[];
  readonly added: readonly ClusterMember[];
  readonly removed: readonly bigint[];
}

/** Rejections that may pass: another change is in flight, or there is no leader. */
const NOT_YET: ReadonlySet<ErrorCode> = new Set(['unhealthy', 'noLeader']);

export class MembershipChanges implements MembershipAccess {
  readonly #options: MembershipChangesOptions;

  constructor(options: MembershipChangesOptions) {
    this.#options = options;
  }

  /** Rejects with RequestError peerUrlExists, tooManyLearners, notEnoughStarted, unhealthy. */
  async add(peerUrls: readonly string[], isLearner: boolean): Promise<ClusterMember> {
    const plan = await this.#change(() => this.#addition(peerUrls, isLearner));
    return plan.member;
  }

  #addition(peerUrls: readonly string[], isLearner: boolean): Plan & { readonly member: ClusterMember } {
    const { clock, membership, learnersMax } = this.#options;
    const members = membership().list();
    if (hasOneOf(members, peerUrls)) fail('peerUrlExists');
    if (isLearner && members.filter((member) => member.isLearner).length >= learnersMax) fail('tooManyLearners');
    if (!isLearner) this.#checkAddition(this.#voters());
    const member: ClusterMember = {
      id: this.#newId(peerUrls, Math.floor(clock.wall() / 1000)),
      name: '',
      peerUrls,
      clientUrls: [],
      isLearner,
    };
    const change: MemberChange = { kind: isLearner ? 'addLearner' : 'addVoter', id: raftId(member.id) };
    return { changes: [change], added: [member], removed: [], member };
  }

  /** Rejects with RequestError memberNotFound, notEnoughStarted, unhealthy. */
  async remove(id: bigint): Promise<void> {
    await this.#change(() => {
      const member = this.#known(id);
      const voters = this.#voters().filter((voter) => voter.id !== id);
      if (voters.length === 0 && !member.isLearner) fail('notEnoughStarted');
      if (!member.isLearner) this.#checkRemoval(voters);
      return { changes: [{ kind: 'remove', id: raftId(id) }], added: [], removed: [id] };
    });
  }

  /**
   * Rejects with RequestError memberNotFound, memberNotLearner, notEnoughStarted, learnerNotReady. The leader knows
   * whether the learner has enough of the log.
   */
  async promote(id: bigint): Promise<void> {
    await this.#change(() => {
      const member = this.#known(id);
      if (!member.isLearner) fail('memberNotLearner');
      const voters = this.#voters();
      // A learner that has caught up has started.
      const isSafe = this.#started(voters) + 1 >= majority(voters.length + 1);
      if (this.#options.strict && !isSafe) fail('notEnoughStarted');
      return {
        changes: [{ kind: 'addVoter', id: raftId(id) }],
        added: [{ ...member, isLearner: false }],
        removed: [],
      };
    });
  }

  /**
   * Removes a member and adds a learner at its address, in one entry (repair/rejoin-rules.ts). It is proposed once, for
   * the membership that the caller has just checked. Rejects with a RequestError.
   */
  async replace({ id: old, peerUrls }: ClusterMember, replacement: Replacement): Promise<ClusterMember> {
    const id = this.#newId(peerUrls, Math.floor(replacement.atMs / 1000));
    const member: ClusterMember = { id, name: '', peerUrls, clientUrls: [], isLearner: true, replacement };
    const changes: readonly MemberChange[] = [
      { kind: 'remove', id: raftId(old) },
      { kind: 'addLearner', id: raftId(id) },
    ];
    await this.#propose({ changes, added: [member], removed: [old] });
    return member;
  }

  /** Rejects with RequestError memberNotFound, peerUrlExists. */
  async update(id: bigint, peerUrls: readonly string[]): Promise<void> {
    const request = encodeMemberUpdate({ kind: 'memberUpdate', id, peerUrls });
    resultOf(await this.#options.proposer.propose({ kind: 'memberUpdate', request, by: 'member' }), 'membership');
  }

  /** Rejects with RequestError notLeader, badLeaderTransferee, timeout. */
  async moveLeader(target: bigint): Promise<void> {
    const { clock, failpoints, log, transferMs } = this.#options;
    await failpoints?.reach('beforeMoveLeader');
    if (!log.isLeader) fail('notLeader');
    const member = this.#options.membership().get(target);
    await failpoints?.reach('afterIsMemberExist');
    if (member === undefined || member.isLearner) fail('badLeaderTransferee');
    if (log.leader === target) return;
    log.transferLeadership(raftId(target));
    const deadline = clock.now() + transferMs;
    while (log.leader !== target) {
      if (clock.now() >= deadline) fail('timeout');
      await pause(clock, LOOK_MS);
    }
  }

  /**
   * Hands leadership to another voter, if there is one. Called before a leader stops. The others may be stopping, too:
   * it waits only for those that are connected, and any leader of a later term will do. Never rejects.
   */
  async handOver(): Promise<void> {
    const { clock, failpoints, isConnected, log, transferMs } = this.#options;
    let successor = this.#successor();
    if (successor === undefined) return;
    const { term } = log;
    await failpoints?.reach('beforeMoveLeader');
    await failpoints?.reach('afterIsMemberExist');
    const deadline = clock.now() + transferMs;
    while (successor !== undefined && (log.term === term || log.leader === 0n) && clock.now() < deadline) {
      if (log.isLeader) log.transferLeadership(successor);
      await pause(clock, LOOK_MS);
      if (!isConnected(successor)) successor = this.#successor();
    }
  }

  /** The connected voter whose log is longest; those heard lately come first. Undefined unless this member leads. */
  #successor(): MemberId | undefined {
    const { isConnected, log, memberId } = this.#options;
    const self = raftId(memberId);
    const { configuration, progress } = log.status();
    const [furthest] = progress
      .filter(({ id }) => id !== self && isConnected(id) && configuration.voters.includes(id))
      .sort((a, b) => Number(b.active) - Number(a.active) || b.match - a.match);
    return furthest?.id;
  }

  #known(id: bigint): ClusterMember {
    const member = this.#options.membership().get(id);
    this.#options.failpoints?.hit('afterIsMemberExist');
    return member ?? fail('memberNotFound');
  }

  #voters(): readonly ClusterMember[] {
    return this.#options
      .membership()
      .list()
      .filter(({ isLearner }) => !isLearner);
  }

  #started(members: readonly ClusterMember[]): number {
    return members.filter(({ name }) => name !== '').length;
  }

  /**
   * The new voter has not started, so a majority of all voters must be there without it. A cluster of one may grow to
   * two.
   */
  #checkAddition(voters: readonly ClusterMember[]): void {
    if (!this.#options.strict) return;
    const started = this.#started(voters);
    if (started === 1 && voters.length === 1) return;
    const quorum = majority(voters.length + 1);
    if (started < quorum) fail('notEnoughStarted');
    if (this.#connected(voters) < quorum) fail('unhealthy');
  }

  /** A majority of the remaining voters must have started and be connected. */
  #checkRemoval(staying: readonly ClusterMember[]): void {
    if (!this.#options.strict) return;
    const quorum = majority(staying.length);
    if (this.#started(staying) < quorum) fail('notEnoughStarted');
    if (this.#connected(staying) < quorum) fail('unhealthy');
  }

  /**
   * How many of them this member is connected to, itself included. As in etcd, each member judges by its own
   * connections.
   */
  #connected(members: readonly ClusterMember[]): number {
    const { isConnected, memberId } = this.#options;
    return members.filter(({ id }) => id === memberId || isConnected(raftId(id))).length;
  }

  /** An id is never used again. It depends on the time in seconds; an id that is taken gets that of the next second. */
  #newId(peerUrls: readonly string[], wallSeconds: number): bigint {
    const seed = [...peerUrls].sort().join('') + this.#options.clusterId.toString(16) + wallSeconds;
    const id = createHash('sha1').update(seed).digest().readBigUInt64BE(0);
    const membership = this.#options.membership();
    const isTaken = membership.get(id) !== undefined || membership.wasRemoved(id);
    return isTaken ? this.#newId(peerUrls, wallSeconds + 1) : id;
  }

  /** Rejects with RequestError unhealthy if there is no leader, and cannot be one. */
  async #majorityConnected(): Promise<void> {
    const { clock, log } = this.#options;
    const deadline = clock.now() + CONNECT_MS;
    for (;;) {
      const voters = this.#voters();
      if (log.leader !== 0n || this.#connected(voters) >= majority(voters.length)) return;
      if (clock.now() >= deadline) fail('unhealthy');
      await pause(clock, LOOK_MS);
    }
  }

  /** Makes a plan and proposes it until one is accepted or time runs out. Rejects with what `makePlan` throws. */
  async #change<P extends Plan>(makePlan: () => P): Promise<P> {
    const { clock, readIndex, timeoutMs } = this.#options;
    const deadline = clock.now() + Math.min(timeoutMs, CHANGE_MS_MAX);
    for (;;) {
      await this.#majorityConnected();
      await readIndex();
      const plan = makePlan();
      try {
        await this.#propose(plan);
        return plan;
      } catch (error) {
        const isNotYet = error instanceof RequestError && NOT_YET.has(error.code);
        if (!isNotYet || clock.now() >= deadline) throw error;
      }
      await pause(clock, LOOK_MS);
    }
  }

  async #propose({ changes, added, removed }: Plan): Promise<void> {
    const { log, membership, proposer } = this.#options;
    const members = membership().list();
    const ids = (isLearner: boolean): MemberId[] =>
      members.filter((member) => member.isLearner === isLearner).map(({ id }) => raftId(id));
    const basis = configurationOf(ids(false), ids(true));
    const outcome = await proposer.track((proposal, failed) => {
      const data = encodeMembershipChange({ proposal, added, removed });
      log.proposeConfiguration({ kind: 'change', changes, basis }, data, failed);
    });
    resultOf(outcome, 'membership');
  }
}

function fail(code: ErrorCode): never {
  throw new RequestError(code);
}
