/**
 * Loses disks in a cluster that runs with --auto-rejoin, and in which no operator changes the membership. The losses
 * come in waves, beside the faults of nemesis.ts:
 *
 *     minority   a follower is partitioned, so that it lacks writes. Then the victims lose their disks at once, and
 *                the leader may lose power. Each victim then meets one of the AFTERMATHS.
 *     majority   more disks are lost while the other members are down. The members must wait, until enough disks
 *                are put back.
 *
 * The disks that are lost for good are always a minority: a cluster that has lost more cannot be repaired.
 */

import { below, type Prng, pick } from '../../src/base/index.ts';
import { raftEntry, raftId, type WalEntry } from '../../src/codec/index.ts';
import { decodeMembershipChange } from '../../src/machine/index.ts';
import { SimulatedHost } from './host.ts';
import type { Birth, SimulatedMember, Surroundings } from './member.ts';
import { ensure } from './violation.ts';

const AFTERMATHS = ['nothing', 'killed', 'partitioned', 'lostAgain'] as const;
/** The aftermaths in which the old member comes back. Half of the known members meet one. */
const RETURNS = ['oldRunsElsewhere', 'oldDiskReturns'] as const;

/** With more losses the backoff of a host would outlast the simulation. */
const LOSSES_MAX = 3;
const POLL_MS = 20.25;

export interface DiskLossOptions {
  readonly around: Surroundings;
  readonly prng: Prng;
  readonly members: () => readonly SimulatedMember[];
  readonly memberFor: (birth: Birth, former: SimulatedMember) => SimulatedMember;
}

export class DiskLoss {
  readonly #options: DiskLossOptions;
  readonly #hosts: readonly SimulatedHost[];
  readonly #electionMs: number;
  readonly #replaced = new Set<string>();
  #isHealed = false;
  #isInWave = false;

