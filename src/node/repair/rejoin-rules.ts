/**
 * The rules of --auto-rejoin, as two pure functions. A *candidate* is a member that has no usable log. It sends a
 * rejoin request to the other members; `judge` is each member's verdict, and `decide` is what the candidate makes of
 * the verdicts. rejoin.ts and rejoin-service.ts carry them out, in production and in the simulation.
 *
 *     voters 1 2 3    3 loses its disk    ->  voters 1 2, learner 4    ->  voters 1 2 4
 *                                         one entry, by the leader     when 4 has caught up
 *
 * Why no acknowledged write is lost:
 *
 * 1. Raft is safe as long as no id forgets its votes and its log. So an id that has had a log is never used by a
 *    candidate. To Raft the old member has crashed for good, which it tolerates.
 * 2. The replacement is an ordinary change of one voter. A leader proposes it, so the log behind it has every committed
 *    entry, and it is committed by a majority of the remaining voters. Without a majority that still has its data there
 *    is no leader, and nothing happens.
 * 3. The new id is a learner. It counts for no quorum until it has caught up.
 * 4. One entry removes the old id and adds the new one. So a kill leaves either the old member or an unstarted learner
 *    at the candidate's address, and the next request continues from there. If there is neither, an operator has
 *    removed the member, and it stays removed.
 * 5. An id is handed out only by a leader that has confirmed its leadership after the request arrived (ReadIndex), and
 *    only if it has neither a name nor an acknowledgement from that id. Other members may be behind. There are two
 *    exceptions, both in this file: the second voter of two, and clusters with members of older releases.
 * 6. A new cluster is bootstrapped only if every initial member says that it has never had data. Silence proves
 *    nothing: the silent member may be the only one that has the data.
 *
 * The other conditions protect availability: nothing is replaced while the old member is connected, one replacement is
 * finished before the next begins, and a member that keeps losing its data backs off.
 *
 * Two things cannot be seen, with or without this flag. One is an outdated copy that no leader remembers to have been
 * newer: it looks like a member that was down. The other is a vote of a new voter that loses its disk before it has
 * published its name or acknowledged anything to the current leader.
 */

import {
  type PeerMember,
  type PeerMembers,
  type RejoinRequest,
  type RejoinVerdict,
  raftId,
} from '../../codec/index.ts';
import type { ClusterMember, Replacement } from '../../machine/index.ts';

/** The first backoff, in election timeouts. It doubles with each replacement in a row, up to the second value. */
const BACKOFF_ELECTIONS_MIN = 10;
const BACKOFF_ELECTIONS_MAX = 1800;
/** A member that has kept its data for this many election timeouts starts again without backoff. */
const STREAK_ELECTIONS = 3600;
/** Former ids that are recorded for a member. A data directory that is older than these counts as removed. */
const FORMER_IDS_MAX = 16;

/** What a running member knows when it judges a request. */
export interface ClusterView {
  readonly self: bigint;
  /** --auto-rejoin on this member. */
  readonly isEnabled: boolean;
  /** It leads, and has confirmed that by a ReadIndex after the request arrived. */
  readonly isConfirmedLeader: boolean;
  /** It has bootstrapped the cluster and has never taken part in an election. */
  readonly isBlank: boolean;
  readonly members: readonly ClusterMember[];
  /** The voters of the newest configuration in its log. */
  readonly voters: readonly bigint[];
  readonly hasHadLog: (id: bigint) => boolean;
  readonly isConnected: (id: bigint) => boolean;
  readonly wallMs: number;
  readonly electionMs: number;
}

/** The leader is to replace `old` by a learner with this record. */
export interface Replace {
  readonly kind: 'replace';
  readonly old: ClusterMember;
  readonly replacement: Replacement;
}

export function judge(request: RejoinRequest, view: ClusterView): RejoinVerdict | Replace {
  if (view.isBlank) return { kind: 'blank' };
  const old = view.members.find((member) => isAt(request.peerUrls, member));
  if (old !== undefined && isSecondOfTwo(request, old, view)) return { kind: 'join', id: old.id };
  if (!view.isConfirmedLeader) return { kind: 'notLeader' };
  if (old === undefined) return { kind: 'notMember', reason: 'the cluster has no member with its peer URLs' };
  const name = old.name || (old.replacement?.name ?? request.name);
  if (name !== request.name) return { kind: 'notMember', reason: `the member at its peer URLs is named ${name}` };
  if (request.loss === 'removed' && old.replacement?.formerIds.includes(raftId(request.formerId)) !== true) {
    return { kind: 'notMember', reason: 'an operator has removed it' };
  }
  if (old.id === view.self || view.isConnected(old.id)) return wait(`member ${raftId(old.id)} is still connected`);
  if (!view.hasHadLog(old.id)) return { kind: 'join', id: old.id };
  const obstacle = obstacleTo(old, view);
  return obstacle === undefined ? { kind: 'replace', old, replacement: recordOf(old, name, view) } : wait(obstacle);
}

/**
 * Two voters have no leader until the second one has started. It may do so on the word of the first, because every
 * commit and every election needs the first.
 */
function isSecondOfTwo({ loss }: RejoinRequest, { id }: ClusterMember, view: ClusterView): boolean {
  const { self, voters } = view;
  const isTwoVoters = id !== self && voters.length === 2 && voters.includes(self) && voters.includes(id);
  return isTwoVoters && loss !== 'removed' && !view.hasHadLog(id);
}

