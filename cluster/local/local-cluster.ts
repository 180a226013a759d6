/**
 * A cluster of real processes on this machine, with links between them that can be cut. The runner and the chaos run
 * use it. Data, logs and the list of members are below one directory, so a stopped cluster can continue.
 *
 *     cluster.etcd/  cluster.json  n1/  n1.log  n2/  n2.log  n3/  n3.log
 */

import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, type Credentials, connect, type MemberInfo } from '../../src/client/index.ts';
import { type ClusterTls, makeClusterTls } from '../certificates/index.ts';
import { requireBuilt } from '../process/index.ts';
import { CAN_FIND_SOCKET_OWNERS, type Link } from '../proxy/index.ts';
import { FailpointClient } from './failpoint-client.ts';
import {
  addressesOf,
  clientEndpointOf,
  failpointAddressOf,
  type Joining,
  type Layout,
  LOOPBACK_HOSTS,
  MEMBERS_MAX,
  type MemberAddresses,
  peerUrlOf,
} from './layout.ts';
import { endLeftovers, type Leftover } from './leftovers.ts';
import { Member } from './member.ts';
import { type ClusterView, LOGIN_REQUIRED, Monitor } from './monitor.ts';
import { PeerLinks } from './peer-links.ts';

export interface LocalClusterOptions {
  /**
   * The server: any program with etcd's flags. It is started directly, because a shell in between would get the
   * signals.
   */
  readonly command: readonly [string, ...string[]];
  /** Further flags for every member. */
  readonly flags?: readonly string[];
  /** Further variables for every member. */
  readonly env?: Readonly<Record<string, string>>;
  /** Whether members have failpoints. */
  readonly failpoints?: boolean;
  readonly directory: string;
  /** The number of members of a new cluster. */
  readonly size: number;
  /** Whether the directory is emptied first. */
  readonly fresh?: boolean;
  /** The first port, two for each member, instead of 2379, 22379, 32379. */
  readonly firstPort?: number | undefined;
  /** Mutual TLS on both ports of every member. */
  readonly secure?: boolean;
  /** Used for requests to the members when auth is on. */
  readonly credentials?: Credentials | undefined;
  readonly onNote?: (text: string) => void;
}

/** A member in cluster.json. */
interface Remembered {
  readonly number: number;
  readonly joining: Joining;
  /** The pid when this was written. */
  readonly pid: number | undefined;
}

interface MemberList {
  /** 0 for the default ports. */
  readonly firstPort: number;
  readonly secure: boolean;
  /** In order of their numbers. */
  readonly members: readonly Remembered[];
}

const LIST_FILE = 'cluster.json';
const LOOK_EVERY_MS = 100;
const READY_WITHIN_MS = 120_000;
const CHANGE_WITHIN_MS = 30_000;
/** The emptied member may have to wait until others start and respond. */
const REJECTED_WITHIN_MS = 120_000;

export class LocalCluster {
  readonly directory: string;
  readonly #options: LocalClusterOptions;
  readonly #layout: Layout;
  readonly #members = new Map<number, Member>();
  readonly #links: PeerLinks;
  readonly #monitor: Monitor;
  readonly #clusterTls: ClusterTls | undefined;

  private constructor(options: LocalClusterOptions, clusterTls: ClusterTls | undefined) {
    this.#options = options;
    this.#clusterTls = clusterTls;
    this.#layout = { firstPort: options.firstPort, linked: CAN_FIND_SOCKET_OWNERS, secure: clusterTls !== undefined };
    this.#monitor = new Monitor(clusterTls?.client, options.credentials);
    this.directory = resolve(options.directory);
    this.#links = new PeerLinks(() => this.#pids());
  }

