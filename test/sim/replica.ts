/**
 * A replica in front of the simulated cluster. It runs the code of src/replica on a simulated disk and calls the
 * services of the members. It is killed, loses power and is partitioned from members. Its clients must see the same
 * history as those of the members.
 */

import {
  below,
  ERRORS,
  type Logger,
  type Prng,
  pick,
  present,
  RequestError,
  SeededPrng,
} from '../../src/base/index.ts';
import { encodeKeyValue, type RangeOperation, type RangeResult } from '../../src/mvcc/index.ts';
import { LogThrottle } from '../../src/peer/index.ts';
import type { Replica, Upstream } from '../../src/replica/index.ts';
import type { ConnectionCall } from '../../src/replica/upstream/connection.ts';
import { decodeRangeResponse, encodeRangeRequest } from '../../src/replica/upstream/messages.ts';
import {
  CallError,
  type CallListener,
  type CallStatus,
  INTERNAL,
  intercept,
  type Methods,
} from '../../src/wire/index.ts';
import { MemoryDisk } from '../support/memory-disk.ts';
import { MemoryTables } from '../support/memory-tables.ts';
import type { SimulatedClock } from '../support/simulated-clock.ts';
import { ProcessClock } from './clock.ts';
import type { SimulatedCode } from './code.ts';
import type { Life, SimulatedMember } from './member.ts';
import type { ProcessLife, Reader, Server } from './process.ts';
import type { Settings } from './settings.ts';
import { type DiskMood, SlowDisk, SlowTables } from './slow-disk.ts';
import type { Trace } from './trace.ts';
import { MemoryConnection, UpstreamLink } from './upstream-call.ts';

export interface SimulatedReplicaOptions {
  readonly code: SimulatedCode;
  readonly clock: SimulatedClock;
  readonly prng: Prng;
  readonly settings: Settings;
  readonly trace: Trace;
  readonly members: () => readonly SimulatedMember[];
  readonly failed: (error: unknown) => void;
  /** Called when the process has ended. Its responses will not come. */
  readonly ended: (life: ProcessLife) => void;
}

const REQUEST_BYTES_MAX = 1024 * 1024;
const PROGRESS_MS = 1000;
const ELECTION_MS = 1000;
/** The message that a replica logs when it begins to copy. */
const COPYING = 'copying the upstream';
const RANGE = '/etcdserverpb.KV/Range';
const WATCH = '/etcdserverpb.Watch/Watch';

class ReplicaLife implements ProcessLife {
  readonly member: SimulatedReplica;
  readonly clock: ProcessClock;
  readonly connections = new Set<MemoryConnection>();
  /** Set when it serves clients. */
  replica: Replica | undefined;
  node: Reader | undefined;
  /** The connection of its clients. */
  clients: MemoryConnection | undefined;
  readonly isStopping = false;

  constructor(member: SimulatedReplica, clock: ProcessClock) {
    this.member = member;
    this.clock = clock;
  }

  get isOver(): boolean {
    return this.member.life !== this;
  }
}

export class SimulatedReplica implements Server {
  readonly name: string;
  life: ReplicaLife | undefined;
  /** How often it has copied the cluster. */
  copies = 0;
  readonly #options: SimulatedReplicaOptions;
  readonly #mood: DiskMood;
  #disk: MemoryDisk = new MemoryDisk();
  #tables: MemoryTables = new MemoryTables();
  readonly #links = new Map<SimulatedMember, UpstreamLink>();
  /** The services of each member process. */
  readonly #services = new WeakMap<Life, Methods>();

