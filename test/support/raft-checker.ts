/**
 * Checks the rules of a Raft cluster at every moment (thesis figure 3.2). It sees all members at once and shares no
 * code with src/raft:
 *
 * - Election safety: there is at most one leader in a term, and nobody votes twice in a term.
 * - Log matching: an index and a term identify one entry, with one entry before it.
 * - Leader completeness: a leader has everything that was committed in earlier terms.
 * - A leader never has two uncommitted configurations, and at a committed index all members know the same one.
 * - Only entries on the member's own disk are applied.
 * - Committed entries never change, and what a leader commits is on the disks of a majority, or of both majorities in a
 *   joint configuration.
 * - State machine safety: all members apply the same entries in the same order, without a gap.
 * - A read index is not older than anything that was committed when the read was requested.
 * - A rejected proposal is in no log. An appended one is applied where it was appended, or an entry of a
 *   later term is.
 */

import type { Entry, MemberId, Message, Raft, Ready, RequestId } from '../../src/raft/index.ts';
import type { ClusterMember, ClusterObserver, MachineState } from './raft-cluster.ts';
import { contentOf } from './raft-cluster.ts';

interface Committed {
  readonly term: number;
  /** The term that the cluster was in, as far as the first member to know of the commit knew. */
  readonly during: number;
}

export class RaftChecker implements ClusterObserver {
  readonly #members: () => ReadonlyMap<MemberId, ClusterMember>;
  readonly #leaders = new Map<number, MemberId>();
  readonly #votes = new Map<string, MemberId>();
  /** 'index/term' -> content, and the term before. */
  readonly #entries = new Map<string, { content: string; previousTerm: number | undefined }>();
  /** Per member and life, the indexes of configurations in its log that are not committed. */
  readonly #configurations = new Map<string, readonly number[]>();
  /** At a committed index, the configuration in force. */
  readonly #configurationAt = new Map<number, string>();
  readonly #committed = new Map<number, Committed>();
  /** Per member and life, how far its commit index was checked. */
  readonly #commitSeen = new Map<string, number>();
  readonly #digests = new Map<number, number>();
  readonly #rejected = new Set<string>();
  /** 'member/life/request ID' -> the highest committed index when the read was requested. */
  readonly #reads = new Map<string, number>();
  readonly #forwarded = new Map<string, readonly string[]>();
  /** 'member/life' -> index -> the term that the member, as leader, was promised for a proposal. */
  readonly #appended = new Map<string, Map<number, number>>();
  commitMax = 0;
  readsServed = 0;

  constructor(members: () => ReadonlyMap<MemberId, ClusterMember>) {
    this.#members = members;
  }

  // ---- What the cluster reports ----

  onReady(member: ClusterMember, ready: Ready): void {
    const raft = member.running;
    for (const entry of ready.write?.entries ?? []) this.#checkEntry(entry, raft.termAt(entry.index - 1));
    this.#checkConfigurations(member, raft, ready);
    for (const entry of ready.committed) {
      expect(member.hasDurably(entry), `${member.id} is to apply ${entry.index}/${entry.term}, not on its disk yet`);
    }
    for (const { requestId, index } of ready.reads) this.#checkRead(member, requestId, index);
    for (const { requestId, verdict } of ready.proposals) {
      const contents = this.#forwarded.get(keyOf(member, requestId)) ?? [];
      if (verdict.kind === 'rejected') for (const content of contents) this.#rejected.add(content);
    }
  }

  onSent(message: Message): void {
    const { from, to, term, kind } = message;
    if (kind === 'requestVoteResponse' && message.granted) this.#checkVote(from, term, to);
    if (kind === 'requestVote') this.#checkVote(from, term, from);
  }

