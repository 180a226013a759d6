/**
 * How an entry gets into the log (thesis 3.5, 6.2): the leader appends or rejects it; another member forwards it.
 *
 *     propose -> appended at (index, term)   it will be applied there, or an entry of a later term in its place
 *             -> forwarded, request ID       Ready.proposals has the leader's verdict, or says that it is unknown
 *             -> rejected                     it is in no log and never will be
 */

import { type ConfigurationChange, configurationAfter } from './conf-change.ts';
import type { Configuration } from './configuration.ts';
import { entriesBytes } from './entry.ts';
import type { LeaderVerdict, MessageOf, RaftProposal, RequestId } from './message.ts';
import { majority } from './quorum.ts';
import type { Rejection } from './rejection.ts';
import { appendOwn, type EntryContent, hurry } from './replication.ts';
import type { LeaderState, RaftState } from './state.ts';

export type ProposeResult = LeaderVerdict | { readonly kind: 'forwarded'; readonly requestId: RequestId };

/** A learner may become a voter when it has this share of the leader's log. */
const READY_FRACTION = 0.9;

const rejected = (reason: Rejection): LeaderVerdict => ({ kind: 'rejected', reason });

/** Proposes on this member, whatever its role. A change of configuration must be alone. */
export function propose(state: RaftState, proposals: readonly RaftProposal[]): ProposeResult {
  const { standing, leader } = state;
  if (standing.role === 'leader') return proposeAsLeader(state, standing, proposals);
  if (leader === undefined) return rejected('noLeader');
  if (state.forwardedProposals.size >= state.limits.forwardsWaitingMax) return rejected('tooManyForwarded');
  const requestId = state.nextRequestId();
  state.noteForwarded(state.forwardedProposals, requestId);
  state.send(leader, { kind: 'propose', requestId, proposals });
  return { kind: 'forwarded', requestId };
}

/**
 * A member has forwarded proposals to the leader of its term. They are not forwarded again: a member that is not this
 * leader rejects them, even if it leads a later term. So a proposal that was sent in a term is in the log in that term
 * or never, and its sender can detect when it is lost.
 */
export function onPropose(state: RaftState, message: MessageOf<'propose'>): void {
  const { standing, term } = state;
  const isMeant = standing.role === 'leader' && message.term === term;
  if (isMeant) hurry(standing, message.from);
  const verdict = isMeant ? proposeAsLeader(state, standing, message.proposals) : rejected('noLeader');
  state.send(message.from, { kind: 'proposeResponse', requestId: message.requestId, verdict });
}

export function onProposeResponse(state: RaftState, message: MessageOf<'proposeResponse'>): void {
  const { requestId, verdict } = message;
  if (state.forwardedProposals.delete(requestId)) state.proposals.push({ requestId, verdict });
}

function proposeAsLeader(state: RaftState, leadership: LeaderState, proposals: readonly RaftProposal[]): LeaderVerdict {
  if (leadership.transfer !== undefined) return rejected('transferring');
  const contents: EntryContent[] = [];
  for (const proposal of proposals) {
    if (proposal.kind === 'normal') {
      contents.push(proposal);
      continue;
    }
    if (proposals.length > 1) return rejected('invalidChange');
    const { configurations, log } = state;
    if (configurations.latestIndex > log.applied || !state.hasCommittedInTerm) return rejected('changePending');
    const after = configurationAfter(state.configuration, proposal.change);
    if (!after.ok) return rejected(after.reason);
    if (promotesLaggard(state, leadership, proposal.change)) return rejected('learnerBehind');
    if (losesMajority(state, leadership, after.configuration)) return rejected('changePending');
    contents.push({ kind: 'configuration', configuration: after.configuration, data: proposal.data });
  }
  if (exceedsUncommitted(state, leadership, proposals)) return rejected('tooManyUncommitted');
  return { kind: 'appended', index: appendOwn(state, leadership, contents), term: state.term };
}

/**
 * Whether a learner would become a voter with too little of the log. Commits could then have to wait for it (4.2.1).
 */
function promotesLaggard(state: RaftState, leadership: LeaderState, change: ConfigurationChange): boolean {
  if (change.kind === 'leaveJoint') return false;
  const needed = READY_FRACTION * state.log.lastIndex;
  return change.changes.some(
    ({ kind, id }) =>
      kind === 'addVoter' &&
      state.configuration.learners.includes(id) &&
      (leadership.progress.get(id)?.match ?? 0) < needed,
  );
}

/**
 * Whether nothing more could be committed after the change, not even its reversal: a new voter has not started, and
 * another may hang with its connections open. Just after a check of the quorum, a voter that is there may not have been
 * heard from again, so the change must be proposed again. A cluster of one may grow.
 */
function losesMajority(state: RaftState, leadership: LeaderState, { voters }: Configuration): boolean {
  if (!state.keepsMajority || state.configuration.voters.length === 1) return false;
  const received = voters.filter((id) => id === state.id || leadership.progress.get(id)?.active === true);
  return received.length < majority(voters.length);
}

/** If nothing is uncommitted, a proposal of any size is accepted. Otherwise a large one never would be. */
function exceedsUncommitted(state: RaftState, leadership: LeaderState, proposals: readonly RaftProposal[]): boolean {
  const { uncommittedBytes } = leadership;
  const bytes = entriesBytes(proposals);
  return uncommittedBytes > 0 && uncommittedBytes + bytes > state.limits.uncommittedBytesMax;
}
