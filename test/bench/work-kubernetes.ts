/**
 * Kubernetes' load (kubernetes-load.ts), with nothing pinned: each server uses the cores that it can. CPU time and
 * bytes written are those of all members, and include the background work that a phase leaves behind.
 */

import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorCode } from '../../src/storage/index.ts';
import { KubernetesLoad, type KubernetesShape } from './kubernetes-load.ts';
import { memoryBytes, writtenBytes } from './process-usage.ts';
import { aside, less, type Measured, more, plain } from './sample.ts';
import type { BenchServer } from './server-process.ts';
import type { Stage, Work } from './work.ts';

const MB = 1e6;
const QUICK_PODS = 128;
const UPDATES_PER_POD = 0.5;
const FIXED_RATE = 500;
const FIXED_RATE_SECONDS = 5;
const MEMORY_SAMPLE_MS = 20;
/** A phase has ended when the servers use at most IDLE_CPU_MS in IDLE_MS. */
const IDLE_MS = 200;
const IDLE_CPU_MS = 20;
const IDLE_CHECKS_MAX = 50;

/** Counters of some servers, and the most anonymous memory that one of them had. */
class Usage implements Disposable {
  peakBytes = 0;
  readonly #servers: readonly BenchServer[];
  readonly #timer: NodeJS.Timeout;

