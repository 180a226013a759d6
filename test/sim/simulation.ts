/**
 * Simulates a whole cluster in one thread, with the real code of the node, from a seed. Clock, network, disks and
 * faults are simulated.
 *
 *     one step   the clock fires one timer: a tick, a message, the end of a sync, an action of a client or the nemesis
 *                everything that follows runs to its end, promises included
 *                consensus.ts checks the members that did something, clients.ts compares the responses with the history
 *
 * At the end everything is healed. Then all members must reach the same state, every watcher must reach the end of the
 * history, and nothing that was acknowledged may be missing.
 */

import { below, type Prng, SeededPrng } from '../../src/base/index.ts';
import type { ClusterMember, HashAt, Node } from '../../src/node/index.ts';
import { MemoryNetwork } from '../support/memory-network.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { backUp, isStoreUnavailable } from './backups.ts';
import { Clients } from './clients.ts';
import type { Codes } from './code.ts';
import { Consensus } from './consensus.ts';
import { DiskLoss } from './disk-loss.ts';
import { History } from './history.ts';
import { LeaseOwners } from './lease-owners.ts';
import { type Birth, SimulatedMember, type Surroundings } from './member.ts';
import type { MemberLog } from './member-log.ts';
import { Nemesis } from './nemesis.ts';
import { Operator } from './operator.ts';
import type { ProcessLife, Reader } from './process.ts';
import { SimulatedReplica } from './replica.ts';
import { ReplicaWatchers } from './replica-watchers.ts';
import { type Settings, settingsOf } from './settings.ts';
import { Trace } from './trace.ts';
import { ensure, Violation } from './violation.ts';
import { Watchers } from './watchers.ts';

export interface SimulationOptions {
  readonly codes: Codes;
  /** Whether anything goes wrong. */
  readonly faults?: boolean;
  /** For those who want to read all of it. */
  readonly keepsTrace?: boolean;
}

export interface Outcome {
  readonly seed: number;
  /** The first rule that was broken; undefined if none was. */
  readonly violation: string | undefined;
  readonly trace: Trace;
  readonly counts: Readonly<Record<string, number>>;
}

/** Once healed, the cluster must converge within this much simulated time. */
const HEALING_MS_MAX = 60_000;
/** How often it is looked whether it is. */
const HEALING_LOOK_MS = 50;
/** A write now and then that no one could lose any more. */
const HEALING_WRITE_MS = 2000;
const WATCHERS_EVERY_MS = 30;
const LEASES_EVERY_MS = 60;
const HASH_EVERY_MS = 500;
const BACKUP_EVERY_MS = 1500;
/** Between two attempts to empty a disk, and from when one member is partitioned until another one's is emptied. */
const EMPTYING_MS = 237.25;

/** Lets run whatever can run without the clock: an immediate comes when no promise is left to be looked at. */
const quiet = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

export class Simulation {
  readonly #seed: number;
  readonly #settings: Settings;
  readonly #prng: Prng;
  readonly #clock = new SimulatedClock();
  readonly #trace: Trace;
  readonly #network: MemoryNetwork;
  readonly #history = new History();
  readonly #logs = new Map<string, MemberLog>();
  readonly #consensus = new Consensus(this.#history, this.#logs);
  readonly #clients: Clients;
  readonly #watchers: Watchers;
  readonly #owners: LeaseOwners;
  readonly #nemesis: Nemesis;
  readonly #operator: Operator;
  readonly #around: Surroundings;
  readonly #members: SimulatedMember[] = [];
  readonly #replicaWatchers: ReplicaWatchers;
  readonly #replicas: readonly SimulatedReplica[];
  readonly #stepped = new Set<SimulatedMember>();
  /** 'revision/compacted' -> the hash that all must have. */
  readonly #hashes = new Map<string, number>();
  #hashesCompared = 0;
  #diskLoss: DiskLoss | undefined;
  #violation: unknown;
  #isHealed = false;
  #emptied = 0;

