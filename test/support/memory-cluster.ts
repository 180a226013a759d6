/**
 * A cluster of real members (boot of src/node) in one process: disks and network in memory, time moved by hand.
 *
 *     const cluster = new MemoryCluster(3);
 *     await cluster.start();                    all run, and one leads
 *     await cluster.pass(5000);                 five seconds go by
 *     cluster.isolate(member);                  nobody hears it, it hears nobody
 *     await member.kill(); await member.start(); a crash, and a new life on what its disk had
 *     await cluster.join(added);                starts a member that changes.add has added
 */

import { type Failpoints, type Prng, present, SeededPrng, SILENT_LOGGER } from '../../src/base/index.ts';
import { raftId } from '../../src/codec/index.ts';
import {
  type BootedNode,
  type BootOptions,
  boot,
  type ClusterMember,
  type DiskFailure,
  type Node,
  type NodeSettings,
  type RepairSettings,
} from '../../src/node/index.ts';
import { type PeerTransport } from '../../src/peer/index.ts';
import type { Disk } from '../../src/storage/disk/disk.ts';
import { type DataDirectory, openDataDirectory } from '../../src/storage/index.ts';
import { MemoryDisk } from './memory-disk.ts';
import { MemoryNetwork } from './memory-network.ts';
import { MemoryTables } from './memory-tables.ts';
import { SimulatedClock } from './simulated-clock.ts';
import { UNBATCHED } from './unbatched.ts';
import { UNOBSERVED } from './unobserved-node.ts';

export const TICK_MS = 100;
export const ELECTION_TICKS = 10;
export const PROPOSAL_TIMEOUT_MS = 7000;
const CLUSTER_ID = 0xc1n;
const SEGMENT_BYTES = 256 * 1024;

const DEAF: DiskFailure = { storeFailed: () => undefined, spaceChanged: () => undefined };

export const NO_REPAIRS: RepairSettings = {
  rejoin: false,
  promoteLearners: false,
  recoverSpace: false,
  minHistory: { revisions: 0 },
};

const SETTINGS: NodeSettings = {
  quotaBytes: 0,
  memory: { bytesMax: 0, heapBytesMax: 0, responseBytesMax: 2 ** 26 },
  proposalTimeoutMs: PROPOSAL_TIMEOUT_MS,
  checkpointEntries: 100_000,
  compactionBatchKeysMax: 1000,
  compactionPauseMs: 10,
  applyWarningMs: 100,
  autoCompaction: undefined,
  corruptCheckMs: 0,
  learnersMax: 1,
  repair: NO_REPAIRS,
  strictReconfigCheck: true,
  transferMs: TICK_MS * ELECTION_TICKS,
  authTokenTtlMs: 300_000,
};

/** A clock that can jump, as it does for processes that were stopped: their timers fire when they continue. */
class JumpingClock extends SimulatedClock {
  #sleptMs = 0;

  override now(): number {
    return super.now() + this.#sleptMs;
  }

  sleep(ms: number): void {
    this.#sleptMs += ms;
  }
}

export interface MemoryClusterOptions {
  readonly settings?: Partial<NodeSettings>;
  /** Where members differ. */
  readonly settingsOf?: (id: bigint) => Partial<NodeSettings>;
  readonly catchUpEntries?: number;
  readonly failpoints?: Failpoints;
}

const tick = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

/** A condition that has not come to hold after so long never will. */
const UNTIL_MS_MAX = 100_000;

export class MemoryCluster {
  readonly clock: JumpingClock = new JumpingClock();
  readonly network: MemoryNetwork;
  readonly members: MemoryMember[];
  readonly options: MemoryClusterOptions;
  readonly firstMembers: readonly ClusterMember[];
  readonly errors: Error[] = [];
  /** The time of the timers: the clock's time without its jumps. */
  #time = 0;

  constructor(count: number, options: MemoryClusterOptions = {}) {
    this.options = options;
    this.network = new MemoryNetwork(this.clock, new SeededPrng(1));
    this.firstMembers = Array.from({ length: count }, (_, i) => ({
      id: BigInt(i + 1),
      name: '',
      peerUrls: [`http://m${i + 1}:2380`],
      clientUrls: [],
      isLearner: false,
    }));
    this.members = this.firstMembers.map(({ id }) => new MemoryMember(this, id));
  }

  async start(): Promise<void> {
    await Promise.all(this.members.map((member) => member.start()));
    await this.leader();
  }

  /** Starts a member that has been added. */
  async join({ id }: Pick<ClusterMember, 'id'>): Promise<MemoryMember> {
    const member = new MemoryMember(this, id);
    this.members.push(member);
    await member.start();
    return member;
  }

  async end(): Promise<void> {
    for (const member of this.members) await member.kill();
  }

  /** The one that leads and that a majority follows, once there is one. */
  async leader(): Promise<MemoryMember> {
    const leading = (): MemoryMember | undefined => {
      const running = this.members.filter((member) => member.isRunning);
      return running.find(
        ({ id, node }) =>
          node.isLeader && 2 * running.filter((other) => other.node.leader === id).length > this.members.length,
      );
    };
    await this.until(() => leading() !== undefined);
    return present(leading(), 'a leader');
  }

  /** Members that do not lead. */
  followers(): readonly MemoryMember[] {
    return this.members.filter((member) => member.isRunning && !member.node.isLeader);
  }