  constructor(options: SimulatedReplicaOptions, name: string) {
    const { syncMsMax } = options.settings;
    this.name = name;
    this.#options = options;
    this.#mood = {
      syncMsMax,
      batchMsMax: syncMsMax,
      syncFails: false,
      flushFails: false,
      batchesFail: false,
      storeIsFull: false,
    };
  }

  get serving(): Reader | undefined {
    return this.life?.node;
  }

  /** Whether it has the newest revision and is compacted as the cluster is. */
  hasAll(revision: number, compacted: number): boolean {
    const state = this.life?.replica?.state;
    // A compaction at revision 1 removes nothing, and no read can distinguish it from none.
    return state?.currentRevision === revision && Math.max(1, state.store.compactRevision) >= compacted;
  }

  start(): void {
    const { clock: world, prng, settings, trace, code, failed } = this.#options;
    const clock = new ProcessClock(world, new SeededPrng(prng.next()), settings.busyOneIn, () => undefined);
    const life = new ReplicaLife(this, clock);
    this.life = life;
    trace.note(`${this.name} starts`);
    const ends = (error: Error): void => {
      if (!life.isOver) failed(new Error(`${this.name} cannot continue: ${error.message}`, { cause: error }));
    };
    const disk = { clock, prng, mood: this.#mood, failed: () => undefined };
    const upstream = new code.replica.Upstream({
      endpoints: this.#options.members().map(({ name }) => name),
      open: (endpoint, { onOpen, onClosed }) => this.#connect(life, endpoint, onOpen, onClosed),
      clock,
      showsCertificate: false,
      onProblem: ({ endpoint, reason }) => trace.note(`${this.name}   cannot use ${endpoint}: ${reason}`),
    });
    code.replica.Replica.start({
      responseBytesMax: 2 ** 26,
      upstream,
      clock,
      logger: this.#logger(life),
      logThrottle: new LogThrottle(clock),
      disk: new SlowDisk(this.#disk, disk),
      tables: new SlowTables(this.#tables, disk),
      path: '/data',
      backend: { clock, onFailure: ends },
      keys: new code.replica.CopiedKeys(settings.replicaPrefixes),
      copiesHistory: below(prng, 4) === 0,
      attributes: { name: this.name, clientUrls: [] },
      memberId: BigInt(below(prng, 1000) + 1000),
      restarts: false,
      fatal: ends,
    })
      .then(async (replica) => {
        await replica.untilReady();
        if (life.isOver) return;
        this.#serve(life, replica, upstream);
        trace.note(`${this.name} serves from revision ${replica.state.currentRevision}`);
      })
      .catch(ends);
  }

  /** Lets one random fault happen, or its end. */
  act(): void {
    const { prng, trace, members } = this.#options;
    const choice = below(prng, 10);
    if (this.life === undefined) return choice < 6 ? this.start() : undefined;
    if (choice === 0) return this.#end(false);
    if (choice === 1) return this.#end(true);
    if (choice === 4) return this.#replace();
    const member = pick(prng, members());
    if (choice > 6) return this.heal();
    if (choice > 3) return undefined;
    trace.note(`${this.name} is partitioned from ${member.name}`);
    this.#linkTo(member).isCut = true;
    return undefined;
  }

  /** Repairs all links and starts the replica if it does not run. */
  heal(): void {
    for (const link of this.#links.values()) link.isCut = false;
    if (this.life === undefined) this.start();
  }

  describe(): string {
    const state = this.life?.replica?.state;
    if (state === undefined) return `${this.name} does not serve`;
    return `${this.name} has revision ${state.currentRevision}, compacted at ${state.store.compactRevision}`;
  }

  /** Begins a call as a client. Undefined while the replica does not serve. */
  call(path: string, listener: CallListener): ConnectionCall | undefined {
    return this.life?.clients?.call(path, listener);
  }

  #serve(life: ReplicaLife, replica: Replica, upstream: Upstream): void {
    const { clock: world, code, prng, settings } = this.#options;
    const { clock } = life;
    const serving = new code.rpc.ServingState(true);
    const methods = code.replica.replicaMethods({ ...this.#serviceOptions(clock), replica, upstream, serving });
    life.clients = new MemoryConnection({
      link: new UpstreamLink(world, new SeededPrng(prng.next()), settings.delayMsMax),
      here: clock,
      there: clock,
      methods,
      statusOf: (error) => this.#statusOf(error),
      onOpen: () => undefined,
      onClosed: () => undefined,
    });
    life.connections.add(life.clients);
    life.replica = replica;
    const { memberId, watchable } = replica.member;
    // The method does the ReadIndex, and may forward the read.
    const range = (operation: RangeOperation): Promise<RangeResult> => this.#range(life, operation);
    life.node = { memberId, watchable, isLearner: false, readIndex: () => Promise.resolve(), range };
  }

  #range({ clients }: ReplicaLife, { range, revision, serializable }: RangeOperation): Promise<RangeResult> {
    return new Promise((resolve, reject) => {
      const call = present(clients, 'a connection').call(RANGE, {
        message: (bytes) => {
          const { header, kvs, more, count } = decodeRangeResponse(bytes);
          resolve({ kind: 'range', revision: header.revision, kvs: kvs.map(encodeKeyValue), more, count });
        },
        ended: (status) =>
          reject(status.message === ERRORS.compacted.text ? new RequestError('compacted') : new CallError(status)),
      });
      call.write(encodeRangeRequest({ range, revision, serializable }));
      call.end();
    });
  }

  /** A new replica replaces it, and copies a cluster that has a history. */
  #replace(): void {
    this.#end(false);
    this.#options.trace.note(`${this.name} loses its disk`);
    this.#disk = new MemoryDisk();
    this.#tables = new MemoryTables();
    this.start();
  }

  #serviceOptions(clock: ProcessClock) {
    return {
      clock,
      prng: new SeededPrng(this.#options.prng.next()),
      progressIntervalMs: PROGRESS_MS,
      requestBytesMax: REQUEST_BYTES_MAX,
      txnOpsMax: 128,
      observe: () => undefined,
    };
  }

  #end(losesPower: boolean): void {
    const { life } = this;
    if (life === undefined) return;
    const { trace, prng, ended } = this.#options;
    trace.note(`${this.name} ${losesPower ? 'loses power' : 'is killed'}`);
    this.life = undefined;
    life.clock.kill();
    for (const connection of life.connections) connection.lose();
    ended(life);
    this.#disk = losesPower ? this.#disk.crash(prng) : this.#disk.kill();
    if (losesPower) this.#tables = this.#tables.crash(prng);
  }

  #connect(
    life: ReplicaLife,
    endpoint: string,
    onOpen: () => void,
    onClosed: (problem: string) => void,
  ): MemoryConnection {
    const member = present(
      this.#options.members().find(({ name }) => name === endpoint),
      endpoint,
    );
    const there = member.serving === undefined ? undefined : member.life;
    const connection: MemoryConnection = new MemoryConnection({
      link: this.#linkTo(member),
      here: life.clock,
      there: there?.clock ?? life.clock,
      methods: there === undefined ? new Map() : this.#servicesOf(there),
      statusOf: (error) => this.#statusOf(error),
      onOpen,
      onClosed: (problem) => {
        life.connections.delete(connection);
        onClosed(problem);
      },
    });
    life.connections.add(connection);
    const lose = (): void => void life.clock.after(0, () => connection.lose());
    if (there === undefined) lose();
    else there.onEnd(lose);
    return connection;
  }

  #logger(life: ReplicaLife): Logger {
    const { trace } = this.#options;
    const say = (message: string): void => {
      if (life.isOver) return;
      trace.note(`${this.name}   "${message}"`);
      if (message === COPYING) this.copies++;
    };
    const logger: Logger = {
      debug: () => undefined,
      info: say,
      warn: say,
      error: say,
      fatal: say,
      child: () => logger,
      named: () => logger,
    };
    return logger;
  }

  #linkTo(member: SimulatedMember): UpstreamLink {
    const { clock, prng, settings } = this.#options;
    const link = this.#links.get(member) ?? new UpstreamLink(clock, new SeededPrng(prng.next()), settings.delayMsMax);
    this.#links.set(member, link);
    return link;
  }

  #servicesOf(life: Life): Methods {
    const known = this.#services.get(life);
    if (known !== undefined) return known;
    const { code } = this.#options;
    const { clock } = life;
    const member = present(life.node, 'a member that serves');
    const { preconditions, Callers, kvMethods, maintenanceMethods, watchMethod } = code.rpc;
    const callers = new Callers({ member, clock, jwt: undefined, usesCertificates: false });
    const options = {
      ...this.#serviceOptions(clock),
      member,
      callers,
      watchable: member.watchable,
      header: member,
      access: code.rpc.memberWatchAccess(member, callers),
    };
    const all = new Map([
      ...kvMethods(options),
      ...maintenanceMethods(options),
      [WATCH, watchMethod(options)] as const,
    ]);
    const checked = preconditions({ member, clock, electionMs: ELECTION_MS });
    const methods = new Map(Array.from(all, ([name, method]) => [name, intercept(name, method, checked)]));
    this.#services.set(life, methods);
    return methods;
  }

  #statusOf(error: unknown): CallStatus {
    const status = this.#options.code.callStatusOf(error);
    if (status === undefined) this.#options.failed(error);
    return status ?? INTERNAL;
  }
}
