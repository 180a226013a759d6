/**
 * One member of a local cluster: its addresses, its directory, and its process if it runs. Its output goes to a log
 * file, so that nothing is lost and no pipe fills up when nobody reads. Signals go to the pid that was started.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, fstatSync, openSync, readFileSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { serverSaid } from '../process/index.ts';
import { flagsOf, type Joining, type MemberAddresses } from './layout.ts';

export type MemberState = 'running' | 'paused' | 'down';

export interface MemberOptions {
  /** The program and its first arguments. */
  readonly command: readonly [string, ...string[]];
  /** Further flags, the same for all members. */
  readonly flags: readonly string[];
  /** Added to this process's environment. */
  readonly env: Readonly<Record<string, string>>;
  /** The directory above the member's data and log. */
  readonly directory: string;
  readonly joining: Joining;
  /** Called when the process exits unexpectedly. */
  readonly onDeath: (member: Member, how: string) => void;
}

/** How long a member may take to stop before it is killed. */
const STOP_WITHIN_MS = 8_000;

export class Member {
  readonly addresses: MemberAddresses;
  readonly #options: MemberOptions;
  #child: ChildProcess | undefined;
  #gone: Promise<string> = Promise.resolve('never started');
  #state: MemberState = 'down';
  #ending = false;
  #joining: Joining;

  constructor(addresses: MemberAddresses, options: MemberOptions) {
    this.addresses = addresses;
    this.#options = options;
    this.#joining = options.joining;
  }

  get name(): string {
    return this.addresses.name;
  }

  get state(): MemberState {
    return this.#state;
  }

  get pid(): number | undefined {
    return this.#state === 'down' ? undefined : this.#child?.pid;
  }

  get joining(): Joining {
    return this.#joining;
  }

  get dataDir(): string {
    return join(this.#options.directory, this.name);
  }

  get logFile(): string {
    return join(this.#options.directory, `${this.name}.log`);
  }

  /**
   * Starts the process; `env` applies to this process only. Resolves when it runs, which is before it responds. Rejects
   * if the program cannot be started.
   */
  async start(env: Readonly<Record<string, string>> = {}): Promise<void> {
    if (this.#state !== 'down') throw new Error(`${this.name} is ${this.#state} already`);
    await mkdir(this.#options.directory, { recursive: true });
    const [program, ...first] = this.#options.command;
    const flags = [...flagsOf(this.addresses, this.dataDir, this.#joining), ...this.#options.flags];
    const log = openSync(this.logFile, 'a');
    const begun = fstatSync(log).size;
    // In a process group of its own, so that Ctrl-C reaches only the runner, which then stops the members in order.
    const child = spawn(program, [...first, ...flags], {
      stdio: ['ignore', log, log],
      detached: true,
      env: { ...process.env, ...this.#options.env, ...env },
    });
    closeSync(log);
    const { pid } = child;
    if (pid === undefined) {
      const [error] = (await once(child, 'error')) as [Error];
      throw new Error(`${program} could not be started: ${error.message}`, { cause: error });
    }
    this.#child = child;
    this.#state = 'running';
    this.#ending = false;
    const killWithUs = (): void => void child.kill('SIGKILL');
    process.on('exit', killWithUs);
    this.#gone = new Promise((resolve) => {
      child.on('exit', (code, signal) => {
        process.off('exit', killWithUs);
        this.#state = 'down';
        const how = signal ?? `exit code ${code}`;
        serverSaid(program, pid, () => this.#logFrom(begun));
        if (!this.#ending) this.#options.onDeath(this, `(${how})${lastError(this.#logFrom(begun))}`);
        resolve(how);
      });
    });
  }

  /** After this call the end of the process is not reported. */
  expectEnd(): void {
    this.#ending = true;
  }

  /** Sends SIGKILL. Resolves when the process is gone. */
  async kill(): Promise<void> {
    await this.#end('SIGKILL');
  }

  /** Sends SIGTERM, and SIGKILL if that takes too long. Resolves when the process is gone. */
  async stop(): Promise<void> {
    if (this.#state === 'paused') this.resume();
    const stopped = this.#end('SIGTERM');
    const deadline = new AbortController();
    const late = sleep(STOP_WITHIN_MS, 'late' as const, { signal: deadline.signal }).catch(() => 'stopped' as const);
    if ((await Promise.race([stopped, late])) === 'late') await this.#end('SIGKILL');
    deadline.abort();
  }

  /** Sends SIGSTOP: the process keeps its connections and does nothing. */
  pause(): void {
    if (this.#state !== 'running') throw new Error(`${this.name} is ${this.#state}`);
    this.#child?.kill('SIGSTOP');
    this.#state = 'paused';
  }

  resume(): void {
    if (this.#state !== 'paused') throw new Error(`${this.name} is ${this.#state}`);
    this.#child?.kill('SIGCONT');
    this.#state = 'running';
  }

  /** Removes its data, and sets the --initial-cluster-state of later starts. The process must be down. */
  async emptyDisk(state: Joining['state']): Promise<void> {
    await rm(this.dataDir, { recursive: true, force: true });
    this.#joining = { ...this.#joining, state };
  }

  /** Removes its data and its log. */
  async forget(): Promise<void> {
    await rm(this.dataDir, { recursive: true, force: true });
    await rm(this.logFile, { force: true });
  }

  /** Empty if the log has been removed. */
  #logFrom(begun: number): string {
    return existsSync(this.logFile) ? readFileSync(this.logFile).toString('utf8', begun) : '';
  }

  async #end(signal: NodeJS.Signals): Promise<void> {
    this.#ending = true;
    if (this.#state !== 'down') this.#child?.kill(signal);
    await this.#gone;
  }
}

/** What a log says last of an error, or nothing. The log may be gone when somebody reads of the member's end. */
function lastError(log: string): string {
  const line = log.split('\n').findLast((text) => text.includes('"fatal"')) ?? '';
  const [, error] = /"error":"((?:[^"\\]|\\.)*)"/.exec(line) ?? [];
  return error === undefined ? '' : `: ${error}`;
}