/** Why `old` cannot be replaced now; undefined if it can. */
function obstacleTo(old: ClusterMember, view: ClusterView): string | undefined {
  const { members, self } = view;
  if (!view.isEnabled) return 'the leader runs without --auto-rejoin';
  const pending = members.find((member) => member.id !== old.id && awaitsVote(member));
  if (pending !== undefined) return `the replacement of ${pending.replacement?.name} has not finished`;
  const staying = view.voters.filter((id) => id !== old.id);
  const connected = staying.filter((id) => id === self || view.isConnected(id));
  if (2 * connected.length <= staying.length) return 'no majority of the other voters is connected';
  const { streak, sinceMs } = streakOf(old, view);
  const backoffMs = Math.min(BACKOFF_ELECTIONS_MIN * 2 ** (streak - 1), BACKOFF_ELECTIONS_MAX) * view.electionMs;
  if (streak === 0 || sinceMs >= backoffMs) return undefined;
  return `it has lost its data ${streak + 1} times in a row: backing off for ${backoffMs / 1000} s`;
}

/** How often in a row the member was replaced, and how long ago. A record from the future comes from a wrong clock. */
function streakOf({ replacement }: ClusterMember, view: ClusterView): { streak: number; sinceMs: number } {
  const sinceMs = Math.abs(view.wallMs - (replacement?.atMs ?? 0));
  return { streak: sinceMs < STREAK_ELECTIONS * view.electionMs ? (replacement?.streak ?? 0) : 0, sinceMs };
}

function recordOf(old: ClusterMember, name: string, view: ClusterView): Replacement {
  return {
    name,
    formerIds: [...(old.replacement?.formerIds ?? []), raftId(old.id)].slice(-FORMER_IDS_MAX),
    wasVoter: !old.isLearner || awaitsVote(old),
    atMs: view.wallMs,
    streak: streakOf(old, view).streak + 1,
  };
}

/** Whether the member replaces a voter and is not promoted yet. */
export const awaitsVote = ({ isLearner, replacement }: ClusterMember): boolean =>
  isLearner && replacement?.wasVoter === true;

const wait = (reason: string): RejoinVerdict => ({ kind: 'wait', reason });

export const isAt = (urls: readonly string[], { peerUrls }: Pick<PeerMember, 'peerUrls'>): boolean =>
  urls.toSorted().join() === peerUrls.toSorted().join();

/** What the candidate knows after a round of requests. */
export interface Round {
  readonly request: RejoinRequest;
  /** It starts with --initial-cluster-state=new, and has no trace of earlier data. */
  readonly isBlank: boolean;
  /** The peer URLs of each other initial member. */
  readonly initial: readonly (readonly string[])[];
  /** One for each member that has responded, with the URLs of that member. */
  readonly responses: readonly (PeerMembers & { readonly from: readonly string[] })[];
}

export interface Join extends Pick<PeerMembers, 'clusterId' | 'members'> {
  readonly kind: 'join';
  readonly id: bigint;
}

export type Decision =
  | Join
  | { readonly kind: 'bootstrap' }
  | { readonly kind: 'wait'; readonly reason: string }
  | { readonly kind: 'notMember'; readonly reason: string };

export function decide(round: Round): Decision {
  const { initial, responses } = round;
  for (const { verdict, clusterId, members } of responses) {
    if (verdict?.kind === 'join') return { kind: 'join', id: verdict.id, clusterId, members };
  }
  // In this order, because an initial member may have left for another cluster, whose leader does not know this one.
  for (const kind of ['wait', 'notMember'] as const) {
    for (const { verdict } of responses) if (verdict?.kind === kind) return verdict;
  }
  const silent = initial.filter((urls) => !responses.some(({ from }) => isAt(urls, { peerUrls: from })));
  if (round.isBlank && responses.every(isBlank)) {
    if (silent.length === 0) return { kind: 'bootstrap' };
    return { kind: 'wait', reason: `a new cluster needs all initial members, and these are down: ${silent.join(' ')}` };
  }
  if (responses.some(({ verdict }) => verdict === undefined)) return decideWithOlder(round);
  const withData = responses.filter(({ verdict }) => verdict?.kind === 'notLeader').length;
  const states = `${withData} with data, ${responses.length - withData} without, ${silent.length} down`;
  return { kind: 'wait', reason: `the cluster has no leader (other members: ${states})` };
}

/** Releases before 0.3.0 send no verdict. One of them is blank if it has only the first entry, which has no names. */
function isBlank({ verdict, members }: PeerMembers): boolean {
  if (verdict !== undefined) return verdict.kind === 'blank';
  return members.length > 0 && members.every(({ name }) => name === '');
}

/**
 * A leader of an older release replaces nobody, but an operator can. The candidate takes an id at its address if a
 * majority of the voters lists it and nobody knows its name. That majority would know a name that was committed.
 */
function decideWithOlder({ request, responses }: Round): Decision {
  if (request.loss === 'removed') return { kind: 'notMember', reason: 'it was removed' };
  for (const { clusterId, members } of responses) {
    const own = members.find((member) => isAt(request.peerUrls, member));
    if (own === undefined) continue;
    const listed = responses.flatMap((response) => response.members.filter(({ id }) => id === own.id));
    const voters = members.filter(({ isLearner }) => !isLearner);
    const witnesses = voters.filter((voter) =>
      responses.some(({ from, members: known }) => isAt(from, voter) && known.some(({ id }) => id === own.id)),
    );
    const isEnough = 2 * witnesses.length > voters.length || (voters.length === 2 && !own.isLearner);
    if (isEnough && listed.every(({ name }) => name === '')) return { kind: 'join', id: own.id, clusterId, members };
  }
  return { kind: 'wait', reason: 'no leader of release 0.3.0 or later responds' };
}
