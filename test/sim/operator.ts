/**
 * The operator of the cluster: changes its members through the API of some member, and starts and stops processes
 * accordingly.
 */

import { type Prng, pick } from '../../src/base/index.ts';
import { raftId } from '../../src/codec/index.ts';
import type { ClusterMember, MembershipAccess } from '../../src/node/index.ts';
import type { SimulatedClock } from '../support/simulated-clock.ts';
import type { Birth, SimulatedMember } from './member.ts';
import { MEMBERS_MAX } from './settings.ts';
import type { Trace } from './trace.ts';

/** How often to check whether a removed member has left every configuration. */
const LOOK_MS = 20;

export interface OperatorOptions {
  readonly clock: SimulatedClock;
  readonly prng: Prng;
  readonly trace: Trace;
  readonly members: () => readonly SimulatedMember[];
  readonly create: (birth: Birth, name: string) => SimulatedMember;
  readonly failed: (error: unknown) => void;
}

export class Operator {
  readonly #options: OperatorOptions;
  #created: number;
  /** Changes requested and still without a response. */
  #pending = 0;

  constructor(options: OperatorOptions, created: number) {
    this.#options = options;
    this.#created = created;
  }

  moveLeader(): void {
    const leader = this.#leader();
    const target = this.#some((member) => member !== leader);
    if (leader === undefined || target === undefined) return;
    this.#request(leader, `leadership to ${target.name}`, (changes) => changes.moveLeader(target.id));
  }

  addMember(): void {
    const { prng, members, create } = this.#options;
    const contact = this.#some((member) => member.serving !== undefined);
    const there = members().filter(({ isRemoved }) => !isRemoved);
    const isFull = there.length >= MEMBERS_MAX || there.some(({ isEmptied }) => isEmptied);
    if (contact?.serving === undefined || isFull || this.#pending > 0) return;
    const { serving } = contact;
    const name = `m${++this.#created}`;
    const isLearner = pick(prng, [true, true, false]);
    this.#request(contact, `${isLearner ? 'learner' : 'member'} ${name} is to be added`, async (changes) => {
      const { id } = await changes.add([`http://${name}:2380`], isLearner);
      // The response may come later than what it brought about was noticed.
      if (this.#options.members().some((member) => member.id === id)) return;
      const peers = serving.members().map((member) => ({ id: raftId(member.id), urls: member.peerUrls }));
      create({ id, firstMembers: [], peers }, name).start();
    });
  }

  promote(): void {
    const leader = this.#leader();
    const learner = this.#some((member) => member.life?.node?.isLearner === true);
    if (leader === undefined || learner === undefined) return;
    this.#request(leader, `${learner.name} is to be promoted`, (changes) => changes.promote(learner.id));
  }

  /**
   * Whether this member may lose its disk: all others know that it has had a log, they agree on who has a vote, and
   * they are enough without it. A cluster that has lost more than that cannot be helped.
   */
  canLose(target: SimulatedMember): boolean {
    const all = this.#options.members().filter(({ isRemoved }) => !isRemoved);
    const others = all.filter((member) => member !== target);
    const knows = ({ life }: SimulatedMember): boolean =>
      life?.node?.members().find(({ id }) => id === target.id)?.name === target.name;
    const configurations = new Set(others.map(({ log }) => JSON.stringify(log.durable.configuration)));
    const isVoter = ({ log, raftId }: SimulatedMember): boolean => log.durable.configuration.voters.includes(raftId);
    return (
      target.life !== undefined &&
      this.#pending === 0 &&
      others.length >= 2 &&
      configurations.size === 1 &&
      others.every((other) => knows(other) && isVoter(other))
    );
  }

  /** Gives a member an empty disk and starts it, as one of the first or as one that joins. */
  startEmptied(target: SimulatedMember): void {
    const { members, prng } = this.#options;
    const others = members().filter((member) => member !== target && !member.isRemoved);
    const peers = others.map(({ raftId, name }) => ({ id: raftId, urls: [`http://${name}:2380`] }));
    target.emptyDisk({ id: target.id, peers, firstMembers: pick(prng, [[], target.firstMembers]) });
    target.start();
  }