  /** Moves time on, from one timer to the next, so that each finds settled what those before it set off. */
  async pass(ms: number): Promise<void> {
    const until = this.#time + ms;
    while ((this.clock.nextAt() ?? Number.POSITIVE_INFINITY) <= until) await this.#step();
    this.clock.advance(until - this.#time);
    this.#time = until;
  }

  /** All processes are stopped for so long. */
  sleep(ms: number): void {
    this.clock.sleep(ms);
  }

  async until(condition: () => boolean): Promise<void> {
    const giveUpAt = this.#time + UNTIL_MS_MAX;
    while (!condition()) {
      if (this.#time > giveUpAt) throw new Error(`it has not come to this in ${UNTIL_MS_MAX} ms`);
      await this.#step();
    }
  }

  /** Lets time pass until the promise is settled, and returns its result. */
  async settled<T>(promise: Promise<T>): Promise<T> {
    let isOver = false;
    const over = (): void => {
      isOver = true;
    };
    promise.then(over, over);
    // Work that was started just now belongs to this moment, not to that of the next timer.
    await tick();
    await this.until(() => isOver);
    return await promise;
  }

  /** Fires what is due next, and lets it take its course. */
  async #step(): Promise<void> {
    const next = this.clock.nextAt() ?? this.#time;
    this.clock.advance(next - this.#time);
    this.#time = Math.max(this.#time, next);
    await tick();
  }

  /** Cuts a member off from all others, or lets it in again. */
  isolate(member: MemoryMember, isCut = true): void {
    for (const other of this.members) {
      if (other === member) continue;
      this.network.setLink(raftId(member.id), raftId(other.id), { isCut });
      this.network.setLink(raftId(other.id), raftId(member.id), { isCut });
    }
  }
}

export class MemoryMember {
  readonly id: bigint;
  disk: MemoryDisk = new MemoryDisk();
  /** The member sees its disk through this. */
  through: (disk: Disk) => Disk = (disk) => disk;
  readonly #cluster: MemoryCluster;
  tables: MemoryTables = new MemoryTables();
  #booted: BootedNode | undefined;
  #transport: PeerTransport | undefined;
  #lives = 0;

  constructor(cluster: MemoryCluster, id: bigint) {
    this.#cluster = cluster;
    this.id = id;
  }

  get isRunning(): boolean {
    return this.#booted !== undefined;
  }

  get node(): Node {
    return present(this.#booted, `member ${this.id} running`).node;
  }

  /** Opens the member's disk while it does not run. An empty disk is prepared for this cluster. */
  open(listener: DiskFailure = DEAF, clusterId: bigint = CLUSTER_ID): Promise<DataDirectory> {
    return openDataDirectory({
      disk: this.through(this.disk),
      path: '/data',
      metadata: { nodeId: this.id, clusterId },
      // A disk in memory copies a file when it grows.
      wal: {
        segmentBytes: SEGMENT_BYTES,
        clock: this.#cluster.clock,
        onSpaceChange: (isShort) => listener.spaceChanged('write-ahead log', isShort),
      },
      tables: this.tables,
      backend: { ...UNBATCHED, onFailure: (error) => listener.storeFailed(error) },
    });
  }

  /** For one that does not run: all that it had is gone. */
  emptyDisk(): void {
    this.disk = new MemoryDisk();
    this.tables = new MemoryTables();
  }

  /**
   * `state`: the cluster state that it is started with (--initial-cluster-state), if it is not the one that suits it.
   */
  async start(how: Pick<BootOptions, 'forceNewCluster'> & { readonly state?: 'new' | 'existing' } = {}): Promise<void> {
    const { clock, errors, firstMembers, members, network, options } = this.#cluster;
    const seed = (members.indexOf(this) + 1) * 1000 + ++this.#lives;
    const isFirst = how.state === undefined ? firstMembers.some(({ id }) => id === this.id) : how.state === 'new';
    const names = { name: `m${this.id}`, peerUrls: [`http://m${this.id}:2380`], clientUrls: ['http://c'] };
    const { disk } = this;
    this.#booted = await boot({
      ...how,
      identity: { ...names, clusterId: CLUSTER_ID, memberId: this.id },
      settings: { ...SETTINGS, ...options.settings, ...options.settingsOf?.(this.id) },
      clock,
      logger: SILENT_LOGGER,
      observer: UNOBSERVED,
      open: (listener) => this.open(listener),
      firstProposalId: seed * 1_000_000,
      firstMembers: isFirst ? firstMembers : [],
      peers: isFirst ? [] : firstMembers.map(({ id, peerUrls }) => ({ id: raftId(id), urls: peerUrls })),
      network: async (end) => {
        const transport = network.join(raftId(this.id), end);
        this.#transport = transport;
        return { transport, close: () => transport.close() };
      },
      tickMs: TICK_MS,
      electionTicks: ELECTION_TICKS,
      catchUpEntries: options.catchUpEntries ?? 5000,
      fastForward: true,
      prng: new SeededPrng(seed),
      fatal: (error) => {
        if (this.disk === disk) errors.push(error);
      },
      failpoints: options.failpoints,
    });
  }

  /** The power goes: some of what was not synced is lost. */
  async crash(prng: Prng): Promise<void> {
    const booted = this.#booted;
    this.#booted = undefined;
    this.disk = this.disk.crash(prng);
    this.tables = this.tables.crash(prng);
    this.#cluster.network.unplug(raftId(this.id));
    await this.#transport?.close();
    // Only its timers are left of it.
    if (booted !== undefined) await Promise.allSettled([this.#cluster.settled(booted.stop())]);
  }

  /** Ends without a word to the others. They see its connections close. */
  async kill(): Promise<void> {
    const booted = this.#booted;
    this.#booted = undefined;
    // First, so that no other member hears from it while it stops.
    await this.#transport?.close();
    if (booted === undefined) return;
    const stopped = booted.stop({ handsOver: false });
    await this.#cluster.settled(stopped);
  }
}