  /** Takes over the members, none of which has started. */
  constructor(options: DiskLossOptions) {
    this.#options = options;
    this.#hosts = options
      .members()
      .map((member) => new SimulatedHost({ ...options, hosts: () => this.#hosts }, member));
    this.#electionMs = options.around.settings.tickMs * options.around.settings.electionTicks;
  }

  get counts(): Readonly<Record<string, number>> {
    return { disksLost: this.#hosts.reduce((sum, { losses }) => sum + losses, 0), replaced: this.#replaced.size };
  }

  /** Whether every host has a member that serves, and these are exactly the voters. */
  get isRepaired(): boolean {
    return !this.#isInWave && this.#hosts.every((host) => this.#isVoter(host) && host.member.serving !== undefined);
  }

  start(): void {
    this.#waves().catch(this.#options.around.failed);
  }

  /** No more waves begin. Hosts that are down are started, once the last wave is over. */
  heal(): void {
    this.#isHealed = true;
    if (!this.#isInWave) for (const host of this.#hosts) host.start();
  }

  /** Checks a replacement when it first enters a log, which is the leader's. */
  entered(stored: WalEntry): void {
    const entry = stored.type === 'normal' ? undefined : raftEntry(stored);
    if (entry?.kind !== 'configuration') return;
    const { added, removed } = decodeMembershipChange(entry.data);
    const [old] = removed.map(raftId);
    const key = `${entry.index}/${entry.term}`;
    if (old === undefined || this.#replaced.has(key)) return;
    this.#replaced.add(key);
    const { learners } = entry.configuration;
    ensure(
      learners.join() === added.map(({ id }) => raftId(id)).join(),
      () => `${key} has the learners ${learners.join()}`,
    );
    const leader = this.#options.members().find(({ life }) => life?.node?.isLeader && life.node.term === entry.term);
    ensure(leader?.life?.transport?.isConnected(old) !== true, () => `${old} is replaced while it is connected`);
  }

  /** Whether the host's disk says that the members of all hosts are the voters. */
  #isVoter({ member }: SimulatedHost): boolean {
    const { voters, votersOutgoing, learners } = member.log.durable.configuration;
    const all = this.#hosts.map((host) => host.member.raftId).sort();
    return !member.hasLeft && voters.join() === all.join() && votersOutgoing.length + learners.length === 0;
  }

  async #waves(): Promise<void> {
    const { prng } = this.#options;
    // Half of the runs lose a disk while some members have not published their names.
    if (below(prng, 2) === 0) await this.#elections(6);
    while (!this.#isHealed) {
      await this.#sleep(POLL_MS);
      const hosts = this.#shuffled();
      const victims = hosts.slice(0, Math.floor((hosts.length - 1) / 2));
      const others = hosts.slice(victims.length);
      const isIntact = (host: SimulatedHost): boolean => this.#isVoter(host) && !host.member.isCorrupt;
      if (this.#isHealed || victims.some(({ losses }) => losses + 2 > LOSSES_MAX) || !others.every(isIntact)) continue;
      const losesMajority = this.isRepaired && below(prng, 3) === 0;
      this.#isInWave = true;
      await (losesMajority ? this.#loseMajority(victims, others) : this.#loseMinority(victims, others));
      this.#isInWave = false;
    }
  }

  async #loseMinority(victims: readonly SimulatedHost[], others: readonly SimulatedHost[]): Promise<void> {
    const { prng } = this.#options;
    const behind = others.filter(({ member }) => member.life?.node?.isLeader !== true).slice(0, victims.length);
    for (const host of behind) this.#partition(host, true);
    await this.#elections(5);
    const down = below(prng, 2) === 0 ? others.filter((host) => !behind.includes(host)) : [];
    for (const { member } of down) if (member.life !== undefined) member.cutPower();
    const aftermaths = victims.map((host) => this.#lose(host));
    for (const host of behind) this.#partition(host, false);
    await this.#elections(6);
    for (const host of down) host.start();
    await Promise.all(aftermaths);
  }

  async #loseMajority(victims: readonly SimulatedHost[], others: readonly SimulatedHost[]): Promise<void> {
    const unlucky = others.slice(0, Math.floor(this.#hosts.length / 2) + 1 - victims.length);
    const survivors = others.slice(unlucky.length);
    if (below(this.#options.prng, 2) === 0) for (const host of survivors) host.kill();
    for (const host of victims) host.removeDisk();
    const disks = unlucky.map((host) => host.removeDisk());
    for (const host of [...victims, ...unlucky]) host.start();
    await this.#elections(8);
    for (const [i, host] of unlucky.entries()) if (disks[i] !== undefined) host.insertDisk(disks[i]);
    for (const host of this.#hosts) host.start();
  }

  async #lose(host: SimulatedHost): Promise<void> {
    const { around, prng } = this.#options;
    if (host.member.serving !== undefined && below(prng, 4) === 0) {
      host.kill();
      host.losses++;
      await host.member.corruptLog();
      return host.start();
    }
    // An id whose name is committed is never handed out again. Only then can its old disk safely return.
    const isKnown = this.#hosts.some(({ member }) => member.knowsName(host.member.id));
    const canReturn = isKnown && !host.member.isCorrupt;
    const old = host.removeDisk();
    const aftermath = canReturn && below(prng, 2) === 0 ? pick(prng, RETURNS) : pick(prng, AFTERMATHS);
    around.trace.note(`${host.name}: ${aftermath}`);
    const runsElsewhere = aftermath === 'oldRunsElsewhere' ? old : undefined;
    if (runsElsewhere !== undefined && below(prng, 3) > 0) {
      runsElsewhere.boot();
      // Time for it to connect before the host requests its replacement.
      await this.#elections(3);
    }
    host.start();
    if (aftermath === 'killed') {
      for (let kills = 0; kills < 5; kills++) {
        await this.#sleep(below(prng, 2 * this.#electionMs) + 0.25);
        host.kill();
        host.start();
      }
    }
    await this.#elections(aftermath === 'partitioned' ? 1 : 8);
    if (aftermath === 'partitioned') {
      const target = pick(prng, [host, ...this.#hosts]);
      this.#partition(target, true);
      await this.#elections(5);
      this.#partition(target, false);
    } else if (aftermath === 'lostAgain') {
      host.removeDisk();
    } else if (aftermath === 'oldDiskReturns' && old !== undefined) {
      host.losses++;
      host.insertDisk(old);
    } else if (runsElsewhere !== undefined) {
      if (runsElsewhere.life === undefined) runsElsewhere.boot();
      await this.#elections(8);
      runsElsewhere.retire();
    }
    host.start();
  }

  #partition({ name }: SimulatedHost, isCut: boolean): void {
    const { around, members } = this.#options;
    around.trace.note(`${name} is ${isCut ? 'partitioned' : 'connected again'}`);
    for (const own of members().filter((member) => member.name === name)) {
      for (const { raftId: other } of members().filter((member) => member !== own)) {
        around.network.setLink(own.raftId, other, { isCut });
        around.network.setLink(other, own.raftId, { isCut });
      }
    }
  }

  #shuffled(): readonly SimulatedHost[] {
    const keyed = this.#hosts.map((host) => ({ host, key: this.#options.prng.next() }));
    return keyed.sort((a, b) => a.key - b.key).map(({ host }) => host);
  }

  /** Waits for a random time of up to so many election timeouts. */
  #elections(count: number): Promise<void> {
    return this.#sleep(below(this.#options.prng, count * this.#electionMs) + 0.25);
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#options.around.clock.after(ms, resolve));
  }
}
