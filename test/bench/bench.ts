/**
 * The run: every work on both sides, interleaved (A B, B A, A B …), so that what drifts on the machine drifts for both.
 * A side is alone with its work: its server is started for it and stopped after it, on a core of its own if there
 * are several, and the load on the others. Members of a cluster have one each if there are enough, and share what there
 * is if not. A work whose servers are idle between its steps can let the sides take turns step by step (Stage.pass).
 */

import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { Authority } from '../../cluster/certificates/index.ts';
import { BenchCluster, MEMBERS } from './bench-cluster.ts';
import { withLearner } from './learner.ts';
import type { Sample } from './sample.ts';
import { BenchServer, type ServerOptions, type Side } from './server-process.ts';
import { inTurns, type Pass } from './turns.ts';
import type { Front, Stage, Work } from './work.ts';

export interface BenchOptions {
  /** The program of each side, and its first arguments. */
  readonly commands: Readonly<Record<Side, readonly string[]>>;
  readonly sides: readonly Side[];
  readonly works: readonly Work[];
  readonly rounds: number;
  readonly isQuick: boolean;
  readonly keys: number;
  readonly scale: number;
  readonly minutes: number;
  /** Where data directories are made: the disk that is measured. */
  readonly directory: string;
  /** The first of a hundred ports that may be used. */
  readonly port: number;
  /** Receives progress messages. */
  readonly progress: (text: string) => void;
}

export interface BenchResult {
  readonly samples: readonly Sample[];
  readonly failures: readonly string[];
  /** How long each work took in all, in the order in which they were done. */
  readonly seconds: ReadonlyMap<string, number>;
  /** Whether each server had a core of its own. */
  readonly isPinned: boolean;
}

const PORTS = 100;
const REMOVE_RETRIES_MAX = 10;
/** One for clients, one for members. */
const PORTS_PER_SERVER = 2;

export class Bench {
  readonly #options: BenchOptions;
  readonly #samples: Sample[] = [];
  readonly #failures: string[] = [];
  readonly #seconds = new Map<string, number>();
  /** A member keeps its ports with its data directory: its peer URL is in there. */
  readonly #portOf = new Map<string, number>();
  #root = '';
  #servers = 0;
  /** How many cores, from 0 on, are the servers'. */
  #cores = 0;

  constructor(options: BenchOptions) {
    this.#options = options;
  }

