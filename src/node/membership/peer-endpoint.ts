/** A member's PeerReceiver. It exists from before the node is created until the member stops. */

import { type Bytes, type Clock, RequestError } from '../../base/index.ts';
import {
  decodePeerRequest,
  encodePeerResponse,
  memberIdOf,
  type RejoinRequest,
  type RejoinVerdict,
  type WalMetadata,
} from '../../codec/index.ts';
import type { ClusterMember } from '../../machine/index.ts';
import type { OutgoingSnapshot, PeerReceiver, PeerTransport } from '../../peer/index.ts';
import type { Wal } from '../../storage/index.ts';
import type { AppliedState } from '../apply/applied-state.ts';
import type { StoreComparison } from '../maintenance/store-comparison.ts';
import { snapshotForPeer } from '../maintenance/take-snapshot.ts';
import type { Node } from '../node.ts';
import type { NodeIdentity } from '../node-parts.ts';
import { DataLostError, type Exclusions, isEmptyLog, MemberRemovedError } from './exclusion.ts';
import { reportOf } from './member-reports.ts';

/** What the network needs of the member. */
export interface PeerEndpoint extends PeerReceiver {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  members(): readonly ClusterMember[];
  /** Judges the request of a member without a log. Rejects while this member is starting. */
  rejoin(request: RejoinRequest): Promise<RejoinVerdict>;
  /** The whole state, for a member that has lost its own. */
  state(): Promise<OutgoingSnapshot>;
}

/** The handlers that need a running node. */
export type PeerHandlers = Pick<PeerEndpoint, 'respond' | 'rejoin'>;

export interface PeerEndpointParts {
  readonly identity: NodeIdentity;
  readonly fatal: (error: Error) => void;
  readonly metadata: WalMetadata;
  readonly wal: Wal;
  readonly state: AppliedState;
  readonly exclusions: Exclusions;
  /** Undefined while the member is being created. */
  readonly node: () => Node | undefined;
  readonly handlers: () => PeerHandlers | undefined;
  readonly transport: () => PeerTransport | undefined;
}

export function peerEndpoint(parts: PeerEndpointParts): PeerEndpoint {
  const { identity, fatal, metadata, wal, state, exclusions, node, handlers, transport } = parts;
  // A snapshot is in the store first, and then in the log: the next start would take it from there (installedAhead).
  const hasEmptyLog = (): boolean => isEmptyLog(wal.lastIndex, state.backend.applied);
  // A member with an empty log ignores peers that ignore it: they know that it once had a log.
  const listensTo = (peer: string): boolean => !hasEmptyLog() || transport()?.isConnected(peer) === true;
  const starting = (): Error => new Error('the member is starting');
  return {
    clusterId: metadata.clusterId,
    memberId: metadata.nodeId,
    members: () => exclusions.named(node()?.peers.members() ?? state.machine.membership.list()),
    state: () => snapshotForPeer(state.backend),
    receive: (message) => {
      if (listensTo(message.from)) node()?.receive(message);
    },
    met: (peer) => {
      node()?.peers.met(peer);
      node()?.log.met(peer.id);
    },
    reportDown: (peer, isDown) => node()?.log.reportDown(peer, isDown),
    hasEmptyLog,
    excludes: (peer, emptyLog) => exclusions.why(memberIdOf(peer), emptyLog),
    excluded: (why) => {
      if (why === 'dataLost') {
        // Ignored if there is a log: the peer has heard late what this member said before.
        if (hasEmptyLog()) fatal(new DataLostError({ ...identity, memberId: metadata.nodeId }));
      } else if (node()?.leader === 0n) {
        // Ignored if there is a leader: the peer may have been made to continue alone (--force-new-cluster).
        fatal(new MemberRemovedError(metadata.nodeId));
      }
    },
    receiveSnapshot: (message, chunks) =>
      (listensTo(message.from) ? node()?.receiveSnapshot(message, chunks) : undefined) ?? Promise.reject(starting()),
    respond: (request) => handlers()?.respond(request) ?? Promise.reject(new RequestError('noLeader')),
    rejoin: (request) => handlers()?.rejoin(request) ?? Promise.reject(new RequestError('noLeader')),
  };
}

export interface PeerRequestOptions {
  readonly node: Node;
  readonly clock: Clock;
  readonly comparison: Pick<StoreComparison, 'respond'>;
}

/** Handles the requests of other members. */
export async function handlePeerRequest({ node, clock, comparison }: PeerRequestOptions, body: Bytes): Promise<Bytes> {
  const request = decodePeerRequest(body);
  if (request === undefined) return encodePeerResponse({ kind: 'rejected' });
  if (request.kind === 'report') return encodePeerResponse({ kind: 'report', report: reportOf(node, clock) });
  if (request.kind === 'hash') return comparison.respond(request.revision);
  return encodePeerResponse(await node.leaseKeeper.serve(request));
}