  /** Starts all members. Resolves when the processes run; untilReady waits for a leader. */
  static async start(options: LocalClusterOptions): Promise<LocalCluster> {
    requireBuilt(options.command);
    const directory = resolve(options.directory);
    await mkdir(directory, { recursive: true });
    await endLeftovers(await memberMarks(directory));
    if (options.fresh === true) await forgetAll(directory);
    const { firstPort, secure, members: known } = await remembered(directory);
    if (known.length > 0 && firstPort !== (options.firstPort ?? 0)) {
      throw new Error(`the cluster in ${directory} was made with other ports: use another --data-dir`);
    }
    const isSecure = options.secure ?? false;
    if (known.length > 0 && secure !== isSecure) {
      throw new Error(
        `the cluster in ${directory} was made ${secure ? 'with' : 'without'} TLS: use another --data-dir`,
      );
    }
    const clusterTls = isSecure ? await makeClusterTls(join(directory, 'tls'), LOOPBACK_HOSTS) : undefined;
    const cluster = new LocalCluster(options, clusterTls);
    try {
      for (const { number, joining } of known.length > 0 ? known : cluster.#fresh(options.size)) {
        await cluster.#links.addMember(cluster.#createMember(number, joining).addresses);
      }
      for (const member of cluster.members) await member.start();
      await cluster.#remember();
    } catch (error) {
      await cluster.down();
      throw error;
    }
    return cluster;
  }

  /** The clients' TLS options; undefined if the cluster does not use TLS. */
  get tls(): ClusterTls['client'] | undefined {
    return this.#clusterTls?.client;
  }

