/**
 * The Members call of proto/peer.proto: the members of the cluster as one of them knows them. The request may be a
 * rejoin request (--auto-rejoin); then the response has a verdict, unless it comes from a release before 0.3.0.
 */

import type { Bytes } from '../base/index.ts';
import { watchraftpb as pb } from '../gen/etcd.js';
import type { ClusterMember } from '../machine/index.ts';
import { decodeMessage, encodeMessage, uint64Of } from './generated.ts';

export type PeerMember = Omit<ClusterMember, 'replacement'>;

export interface PeerMembers {
  readonly clusterId: bigint;
  readonly members: readonly PeerMember[];
  readonly verdict?: RejoinVerdict | undefined;
}

/** In the order of their numbers in the protocol. */
const LOSSES = ['empty', 'corrupt', 'outdated', 'removed'] as const;
const VERDICTS = ['notLeader', 'join', 'wait', 'notMember', 'blank', 'lost'] as const;

export interface RejoinRequest {
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** Why the sender has no usable log. */
  readonly loss: (typeof LOSSES)[number];
  /** The id in its data, if the loss is 'removed'. Otherwise 0. */
  readonly formerId: bigint;
}

/** proto/peer.proto explains each kind. */
export type RejoinVerdict =
  | { readonly kind: 'join'; readonly id: bigint }
  | { readonly kind: 'wait'; readonly reason: string }
  | { readonly kind: 'notMember'; readonly reason: string }
  | { readonly kind: 'notLeader' | 'blank' | 'lost' };

export function encodeMembersRequest(request: RejoinRequest | undefined): Bytes {
  const rejoin = request && {
    name: request.name,
    peer_urls: request.peerUrls,
    loss: LOSSES.indexOf(request.loss),
    former_id: request.formerId,
  };
  return encodeMessage(pb.PeerMembersRequest, { rejoin });
}

/** Undefined if it is no rejoin request. Throws ProtocolError. */
export function decodeMembersRequest(bytes: Bytes): RejoinRequest | undefined {
  const { rejoin } = decodeMessage(pb.PeerMembersRequest, bytes);
  if (!rejoin) return undefined;
  return {
    name: rejoin.name ?? '',
    peerUrls: rejoin.peer_urls ?? [],
    // An unknown loss gets the strictest rule.
    loss: LOSSES[rejoin.loss ?? 0] ?? 'removed',
    formerId: uint64Of(rejoin.former_id),
  };
}

export function encodePeerMembers({ clusterId, members, verdict }: PeerMembers): Bytes {
  return encodeMessage(pb.PeerMembersResponse, {
    cluster_id: clusterId,
    members: members.map(({ id, name, peerUrls, clientUrls, isLearner }) => ({
      id,
      name,
      peer_urls: peerUrls,
      client_urls: clientUrls,
      is_learner: isLearner,
    })),
    verdict: verdict && { ...verdict, kind: VERDICTS.indexOf(verdict.kind) },
  });
}

/** Throws ProtocolError. */
export function decodePeerMembers(bytes: Bytes): PeerMembers {
  const { cluster_id: clusterId, members, verdict } = decodeMessage(pb.PeerMembersResponse, bytes);
  return {
    clusterId: uint64Of(clusterId),
    members: members.map((member) => ({
      id: uint64Of(member.id),
      name: member.name ?? '',
      peerUrls: member.peer_urls ?? [],
      clientUrls: member.client_urls ?? [],
      isLearner: member.is_learner ?? false,
    })),
    verdict: verdict ? verdictOf(verdict) : undefined,
  };
}

function verdictOf({ kind: number, id, reason }: pb.RejoinVerdict.$Properties): RejoinVerdict {
  const kind = VERDICTS[number ?? 0] ?? 'notLeader';
  if (kind === 'join') return { kind, id: uint64Of(id) };
  return kind === 'wait' || kind === 'notMember' ? { kind, reason: reason ?? '' } : { kind };
}
