/**
 * `watchraft archive` into a directory, and a restore from it. Both run as the bare command, without options for V8.
 *
 *     following    2,000 updates per second of 10 kB that do not compress, over 10,000 keys
 *     restoring    a base of --keys / 10 keys, then up to four times --keys changes of 100 bytes in revisions of ten
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect, put } from '../../src/client/index.ts';
import { less, type Measured, more } from './sample.ts';
import type { BenchServer } from './server-process.ts';
import type { Stage, Work } from './work.ts';

const PROGRAM = resolve(import.meta.dirname, '../../dist/cli/main.js');
const UPDATES_PER_SECOND = 2000;
const LARGE_KEYS = 10_000;
const PUTS_PER_TXN = 10;
const IN_FLIGHT = 64;
const CATCH_UP_MS_MAX = 120_000;

export const archive: Work = {
  name: 'archive',
  title: 'Archive',
  onlySide: 'ours',
  isUnpinned: true,
  roundsMax: 1,
  async run(stage) {
    return [
      ...(await stage.withServer((server) => withArchiver(server, (run) => following(stage, run)))),
      ...(await stage.withServer((server) => restoring(stage, server))),
    ];
  },
};

interface Run {
  readonly client: Client;
  readonly directory: string;
  readonly pid: number;
  /** 0 while the archiver does not listen yet. */
  readonly metric: (name: string) => Promise<number>;
  readonly caughtUp: () => Promise<void>;
}

const clientOf = ({ port }: BenchServer): Client => connect({ endpoints: [`127.0.0.1:${port}`], deadlineMs: 60_000 });

async function withArchiver<T>(server: BenchServer, use: (run: Run) => Promise<T>): Promise<T> {
  const directory = `${server.options.dataDir}-archive`;
  const url = `http://127.0.0.1:${server.port + 9}`;
  const flags = [`--upstream=127.0.0.1:${server.port}`, `--to=${join(directory, 'a')}`, `--listen-metrics-urls=${url}`];
  const child = spawn(process.execPath, [PROGRAM, 'archive', ...flags], { stdio: 'ignore' });
  const end = (): void => {
    child.kill('SIGKILL');
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  };
  process.once('exit', end);
  await using client = clientOf(server);
  const metric = async (name: string): Promise<number> => {
    const text = await fetch(`${url}/metrics`).then((response) => response.text(), String);
    return Number(new RegExp(`^${name} (.*)$`, 'm').exec(text)?.[1] ?? 0);
  };
  const caughtUp = async (): Promise<void> => {
    const { revision } = await client.get('any');
    const deadline = performance.now() + CATCH_UP_MS_MAX;
    while ((await metric('watchraft_archive_revision')) < revision) {
      if (performance.now() > deadline) throw new Error(`the archive has not reached revision ${revision}`);
      await sleep(100);
    }
    if ((await metric('watchraft_archive_gaps_total')) > 0) throw new Error('the archiver has left a gap');
  };
  try {
    await caughtUp();
    return await use({ client, directory, pid: child.pid ?? 0, metric, caughtUp });
  } finally {
    process.off('exit', end);
    end();
  }
}

/** Calls `write` with the numbers below `count`, no faster than `perSecond`. */
async function writeAll(count: number, perSecond: number, write: (n: number) => Promise<unknown>): Promise<void> {
  const begun = performance.now();
  let next = 0;
  const writer = async (): Promise<void> => {
    for (let n = next++; n < count; n = next++) {
      const earlyMs = begun + (1000 * n) / perSecond - performance.now();
      if (earlyMs > 0) await sleep(earlyMs);
      await write(n);
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, writer));
}

/** The highest resident memory so far; 0 if the process has ended. */
function peakMegabytes(pid: number): number {
  return Number(/^VmHWM:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1] ?? 0) * 1.024e-3;
}

async function following({ isQuick }: Stage, run: Run): Promise<Measured[]> {
  const updates = isQuick ? 100 : 30 * UPDATES_PER_SECOND;
  const cpuBefore = await run.metric('process_cpu_seconds_total');
  const begun = performance.now();
  let lag = 0;
  await writeAll(updates, UPDATES_PER_SECOND, async (n) => {
    await run.client.put(`large/${n % LARGE_KEYS}`, randomBytes(10_000));
    if (n % 500 === 0) lag = Math.max(lag, await run.metric('watchraft_archive_lag_seconds'));
  });
  const seconds = (performance.now() - begun) / 1000;
  await run.caughtUp();
  const cpu = (await run.metric('process_cpu_seconds_total')) - cpuBefore;
  return [
    more('archiving 10 kB values: updates, paced at 2,000', '1/s', updates / seconds),
    less('archiving 10 kB values: highest lag', 's', lag),
    less('archiving 10 kB values: CPU time per update', 'us', (1e6 * cpu) / updates),
    less('archiving 10 kB values: peak memory', 'MB', peakMegabytes(run.pid)),
  ];
}

async function restoring({ keys: changes }: Stage, server: BenchServer): Promise<Measured[]> {
  const keys = Math.ceil(changes / 10);
  const update = (client: Client, count: number): Promise<void> =>
    writeAll(count / PUTS_PER_TXN, Infinity, (n) => {
      const numbers = Array.from({ length: PUTS_PER_TXN }, (_, index) => (n * PUTS_PER_TXN + index) % keys);
      return client.txn({ success: numbers.map((key) => put(`small/${key}`, randomBytes(100))) });
    });
  await using filler = clientOf(server);
  await update(filler, keys);
  return await withArchiver(server, async ({ client, directory, caughtUp }) => {
    const measured: Measured[] = [];
    let done = 0;
    // The second restore shows whether memory grows with the archive.
    for (const total of [changes, 4 * changes]) {
      await update(client, total - done);
      done = total;
      await caughtUp();
      const argv = [PROGRAM, 'snapshot', 'restore', join(directory, 'a'), '--data-dir', join(directory, `${total}`)];
      const { seconds, megabytes } = await usageOf(spawn(process.execPath, argv, { stdio: 'ignore' }));
      const what = `restoring ${total.toLocaleString('en')} changes on a base of ${keys.toLocaleString('en')} keys`;
      measured.push(less(what, 's', seconds), less(`${what}: peak memory`, 'MB', megabytes));
    }
    return measured;
  });
}

async function usageOf(child: ChildProcess): Promise<{ readonly seconds: number; readonly megabytes: number }> {
  const begun = performance.now();
  let megabytes = 0;
  const sampling = setInterval(() => {
    megabytes = Math.max(megabytes, peakMegabytes(child.pid ?? 0));
  }, 10);
  const [code] = (await once(child, 'exit').finally(() => clearInterval(sampling))) as [number | null];
  if (code !== 0) throw new Error(`the restore exited with ${code}`);
  return { seconds: (performance.now() - begun) / 1000, megabytes };
}