  constructor(seed: number, { codes, faults = true, keepsTrace = false }: SimulationOptions) {
    this.#seed = seed;
    this.#prng = new SeededPrng(seed);
    const settings = settingsOf(this.#prng, { seed, faults });
    this.#settings = settings;
    const trace = new Trace(() => this.#clock.now(), keepsTrace);
    this.#trace = trace;
    const failed = (error: unknown): void => {
      this.#violation ??= error;
    };
    this.#network = new MemoryNetwork(this.#clock, this.#newPrng());
    const members = (): readonly SimulatedMember[] => this.#members;
    const replicas = (): readonly SimulatedReplica[] => this.#replicas;
    const shared = { settings, trace, members, replicas, servers: members, failed, history: this.#history };
    this.#around = {
      code: settings.isNarrow ? codes.narrow : codes.wide,
      clock: this.#clock,
      network: this.#network,
      settings,
      trace,
      stepped: (member) => void this.#stepped.add(member),
      says: (member) => {
        const look = member.look();
        if (look !== undefined && member.life !== undefined) this.#consensus.says(look, member.life.marks);
      },
      sent: (member, message) => this.#consensus.sent(member.log, message),
      entered: (entry, termBefore) => {
        this.#consensus.entered(entry, termBefore);
        this.#diskLoss?.entered(entry);
      },
      failed,
      ending: (member) => {
        const look = member.look();
        if (look !== undefined && member.life !== undefined) this.#consensus.led(look, member.life.marks);
      },
      ended: (life) => {
        this.#ended(life);
        this.#owners.forget(life);
      },
    };
    this.#clients = new Clients({ ...shared, prng: this.#newPrng() });
    this.#watchers = new Watchers({ ...shared, prng: this.#newPrng(), clock: this.#clock });
    this.#owners = new LeaseOwners({ ...shared, prng: this.#newPrng(), clock: this.#clock });
    const create = (birth: Birth, name: string): SimulatedMember => this.#create(birth, name);
    this.#operator = new Operator({ ...shared, prng: this.#newPrng(), clock: this.#clock, create }, settings.members);
    const { operator, network } = { operator: this.#operator, network: this.#network };
    this.#nemesis = new Nemesis({ ...shared, prng: this.#newPrng(), operator, network });
    this.#replicas = Array.from({ length: settings.replicas }, (_, i) => {
      const { code, clock } = this.#around;
      const ended = (life: ProcessLife): void => this.#ended(life);
      return new SimulatedReplica({ ...shared, code, clock, ended, prng: this.#newPrng() }, `r${i + 1}`);
    });
    const replicaPrng = new SeededPrng(settings.replicas > 0 ? this.#newSeed() : 0);
    this.#replicaWatchers = new ReplicaWatchers({ ...shared, prng: replicaPrng, clock: this.#clock });
  }

  async run(): Promise<Outcome> {
    const noticed = (error: unknown): void => {
      this.#violation ??= error;
    };
    process.on('unhandledRejection', noticed);
    try {
      this.#begin();
      await this.#stepUntil(() => this.#clock.now() >= this.#settings.durationMs);
      await this.#heal();
    } catch (error) {
      this.#violation ??= error;
    } finally {
      process.off('unhandledRejection', noticed);
    }
    return { seed: this.#seed, violation: this.#describeViolation(), trace: this.#trace, counts: this.#counts() };
  }

  // ---- The cluster ----

  #begin(): void {
    const { members, clients, thinkMs, faultEveryMs } = this.#settings;
    const firstMembers = Array.from({ length: members }, (_, i): ClusterMember => {
      const name = `m${i + 1}`;
      return { id: BigInt(i + 1), name: '', peerUrls: [`http://${name}:2380`], clientUrls: [], isLearner: false };
    });
    for (const [i, { id }] of firstMembers.entries()) this.#create({ id, firstMembers, peers: [] }, `m${i + 1}`);
    if (this.#settings.rejoins) this.#beginDiskLoss();
    for (const member of this.#members) member.start();
    for (const replica of this.#replicas) {
      replica.start();
      this.#every(WATCHERS_EVERY_MS, () => this.#isHealed || this.#replicaWatchers.act());
      if (this.#settings.weights.size > 0) this.#every(faultEveryMs, () => this.#isHealed || replica.act());
    }
    for (let i = 0; i < clients; i++) this.#every(thinkMs, () => this.#isHealed || this.#clients.act());
    this.#every(WATCHERS_EVERY_MS, () => this.#isHealed || this.#watchers.act());
    this.#every(LEASES_EVERY_MS, () => this.#isHealed || this.#owners.act());
    this.#every(HASH_EVERY_MS, () => void this.#compareHashes());
    this.#every(BACKUP_EVERY_MS, () => this.#isHealed || this.#backUp());
    if (this.#settings.emptiesDisk) this.#emptyDiskLater();
    if (this.#settings.weights.size > 0) this.#every(faultEveryMs, () => this.#isHealed || this.#nemesis.act());
  }

  #beginDiskLoss(): void {
    this.#diskLoss = new DiskLoss({
      around: this.#around,
      prng: this.#newPrng(),
      members: () => this.#members,
      memberFor: (birth, former) => {
        const known = this.#members.find(({ id }) => id === birth.id);
        known?.emptyDisk(birth);
        const member = known ?? this.#create(birth, former.name);
        this.#logs.set(member.raftId, member.log);
        for (const { raftId } of this.#members) this.#network.copyLinks(former.raftId, member.raftId, raftId);
        return member;
      },
    });
    this.#diskLoss.start();
  }

  /** Tries until it can be done. */
  #emptyDiskLater(): void {
    this.#clock.after(EMPTYING_MS, () => {
      if (this.#isHealed) return;
      const target = this.#nemesis.beginEmptying();
      if (target === undefined) return this.#emptyDiskLater();
      this.#clock.after(EMPTYING_MS, () => {
        if (this.#isHealed) return;
        if (this.#nemesis.empty(target)) this.#emptied++;
        else this.#emptyDiskLater();
      });
    });
  }

  /** Again and again, about every so many milliseconds. */
  #every(ms: number, act: () => void): void {
    // Quarters of an odd number: seldom the same moment as something else.
    const delay = (below(this.#prng, 2 * ms) * 4 + 1) / 4;
    this.#clock.after(delay, () => {
      act();
      this.#every(ms, act);
    });
  }

  #create(birth: Birth, name: string): SimulatedMember {
    const member = new SimulatedMember(this.#around, birth, name, this.#newSeed());
    const { delayMsMax } = this.#settings;
    for (const other of this.#members) {
      this.#network.setLink(member.raftId, other.raftId, { delayMsMax });
      this.#network.setLink(other.raftId, member.raftId, { delayMsMax });
    }
    this.#members.push(member);
    this.#logs.set(member.raftId, member.log);
    return member;
  }

  #ended(life: ProcessLife): void {
    this.#clients.ended(life);
    this.#watchers.ended(life);
  }

  #newSeed(): number {
    return this.#prng.next();
  }

  #newPrng(): Prng {
    return new SeededPrng(this.#newSeed());
  }

  // ---- Steps ----

  async #stepUntil(isDone: () => boolean): Promise<void> {
    while (!isDone()) {
      this.#clock.step();
      await quiet();
      this.#look();
      if (this.#violation !== undefined) throw this.#violation;
    }
  }

  #look(): void {
    for (const member of this.#stepped) {
      const look = member.look();
      if (look !== undefined && member.life !== undefined) this.#consensus.looked(look, member.life.marks);
    }
    this.#stepped.clear();
    this.#clients.look();
  }

  async #compareHashes(): Promise<void> {
    const nodes = this.#nodes;
    if (nodes.length === 0) return;
    const revision = Math.min(...nodes.map((node) => node.revision));
    const comparable = nodes.filter((node) => revision >= node.store.compactRevision);
    await Promise.all(comparable.map((node) => this.#hash(node, node.hashKv(revision))));
  }

  #backUp(): void {
    const nodes = this.#nodes;
    const node = nodes[below(this.#prng, Math.max(1, nodes.length))];
    if (node !== undefined) void this.#hash(node, backUp(node, this.#clock, this.#newPrng()));
  }

  async #hash(node: Node, hashing: Promise<HashAt | undefined>): Promise<void> {
    try {
      const result = await hashing;
      if (result === undefined) return;
      const { hash, compactRevision, hashRevision } = result;
      const key = `${hashRevision}/${compactRevision}`;
      const known = this.#hashes.get(key) ?? hash;
      if (this.#hashes.has(key)) this.#hashesCompared++;
      this.#hashes.set(key, known);
      ensure(hash === known, () => `at revision ${key} the hash of ${node.memberId} is ${hash}, of another ${known}`);
    } catch (error) {
      if (isStoreUnavailable(error)) return;
      this.#violation ??= error;
    }
  }

  get #nodes(): Node[] {
    return this.#members.flatMap(({ serving }) => (serving === undefined ? [] : [serving]));
  }

  get #readers(): Reader[] {
    return [...this.#nodes, ...this.#replicas.flatMap(({ serving }) => (serving === undefined ? [] : [serving]))];
  }

  // ---- The end ----

  async #heal(): Promise<void> {
    this.#isHealed = true;
    this.#nemesis.heal();
    for (const replica of this.#replicas) replica.heal();
    const from = this.#clock.now();
    let nextLook = from;
    let nextWrite = from;
    await this.#stepUntil(() => {
      const now = this.#clock.now();
      if (now < nextLook) return false;
      nextLook = now + HEALING_LOOK_MS;
      ensure(
        now < from + HEALING_MS_MAX,
        () => `not converged ${HEALING_MS_MAX} ms after healing:\n${this.#describe()}`,
      );
      if (this.#diskLoss === undefined) this.#reconcile();
      else this.#diskLoss.heal();
      this.#nemesis.restartDown();
      this.#watchers.hurry();
      this.#replicaWatchers.finish();
      if (this.#isOfOneMind()) return true;
      if (now >= nextWrite) {
        nextWrite = now + HEALING_WRITE_MS;
        for (const member of this.#members)
          this.#clients.write(member, { kind: 'put', key: 'healed', value: `${now}` });
      }
      return false;
    });
    for (const replica of this.#replicas) this.#clients.read(replica);
    this.#clients.checkFates();
    this.#watchers.checkGauges(this.#readers, this.#replicas.length);
    let isCompared = false;
    void this.#compareHashes().then(() => {
      isCompared = true;
    });
    await this.#stepUntil(() => isCompared);
  }

  #reconcile(): void {
    const isComplete = (member: SimulatedMember): boolean => member.look()?.applied === this.#history.lastIndex;
    const leader = this.#members.find((member) => member.serving?.isLeader === true && isComplete(member));
    if (leader === undefined) this.#operator.startSecondVoter();
    else this.#operator.reconcile(leader);
  }

  #isOfOneMind(): boolean {
    const wanted = this.#members.filter(({ isRemoved }) => !isRemoved);
    const isThere = (member: SimulatedMember): boolean => member.look()?.applied === this.#history.lastIndex;
    return (
      this.#diskLoss?.isRepaired !== false &&
      !this.#history.isOutOfSpace &&
      this.#members.every(({ isRemoved, hasLeft }) => hasLeft || !isRemoved) &&
      wanted.every((member) => member.serving !== undefined && isThere(member)) &&
      this.#replicas.every((replica) => replica.hasAll(this.#history.revision, this.#history.compacted)) &&
      this.#watchers.areWatchedBy(this.#readers, this.#replicas.length) &&
      this.#clients.isQuiet &&
      this.#owners.isQuiet &&
      this.#replicaWatchers.isQuiet &&
      this.#watchers.isQuiet(this.#readers)
    );
  }

