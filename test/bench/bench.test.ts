/**
 * The bench works: every number comes out, nothing fails, nothing is left behind. How large the numbers are is not
 * asserted: a busy machine is no broken program.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { isListening } from '../../cluster/process/index.ts';
import { etcdserverpb } from '../../src/gen/etcd.js';
import { takePorts } from '../support/ports.ts';
import { hasEtcd } from '../support/servers.ts';
import { longestPauseMs } from './event-loop-pause.ts';
import { LatencyHistogram } from './latency-histogram.ts';
import { hasH2Load } from './load-h2load.ts';
import { call, PUT_PATH, revisionOf } from './raw-call.ts';
import { pageOf, type Row, rowsOf, tableOf, timesOf, withTable } from './report.ts';
import { aside, less, more } from './sample.ts';
import { BenchServer } from './server-process.ts';
import { inTurns, type Pass } from './turns.ts';

const MAIN = join(import.meta.dirname, 'main.ts');
const BENCH_WITHIN_MS = 600_000;
const PORT = takePorts(100);

let directory = '';
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'watchraft-bench-test-'));
});
afterEach(() => rm(directory, { recursive: true, force: true }));

function bench(...args: string[]): ChildProcess {
  const options = [
    '--import',
    import.meta.resolve('tsx'),
    MAIN,
    '--quick',
    '--dir',
    directory,
    '--port',
    String(PORT),
    ...args,
  ];
  // The leader stays although a busy machine lets it stand still for a while: a put to a lost one would fail the run.
  const env = { ...process.env, ETCD_ELECTION_TIMEOUT: '3000' };
  return spawn(process.execPath, options, { stdio: ['ignore', 'pipe', 'pipe'], env });
}

function missing(): string | undefined {
  if (!hasEtcd()) return 'etcd is not installed: apt-get install etcd-server etcd-client';
  return hasH2Load() ? undefined : 'h2load is not installed: apt-get install nghttp2-client';
}

/** The works that keep a fixed rate (latency, slow-watcher) fail on an overloaded machine, so they are left out. */
const WORKS = [
  'kubernetes-encrypted',
  'soak',
  'light-load',
  'cluster',
  'ranges',
  'fanout',
  'secure',
  'leases',
  'lease-ends',
  'memory',
  'replica',
  'startup',
  'embedded',
  'million',
  'console',
  'size',
];

/** Runs a bench to its end. Resolves to its rows. */
async function rowsOfBench(...args: string[]): Promise<readonly Row[]> {
  const json = join(directory, 'result.json');
  const child = bench('--json', json, ...args);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (bytes: Buffer) => (output += String(bytes)));
  const [code] = await once(child, 'close');
  expect(code, output).toBe(0);
  const { rows, failures } = JSON.parse(await readFile(json, 'utf8')) as { rows: Row[]; failures: string[] };
  expect(failures).toEqual([]);
  await rm(json);
  expect(await readdir(directory)).toEqual([]);
  return rows;
}

test('a quick run measures every work', { timeout: BENCH_WITHIN_MS }, async ({ skip }) => {
  const why = missing();
  if (why !== undefined) skip(why);
  const rows = await rowsOfBench('--only', WORKS.join(), '--side', 'ours');
  for (const { measure, unit, ours } of rows) {
    expect(Number.isFinite(ours?.median), measure).toBe(true);
    if (unit === '1/s') expect(ours?.least, measure).toBeGreaterThan(0);
  }
  const measures = rows.map(({ measure }) => measure).join('\n');
  for (const word of [
    'puts',
    'three members',
    'replayed with prev_kv',
    'period 8',
    'catch-up',
    'after the leader is killed',
    'ranges',
    'events',
    'over TLS',
    'by a user',
    'leases granted',
    'leases that have ended',
    'keepalives',
    'memory',
    'start',
    'a million watchers',
    'a new member gets them',
    'revoking the leases',
    'console',
  ]) {
    expect(measures).toContain(word);
  }
});

