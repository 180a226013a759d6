/**
 * A machine whose member runs with --auto-rejoin. Its process is production's runWithRejoin. The host outlives the ids
 * that it runs under; each id is a SimulatedMember, which has the disk.
 *
 *     host m3    member 3 ... disk lost ... candidate ... member 8f2c (learner) ... (voter)
 */

import { below, type Prng } from '../../src/base/index.ts';
import { type PeerMembers, type RejoinRequest, raftId } from '../../src/codec/index.ts';
import type { Start } from '../../src/node/index.ts';
import { MEMBERS_MS_MAX } from '../../src/peer/index.ts';
import { ProcessClock } from './clock.ts';
import { type Birth, CLUSTER_ID, type SimulatedMember, type Supervisor, type Surroundings } from './member.ts';

export interface HostOptions {
  readonly around: Surroundings;
  readonly prng: Prng;
  readonly hosts: () => readonly SimulatedHost[];
  /** The member with this id, with an empty disk and the links of `former`. */
  readonly memberFor: (birth: Birth, former: SimulatedMember) => SimulatedMember;
}

/** One run of the host's process. */
interface HostProcess {
  readonly clock: ProcessClock;
  /** Set while it is a candidate. */
  response?: PeerMembers | undefined;
  /** Set while its member runs. Ends that run with an error. */
  fail?: ((error: Error) => void) | undefined;
}

export class SimulatedHost implements Supervisor {
  readonly name: string;
  /** The last member that ran here. Its links are the host's links. */
  member: SimulatedMember;
  /** How often its data was lost. */
  losses = 0;
  readonly #options: HostOptions;
  readonly #first: Birth;
  /** Whether the member's disk is in this host. */
  #hasDisk = true;
  #hasSetAside = false;
  #process: HostProcess | undefined;

  constructor(options: HostOptions, member: SimulatedMember) {
    this.#options = options;
    this.name = member.name;
    this.member = member;
    this.#first = { id: member.id, firstMembers: member.firstMembers, peers: [] };
    member.supervisor = this;
  }

  get peerUrls(): readonly string[] {
    return [`http://${this.name}:2380`];
  }

  /** Does nothing if the process runs. */
  start(): void {
    if (this.#process !== undefined) return;
    const { around, hosts, prng } = this.#options;
    const process: HostProcess = { clock: new ProcessClock(around.clock, prng, 0, () => undefined) };
    this.#process = process;
    // A process that was killed does nothing more.
    const ifAlive = <T>(work: () => T | Promise<T>): Promise<T> =>
      new Promise((resolve) => void process.clock.after(below(prng, 3), () => resolve(work())));
    around.code
      .runWithRejoin({
        clock: process.clock,
        logger: around.trace.logger(this.name, () => process.clock.isAlive),
        name: this.name,
        peerUrls: this.peerUrls,
        initial: hosts().flatMap((host) => (host === this ? [] : [host.peerUrls])),
        mayBootstrap: true,
        volume: {
          hasLog: () => ifAlive(async () => this.#hasDisk && (await this.member.hasLog())),
          hasHadData: () => ifAlive(() => this.#hasSetAside),
          setAside: () => ifAlive(() => this.#setAside()),
        },
        request: (urls, request) => this.#request(process, urls, request),
        listen: (response) => {
          process.response = response;
          return Promise.resolve({ close: () => ifAlive(() => void (process.response = undefined)) });
        },
        run: (start) => ifAlive(() => this.#run(process, start)),
        isStopping: () => false,
      })
      .catch(around.failed);
  }

  kill(): void {
    this.#process?.clock.kill();
    this.#process = undefined;
    if (this.#hasDisk && this.member.life !== undefined) this.member.kill();
  }

  memberEnded(error: Error | undefined): void {
    const process = this.#process;
    if (process?.fail === undefined) return;
    if (error === undefined) return this.kill();
    const { fail } = process;
    process.fail = undefined;
    fail(error);
  }

  /** Stops the host and takes its disk out. Returns the member whose disk it is, if there was one. */
  removeDisk(): SimulatedMember | undefined {
    this.#options.around.trace.note(`${this.name} loses its disk`);
    this.kill();
    this.losses++;
    this.#hasSetAside = false;
    const member = this.#hasDisk ? this.member : undefined;
    this.#detach();
    return member;
  }

  /** Stops the host and gives it the disk of a former member, in place of the one that it has. */
  insertDisk(member: SimulatedMember): void {
    this.#options.around.trace.note(`${this.name} gets the disk of ${member.raftId}`);
    this.kill();
    this.#detach();
    this.#attach(member);
  }

  #setAside(): string | undefined {
    if (!this.#hasDisk || this.member.lives === 0) return undefined;
    this.#hasSetAside = true;
    this.#detach();
    return '/data/lost';
  }

  #detach(): void {
    if (!this.#hasDisk) return;
    this.#hasDisk = false;
    this.member.supervisor = undefined;
    Object.assign(this.member, { isToGo: true, isRemoved: true, hasLeft: true });
  }

  #attach(member: SimulatedMember): void {
    this.#hasDisk = true;
    this.member = member;
    member.supervisor = this;
    Object.assign(member, { isToGo: false, isRemoved: false, hasLeft: false });
  }

  #run(process: HostProcess, start: Start): Promise<void> {
    if (start.kind === 'join') {
      const peers = start.members.map(({ id, peerUrls }) => ({ id: raftId(id), urls: peerUrls }));
      this.#attach(this.#options.memberFor({ id: start.id, firstMembers: [], peers }, this.member));
    } else if (start.kind === 'bootstrap' && !this.#hasDisk) {
      this.#attach(this.#options.memberFor(this.#first, this.member));
    }
    return new Promise((_, reject) => {
      process.fail = reject;
      this.member.boot();
    });
  }

  /** The request and its response each take the way of a message. */
  #request(process: HostProcess, urls: readonly string[], request: RejoinRequest): Promise<PeerMembers> {
    const { around, hosts } = this.#options;
    const target = hosts().find((host) => host.peerUrls[0] === urls[0]);
    return new Promise((resolve, reject) => {
      const timer = process.clock.after(MEMBERS_MS_MAX, () => reject(new Error(`no response from ${urls.join()}`)));
      if (target === undefined) return;
      const send = (from: SimulatedHost, to: SimulatedHost, arrive: () => void): void =>
        around.network.deliver(from.member.raftId, to.member.raftId, arrive);
      const back = (settle: () => void): void =>
        send(target, this, () => {
          timer.cancel();
          process.clock.after(0, settle);
        });
      send(this, target, () => {
        target.#respond(request).then(
          (response) => back(() => resolve(response)),
          (error: Error) => back(() => reject(error)),
        );
      });
    });
  }

  async #respond(request: RejoinRequest): Promise<PeerMembers> {
    const process = this.#process;
    if (process?.response !== undefined) return process.response;
    if (process?.fail === undefined) throw new Error('connection refused');
    return { clusterId: CLUSTER_ID, ...(await this.member.judge(request)) };
  }
}