  onApplied(member: ClusterMember, entry: Entry, state: MachineState): void {
    this.#checkDigest(member, state);
    const content = contentOf(entry);
    expect(!this.#rejected.has(content), `${content} was rejected, and is applied at ${entry.index}`);
    const appended = this.#appendedBy(member);
    const term = appended.get(entry.index);
    expect(term === undefined || term <= entry.term, `${entry.index}/${entry.term} is applied, not ${term}`);
    appended.delete(entry.index);
  }

  onInstalled(member: ClusterMember, state: MachineState): void {
    this.#checkDigest(member, state);
  }

  // ---- What the clients did ----

  noteRead(member: ClusterMember, requestId: RequestId): void {
    this.#reads.set(keyOf(member, requestId), this.commitMax);
  }

  noteProposed(member: ClusterMember, contents: readonly string[], result: ReturnType<Raft['propose']>): void {
    if (result.kind === 'rejected') for (const content of contents) this.#rejected.add(content);
    if (result.kind === 'forwarded') this.#forwarded.set(keyOf(member, result.requestId), contents);
    if (result.kind !== 'appended') return;
    for (let i = 0; i < contents.length; i++) this.#appendedBy(member).set(result.index + i, result.term);
  }

  // ---- After every step of a member ----

  check(member: ClusterMember): void {
    const { raft } = member;
    if (raft === undefined) return;
    if (raft.isLeader) this.#checkLeader(member, raft);
    this.#checkCommit(member, raft);
  }

  #checkLeader(member: ClusterMember, raft: Raft): void {
    const known = this.#leaders.get(raft.term);
    expect(known === undefined || known === member.id, `${known} and ${member.id} both lead term ${raft.term}`);
    if (known !== undefined) return;
    this.#leaders.set(raft.term, member.id);
    for (const [index, { term, during }] of this.#committed) {
      if (during < raft.term) this.#checkHas(member, raft, index, term);
    }
  }

