/**
 * A chaos run, step by step:
 *
 *     start      three members with empty stores
 *     torment    clients work while the nemesis follows its schedule
 *     rest       all faults are undone, and there is a leader
 *     settle     clients stop, and every watcher receives the rest
 *     check      compares the clients' responses with each other and with the members
 */

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '../../src/client/index.ts';
import { type Check, check } from '../checker/index.ts';
import { LocalCluster } from '../local/index.ts';
import { type Planned, planFaults, torment, untilAllVote, withRejoins } from '../nemesis/index.ts';
import { Findings } from '../report/index.ts';
import { Workload } from '../workload/index.ts';
import { settleAndCheck } from './checks.ts';
import { Observer } from './observer.ts';
import type { ChaosOptions } from './options.ts';
import { Replicas } from './replicas.ts';
import { clock, type Moment, passed, type Results, report } from './report.ts';

export interface Output {
  write(text: string): unknown;
}

const READY_WITHIN_MS = 60_000;
const RESPONSE_WITHIN_MS = 30_000;
const MEMORY_LOOK_EVERY_MS = 1_000;
/** How a member ends at a failpoint whose term is `panic`. */
const PANIC = /\(exit code 2\)/;

/** Snapshots are taken often and few entries are kept before them, so that a member that was down needs a snapshot. */
const FLAGS = ['--snapshot-count=1000'];
const REPAIR_FLAGS = ['--auto-rejoin', '--auto-promote-learners', '--auto-recover-space'];
/**
 * Variables, because older servers ignore an unknown variable but not an unknown flag. The stores of the members are
 * compared all the time: a difference stops all writes.
 */
const ENVIRONMENT = { ETCD_SNAPSHOT_CATCHUP_ENTRIES: '200', ETCD_CORRUPT_CHECK_TIME: '2s' };

export class Chaos {
  readonly #options: ChaosOptions;
  readonly #output: Output;
  readonly #timeline: Moment[] = [];
  readonly #deaths = new Findings();
  #startedAt = 0;
  #memoryBytesMax = 0;

  constructor(options: ChaosOptions, output: Output) {
    this.#options = options;
    this.#output = output;
  }

