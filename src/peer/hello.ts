/**
 * The first message on each stream names the cluster, the sender, the receiver and the version of the protocol. It
 * reveals members that must not talk to each other:
 *
 *     member 1 of cluster a, started again with another --initial-cluster, becomes member 7 of cluster b:
 *     hello { cluster a, from 2, to 1, protocol 1 }   ->   FailedPrecondition: this is member 7 of cluster b, ...
 *
 * Without it, a misconfigured member could vote in a foreign cluster.
 */

import { Status } from '../base/index.ts';
import { memberIdOf, type PeerHello, raftId } from '../codec/index.ts';
import type { MemberId, Message } from '../raft/index.ts';
import type { Exclusion } from './transport.ts';

export const PEER_PROTOCOL = 1;

export const MESSAGES_METHOD = '/watchraftpb.Peer/Messages';
export const SNAPSHOT_METHOD = '/watchraftpb.Peer/Snapshot';
export const STATE_METHOD = '/watchraftpb.Peer/State';
export const MEMBERS_METHOD = '/watchraftpb.Peer/Members';
export const REQUEST_METHOD = '/watchraftpb.Peer/Ask';

export interface MemberIdentity {
  readonly clusterId: bigint;
  readonly memberId: MemberId;
  readonly urls?: readonly string[];
  readonly hasEmptyLog?: (() => boolean) | undefined;
}

export function helloTo(to: MemberId, identity: MemberIdentity): PeerHello {
  const { clusterId, memberId, urls = [], hasEmptyLog } = identity;
  const emptyLog = hasEmptyLog?.() === true;
  const from = memberIdOf(memberId);
  return { clusterId, from, to: memberIdOf(to), protocol: PEER_PROTOCOL, urls, emptyLog };
}

const MISMATCH_REMEDY =
  'The two had different flags --initial-cluster or --initial-cluster-token when they first started. ' +
  'Start the one whose data nobody needs with an empty --data-dir and the flags of the other';

/** What is wrong with this hello; undefined if it is valid. */
export function helloProblem(hello: PeerHello, { clusterId, memberId }: MemberIdentity): string | undefined {
  const { protocol } = hello;
  if (protocol !== PEER_PROTOCOL) return `peer protocol ${protocol} is not known here, only ${PEER_PROTOCOL}`;
  if (hello.clusterId !== clusterId) {
    const clusters = `this is a member of cluster ${raftId(clusterId)}, not of ${raftId(hello.clusterId)}`;
    return `cluster ID mismatch: ${clusters}. ${MISMATCH_REMEDY}`;
  }
  if (hello.to !== memberIdOf(memberId)) return `this is member ${memberId}, not ${raftId(hello.to)}`;
  if (hello.from === hello.to || hello.from === 0n) return 'a member with the ID of another';
  return undefined;
}

/** Why this message may not be on a stream from `from`; undefined if it may. */
export function envelopeProblem(message: Message, from: MemberId, to: MemberId): string | undefined {
  if (message.from === from && message.to === to) return undefined;
  return `a message from ${message.from} to ${message.to} on the stream from ${from} to ${to}`;
}

/** The status that ends an excluded member's stream, with a text for its log. */
export function exclusionEnd(why: Exclusion, member: MemberId): { readonly code: Status; readonly message: string } {
  return why === 'removed'
    ? { code: Status.notFound, message: `member ${member} has been removed from the cluster` }
    : { code: Status.dataLoss, message: `member ${member} has started before, and its data is gone` };
}

/** The exclusion that a status stands for; undefined for any other status. */
export function exclusionOf(code: Status): Exclusion | undefined {
  if (code === Status.notFound) return 'removed';
  return code === Status.dataLoss ? 'dataLost' : undefined;
}