  /** Has one that has lost its data removed: it cannot come back under its id. */
  #replaceEmptied(): boolean {
    const emptied = this.#options.members().find(({ isEmptied, isRemoved }) => isEmptied && !isRemoved);
    const leader = this.#leader();
    if (emptied === undefined) return false;
    if (leader === undefined || this.#pending > 0) return true;
    emptied.isToGo = true;
    this.#request(leader, `${emptied.name}, which has lost its data, is to be removed`, async (changes) => {
      await changes.remove(emptied.id);
      this.#endSoon(emptied);
    });
    return true;
  }

  removeMember(): void {
    if (this.#replaceEmptied()) return;
    const contact = this.#some((member) => member.serving !== undefined);
    const target = this.#some(() => true);
    if (contact === undefined || target === undefined || this.#pending > 0) return;
    target.isToGo = true;
    this.#request(contact, `${target.name} is to be removed`, async (changes) => {
      await changes.remove(target.id);
      this.#endSoon(target);
    });
  }

  /** The process of a member that was removed must end by itself, however long it was down. */
  #endSoon(member: SimulatedMember): void {
    if (!this.#isOut(member)) {
      this.#options.clock.after(LOOK_MS, () => this.#endSoon(member));
      return;
    }
    member.isRemoved = true;
  }

  /** Whether others can do without it: in a joint configuration it still has a vote, and two of two may be needed. */
  #isOut(member: SimulatedMember): boolean {
    return this.#options.members().some((other) => {
      const { voters, votersOutgoing } = other.log.durable.configuration;
      const isVoter = voters.includes(member.raftId) || votersOutgoing.length > 0;
      return other !== member && !other.isRemoved && voters.length > 0 && !isVoter;
    });
  }

  /**
   * Starts and stops processes to match the cluster's membership: a change whose response was lost may have been made.
   * `contact` must have applied everything that is committed.
   */
  reconcile(contact: SimulatedMember): void {
    const { members } = this.#options;
    const known = contact.serving?.members() ?? [];
    if (known.length === 0) return;
    this.#replaceEmptied();
    for (const member of members()) {
      if (member.isRemoved || known.some(({ id }) => id === member.id) || !this.#isOut(member)) continue;
      member.isRemoved = true;
      member.isToGo = true;
    }
    for (const member of members()) {
      const isLost = member.life !== undefined && !known.some(({ id }) => member.knows(id));
      if (member.isRemoved && isLost) member.retire();
    }
    this.#createUnknown(known);
  }

  /**
   * A cluster of two has no leader until its second voter runs. If the response to that addition was lost, the operator
   * finds the new member in the first one's log.
   */
  startSecondVoter(): void {
    const [first, ...others] = this.#options.members().filter(({ isRemoved }) => !isRemoved);
    if (others.length === 0) this.#createUnknown(first?.life?.node?.peers.members() ?? []);
  }

  #createUnknown(known: readonly ClusterMember[]): void {
    const { members, create } = this.#options;
    for (const { id, peerUrls } of known) {
      if (members().some((member) => member.id === id)) continue;
      const name = peerUrls[0]?.replace('http://', '').replace(':2380', '') ?? '';
      create({ id, firstMembers: [], peers: known.map((one) => ({ id: raftId(one.id), urls: one.peerUrls })) }, name);
    }
  }

  #leader(): SimulatedMember | undefined {
    return this.#some((member) => member.serving?.isLeader === true);
  }

  #some(which: (member: SimulatedMember) => boolean): SimulatedMember | undefined {
    const those = this.#options.members().filter((member) => !member.isRemoved && which(member));
    return those.length === 0 ? undefined : pick(this.#options.prng, those);
  }

  #request(contact: SimulatedMember, what: string, change: (changes: MembershipAccess) => Promise<void>): void {
    const { trace, failed } = this.#options;
    const { life } = contact;
    const changes = contact.serving?.changes;
    if (changes === undefined || life === undefined) return;
    trace.note(`${contact.name} < ${what}`);
    this.#pending++;
    let isOpen = true;
    const close = (): void => {
      if (isOpen) this.#pending--;
      isOpen = false;
    };
    // A process that ends serves nobody.
    life.onEnd(close);
    change(changes)
      .then(
        () => trace.note(`${contact.name} > done: ${what}`),
        (error: unknown) => {
          if (!(error instanceof Error) || error.name !== 'RequestError') throw error;
          trace.note(`${contact.name} > ${what}: ${error.message}`);
        },
      )
      .catch(failed)
      .finally(close);
  }
}