  /** Resolves to whether every check passed. `signal` ends the torment early. */
  async run(signal: AbortSignal): Promise<boolean> {
    const directory = await mkdtemp(join(tmpdir(), 'watchraft-chaos-'));
    let isGood = false;
    const cluster = await LocalCluster.start({
      command: this.#options.server,
      flags: this.#options.repair ? [...FLAGS, ...REPAIR_FLAGS] : FLAGS,
      env: ENVIRONMENT,
      directory,
      size: this.#options.size,
      firstPort: this.#options.firstPort,
      secure: this.#options.secure,
      failpoints: this.#options.failpoints,
      onNote: (text) => {
        if (!this.#options.failpoints || !PANIC.test(text)) this.#deaths.add(text);
        this.#note(text);
      },
    });
    const memory = setInterval(() => this.#lookAtMemory(), MEMORY_LOOK_EVERY_MS);
    try {
      const results = await this.#tormentAndCheck(cluster, directory, signal);
      const text = report(results);
      await writeFile(this.#options.reportFile, text);
      this.#output.write(`\n${text}`);
      isGood = passed(results.checks);
    } finally {
      clearInterval(memory);
      await cluster.down();
      if (isGood) await rm(directory, { recursive: true, force: true });
      else this.#output.write(`The members' data and logs are kept in ${directory}\n`);
    }
    return isGood;
  }

  async #tormentAndCheck(cluster: LocalCluster, directory: string, signal: AbortSignal): Promise<Results> {
    await cluster.untilReady(READY_WITHIN_MS);
    const replicas = await Replicas.start({
      count: this.#options.replicas,
      endpoints: cluster.endpoints,
      directory,
      firstPort: this.#options.firstPort,
      onNote: (text) => this.#note(text),
    });
    try {
      return await this.#tormentAll(cluster, replicas, signal);
    } finally {
      await replicas.close();
    }
  }

  async #tormentAll(cluster: LocalCluster, replicas: Replicas, signal: AbortSignal): Promise<Results> {
    await using client = connect({ endpoints: cluster.endpoints, tls: cluster.tls, deadlineMs: RESPONSE_WITHIN_MS });
    const { revision: first } = await client.get('\0');
    const members = cluster.members.map(({ name }, i) => ({ name, endpoint: cluster.endpoints[i] ?? '' }));
    const servers = [...members, ...replicas.addresses];
    const { seed, rate, minutes, size, progress, failpoints, repair } = this.#options;
    const planned = planFaults(seed, size, minutes * 60_000, failpoints);
    const schedule = repair ? withRejoins(planned, seed) : planned;
    const workload = new Workload({ members: servers, tls: cluster.tls, seed, rate, progress, revision: first });
    this.#startedAt = performance.now();
    const observer = new Observer(cluster, (text) => this.#note(text));
    observer.start();
    workload.start();
    replicas.torment();
    try {
      await this.#torment(cluster, schedule, signal);
      await cluster.untilReady(READY_WITHIN_MS);
      if (repair) await untilAllVote(cluster);
      await replicas.rest();
      await workload.stop();
      const seconds = (performance.now() - this.#startedAt) / 1000;
      this.#note('clients have stopped; waiting for the watchers to catch up');
      const checks = [
        check('no member exited unexpectedly', this.#options.size, this.#deaths),
        ...(await settleAndCheck(cluster, client, workload, first)),
      ];
      await observer.stop();
      return this.#results(workload, observer, checks, schedule, seconds);
    } finally {
      await observer.stop();
      workload.close();
    }
  }

  /** Follows the schedule and waits for the rest of the time. */
  async #torment(cluster: LocalCluster, schedule: readonly Planned[], signal: AbortSignal): Promise<void> {
    const end = new AbortController();
    const endsAfter = new Promise<void>((resolve) => {
      const timer = setTimeout(() => end.abort(), this.#options.minutes * 60_000);
      const stop = (): void => end.abort();
      signal.addEventListener('abort', stop);
      end.signal.addEventListener('abort', () => {
        clearTimeout(timer);
        signal.removeEventListener('abort', stop);
        resolve();
      });
    });
    await torment(cluster, schedule, end.signal, (text) => this.#note(text));
    await endsAfter;
  }

  #results(
    { record, followers }: Workload,
    { peaks, leaders, snapshots }: Observer,
    checks: readonly Check[],
    schedule: readonly Planned[],
    seconds: number,
  ): Results {
    const sum = (of: (follower: (typeof followers)[number]) => number): number =>
      followers.reduce((total, follower) => total + of(follower), 0);
    this.#lookAtMemory();
    return {
      command: `npm run chaos -- ${this.#options.args.map(quoted).join(' ')}`,
      server: this.#options.server.join(' '),
      seconds,
      checks,
      timeline: this.#timeline,
      faults: schedule.length,
      leaders,
      snapshots,
      writesPerSecond: record.writesPerSecond,
      longestStall: record.longestStall,
      tallies: record.tallies,
      watchers: followers.length,
      eventsDelivered: sum(({ revisions }) => revisions.length),
      streamsLost: sum(({ reconnections }) => reconnections),
      compactionGaps: sum(({ gaps }) => gaps.length),
      peaks,
      memoryBytesMax: this.#memoryBytesMax,
    };
  }

  #note(text: string): void {
    const atMs = this.#startedAt === 0 ? 0 : performance.now() - this.#startedAt;
    this.#timeline.push({ atMs, text });
    this.#output.write(`${clock(atMs)}  ${text}\n`);
  }

  #lookAtMemory(): void {
    this.#memoryBytesMax = Math.max(this.#memoryBytesMax, process.memoryUsage().rss);
  }
}

/** The argument as a shell reads it. */
const quoted = (text: string): string => (/^[\w.,:/=@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);
