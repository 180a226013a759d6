/**
 * Who the other members are and where they are reached, for the transport. A new member must be reached before its
 * addition is committed, because its acknowledgement may be needed for that. So additions count as soon as they are in
 * the log.
 *
 * Each member also sends its peer URLs when it connects to another one, and is tried there as well. The log may lack
 * them: a member that was down may be led by one that was added meanwhile. Or the log has old ones: a member was moved
 * without `member update`.
 *
 *     log: n3 is at a:2380      n3 says: b:2380      tried: a:2380, b:2380
 */

import { memberIdOf, raftId } from '../../codec/index.ts';
import { type ClusterMember, decodeMembershipChange, type Membership } from '../../machine/index.ts';
import type { PeerAddress, PeerTransport } from '../../peer/index.ts';
import type { Entry } from '../../raft/index.ts';

/** Members whose own URLs are remembered: more than are added or moved while one member is down. */
const ADVERTISED_MAX = 16;

export interface KnownPeersOptions {
  readonly transport: PeerTransport;
  readonly identity: { readonly memberId: bigint };
  /** Peers that were configured, until the log names the members. */
  readonly peers: readonly PeerAddress[];
}

export class KnownPeers {
  readonly #transport: PeerTransport;
  readonly #self: bigint;
  readonly #membership: () => Membership;
  readonly #first: readonly PeerAddress[];
  /** Members added by entries that are logged and not applied, with the index of each. */
  readonly #coming = new Map<bigint, { readonly member: ClusterMember; readonly index: number }>();
  /** URLs that members have advertised and that are not in the log. */
  readonly #advertised = new Map<bigint, readonly string[]>();

  constructor(own: KnownPeersOptions, membership: () => Membership) {
    this.#transport = own.transport;
    this.#self = own.identity.memberId;
    this.#first = own.peers;
    this.#membership = membership;
  }

  /** Must be called with every entry that is logged, and with those found at the start. */
  logged(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.kind !== 'configuration') continue;
      const { added } = decodeMembershipChange(entry.data);
      for (const member of added) this.#coming.set(member.id, { member, index: entry.index });
    }
    this.updateTransport();
  }

  /**
   * The membership is that after the entry at `index`. Additions up to there are applied, undone, or were replaced in
   * the log.
   */
  changed(index: number): void {
    for (const [id, coming] of this.#coming) if (coming.index <= index) this.#coming.delete(id);
    for (const [id, urls] of this.#advertised) if (this.#isInLog(id, urls)) this.#advertised.delete(id);
    this.updateTransport();
  }

  /** A member of this cluster has connected to this one. */
  met({ id: peer, urls }: PeerAddress): void {
    const id = memberIdOf(peer);
    const isNews = this.#advertised.get(id)?.join() !== urls.join() && !this.#isInLog(id, urls);
    if (!isNews || (!this.#advertised.has(id) && this.#advertised.size >= ADVERTISED_MAX)) return;
    this.#advertised.set(id, urls);
    this.updateTransport();
  }

  /**
   * The response to a member that joins. Its request may arrive before its addition can be applied here: in a cluster
   * of two, the first member may have restarted meanwhile and need the second one's vote.
   */
  members(): readonly ClusterMember[] {
    const members = this.#membership().list();
    const coming = Array.from(this.#coming.values(), ({ member }) => member);
    return [...members, ...coming.filter(({ id }) => members.every((member) => member.id !== id))];
  }

  /** Whether the log has these URLs for the member, or says that it is not a member. */
  #isInLog(id: bigint, urls: readonly string[]): boolean {
    const membership = this.#membership();
    const known = membership.get(id) ?? this.#coming.get(id)?.member;
    return known === undefined ? membership.wasRemoved(id) : urls.every((url) => known.peerUrls.includes(url));
  }

  updateTransport(): void {
    const members = this.#membership().list();
    // The configured peers count until the log names the members.
    const addresses = new Map(members.length === 0 ? this.#first.map((peer) => [peer.id, peer.urls]) : []);
    for (const [id, { member }] of this.#coming) addresses.set(raftId(id), member.peerUrls);
    for (const { id, peerUrls } of members) addresses.set(raftId(id), peerUrls);
    for (const [id, advertised] of this.#advertised)
      addresses.set(raftId(id), [...new Set([...(addresses.get(raftId(id)) ?? []), ...advertised])]);
    addresses.delete(raftId(this.#self));
    this.#transport.setPeers(Array.from(addresses, ([id, urls]) => ({ id, urls })));
  }
}
