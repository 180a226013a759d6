/**
 * One member: its disk, which outlives it, and the process that runs on it, life after life. The process is the code of
 * src/node, started by its own `boot`; everything it hears, sends and writes goes past somebody who looks at it.
 */

import { below, type Prng, SeededPrng } from '../../src/base/index.ts';
import { type PeerMembers, type RejoinRequest, raftId, type WalEntry } from '../../src/codec/index.ts';
import type { BootedNode, ClusterMember, DiskFailure, Node, PeerEndpoint, PeerNetwork } from '../../src/node/index.ts';
import type { PeerAddress, PeerTransport } from '../../src/peer/index.ts';
import { type Message } from '../../src/raft/index.ts';
import { type DataDirectory, errorCode, hasWal } from '../../src/storage/index.ts';
import { describeMessage } from '../support/describe-raft.ts';
import { MemoryDisk } from '../support/memory-disk.ts';
import { type MemoryNetwork } from '../support/memory-network.ts';
import { MemoryTables } from '../support/memory-tables.ts';
import type { SimulatedClock } from '../support/simulated-clock.ts';
import { UNOBSERVED } from '../support/unobserved-node.ts';
import { ProcessClock } from './clock.ts';
import type { SimulatedCode } from './code.ts';
import type { LifeMarks, Look } from './consensus.ts';
import { MemberLog } from './member-log.ts';
import { nodeSettings, type Settings } from './settings.ts';
import { type DiskMood, SlowDisk, SlowTables, StrayRecord } from './slow-disk.ts';
import type { Trace } from './trace.ts';

export const CLUSTER_ID = 0xc1n;

const WAL_PATH = '/data/member/wal';

/**
 * The errors with which a member passes control to --auto-rejoin. By name, because their classes may be those of a
 * copy.
 */
const DATA_ERRORS: readonly string[] = ['DataLostError', 'MemberRemovedError', 'WalCorruptError'];

const CALM: DiskMood = {
  syncMsMax: 1,
  batchMsMax: 1,
  syncFails: false,
  flushFails: false,
  batchesFail: false,
  storeIsFull: false,
};

/** The member's surroundings: network, clocks, and the checkers that observe it. */
export interface Surroundings {
  readonly code: SimulatedCode;
  readonly clock: SimulatedClock;
  readonly network: MemoryNetwork;
  readonly settings: Settings;
  readonly trace: Trace;
  /** A process of this member has done something. */
  readonly stepped: (member: SimulatedMember) => void;
  /** It is about to send what an event-loop iteration has brought, if anything. */
  readonly says: (member: SimulatedMember) => void;
  readonly sent: (member: SimulatedMember, message: Message) => void;
  /** An entry is in somebody's log, behind one of this term. */
  readonly entered: (entry: WalEntry, termBefore: number | undefined) => void;
  /** Something must not be. */
  readonly failed: (error: unknown) => void;
  /** The life is about to end, perhaps in the middle of a step. */
  readonly ending: (member: SimulatedMember) => void;
  /** The process has ended: its waiting callers get no response. */
  readonly ended: (life: Life) => void;
}

/** How a member is started, and with which others. */
export interface Birth {
  readonly id: bigint;
  readonly firstMembers: readonly ClusterMember[];
  readonly peers: readonly PeerAddress[];
}

/** The process around a member that runs with --auto-rejoin (host.ts). */
export interface Supervisor {
  /** How often it has lost its data. */
  readonly losses: number;
  start(): void;
  /** `error`: the member has found that its data cannot be used. Undefined: the whole process has ended. */
  memberEnded(error: Error | undefined): void;
}

/** One run of the process. */
export class Life {
  readonly member: SimulatedMember;
  readonly number: number;
  readonly clock: ProcessClock;
  readonly marks: LifeMarks = { term: 0, commit: 0, leaderCommit: 0, ledTerm: -1, applied: 0, doubt: undefined };
  booted: BootedNode | undefined;
  /** It has caught up with a leader: clients are served. */
  isReady = false;
  isStopping = false;
  /** A fault has been armed that may end it. */
  isExcused = false;
  /** Its store cannot be written: it takes no writes until it is started again. */
  rejectsWrites = false;
  /** The message that is its last one. */
  diesAfter: { readonly kind: Message['kind']; readonly isBack: boolean } | undefined;
  /** The last entry of the newest snapshot that has come. */
  snapshot = 0;
  transport: PeerTransport | undefined;
  endpoint: PeerEndpoint | undefined;
  readonly #onEnd: (() => void)[] = [];

  constructor(member: SimulatedMember, number: number, clock: ProcessClock) {
    this.member = member;
    this.number = number;
    this.clock = clock;
  }

  get node(): Node | undefined {
    return this.booted?.node;
  }

  get isOver(): boolean {
    return this.member.life !== this;
  }

