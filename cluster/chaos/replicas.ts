/**
 * Replicas in front of the cluster. Clients use them like members. The first, third and fifth copy only every other
 * slot of keys. Now and then one is killed and restarted, every other time without its data.
 */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { commandOf, ServerProcess } from '../process/index.ts';
import { SLOTS, slotPrefix } from '../workload/index.ts';

/** Replicas use the ports after those of all members. */
const PORT_OFFSET = 20;
const KILL_EVERY_MS = 10_000;
const PREFIXES = Array.from({ length: SLOTS / 2 }, (_, i) => `--prefix=${slotPrefix(2 * i)}`);

export interface ReplicasOptions {
  readonly count: number;
  /** The cluster's endpoints. */
  readonly endpoints: readonly string[];
  readonly directory: string;
  readonly firstPort: number;
  readonly onNote: (text: string) => void;
}

export interface ReplicaAddress {
  readonly name: string;
  readonly endpoint: string;
}

export class Replicas {
  readonly #options: ReplicasOptions;
  readonly #running: ServerProcess[] = [];
  readonly #stop = new AbortController();
  #killing: Promise<void> = Promise.resolve();

  private constructor(options: ReplicasOptions) {
    this.#options = options;
  }

  /** Resolves when all replicas serve. */
  static async start(options: ReplicasOptions): Promise<Replicas> {
    const replicas = new Replicas(options);
    for (let i = 0; i < options.count; i++) replicas.#running.push(await replicas.#start(i));
    return replicas;
  }

  get addresses(): readonly ReplicaAddress[] {
    return this.#running.map(({ endpoint }, i) => ({ name: nameOf(i), endpoint }));
  }

  /** Kills one replica after the other until rest(). */
  torment(): void {
    this.#killing = this.#killOneByOne();
  }

  /** Ends the kills. Resolves when all replicas serve. */
  async rest(): Promise<void> {
    this.#stop.abort();
    await this.#killing;
  }

  async close(): Promise<void> {
    // rest() has reported a failed restart, unless the run has failed before.
    await Promise.allSettled([this.rest()]);
    await Promise.all(this.#running.map((server) => server.kill('SIGKILL')));
  }

  async #killOneByOne(): Promise<void> {
    const { count, directory, onNote } = this.#options;
    if (count === 0) return;
    for (let kills = 0; ; kills++) {
      await sleep(KILL_EVERY_MS, undefined, { signal: this.#stop.signal }).catch((error: unknown) => {
        if (!this.#stop.signal.aborted) throw error;
      });
      if (this.#stop.signal.aborted) return;
      const i = kills % count;
      const losesData = Math.floor(kills / count) % 2 === 0;
      onNote(`${nameOf(i)} is killed and started again${losesData ? ' without its data' : ''}`);
      await this.#running[i]?.kill('SIGKILL');
      if (losesData) await rm(join(directory, nameOf(i)), { recursive: true });
      this.#running[i] = await this.#start(i);
    }
  }

  #start(i: number): Promise<ServerProcess> {
    const { endpoints, directory, firstPort } = this.#options;
    // Each replica begins with another member.
    const upstream = [...endpoints.slice(i % endpoints.length), ...endpoints.slice(0, i % endpoints.length)];
    return ServerProcess.start({
      // The replica is this project's, whatever server the members are.
      command: [...commandOf(undefined), 'replica', `--upstream=${upstream.join()}`, ...(i % 2 === 0 ? PREFIXES : [])],
      dataDir: join(directory, nameOf(i)),
      clientPort: firstPort + PORT_OFFSET + i,
    });
  }
}

const nameOf = (i: number): string => `r${i + 1}`;