  #describe(): string {
    const lines = this.#members.map((member) => {
      const look = member.look();
      if (look === undefined) return `${member.name} is ${member.hasLeft ? 'gone' : 'down'}`;
      const { term, commit, applied, isLeader } = look;
      const serves = member.serving === undefined ? 'does not serve' : 'serves';
      return `${member.name} ${serves}, term ${term}${isLeader ? ' as leader' : ''}, commit ${commit}, applied ${applied}`;
    });
    const replicas = this.#replicas.map((replica) => replica.describe());
    return [
      ...lines,
      ...replicas,
      ...this.#replicaWatchers.describeUnquiet(),
      `of ${this.#history.lastIndex} entries${this.#history.isOutOfSpace ? '; NOSPACE is on' : ''}`,
      this.#watchers.describeUnquiet(this.#readers),
    ].join('\n');
  }

  #describeViolation(): string | undefined {
    const violation = this.#violation;
    if (violation === undefined) return undefined;
    if (violation instanceof Violation) return violation.message;
    if (!(violation instanceof Error)) return JSON.stringify(violation);
    const cause = violation.cause instanceof Error ? `\n${violation.cause.stack}` : '';
    return `${violation.stack}${cause}`;
  }

  #counts(): Readonly<Record<string, number>> {
    return {
      ms: Math.round(this.#clock.now()),
      steps: this.#clock.fired,
      entries: this.#history.lastIndex,
      revision: this.#history.revision,
      compacted: this.#history.compacted,
      leaders: this.#consensus.leaders,
      members: this.#members.length,
      emptied: this.#emptied,
      alarms: this.#history.alarmsRaised,
      autoCompactions: this.#nodes.reduce((sum, { repairs }) => sum + repairs.status.counts.compact, 0),
      ...this.#diskLoss?.counts,
      lives: this.#members.reduce((sum, { lives }) => sum + lives, 0),
      writes: this.#clients.writes,
      acknowledged: this.#clients.acknowledgedWrites,
      reads: this.#clients.completedReads,
      events: this.#watchers.events,
      cancels: this.#watchers.cancels,
      resumed: this.#watchers.resumed,
      slowWatchers: this.#watchers.slowest,
      pendingEvents: this.#watchers.pendingMost,
      renewals: this.#owners.renewed,
      leasesEnded: this.#owners.ended,
      hashes: this.#hashesCompared,
      replicaProgress: this.#replicaWatchers.progress,
      copies: this.#replicas.reduce((sum, { copies }) => sum + copies, 0),
      snapshots: this.#members.filter(({ snapshots }) => snapshots > 0).length,
    };
  }
}

/** Runs the simulation of a seed to its end, or to the first thing that must not be. */
export function simulate(seed: number, options: SimulationOptions): Promise<Outcome> {
  return new Simulation(seed, options).run();
}