  onEnd(then: () => void): void {
    this.#onEnd.push(then);
  }

  end(): void {
    this.clock.kill();
    void this.transport?.close();
    for (const then of this.#onEnd) then();
  }
}

export class SimulatedMember {
  readonly id: bigint;
  readonly name: string;
  /** Everything appended to its log since its disk was last emptied. */
  log: MemberLog;
  mood: DiskMood;
  life: Life | undefined;
  lives = 0;
  /** Sent to it. */
  snapshots = 0;
  /** Somebody has requested its removal. */
  isToGo = false;
  /** It has been taken out of the cluster. */
  isRemoved = false;
  /** And has learned of that, and ended. It never starts again. */
  hasLeft = false;
  /** Its disk was emptied: it must end, each time that it is started, and be removed. */
  isEmptied = false;
  isCorrupt = false;
  supervisor: Supervisor | undefined;
  readonly #around: Surroundings;
  #birth: Birth;
  readonly #prng: Prng;
  #disk: MemoryDisk = new MemoryDisk();
  #tables: MemoryTables = new MemoryTables();
  /** Whether the disk is nearly full. */
  #isShort = false;

  constructor(around: Surroundings, birth: Birth, name: string, seed: number) {
    this.#around = around;
    this.#birth = birth;
    this.id = birth.id;
    this.name = name;
    this.#prng = new SeededPrng(seed);
    this.log = new MemberLog(around.failed, around.entered);
    this.mood = { ...CALM, syncMsMax: around.settings.syncMsMax, stray: new StrayRecord() };
  }

  /** Empty if it joined a running cluster. */
  get firstMembers(): readonly ClusterMember[] {
    return this.#birth.firstMembers;
  }

  get raftId(): string {
    return raftId(this.id);
  }

  /** Its node, once it serves clients. */
  get serving(): Node | undefined {
    const { life } = this;
    return life?.isReady === true && !life.isStopping ? life.node : undefined;
  }

  get hasBooted(): boolean {
    return this.life?.booted !== undefined;
  }

  get isPaused(): boolean {
    return this.life?.clock.isPaused === true;
  }

  /** Whether this member knows the member with this id, and would try to reach it. */
  knows(id: bigint): boolean {
    const members = this.life?.node?.members() ?? [];
    return members.some((member) => member.id === id) || this.#birth.peers.some((peer) => peer.id === raftId(id));
  }

  /** Whether it has applied the entry in which the member with this id has published its name. */
  knowsName(id: bigint | undefined): boolean {
    return this.life?.node?.members().some((member) => member.id === id && member.name !== '') === true;
  }

