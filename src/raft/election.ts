/**
 * Leader election (thesis 3.4), with the pre-vote (9.6) and the check that the leader is really missing (4.2.3).
 *
 *     follower --timeout--> preCandidate --a quorum would vote--> candidate --a quorum voted--> leader
 *        ^                       |                                    |
 *        +-----------------------+------- rejected, or a leader -------+
 *
 * A pre-vote changes nothing on any member. So a member that was partitioned cannot raise the term by campaigning
 * alone. A voter that hears from a leader ignores both kinds of request, unless the leader itself has requested the
 * election (transfer).
 *
 * The election timeout is long because silence proves little. A leader whose process has ended shows more: its
 * connections close. If it has also missed a heartbeat, its followers stop waiting for it (giveUpOnLeader).
 */

import { type MemberId, membersOf } from './configuration.ts';
import type { MessageOf } from './message.ts';
import { voteResult } from './quorum.ts';
import { beginLeading } from './replication.ts';
import type { RaftState } from './state.ts';

/** The first tick may come right after the leader's message. Only the second shows that a heartbeat is missing. */
const SILENT_HEARTBEATS = 2;
/** The ticks of two members differ by up to one. Campaigns that are two apart do not split the vote. */
const CAMPAIGN_GAP_TICKS = 2;

/**
 * Called at each tick while the leader is down. Ends its lease, and brings the campaign forward. The voters campaign in
 * the order of their ids, the first one a tick after the lease has ended, so that it has ended at the others, too:
 *
 *     ticks since the leader was heard    1    2            3             5             7
 *                                              lease ends   first voter   second voter  third voter
 *
 * A message from the leader renews the lease. So a follower that is wrong disturbs nobody.
 */
export function giveUpOnLeader(state: RaftState): void {
  const { electionTicks, heartbeatTicks } = state.limits;
  if (!state.holdsLease || state.electionElapsed < SILENT_HEARTBEATS * heartbeatTicks) return;
  const before = otherVoters(state).filter((id) => id < state.id && !state.down.has(id));
  const ticksLeft = Math.min(1 + CAMPAIGN_GAP_TICKS * before.length, state.electionTimeout - state.electionElapsed);
  state.electionElapsed = electionTicks;
  state.electionTimeout = electionTicks + ticksLeft;
}

/** Starts a campaign: requests pre-votes. */
export function campaign(state: RaftState): void {
  if (state.standing.role === 'leader' || !state.promotable) return;
  state.standing = { role: 'preCandidate', votes: new Map([[state.id, true]]) };
  state.setLeader(undefined);
  state.resetElectionTimer();
  for (const id of otherVoters(state)) {
    const { lastIndex, lastTerm } = state.log;
    state.send(id, { kind: 'requestPreVote', lastIndex, lastTerm, transfer: false }, state.term + 1);
  }
  decide(state);
}

/**
 * Begins an election in the next term. This member's own vote must be on disk first; then the vote requests are sent
 * (outbox.ts).
 */
export function standForElection(state: RaftState, transfer: boolean): void {
  state.enterTerm(state.term + 1);
  state.setLeader(undefined);
  state.standing = { role: 'candidate', votes: new Map() };
  state.vote = state.id;
  state.resetElectionTimer();
  state.sendOncePersisted(state.id, { kind: 'requestVoteResponse', granted: true });
  for (const id of otherVoters(state)) {
    const { lastIndex, lastTerm } = state.log;
    state.sendOncePersisted(id, { kind: 'requestVote', lastIndex, lastTerm, transfer });
  }
}

/**
 * Whether this member has begun an election and its own vote is not on disk yet. Another election would need another
 * write, which would again be too late: with a disk slower than the election timeout, nobody would ever be elected, not
 * even a member that is alone.
 */
export function awaitsOwnVote({ standing, id }: RaftState): boolean {
  return standing.role === 'candidate' && !standing.votes.has(id);
}

/** Whether a vote request must be ignored, including its term. */
export function ignoresVote(state: RaftState, message: MessageOf<'requestVote' | 'requestPreVote'>): boolean {
  return state.holdsLease && !message.transfer && message.term > state.term;
}

/**
 * Every member responds, even if its configuration does not have the candidate: the candidate may have a newer one
 * (4.2.2).
 */
export function onRequestVote(state: RaftState, message: MessageOf<'requestVote' | 'requestPreVote'>): void {
  const { from, term, lastIndex, lastTerm } = message;
  const isFree = state.vote === from || (state.vote === undefined && state.leader === undefined);
  const isUpToDate = state.log.isUpToDate({ index: lastIndex, term: lastTerm });
  if (message.kind === 'requestPreVote') {
    const granted = (term > state.term || (term === state.term && isFree)) && isUpToDate;
    state.send(from, { kind: 'requestPreVoteResponse', granted }, granted ? term : state.term);
    return;
  }
  const granted = term === state.term && isFree && isUpToDate;
  if (!granted) {
    state.send(from, { kind: 'requestVoteResponse', granted });
    return;
  }
  state.vote = from;
  state.electionElapsed = 0;
  state.sendOncePersisted(from, { kind: 'requestVoteResponse', granted });
}

export function onRequestVoteResponse(
  state: RaftState,
  message: MessageOf<'requestVoteResponse' | 'requestPreVoteResponse'>,
): void {
  const { standing } = state;
  const expectedRole = message.kind === 'requestPreVoteResponse' ? 'preCandidate' : 'candidate';
  if (standing.role !== expectedRole) return;
  // A granted pre-vote is valid for one coming term. One from an earlier campaign is ignored.
  if (expectedRole === 'preCandidate' && message.granted && message.term !== state.term + 1) return;
  if (!standing.votes.has(message.from)) standing.votes.set(message.from, message.granted);
  // The own vote is on disk. The time for the others' responses begins here, however slow the disk was.
  if (expectedRole === 'candidate' && message.from === state.id) state.electionElapsed = 0;
  decide(state);
}

function decide(state: RaftState): void {
  const { standing } = state;
  if (standing.role !== 'preCandidate' && standing.role !== 'candidate') return;
  switch (voteResult(state.configuration, (id) => standing.votes.get(id))) {
    case 'won':
      if (standing.role === 'preCandidate') standForElection(state, false);
      else beginLeading(state);
      return;
    case 'lost':
      state.becomeFollower(state.term, undefined);
      return;
    case 'pending':
      return;
  }
}

function otherVoters(state: RaftState): MemberId[] {
  const { configuration } = state;
  return membersOf({ ...configuration, learners: [], learnersNext: [] }).filter((id) => id !== state.id);
}
