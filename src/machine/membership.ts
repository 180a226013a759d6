/**
 * The members of the cluster, with names and addresses. Which of them have a vote is in Raft's configurations; changes
 * of the two travel together. It is applied from the log and the same on every member.
 *
 *     configuration entry { added: [n4, no name yet] }  ->  n4 is known by its peer URLs
 *     attributes { n4, name, client URLs }              ->  n4 has started, and says how clients reach it
 *     configuration entry { removed: [n2] }             ->  n2 is gone, and its id never comes back
 *
 * Members are few and rarely read, so they are stored as JSON, as in etcd.
 */

import { type Bytes, bigintAsText, decodeJson, encodeJson, RequestError } from '../base/index.ts';

export interface ClusterMember {
  readonly id: bigint;
  /** Empty until the member has started once. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
  /** Set if --auto-rejoin has added the member. Releases before 0.3.0 store it without reading it. */
  readonly replacement?: Replacement;
}

/** How a member came to replace one that had lost its data. */
export interface Replacement {
  readonly name: string;
  /** The ids that it had before, in hexadecimal, oldest first. */
  readonly formerIds: readonly string[];
  readonly wasVoter: boolean;
  /** The leader's time, in milliseconds since 1970. */
  readonly atMs: number;
  /** Replacements in close succession, including this one. */
  readonly streak: number;
}

/** The part of a configuration change that is not Raft's. */
export interface MembershipChange {
  /** The id of the proposal, for the member that made it. 0 if none waits for it. */
  readonly proposal: number;
  readonly added: readonly ClusterMember[];
  readonly removed: readonly bigint[];
}

export interface MembershipSnapshot {
  readonly members: readonly ClusterMember[];
  readonly removed: readonly bigint[];
}

export function hasOneOf(members: readonly ClusterMember[], peerUrls: readonly string[]): boolean {
  return members.some((member) => member.peerUrls.some((url) => peerUrls.includes(url)));
}

/** The present members and the ids of the removed ones. Only applied entries change it. */
export class Membership {
  readonly #members = new Map<bigint, ClusterMember>();
  readonly #removed = new Set<bigint>();

  constructor(snapshot: MembershipSnapshot = { members: [], removed: [] }) {
    for (const member of snapshot.members) this.#members.set(member.id, member);
    for (const id of snapshot.removed) this.#removed.add(id);
  }

  /** Sorted by id. */
  list(): readonly ClusterMember[] {
    return [...this.#members.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  get(id: bigint): ClusterMember | undefined {
    return this.#members.get(id);
  }

  /** Whether it was removed and is not a member. With --force-new-cluster a removed member takes itself back. */
  wasRemoved(id: bigint): boolean {
    return this.#removed.has(id) && !this.#members.has(id);
  }

  change({ added, removed }: MembershipChange): void {
    for (const id of removed) {
      this.#members.delete(id);
      this.#removed.add(id);
    }
    for (const member of added) {
      // A promotion carries no name or addresses, so the known ones stay.
      const known = this.#members.get(member.id);
      this.#members.set(member.id, known === undefined ? member : { ...known, isLearner: member.isLearner });
    }
  }

  /** What a member reports about itself when it starts. Ignored if it is not a member. */
  setAttributes(id: bigint, name: string, clientUrls: readonly string[]): void {
    this.#update(id, { name, clientUrls });
  }

  /** Throws RequestError memberNotFound or peerUrlExists. Only the state at this entry can decide that. */
  setPeerUrls(id: bigint, peerUrls: readonly string[]): void {
    if (!this.#members.has(id)) throw new RequestError('memberNotFound');
    const others = this.list().filter((member) => member.id !== id);
    if (hasOneOf(others, peerUrls)) throw new RequestError('peerUrlExists');
    this.#update(id, { peerUrls });
  }

  snapshot(): MembershipSnapshot {
    return { members: this.list(), removed: [...this.#removed].sort((a, b) => (a < b ? -1 : 1)) };
  }

  #update(id: bigint, news: Partial<ClusterMember>): void {
    const member = this.#members.get(id);
    if (member !== undefined) this.#members.set(id, { ...member, ...news });
  }
}

/** A change as the data of a configuration entry. */
export function encodeMembershipChange(change: MembershipChange): Bytes {
  return encodeJson(change, bigintAsText);
}

/** No bytes: Raft itself has left a joint configuration, and the members stay. */
export function decodeMembershipChange(bytes: Bytes): MembershipChange {
  if (bytes.length === 0) return { proposal: 0, added: [], removed: [] };
  const { proposal, added, removed } = decodeJson(bytes) as {
    proposal: number;
    added: MemberJson[];
    removed: string[];
  };
  return { proposal, added: added.map(memberFrom), removed: removed.map(BigInt) };
}

/** All of it, for the machine's state on disk. */
export function encodeMembership(snapshot: MembershipSnapshot): Bytes {
  return encodeJson(snapshot, bigintAsText);
}

export function decodeMembership(bytes: Bytes): MembershipSnapshot {
  const { members, removed } = decodeJson(bytes) as { members: MemberJson[]; removed: string[] };
  return { members: members.map(memberFrom), removed: removed.map(BigInt) };
}

/** A member with its id in decimal digits, because JSON numbers are too small for it. */
type MemberJson = Omit<ClusterMember, 'id'> & { readonly id: string };

const memberFrom = ({ id, ...member }: MemberJson): ClusterMember => ({ id: BigInt(id), ...member });