  async hasLog(): Promise<boolean> {
    try {
      return await hasWal(this.#disk, WAL_PATH);
    } catch (error) {
      if (errorCode(error) === 'ENOENT') return false;
      throw error;
    }
  }

  /** Overwrites the beginning of each file of the log. The member must be down. */
  async corruptLog(): Promise<void> {
    this.#around.trace.note(`${this.name} gets a corrupt log`);
    this.isCorrupt = true;
    for (const name of await this.#disk.list(WAL_PATH)) {
      const file = await this.#disk.open(`${WAL_PATH}/${name}`);
      if ((await file.sizeBytes()) > 0) file.write(new Uint8Array(16).fill(0xff), 0);
      await file.sync();
      await file.close();
    }
  }

  /** Its response to a rejoin request, as the peer port gives it. */
  async judge(request: RejoinRequest): Promise<Omit<PeerMembers, 'clusterId'>> {
    const { life } = this;
    const endpoint = life?.endpoint;
    if (life === undefined || endpoint === undefined) throw new Error('connection refused');
    const verdict = await this.#responds(life, () => endpoint.rejoin(request));
    return { verdict, members: endpoint.members() };
  }

  /** No member is left that could notify it of its removal, so its operator ends it. */
  retire(): void {
    this.hasLeft = true;
    this.#end('is retired');
  }

  start(): void {
    if (this.supervisor === undefined) this.boot();
    else this.supervisor.start();
  }

  boot(): void {
    const { clock: world, settings, trace, stepped, failed } = this.#around;
    const clock = new ProcessClock(world, this.#prng, settings.busyOneIn, () => stepped(this));
    const life = new Life(this, ++this.lives, clock);
    this.life = life;
    life.isExcused = this.#isShort;
    this.mood.batchesFail = false;
    trace.note(`${this.name} starts, life ${life.number}`);
    const seed = this.#prng.next();
    const firstProposalId = 1 + this.#prng.next();
    this.#around.code
      .boot({
        identity: { ...this.#names(), clusterId: CLUSTER_ID, memberId: this.id },
        settings: nodeSettings(settings),
        clock,
        logger: trace.logger(this.name, () => !life.isOver),
        observer: UNOBSERVED,
        open: (hears) => this.#open(life, hears),
        firstProposalId,
        firstMembers: this.#birth.firstMembers,
        peers: this.#birth.peers,
        network: (end) => this.#join(life, end),
        tickMs: settings.tickMs,
        electionTicks: settings.electionTicks,
        catchUpEntries: settings.catchUpEntries,
        fastForward: this.#prng.next() % 2 === 0,
        prng: new SeededPrng(seed),
        fatal: (error) => this.#diesOf(life, error),
      })
      .then((booted) => this.#hasBooted(life, booted))
      .catch((error: unknown) => this.#diesOf(life, error))
      .catch(failed);
  }

  /** Kills the process. The kernel keeps what it was given, synced or not. */
  kill(): void {
    this.#leave('is killed');
  }

  /** The power goes: of what was not synced anything may be lost. */
  cutPower(): void {
    this.#lose('loses power');
  }

  /** Requests a graceful shutdown. */
  stop(): void {
    const { life } = this;
    const booted = life?.booted;
    if (life === undefined || booted === undefined || life.isStopping) return;
    this.#around.trace.note(`${this.name} begins a graceful shutdown`);
    life.isStopping = true;
    booted.stop().then(
      () => {
        if (!life.isOver) this.#end('has stopped');
      },
      (error: unknown) => this.#diesOf(life, error),
    );
  }

  /** All that it had on disk is gone. `birth`: what it is started with from here on. */
  emptyDisk(birth: Birth): void {
    this.#end('has its disk emptied');
    this.#disk = new MemoryDisk();
    this.#tables = new MemoryTables();
    this.log = new MemberLog(this.#around.failed, this.#around.entered);
    this.#birth = birth;
    this.isEmptied = true;
    this.isCorrupt = false;
  }

  pause(): void {
    this.#around.trace.note(`${this.name} is paused`);
    this.life?.clock.pause();
  }

  resume(): void {
    this.#around.trace.note(`${this.name} resumes`);
    this.life?.clock.resume();
  }

  /** Lets it lose power when it has next sent such a message; it may be there again at once. */
  dieAfter(kind: Message['kind'], isBack: boolean): void {
    if (this.life !== undefined) this.life.diesAfter = { kind, isBack };
  }

  /** Leaves this many bytes free on the disk. */
  setFreeBytes(bytes: number): void {
    this.#isShort = bytes !== Number.POSITIVE_INFINITY;
    if (this.life !== undefined && this.#isShort) this.life.isExcused = true;
    this.#disk.setFreeBytes(bytes);
    // Half the time the store is on the same disk.
    this.mood.storeIsFull = this.#isShort && bytes % 2 === 0;
  }

  /** The member's own account of its state; undefined while it does not run. */
  look(): Look | undefined {
    const { life } = this;
    const node = life?.node;
    if (life === undefined || node === undefined) return undefined;
    const { committedIndex, appliedIndex } = node.status();
    return {
      id: this.raftId,
      log: this.log,
      isLeader: node.isLeader,
      term: node.term,
      vote: () => node.log.status().vote,
      commit: committedIndex,
      applied: appliedIndex,
      revision: node.revision,
      compacted: node.store.compactRevision,
      snapshot: life.snapshot,
    };
  }

  // ---- within ----

  #names(): { name: string; peerUrls: readonly string[]; clientUrls: readonly string[] } {
    return { name: this.name, peerUrls: [`http://${this.name}:2380`], clientUrls: [`http://${this.name}:2379`] };
  }

  async #open(life: Life, hears: DiskFailure): Promise<DataDirectory> {
    const options = {
      clock: life.clock,
      prng: this.#prng,
      mood: this.mood,
      failed: (what: 'sync' | 'batch') => {
        life.isExcused = true;
        if (what === 'batch') life.rejectsWrites = true;
      },
    };
    const directory = await this.#around.code.openDataDirectory({
      disk: new SlowDisk(this.#disk, options),
      path: '/data',
      metadata: { nodeId: this.id, clusterId: CLUSTER_ID },
      wal: {
        segmentBytes: this.#around.settings.segmentBytes,
        clock: life.clock,
        onSpaceChange: (isShort) => hears.spaceChanged('write-ahead log', isShort),
      },
      tables: new SlowTables(this.#tables, options),
      backend: {
        onFailure: (error) => hears.storeFailed(error),
        onSpaceChange: (isFull) => hears.spaceChanged('store', isFull),
        clock: life.clock,
      },
    });
    this.#guard(() => this.log.opened(directory));
    return directory;
  }

  #join(life: Life, end: PeerEndpoint): Promise<PeerNetwork> {
    const { network } = this.#around;
    // It has died on the way here.
    if (life.isOver) return new Promise(() => undefined);
    const transport = network.join(this.raftId, {
      receive: (message) => this.#hears(life, () => end.receive(message)),
      hasEmptyLog: () => end.hasEmptyLog?.() === true,
      excludes: (peer, emptyLog) => end.excludes?.(peer, emptyLog),
      excluded: (why) => this.#hears(life, () => end.excluded?.(why)),
      reportDown: (peer, isDown) => this.#hears(life, () => end.reportDown?.(peer, isDown)),
      met: (peer) => {
        if (!life.isOver && !life.clock.isPaused) end.met?.(peer);
      },
      receiveSnapshot: (message, chunks) => {
        life.snapshot = Math.max(life.snapshot, message.snapshot.index);
        this.snapshots++;
        this.#around.stepped(this);
        return end.receiveSnapshot(message, chunks);
      },
      respond: (body) => this.#responds(life, () => end.respond(body)),
    });
    life.transport = transport;
    life.endpoint = end;
    return Promise.resolve({
      transport: {
        setPeers: (peers) => transport.setPeers(peers),
        send: (messages) => {
          if (!life.isOver) this.#guard(() => this.#around.says(this));
          for (const message of messages) this.#says(message);
          transport.send(messages);
        },
        sendSnapshot: (message, snapshot) => {
          this.#says(message);
          return transport.sendSnapshot(message, snapshot);
        },
        isConnected: (peer) => transport.isConnected(peer),
        request: (to, body) => transport.request(to, body),
        close: () => transport.close(),
      },
      close: () => transport.close(),
    });
  }

  /** A process that is paused hears it when it continues. */
  #hears(life: Life, hear: () => void): void {
    if (life.isOver) return;
    this.#around.stepped(this);
    if (life.clock.isPaused) life.clock.after(0, hear);
    else hear();
  }

  #responds<T>(life: Life, respond: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#hears(life, () => void respond().then(resolve, reject));
    });
  }

