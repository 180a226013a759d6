/**
 * npm run bench: this node against the etcd on the PATH, on the same work, the same machine and the same disk, in one
 * run.
 *
 * Prints a table. With --write its main rows replace those in docs/performance.md that name this command. Ends with 1
 * if anything failed. One round of all takes ten minutes.
 */

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { parsedOrUsage, wholeNumber } from '../../cluster/process/index.ts';
import { Bench, type BenchOptions } from './bench.ts';
import { hasH2Load } from './load-h2load.ts';
import { busyCores, describeMachine } from './machine.ts';
import { pageOf, rowsOf, tableOf, timesOf, withTable } from './report.ts';
import type { Work } from './work.ts';
import { archive } from './work-archive.ts';
import { cluster } from './work-cluster.ts';
import { consolePages } from './work-console.ts';
import { embedded } from './work-embedded.ts';
import { fanout, latency } from './work-fanout.ts';
import { kubernetes, soak, valueSizes } from './work-kubernetes.ts';
import { leaseEnds, leases } from './work-leases.ts';
import { lightLoad } from './work-light-load.ts';
import { memory } from './work-memory.ts';
import { million } from './work-million.ts';
import { puts } from './work-puts.ts';
import { ranges } from './work-ranges.ts';
import { replica } from './work-replica.ts';
import { secure } from './work-secure.ts';
import { size } from './work-size.ts';
import { slowWatcher } from './work-slow-watcher.ts';
import { snapshots } from './work-snapshots.ts';
import { startup } from './work-startup.ts';
import { usage } from './work-usage.ts';

const RESULTS = join(import.meta.dirname, '../../docs/performance.md');
/** As the image starts it. */
const OURS = [
  process.execPath,
  '--v8-pool-size=0',
  '--max-semi-space-size=16',
  '--heap-growing-percent=300',
  resolve(import.meta.dirname, '../../dist/cli/main.js'),
];
/** The works of the table. */
const WORKS: readonly Work[] = [
  lightLoad,
  puts,
  cluster,
  ranges,
  fanout,
  latency,
  slowWatcher,
  secure,
  usage,
  leases,
  leaseEnds,
  memory,
  startup(),
  embedded,
];
/** Only by --only. */
const WORKS_ON_REQUEST: readonly Work[] = [
  ...kubernetes,
  ...valueSizes,
  soak,
  snapshots,
  archive,
  million,
  size,
  replica,
  consolePages,
];

const USAGE = `npm run bench -- [--quick] [--only puts,fanout] [--rounds 1] [--side ours]
                 [--keys 1000000] [--scale 1] [--minutes 20]
                 [--server 'node --v8-pool-size=0 dist/cli/main.js'] [--dir /var/tmp] [--port 24700] [--write] [--json file]
`;

const { values } = parsedOrUsage(
  () =>
    parseArgs({
      options: {
        quick: { type: 'boolean', default: false },
        only: { type: 'string' },
        rounds: { type: 'string' },
        keys: { type: 'string' },
        scale: { type: 'string', default: '1' },
        minutes: { type: 'string', default: '20' },
        side: { type: 'string' },
        server: { type: 'string' },
        dir: { type: 'string', default: tmpdir() },
        port: { type: 'string', default: '24700' },
        write: { type: 'boolean', default: false },
        json: { type: 'string' },
      },
    }),
  USAGE,
);

function optionsOf(): BenchOptions {
  const only = values.only?.split(',');
  const all = [...WORKS, ...WORKS_ON_REQUEST];
  const isNamed = (work: Work, name: string): boolean => work.name === name || work.name.startsWith(`${name}-`);
  const unknown = only?.find((name) => !all.some((work) => isNamed(work, name)));
  if (unknown !== undefined) throw new Error(`--only: no ${unknown}, but ${all.map(({ name }) => name).join(', ')}`);
  if (values.side !== undefined && values.side !== 'ours' && values.side !== 'etcd') {
    throw new Error(`--side: ours or etcd, not ${values.side}`);
  }
  return {
    commands: { ours: values.server?.split(/\s+/) ?? OURS, etcd: ['etcd'] },
    sides: values.side === undefined ? ['etcd', 'ours'] : [values.side],
    works: only === undefined ? WORKS : all.filter((work) => only.some((name) => isNamed(work, name))),
    rounds: wholeNumber('--rounds', values.rounds ?? '1', 1),
    isQuick: values.quick,
    keys: wholeNumber('--keys', values.keys ?? (values.quick ? '1000' : '1000000'), 1),
    scale: positive('--scale', values.scale),
    minutes: positive('--minutes', values.minutes),
    directory: values.dir,
    port: wholeNumber('--port', values.port, 1),
    progress: (text) => process.stderr.write(`${text}\n`),
  };
}

function positive(flag: string, text: string): number {
  const value = Number(text);
  if (!Number.isFinite(value) || value <= 0) throw new Error(`${flag}: a positive number, not ${text}`);
  return value;
}

/** The rounds of the works that were done. */
function roundsAtMost(): number {
  return Math.max(...options.works.map(({ roundsMax = options.rounds }) => Math.min(options.rounds, roundsMax)));
}

/**
 * A signal is no reason to leave servers and files behind: what is registered for the end of the process removes them.
 */
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));

const options = parsedOrUsage(optionsOf, USAGE);
if (!hasH2Load()) throw new Error('h2load is missing: apt-get install nghttp2-client');
execFileSync('etcd', ['--version'], { stdio: 'ignore' });

// Finds out now, and not after the measurement, whether the page has marks for the table.
if (values.write) withTable(readFileSync(RESULTS, 'utf8'), '', values.only);

const busyBefore = await busyCores();
const { samples, failures, seconds, isPinned } = await new Bench(options).run();
const rows = rowsOf(samples);
const machine = `${describeMachine(options.directory, isPinned, busyBefore)}; rounds: ${roundsAtMost()}.`;
const titles = [...new Set(rows.map(({ title }) => title))];
const tables = titles.map((title) => `${title}\n${tableOf(rows.filter((row) => row.title === title))}`);
process.stdout.write(`\n${machine}\n\n${tables.join('\n')}\n${timesOf(seconds)}\n`);
if (values.json !== undefined) writeFileSync(values.json, `${JSON.stringify({ rows, failures }, undefined, 2)}\n`);
if (values.write && failures.length === 0) {
  const page = withTable(readFileSync(RESULTS, 'utf8'), `${machine}\n\n${pageOf(rows)}`, values.only);
  writeFileSync(RESULTS, page);
}
for (const failure of failures) process.stdout.write(`\nFAILED: ${failure}\n`);
process.exitCode = failures.length === 0 ? 0 : 1;