test('a run of both sides compares them', { timeout: BENCH_WITHIN_MS }, async ({ skip }) => {
  const why = missing();
  if (why !== undefined) skip(why);
  const compared = (await rowsOfBench('--only', 'puts')).filter(({ etcd }) => etcd !== undefined);
  expect(compared.length).toBeGreaterThan(1);
  for (const { measure, timesBetter } of compared) expect(timesBetter, measure).toBeGreaterThan(0);
});

test('a bench that is stopped ends its server and removes its files', async ({ skip }) => {
  const why = missing();
  if (why !== undefined) skip(why);
  const child = bench('--only', 'latency', '--side', 'etcd');
  const closed = once(child, 'close');
  while (!(await isListening(PORT))) await sleep(10);
  child.kill('SIGTERM');
  await closed;
  expect(await readdir(directory)).toEqual([]);
  // The kernel may take a moment to end a process that waits for the disk.
  while (await isListening(PORT)) await sleep(10);
});

test('a rejection with HTTP 200 is not counted as a success', async ({ skip }) => {
  const why = missing();
  if (why !== undefined) skip(why);
  await using server = await BenchServer.start({
    side: 'etcd',
    command: ['etcd'],
    dataDir: join(directory, 'calls'),
    clientPort: PORT,
    core: undefined,
    settleMs: 10,
  });
  const before = await revisionOf(server.port);
  const empty = etcdserverpb.PutRequest.encode({ value: Buffer.from('a') }).finish();
  await expect(call(server.port, PUT_PATH, empty)).rejects.toThrow('/etcdserverpb.KV/Put: the call failed');
  expect(await revisionOf(server.port)).toBe(before);
  const put = etcdserverpb.PutRequest.encode({ key: Buffer.from('a'), value: Buffer.alloc(100_000) }).finish();
  await call(server.port, PUT_PATH, put);
  expect(await revisionOf(server.port)).toBe(before + 1);
});

test('jobs run in turns, never two at once, and the longer one continues alone', async () => {
  const seen: string[] = [];
  const job = (name: string, steps: number) => async (pass: Pass) => {
    for (let step = 0; step < steps; step++) {
      if (step > 0) await pass();
      seen.push(`${name}(`);
      await sleep(0);
      seen.push(')');
    }
  };
  await inTurns([job('a', 2), job('b', 4)]);
  expect(seen.join('')).toBe('a()b()a()b()b()b()');
});

test('quantiles of the histogram are those of the sorted latencies, to one part in 64', () => {
  const histogram = new LatencyHistogram();
  const latencies = Array.from({ length: 10_000 }, (_, i) => Math.round((i + 1) ** 2 / 7) / 1000);
  for (const ms of latencies) histogram.add(ms, 1);
  for (const share of [0.001, 0.5, 0.9, 0.99, 0.999, 1]) {
    const exact = latencies[Math.ceil(share * latencies.length) - 1] ?? 0;
    const quantile = histogram.quantileMs(share);
    expect(quantile, String(share)).toBeLessThanOrEqual(exact);
    expect(quantile, String(share)).toBeGreaterThanOrEqual(exact * (1 - 1 / 64) - 0.001);
  }
  expect(new LatencyHistogram().quantileMs(0.5)).toBe(0);
});

test('the longest event-loop pause is bounded by its bucket and by the sum', () => {
  const name = 'watchraft_event_loop_delay_seconds';
  const metrics = (counts: readonly number[], sum: number): string =>
    [
      ...['0.001', '0.002', '0.004', '+Inf'].map((le, i) => `${name}_bucket{le="${le}"} ${counts[i]}`),
      `${name}_sum ${sum}`,
    ].join('\n');
  expect(longestPauseMs(metrics([5, 7, 7, 7], 0.009))).toBe(2);
  expect(longestPauseMs(metrics([5, 7, 8, 8], 1))).toBe(4);
  expect(longestPauseMs(metrics([5, 7, 8, 9], 1.5))).toBe(1500);
  expect(longestPauseMs(metrics([6, 8, 9, 9], 1.003), metrics([5, 7, 8, 8], 1))).toBe(1);
  expect(longestPauseMs(metrics([5, 8, 9, 9], 1.003), metrics([5, 7, 8, 8], 1))).toBe(2);
  expect(longestPauseMs('etcd_server_has_leader 1\n')).toBeUndefined();
});

