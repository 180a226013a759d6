/** A running member's side of --auto-rejoin: it judges the requests of candidates by rejoin-rules.ts. */

import { type Clock, RequestError } from '../../base/index.ts';
import { memberIdOf, type RejoinRequest, type RejoinVerdict, raftId } from '../../codec/index.ts';
import type { PeerTransport } from '../../peer/index.ts';
import { BOOTSTRAP_POSITION, type Exclusions } from '../membership/exclusion.ts';
import type { Node } from '../node.ts';
import { type ClusterView, judge, type Replace } from './rejoin-rules.ts';

const LOSSES: Readonly<Record<RejoinRequest['loss'], string>> = {
  empty: 'its data directory is empty',
  corrupt: 'its write-ahead log is corrupt',
  outdated: 'its log lacks entries that it has acknowledged',
  removed: 'its data is that of a member that was replaced',
};

export interface RejoinServiceOptions {
  readonly clock: Clock;
  readonly node: Node;
  readonly exclusions: Exclusions;
  readonly transport: PeerTransport;
  /** --auto-rejoin. Without it a leader still names the id of a member that was added and has not started. */
  readonly isEnabled: boolean;
  /** A member that 0.2.0 has restored also begins at entry 1 of term 1, but it has data. */
  readonly isFromSnapshot: boolean;
  readonly electionMs: number;
}

/** A request that fails for a passing reason gets the verdict 'wait'. The candidate sends it again. */
export async function handleRejoin(request: RejoinRequest, options: RejoinServiceOptions): Promise<RejoinVerdict> {
  const { node } = options;
  const verdict = await verdictOn(request, options).catch((error: unknown): RejoinVerdict => {
    if (!(error instanceof RequestError)) throw error;
    return { kind: 'wait', reason: `the leader could not change the membership: ${error.message}` };
  });
  if (verdict.kind === 'wait') node.repairs.blocked('rejoin', `${request.name} cannot rejoin: ${verdict.reason}`);
  else if (verdict.kind === 'join') node.repairs.unblocked('rejoin');
  else if (verdict.kind === 'notLeader' && node.leader === 0n) {
    node.repairs.blocked('rejoin', 'a member without data cannot rejoin: the cluster has no leader');
  }
  return verdict;
}

async function verdictOn(request: RejoinRequest, options: RejoinServiceOptions): Promise<RejoinVerdict> {
  const { node } = options;
  // Before the ReadIndex, because the first of two voters cannot complete one.
  const unconfirmed = judge(request, viewOf(options, false));
  if (unconfirmed.kind === 'blank' || unconfirmed.kind === 'join') return unconfirmed;
  if (!node.isLeader) return { kind: 'notLeader' };
  const { term } = node;
  await node.readIndex();
  const verdict = judge(request, viewOf(options, node.isLeader && node.term === term));
  return verdict.kind === 'replace' ? await replace(request, verdict, node) : verdict;
}

async function replace({ loss }: RejoinRequest, { old, replacement }: Replace, node: Node): Promise<RejoinVerdict> {
  const { id } = await node.changes.replace(old, replacement);
  const what = `replaced member ${replacement.name} (${raftId(old.id)}) by learner ${raftId(id)}`;
  node.repairs.done('rejoin', what, LOSSES[loss]);
  return { kind: 'join', id };
}

function viewOf(options: RejoinServiceOptions, isConfirmedLeader: boolean): ClusterView {
  const { clock, electionMs, exclusions, isEnabled, isFromSnapshot, node, transport } = options;
  const { configuration, lastIndex, term } = node.log.status();
  return {
    self: node.memberId,
    isEnabled,
    isConfirmedLeader,
    isBlank: !isFromSnapshot && term === BOOTSTRAP_POSITION.term && lastIndex === BOOTSTRAP_POSITION.index,
    // A leader goes by what is committed. The first of two voters may not have applied the addition of the second.
    members: isConfirmedLeader ? node.members() : node.peers.members(),
    voters: configuration.voters.map(memberIdOf),
    hasHadLog: (id) => exclusions.hasHadLog(id),
    isConnected: (id) => transport.isConnected(raftId(id)),
    wallMs: clock.wall(),
    electionMs,
  };
}
