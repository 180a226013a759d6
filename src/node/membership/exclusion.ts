/**
 * Members that may not take part in the cluster under their ids: those that were removed, and those that have lost
 * their data.
 *
 * A member without its log does not know what it has voted for and acknowledged. If it continued under its id, a
 * majority that counts on it could lose committed entries. So members that know that it once had a log ignore it. They
 * know from the log: a member publishes its name once it has caught up with a leader (publish.ts), which puts entries
 * on its own disk first:
 *
 *     log     ... "I am n3, clients find me at ..." ...        n3 has had a log
 *     n3      "my log is empty"                                n3 has lost it
 *
 * The name counts as soon as it is in this member's log, applied or not. After a start nothing is applied until
 * there is a leader, and the excluded member's vote might elect that leader. The name counts even if another
 * entry replaces it later: n3 has sent it, so n3 had a log. A leader also knows which members have acknowledged
 * entries.
 */

import { decodeInternalRequest, decodeMemberAttributes, isMembersRequest, raftId } from '../../codec/index.ts';
import type { ClusterMember, Membership } from '../../machine/index.ts';
import type { Exclusion } from '../../peer/index.ts';
import type { Entry, Position } from '../../raft/index.ts';
import { RESTORED_POSITION } from '../../snapshot/index.ts';
import type { NodeIdentity } from '../node-parts.ts';

/** Each first member of a cluster writes this entry itself. */
export const BOOTSTRAP_POSITION: Position = { index: 1, term: 1 };

/** Whether a member has nothing from a leader: only what it has from its first start, or from a restore. */
export function isEmptyLog(lastIndex: number, applied: Position): boolean {
  const isRestored = applied.index === RESTORED_POSITION.index && applied.term === RESTORED_POSITION.term;
  return Math.max(lastIndex, applied.index) <= (isRestored ? RESTORED_POSITION : BOOTSTRAP_POSITION).index;
}

/** The cluster has removed this member. Its id is never used again. */
export class MemberRemovedError extends Error {
  override readonly name = 'MemberRemovedError';
  readonly id: bigint;

  constructor(id: bigint) {
    super(
      `the member ${raftId(id)} has been permanently removed from the cluster: to let it join again, delete its data directory and add it as a new member`,
    );
    this.id = id;
  }
}

/** The cluster knows that this member had a log, and all of it is lost, or its end. */
export class DataLostError extends Error {
  override readonly name = 'DataLostError';

  constructor(
    { name, memberId, peerUrls }: Pick<NodeIdentity, 'name' | 'memberId' | 'peerUrls'>,
    what = 'has started before, and its data is gone',
  ) {
    const id = raftId(memberId);
    super(
      `member ${name} (${id}) ${what}. Put the newest data back, or replace the member: ` +
        `etcdctl member remove ${id}, then ${addCommand(name, peerUrls)}, then start it with an empty data directory`,
    );
  }
}

/** The command with which an operator lets a member join under a new id. */
export const addCommand = (name: string, peerUrls: readonly string[]): string =>
  `etcdctl member add ${name} --peer-urls=${peerUrls.join() || '<its peer URLs>'}`;

export class Exclusions {
  readonly #membership: () => Membership;
  readonly #acknowledged: (id: bigint) => number;
  /** Names by member id, from publish entries in the log, applied or not. */
  readonly #names = new Map<bigint, string>();

  /** `acknowledged`: the last entry that the member is known to have; 0 if unknown. */
  constructor(membership: () => Membership, acknowledged: (id: bigint) => number) {
    this.#membership = membership;
    this.#acknowledged = acknowledged;
  }

  /** Must be called with every entry that is logged. */
  logged(entries: readonly Entry[]): void {
    for (const { kind, data } of entries) {
      if (kind !== 'normal' || !isMembersRequest(data, 'memberAttributes')) continue;
      const { id, name } = decodeMemberAttributes(decodeInternalRequest(data).request);
      this.#names.set(id, name);
    }
  }

  /** Why the member is excluded; undefined if it is not. `emptyLog`: the member says that its log is empty. */
  why(id: bigint, emptyLog: boolean): Exclusion | undefined {
    if (this.#membership().wasRemoved(id)) return 'removed';
    return emptyLog && this.hasHadLog(id) ? 'dataLost' : undefined;
  }

  /** Whether this member knows that the other one has had a log. */
  hasHadLog(id: bigint): boolean {
    return this.#nameOf(id) !== '' || this.#acknowledged(id) > RESTORED_POSITION.index;
  }

  /** The members, with names from publish entries that are not applied yet. */
  named(members: readonly ClusterMember[]): readonly ClusterMember[] {
    return members.map((member) => (member.name === '' ? { ...member, name: this.#nameOf(member.id) } : member));
  }

  #nameOf(id: bigint): string {
    return this.#membership().get(id)?.name || (this.#names.get(id) ?? '');
  }
}