  get members(): readonly Member[] {
    return [...this.#members.entries()].sort(([a], [b]) => a - b).map(([, member]) => member);
  }

  /** The members' client endpoints. */
  get endpoints(): readonly string[] {
    return this.members.map(({ addresses }) => clientEndpointOf(addresses));
  }

  /** Throws if there is no member of that name. */
  member(name: string): Member {
    const member = this.members.find((candidate) => candidate.name === name);
    if (member === undefined) {
      throw new Error(`no member ${name}: there are ${this.members.map((each) => each.name).join(', ')}`);
    }
    return member;
  }

  look(): Promise<ClusterView> {
    return this.#monitor.look(this.members);
  }

  /** Resolves when every running member follows one leader. Rejects if that takes too long, or if a member ends. */
  async untilReady(withinMs: number = READY_WITHIN_MS): Promise<ClusterView> {
    const giveUpAt = Date.now() + withinMs;
    for (;;) {
      const view = await this.look();
      const running = view.members.filter(({ role }) => role !== 'down' && role !== 'paused');
      const led = running.every(({ status }) => status !== undefined && status.leader !== 0n);
      if (led && view.leader !== undefined) return view;
      if (running.some(({ role }) => role === 'guarded')) throw new Error(LOGIN_REQUIRED);
      if (Date.now() > giveUpAt) throw new Error(`no leader within ${withinMs} ms; see the logs in ${this.directory}`);
      if (running.length === 0) throw new Error(`no member runs; see the logs in ${this.directory}`);
      await sleep(LOOK_EVERY_MS);
    }
  }

  async kill(name: string): Promise<void> {
    await this.member(name).kill();
  }

  /** `env` applies to this process only, not to later ones of the member. */
  async start(name: string, env: Readonly<Record<string, string>> = {}): Promise<void> {
    await this.member(name).start(env);
    await this.#remember();
  }

  /**
   * Starts a stopped member with an empty disk and this cluster state. The others must reject it: see untilRejected.
   */
  async startEmptied(name: string, state: Joining['state']): Promise<void> {
    const member = this.member(name);
    await member.emptyDisk(state);
    await member.start();
    member.expectEnd();
  }

  /** Resolves when a member has exited on its own. Rejects if it keeps running. */
  async untilRejected(name: string): Promise<void> {
    const giveUpAt = Date.now() + REJECTED_WITHIN_MS;
    while (this.member(name).state !== 'down') {
      if (Date.now() > giveUpAt) throw new Error(`${name} keeps running, although all that it had on disk is gone`);
      await sleep(LOOK_EVERY_MS);
    }
  }

  pause(name: string): void {
    this.member(name).pause();
  }

  resume(name: string): void {
    this.member(name).resume();
  }

  /** Needs a cluster that was started with failpoints. */
  async arm(name: string, failpoint: string, terms: string): Promise<void> {
    await this.#failpoints(this.member(name)).arm(failpoint, terms);
  }

  /** Turns off every failpoint of every running member. */
  async disarm(): Promise<void> {
    if (this.#options.failpoints !== true) return;
    for (const member of this.members) if (member.state === 'running') await this.#disarm(member);
  }

  /** The link for what `from` sends to `to`. */
  link(from: string, to: string): Link {
    return this.#links.between(this.member(from).name, this.member(to).name);
  }

  /** Cuts both directions between two members. */
  cut(one: string, other: string): void {
    if (one === other) throw new Error(`${one} has no link to itself`);
    this.link(one, other).set({ cut: true });
    this.link(other, one).set({ cut: true });
  }

  heal(): void {
    this.#links.heal();
  }

  /** The disturbed links, in words. */
  get faults(): readonly string[] {
    return this.#links.describe();
  }

  /** Adds a member, a voter by default, and starts it. Resolves to its name. Rejects with the server's rejection. */
  async add({ isLearner = false }: { readonly isLearner?: boolean } = {}): Promise<string> {
    const number = Array.from({ length: MEMBERS_MAX }, (_, i) => i + 1).find((free) => !this.#members.has(free));
    if (number === undefined) throw new Error(`a local cluster has ${MEMBERS_MAX} members at most`);
    const addresses = addressesOf(number, this.#layout);
    // First, because the cluster would count a member whose address is taken and that never comes.
    await this.#links.addMember(addresses);
    const joining = await this.#joining(addresses, isLearner).catch(async (error: unknown) => {
      await this.#links.removeMember(addresses.name);
      throw error;
    });
    const member = this.#createMember(number, joining);
    await member.forget();
    await member.start();
    await this.#remember();
    return member.name;
  }

  /** Adds the member to the cluster. Resolves to what the member needs to join. */
  #joining(addresses: MemberAddresses, isLearner: boolean): Promise<Joining> {
    return this.#change(async (client) => {
      const url = peerUrlOf(addresses);
      const before = await client.memberList();
      // An earlier attempt whose response was lost may have added it.
      const isKnown = before.members.some(({ peerUrls }) => peerUrls.includes(url));
      const { members } = isKnown ? before : await client.memberAdd([url], { isLearner });
      const namedAs = ({ name, peerUrls }: MemberInfo): string => (peerUrls.includes(url) ? addresses.name : name);
      const urls = members.flatMap((member) => member.peerUrls.map((each) => `${namedAs(member)}=${each}`));
      return { initialCluster: urls.join(','), state: 'existing' };
    });
  }

  /**
   * Makes a learner a voter, unless it is one. Rejects with the server's rejection, for instance because it has not
   * caught up.
   */
  async promote(name: string): Promise<void> {
    const member = this.member(name);
    await this.#change(async (client) => {
      const info = await infoOf(client, member);
      if (info === undefined) throw new Error(`the cluster does not know ${name}`);
      if (info.isLearner) await client.memberPromote(info.id);
    });
  }

  /** Removes a member from the cluster, ends it, and deletes its data. Rejects with the server's rejection. */
  async remove(name: string): Promise<void> {
    const member = this.member(name);
    await this.#change(async (client) => {
      const info = await infoOf(client, member);
      // A member that learns of its removal ends by itself.
      member.expectEnd();
      if (info !== undefined) await client.memberRemove(info.id);
    });
    await member.stop();
    await member.forget();
    await this.#links.removeMember(name);
    for (const [number, each] of this.#members) if (each === member) this.#members.delete(number);
    await this.#remember();
  }

  /** Stops all members in order and frees the ports. The data stays. May be called again. */
  async down(): Promise<void> {
    // A leader needs its links to hand over.
    this.heal();
    await Promise.all(this.members.map((member) => member.stop()));
    this.#monitor.close();
    await this.#links.close();
  }

  #fresh(size: number): readonly { readonly number: number; readonly joining: Joining }[] {
    const numbers = Array.from({ length: size }, (_, i) => i + 1);
    const founders = numbers.map((number) => addressesOf(number, this.#layout));
    const initialCluster = founders.map((addresses) => `${addresses.name}=${peerUrlOf(addresses)}`).join(',');
    return numbers.map((number) => ({ number, joining: { initialCluster, state: 'new' } }));
  }

  #createMember(number: number, joining: Joining): Member {
    const addresses = addressesOf(number, this.#layout);
    const member = new Member(addresses, {
      command: this.#options.command,
      flags: [...(this.#options.flags ?? []), ...(this.#clusterTls?.flags ?? [])],
      env: {
        ...this.#options.env,
        ...(this.#options.failpoints === true ? { GOFAIL_HTTP: failpointAddressOf(addresses) } : {}),
      },
      directory: this.directory,
      joining,
      onDeath: ({ name, logFile }, how) => this.#options.onNote?.(`${name} exited unexpectedly ${how}, see ${logFile}`),
    });
    this.#members.set(number, member);
    return member;
  }

  async #change<T>(change: (client: Client) => Promise<T>): Promise<T> {
    const running = this.members.filter(({ state }) => state === 'running');
    if (running.length === 0) throw new Error('no member runs');
    const endpoints = running.map(({ addresses }) => clientEndpointOf(addresses));
    const { credentials } = this.#options;
    await using client = connect({ endpoints, tls: this.tls, credentials, deadlineMs: CHANGE_WITHIN_MS });
    return await change(client);
  }

  #failpoints(member: Member): FailpointClient {
    return new FailpointClient(failpointAddressOf(member.addresses));
  }

  async #disarm(member: Member): Promise<void> {
    const giveUpAt = Date.now() + CHANGE_WITHIN_MS;
    for (;;) {
      const failure = await this.#failpoints(member)
        .disarmAll()
        .then(
          () => undefined,
          (error: unknown) => error,
        );
      // The member may have crashed at a failpoint, and its end may not have been noticed yet.
      if (failure === undefined || member.state === 'down') return;
      if (Date.now() > giveUpAt) throw failure;
      await sleep(LOOK_EVERY_MS);
    }
  }

  #pids(): ReadonlyMap<number, string> {
    const pids = new Map<number, string>();
    for (const { pid, name } of this.members) if (pid !== undefined) pids.set(pid, name);
    return pids;
  }

  async #remember(): Promise<void> {
    const members = [...this.#members].map(([number, { joining, pid }]) => ({ number, joining, pid }));
    const list: MemberList = { firstPort: this.#options.firstPort ?? 0, secure: this.tls !== undefined, members };
    await writeFile(join(this.directory, LIST_FILE), `${JSON.stringify(list, undefined, 2)}\n`);
  }
}