  #says(message: Message): void {
    const { trace, sent } = this.#around;
    trace.note(() => describeMessage(message), `${message.from}${message.to}${message.term}${message.kind}`);
    this.#guard(() => sent(this, message));
    if (this.life?.diesAfter?.kind === message.kind) this.#dieSoon(this.life, this.life.diesAfter.isBack);
  }

  #dieSoon(life: Life, isBack: boolean): void {
    life.diesAfter = undefined;
    // In a task of its own, so that the member finishes its step.
    this.#around.clock.after(0, () => {
      if (life.isOver) return;
      this.cutPower();
      if (isBack) this.start();
    });
  }

  #hasBooted(life: Life, booted: BootedNode): void {
    const { trace, failed } = this.#around;
    if (life.isOver) return;
    life.booted = booted;
    trace.note(`${this.name} runs, at entry ${booted.node.status().appliedIndex}`);
    booted.ready
      .then(() => {
        if (life.isOver) return;
        life.isReady = true;
        trace.note(`${this.name} serves`);
      })
      .catch(failed);
  }

  /** Only a disk that fails excuses the end of a member. */
  #diesOf(life: Life, error: unknown): void {
    if (life.isOver) return;
    if ((this.supervisor?.losses ?? 0) > 0 && error instanceof Error && DATA_ERRORS.includes(error.name)) {
      return this.#leave(`cannot use its data: ${error.name}`, error);
    }
    // By its name: its class may be that of a copy of the code.
    if (this.isToGo && error instanceof Error && error.name === 'MemberRemovedError') {
      this.hasLeft = true;
      this.#end('has been removed');
      return;
    }
    if (this.isEmptied && error instanceof Error && error.name === 'DataLostError')
      return this.#end('has lost its data');
    const text = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
    if (!life.isExcused) this.#around.failed(new Error(`${this.name} cannot continue: ${text}`, { cause: error }));
    // It is unknown what a failing disk has kept. The next process may still find everything in the kernel, and the
    // power may fail after that.
    if (below(this.#prng, 2) === 0) this.#lose(`cannot continue: ${text}`);
    else this.#leave(`cannot continue: ${text}`);
  }

  #leave(how: string, error?: Error): void {
    this.#end(how, error);
    // The last event-loop iteration may still try to write. It must not reach the disk that the next process uses.
    this.#disk = this.#disk.kill();
  }

  #lose(how: string): void {
    this.#around.network.unplug(this.raftId);
    this.#end(how);
    this.#disk = this.#disk.crash(this.#prng);
    this.#tables = this.#tables.crash(this.#prng);
  }

  #end(how: string, error?: Error): void {
    const { life } = this;
    if (life === undefined) return;
    this.#around.trace.note(`${this.name} ${how}`);
    this.#guard(() => this.#around.ending(this));
    this.life = undefined;
    life.end();
    this.#around.ended(life);
    this.supervisor?.memberEnded(error);
  }

  #guard(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.#around.failed(error);
    }
  }
}