test('the table has medians, spreads and ratios of medians that are above 1 when ours is better', () => {
  const rows = rowsOf([
    { ...more('puts', '1/s', 3000, 1.5), side: 'ours', title: 'Puts' },
    { ...more('puts', '1/s', 1000), side: 'etcd', title: 'Puts' },
    { ...more('puts', '1/s', 1000), side: 'ours', title: 'Puts' },
    { ...more('puts', '1/s', 2000), side: 'ours', title: 'Puts' },
    { ...less('latency', 'ms', 4), side: 'ours', title: 'Latencies' },
    { ...less('latency', 'ms', 1), side: 'etcd', title: 'Latencies' },
    { ...less('latency', 'ms', 3), side: 'etcd', title: 'Latencies' },
    { ...aside(less('hold', 'ms', 8)), side: 'ours', title: 'Latencies' },
    { ...less('stop', 's', 1), side: 'ours', title: 'Ours' },
  ]);
  const table = [
    '| work | unit | watchraft | etcd | times better | goal |',
    '| --- | --- | ---: | ---: | ---: | ---: |',
    '| puts | 1/s | 2,000 (1,000 – 3,000) | 1,000 | 2 | 1.5 |',
    '| latency | ms | 4 | 2 (1 – 3) | 0.5 |  |',
    '| hold | ms | 8 |  |  |  |',
    '| stop | s | 1 |  |  |  |',
    '',
  ];
  expect(tableOf(rows)).toBe(table.join('\n'));
  const [puts = '', latencies = '', ours = ''] = [
    [
      '|  | watchraft | etcd | times better |',
      '| --- | ---: | ---: | ---: |',
      '| puts | 2,000/s (1,000 – 3,000) | 1,000/s | 2 |',
    ],
    [
      '|  | watchraft | etcd | times better |',
      '| --- | ---: | ---: | ---: |',
      '| latency | 4 ms | 2 ms (1 – 3) | 0.5 |',
    ],
    ['|  | watchraft |', '| --- | ---: |', '| stop | 1 s |'],
  ].map((lines) => `${lines.join('\n')}\n`);
  expect(pageOf(rows)).toBe(`### Puts\n\n${puts}\n### Latencies\n\n${latencies}\n### Ours\n\n${ours}`);
  expect(pageOf(rows.slice(0, 1))).toBe(puts);
  const seconds = new Map([
    ['puts', 58.6],
    ['ranges', 61],
  ]);
  expect(timesOf(seconds)).toBe('Seconds, all rounds together: puts 59, ranges 61; in all 2.0 minutes.');
  const end = '<!-- end of the table -->';
  const all = '<!-- table: npm run bench -- --write -->';
  const one = '<!-- table: npm run bench -- --only one --write -->';
  const document = `a\n${all}\nold\n${end}\nb\n${one}\nold\n${end}\nc\n`;
  expect(withTable(document, 'new\n')).toBe(`a\n${all}\n\nnew\n\n${end}\nb\n${one}\nold\n${end}\nc\n`);
  expect(withTable(document, 'new\n', 'one')).toBe(`a\n${all}\nold\n${end}\nb\n${one}\n\nnew\n\n${end}\nc\n`);
  expect(() => withTable(document, 'new\n', 'two')).toThrow('no marks');
  expect(() => withTable('a\n', 'new\n')).toThrow('no marks');
});