  /** Runs all of it. A round that fails is noted, and the others continue. */
  async run(): Promise<BenchResult> {
    let isPinned = true;
    this.#root = await mkdtemp(join(this.#options.directory, 'watchraft-bench-'));
    // A server that was killed may still be in the middle of making a file.
    const remove = (): void => rmSync(this.#root, { recursive: true, force: true, maxRetries: REMOVE_RETRIES_MAX });
    process.on('exit', remove);
    try {
      for (const work of this.#options.works) {
        const startedAt = performance.now();
        this.#cores = pinLoad(work.isUnpinned === true ? 0 : MEMBERS);
        isPinned &&= this.#cores > 0;
        await this.#rounds(work);
        this.#seconds.set(work.name, (performance.now() - startedAt) / 1000);
      }
    } finally {
      remove();
      process.off('exit', remove);
    }
    return { samples: this.#samples, failures: this.#failures, seconds: this.#seconds, isPinned };
  }

  async #rounds(work: Work): Promise<void> {
    const rounds = Math.min(this.#options.rounds, work.roundsMax ?? Number.POSITIVE_INFINITY);
    for (let round = 1; round <= rounds; round++) {
      const sides = this.#options.sides.filter((side) => side === (work.onlySide ?? side));
      const ordered = round % 2 === 0 ? sides.toReversed() : sides;
      await inTurns(ordered.map((side) => (pass) => this.#round(work, side, `${round}/${rounds}`, pass)));
    }
  }

  async #round(work: Work, side: Side, round: string, pass: Pass): Promise<void> {
    const startedAt = performance.now();
    const name = `${work.name} ${round} ${side}`;
    try {
      const measured = await work.run(await this.#stage(side, pass));
      for (const one of measured) this.#samples.push({ ...one, side, title: work.title });
      this.#options.progress(`${name}: ${((performance.now() - startedAt) / 1000).toFixed(1)} s`);
    } catch (error) {
      const reason = reasonOf(error);
      this.#failures.push(`${name}: ${reason}`);
      this.#options.progress(`${name}: FAILED: ${reason}`);
    }
  }

  async #stage(side: Side, pass: Pass): Promise<Stage> {
    const { isQuick, keys, scale, minutes } = this.#options;
    const files = join(this.#root, 'files');
    await mkdir(files, { recursive: true });
    return {
      side,
      isQuick,
      keys,
      scale,
      minutes,
      pass,
      file: async (name, bytes) => {
        const path = join(files, name);
        await writeFile(path, bytes);
        return path;
      },
      withServer: (use, moreFlags) =>
        this.#onNewDirectory(side, (dataDir) => this.#withServerOn(side, dataDir, use, { moreFlags })),
      withServerOn: (dataDirName, use) => this.#withServerOn(side, join(this.#root, `${side}-${dataDirName}`), use),
      withTlsServer: (use) =>
        this.#onNewDirectory(side, async (dataDir) => {
          const tls = { ...(await certificateFiles(files)), port: this.#nextPort() };
          return await this.#withServerOn(side, dataDir, (server) => use(server, tls.port), { tls });
        }),
      withLearner: (of, use) =>
        this.#onNewDirectory(side, (dataDir) => withLearner(of, { dataDir, clientPort: this.#nextPort() }, use)),
      withFront: (front, use) =>
        this.#onNewDirectory(side, async (directory) => {
          const options = { ...this.#base('etcd'), core: this.#coreOf(0) };
          const location = { dataDir: join(directory, 'etcd'), clientPort: this.#nextPort() };
          await using upstream = await BenchServer.start({ ...options, ...location });
          if (front === 'none') return await use(upstream, upstream);
          const clientPort = this.#nextPort();
          const dataDir = join(directory, front);
          const command = this.#options.commands[front === 'replica' ? 'ours' : 'etcd'];
          const args = frontFlags(front, { clientPort, dataDir }, upstream.port);
          await using server = await BenchServer.start({ ...options, side, command, args, dataDir, clientPort });
          return await use(server, upstream);
        }),
      withCluster: (use) =>
        this.#onNewDirectory(side, async (directory) => {
          const locations = Array.from({ length: MEMBERS }, (_, i) => ({
            dataDir: join(directory, String(i)),
            clientPort: this.#nextPort(),
            core: this.#coreOf(i),
          }));
          await using cluster = await BenchCluster.start(this.#base(side), locations);
          return await use(cluster);
        }),
    };
  }

  async #onNewDirectory<T>(side: Side, use: (directory: string) => Promise<T>): Promise<T> {
    const directory = join(this.#root, `${side}-${this.#servers}`);
    try {
      return await use(directory);
    } finally {
      await rm(directory, { recursive: true, force: true });
    }
  }

  async #withServerOn<T>(
    side: Side,
    dataDir: string,
    use: (server: BenchServer) => Promise<T>,
    options: Pick<ServerOptions, 'tls' | 'moreFlags'> = {},
  ): Promise<T> {
    const clientPort = this.#portOf.get(dataDir) ?? this.#nextPort();
    this.#portOf.set(dataDir, clientPort);
    const location = { dataDir, clientPort, core: this.#coreOf(0), ...options };
    await using server = await BenchServer.start({ ...this.#base(side), ...location });
    // Without the await the server would be stopped before it is used.
    return await use(server);
  }

  #base(side: Side): Pick<ServerOptions, 'side' | 'command' | 'settleMs'> {
    return { side, command: this.#options.commands[side], settleMs: this.#options.isQuick ? 20 : 1000 };
  }

  /** The first of those that a server may need. */
  #nextPort(): number {
    const offset = (this.#servers * PORTS_PER_SERVER) % PORTS;
    this.#servers += 1;
    return this.#options.port + offset;
  }

  #coreOf(index: number): number | undefined {
    return this.#cores === 0 ? undefined : index % this.#cores;
  }
}

function frontFlags(
  front: Exclude<Front, 'none'>,
  { clientPort, dataDir }: { readonly clientPort: number; readonly dataDir: string },
  upstreamPort: number,
): string[] {
  const upstream = `127.0.0.1:${upstreamPort}`;
  if (front === 'grpc-proxy') {
    return ['grpc-proxy', 'start', `--endpoints=${upstream}`, `--listen-addr=127.0.0.1:${clientPort}`];
  }
  const listen = `--listen-client-urls=http://127.0.0.1:${clientPort}`;
  return ['replica', `--upstream=http://${upstream}`, listen, `--data-dir=${dataDir}`, '--log-level=warn'];
}

/** Its CA is not checked: h2load accepts any. */
async function certificateFiles(directory: string): Promise<{ readonly certFile: string; readonly keyFile: string }> {
  const ca = await Authority.make('bench');
  const { cert, key } = await ca.issue({ commonName: 'bench', hosts: ['127.0.0.1', 'localhost'] });
  const certFile = join(directory, 'cert.pem');
  const keyFile = join(directory, 'key.pem');
  await writeFile(certFile, cert);
  await writeFile(keyFile, key);
  return { certFile, keyFile };
}

function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined ? error.message : `${error.message}: ${reasonOf(error.cause)}`;
}

/**
 * Reserves the first cores for `servers` servers, as long as one is left, and pins this process and its future children
 * to the others. Returns the number of reserved cores: none with one core or without taskset.
 */
function pinLoad(servers: number): number {
  const cores = cpus().length;
  const reserved = Math.min(servers, cores - 1);
  const { status } = spawnSync('taskset', ['-acp', `${reserved}-${cores - 1}`, String(process.pid)], {
    stdio: 'ignore',
  });
  return status === 0 ? reserved : 0;
}