  constructor(servers: readonly BenchServer[]) {
    this.#servers = servers;
    this.#timer = setInterval(() => {
      for (const { isRunning, pid } of servers)
        if (isRunning) this.peakBytes = Math.max(this.peakBytes, memoryBytes(pid));
    }, MEMORY_SAMPLE_MS);
  }

  async during(phase: () => Promise<unknown>): Promise<{ seconds: number; cpuUs: number; writtenBytes: number }> {
    const before = { at: performance.now(), cpuMs: this.#cpuMs, writtenBytes: this.#writtenBytes };
    await phase();
    const seconds = (performance.now() - before.at) / 1000;
    for (let check = 0; check < IDLE_CHECKS_MAX; check++) {
      const cpuMs = this.#cpuMs;
      await sleep(IDLE_MS);
      if (this.#cpuMs - cpuMs <= IDLE_CPU_MS) break;
    }
    return {
      seconds,
      cpuUs: (this.#cpuMs - before.cpuMs) * 1000,
      writtenBytes: this.#writtenBytes - before.writtenBytes,
    };
  }

  get #cpuMs(): number {
    return this.#servers.reduce((sum, { cpuMs }) => sum + cpuMs, 0);
  }

  get #writtenBytes(): number {
    return this.#servers.reduce((sum, { pid }) => sum + writtenBytes(pid), 0);
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}

function scaled(stage: Stage, shape: KubernetesShape): KubernetesShape {
  return { ...shape, pods: stage.isQuick ? QUICK_PODS : Math.max(QUICK_PODS, Math.round(shape.pods * stage.scale)) };
}

async function phases(stage: Stage, shape: KubernetesShape, servers: readonly BenchServer[]): Promise<Measured[]> {
  using usage = new Usage(servers);
  using load = await KubernetesLoad.open(
    shape,
    servers.map(({ port }) => port),
  );
  const updates = Math.round(shape.pods * UPDATES_PER_POD);
  const created = await usage.during(() => load.create());
  const listed = await usage.during(() => load.list());
  const updated = await usage.during(() => load.update(updates));
  const replayed = await usage.during(() => load.replay());
  const events = load.podUpdates;
  const state = { isUpdating: true };
  const [latencies] = await Promise.all([
    load.update(stage.isQuick ? 10 : FIXED_RATE * FIXED_RATE_SECONDS, FIXED_RATE).finally(() => {
      state.isUpdating = false;
    }),
    (async () => {
      while (state.isUpdating) await load.list();
    })(),
  ]);
  return [
    more('creates', '1/s', load.objects / created.seconds),
    more('updates, three API servers watching', '1/s', updates / updated.seconds),
    aside(more('pods listed', '1/s', shape.pods / listed.seconds)),
    aside(more('events replayed', '1/s', events / replayed.seconds)),
    less('CPU time per create', 'us', created.cpuUs / load.objects, 2),
    less('CPU time per update', 'us', updated.cpuUs / updates, 2.5),
    less('CPU time per pod listed in pages of 500', 'us', listed.cpuUs / shape.pods, 3),
    less('CPU time per event replayed with prev_kv', 'us', replayed.cpuUs / events, 3),
    less('bytes written per create', 'kB', created.writtenBytes / load.objects / 1000, 1 / 1.5),
    less('bytes written per update', 'kB', updated.writtenBytes / updates / 1000, 1 / 1.5),
    less(`update p99 at ${FIXED_RATE}/s while a client lists`, 'ms', latencies.quantileMs(0.99), 2),
    less("a member's peak anonymous memory", 'MB', usage.peakBytes / MB),
  ];
}

function work(name: string, members: 1 | 3, shape: KubernetesShape): Work {
  const pods = `${shape.pods.toLocaleString('en')} pods of ${shape.podBytes / 1000} kB`;
  return {
    name,
    title: `${members === 1 ? 'One member' : 'Three members'}, ${pods}${shape.isEncrypted ? ', encrypted' : ''}`,
    isUnpinned: true,
    run: (stage) =>
      members === 1
        ? stage.withServer((server) => phases(stage, scaled(stage, shape), [server]))
        : stage.withCluster(async (cluster) => {
            await cluster.leader();
            return await phases(stage, scaled(stage, shape), cluster.members);
          }),
  };
}

const PLAIN: KubernetesShape = { pods: 60_000, podBytes: 8000, isEncrypted: false };

export const kubernetes: readonly Work[] = [
  work('kubernetes-plain', 1, PLAIN),
  work('kubernetes-encrypted', 1, { pods: 150_000, podBytes: 10_000, isEncrypted: true }),
  work('kubernetes-cluster', 3, { ...PLAIN, pods: 30_000 }),
];

export const valueSizes: readonly Work[] = [
  work('values-1k', 1, { pods: 100_000, podBytes: 1000, isEncrypted: false }),
  work('values-100k', 1, { pods: 6000, podBytes: 100_000, isEncrypted: false }),
];

const SOAK_SHAPE: KubernetesShape = { pods: 20_000, podBytes: 10_000, isEncrypted: false };
const SOAK_PERIODS = 8;

/**
 * A fixed rate for a long time, in eight periods. Each has a list, and a compaction to the revision at which the period
 * before it began, as Kubernetes does. So from the third period on, memory, disk and latency should be flat.
 */
export const soak: Work = {
  name: 'soak',
  title: 'Soak',
  roundsMax: 1,
  onlySide: 'ours',
  isUnpinned: true,
  run: (stage) =>
    stage.withServer(async (server) => {
      using load = await KubernetesLoad.open(scaled(stage, SOAK_SHAPE), [server.port]);
      await load.create();
      const updates = stage.isQuick ? 10 : Math.ceil((stage.minutes * 60 * FIXED_RATE) / SOAK_PERIODS);
      const measured: Measured[] = [];
      let compactable = load.revision;
      for (let period = 1; period <= SOAK_PERIODS; period++) {
        using usage = new Usage([server]);
        const begun = load.revision;
        const [latencies] = await Promise.all([
          load.update(updates, FIXED_RATE),
          period > 1 && load.compact(compactable),
          load.list(),
        ]);
        compactable = begun;
        measured.push(
          plain(`period ${period}: peak anonymous memory`, 'MB', usage.peakBytes / MB),
          plain(`period ${period}: data directory at its end`, 'MB', (await bytesBelow(server.options.dataDir)) / MB),
          plain(`period ${period}: update p99`, 'ms', latencies.quantileMs(0.99)),
        );
      }
      return measured;
    }),
};

async function bytesBelow(directory: string): Promise<number> {
  let bytes = 0;
  for (const name of await readdir(directory, { recursive: true })) {
    try {
      bytes += (await stat(join(directory, name))).size;
    } catch (error) {
      // The server has removed it meanwhile.
      if (errorCode(error) !== 'ENOENT') throw error;
    }
  }
  return bytes;
}