  #checkHas(member: ClusterMember, raft: Raft, index: number, term: number): void {
    const { offset } = raft.status();
    expect(
      index <= offset || raft.termAt(index) === term,
      `${member.id} leads term ${raft.term} without committed ${index}/${term} (has ${raft.termAt(index)})`,
    );
  }

  #checkCommit(member: ClusterMember, raft: Raft): void {
    const key = `${member.id}/${member.lives}`;
    const seen = this.#commitSeen.get(key) ?? 0;
    if (raft.commit <= seen) return;
    const status = raft.status();
    this.#commitSeen.set(key, status.commit);
    for (let index = Math.max(seen, status.offset) + 1; index <= status.commit; index++) {
      this.#checkCommitted(member, raft, index);
    }
    const configuration = JSON.stringify(raft.configurationAt(status.commit));
    const known = this.#configurationAt.get(status.commit) ?? configuration;
    expectEqual(configuration, known, `the configuration at ${status.commit} as ${member.id} sees it`);
    this.#configurationAt.set(status.commit, known);
    const term = raft.termAt(status.commit);
    if (raft.isLeader && term === raft.term) this.#checkDurable(member, raft, status.commit, term);
    this.commitMax = Math.max(this.commitMax, status.commit);
  }

  #checkCommitted(member: ClusterMember, raft: Raft, index: number): void {
    const term = raft.termAt(index);
    const known = this.#committed.get(index);
    expect(term !== undefined, `${member.id} has committed ${index} without having it`);
    if (known !== undefined) {
      expectEqual(term, known.term, `the term of committed entry ${index} at ${member.id}`);
      return;
    }
    this.#committed.set(index, { term, during: raft.term });
    for (const other of this.#members().values()) {
      if (other.raft?.isLeader === true && other.raft.term > raft.term) this.#checkHas(other, other.raft, index, term);
    }
  }

  /**
   * The definition of committed, word for word; but that an addition, and what is before it, may be committed by those
   * alone who had a vote before.
   */
  #checkDurable(member: ClusterMember, raft: Raft, index: number, term: number): void {
    const { configuration, lastIndex, offset } = raft.status();
    const having = (voters: readonly MemberId[]): readonly MemberId[] =>
      voters.filter((id) => this.#members().get(id)?.hasDurably({ index, term }) === true);
    const isMinority = (voters: readonly MemberId[]): boolean =>
      voters.length > 0 && having(voters).length * 2 <= voters.length;
    const doubtful = [configuration.voters, configuration.votersOutgoing].find(isMinority);
    if (doubtful === undefined) return;
    /** Whether voters are added at this index, by others who have the entry. */
    const isAddition = (at: number): boolean => {
      const [before, after] = [raft.configurationAt(at - 1), raft.configurationAt(at)];
      const isGrowing = before !== after && before.voters.every((id) => after.voters.includes(id));
      return isGrowing && before.votersOutgoing.length === 0 && !isMinority(before.voters);
    };
    const from = Math.max(index, offset + 1);
    expect(
      Array.from({ length: lastIndex + 1 - from }, (_, i) => from + i).some(isAddition),
      `${member.id} commits ${index}/${term}, which of ${doubtful.join(' ')} only [${having(doubtful).join(' ')}] have on disk`,
    );
  }

  #checkEntry(entry: Entry, previousTerm: number | undefined): void {
    const key = `${entry.index}/${entry.term}`;
    const content = contentOf(entry);
    const known = this.#entries.get(key);
    if (known === undefined) {
      this.#entries.set(key, { content, previousTerm });
      return;
    }
    expectEqual(content, known.content, `the content of ${key}`);
    if (previousTerm === undefined) return;
    if (known.previousTerm !== undefined) expectEqual(previousTerm, known.previousTerm, `the term before ${key}`);
    known.previousTerm = previousTerm;
  }

  /** One change at a time (4.1, 4.3): a leader never has two configurations in its log that are not committed. */
  #checkConfigurations(member: ClusterMember, raft: Raft, ready: Ready): void {
    const entries = ready.write?.entries ?? [];
    const [first] = entries;
    if (first === undefined) return;
    const key = `${member.id}/${member.lives}`;
    const before = this.#configurations.get(key) ?? [];
    const added = entries.filter((entry) => entry.kind === 'configuration').map((entry) => entry.index);
    const { commit } = raft;
    const uncommitted = [...before.filter((index) => index < first.index), ...added].filter((index) => index > commit);
    this.#configurations.set(key, uncommitted);
    expect(
      !raft.isLeader || uncommitted.length <= 1,
      `${member.id} leads with uncommitted configurations at ${uncommitted.join(' ')}`,
    );
  }

  #checkVote(voter: MemberId, term: number, candidate: MemberId): void {
    const key = `${voter}/${term}`;
    const known = this.#votes.get(key) ?? candidate;
    expectEqual(candidate, known, `the vote of ${voter} in term ${term}`);
    this.#votes.set(key, candidate);
  }

  #checkDigest(member: ClusterMember, { index, digest }: MachineState): void {
    const known = this.#digests.get(index) ?? digest;
    expectEqual(digest, known, `the state of ${member.id} at ${index}`);
    this.#digests.set(index, digest);
  }

  #checkRead(member: ClusterMember, requestId: RequestId, index: number | undefined): void {
    const key = keyOf(member, requestId);
    const least = this.#reads.get(key);
    expect(least !== undefined, `${member.id} got a duplicate or unrequested read index`);
    this.#reads.delete(key);
    this.readsServed++;
    expect(
      index === undefined || index >= least,
      `a read at ${member.id} got ${index}, with ${least} committed before`,
    );
  }

  #appendedBy(member: ClusterMember): Map<number, number> {
    const key = `${member.id}/${member.lives}`;
    const appended = this.#appended.get(key) ?? new Map<number, number>();
    this.#appended.set(key, appended);
    return appended;
  }
}

const keyOf = (member: ClusterMember, requestId: RequestId): string => `${member.id}/${member.lives}/${requestId}`;

function expect(condition: boolean, what: string): asserts condition {
  if (!condition) throw new Error(`unsafe: ${what}`);
}

function expectEqual(actual: unknown, wanted: unknown, what: string): void {
  expect(actual === wanted, `${what}: ${String(actual)}, not ${String(wanted)}`);
}