/** The cluster's entry for the member; undefined if it has none. */
async function infoOf(client: Client, member: Member): Promise<MemberInfo | undefined> {
  const { members } = await client.memberList();
  const url = peerUrlOf(member.addresses);
  return members.find(({ peerUrls }) => peerUrls.includes(url));
}

/** The members that the directory has had; none if it is new. */
async function remembered(directory: string): Promise<MemberList> {
  try {
    return JSON.parse(await readFile(join(directory, LIST_FILE), 'utf8')) as MemberList;
  } catch (error) {
    if (error instanceof SyntaxError) throw new Error(`${directory}/${LIST_FILE} is corrupt`, { cause: error });
    return { firstPort: 0, secure: false, members: [] };
  }
}

/** How to recognize the processes of these members. */
export async function memberMarks(directory: string): Promise<readonly Leftover[]> {
  const { members } = await remembered(directory);
  return members.map(({ number, pid }) => ({ pid, mark: join(resolve(directory), `n${number}`) }));
}

async function forgetAll(directory: string): Promise<void> {
  const names = Array.from({ length: MEMBERS_MAX }, (_, i) => `n${i + 1}`);
  for (const name of [LIST_FILE, ...names, ...names.map((each) => `${each}.log`)]) {
    await rm(join(directory, name), { recursive: true, force: true });
  }
}
