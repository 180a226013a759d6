/**
 * The cost of the audit log and of the accounting by client, and the time of `watchraft usage`. Accounting cannot be
 * turned off, so its interceptor is timed in this process, and compared with the server's CPU time for a put.
 */

import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { connect, put } from '../../src/client/index.ts';
import { RealClock } from '../../src/clock/index.ts';
import { etcdserverpb } from '../../src/gen/etcd.js';
import { Accounting, tapping } from '../../src/rpc/index.ts';
import type { Call, CallHandler } from '../../src/wire/index.ts';
import { runLoad } from './load-child.ts';
import { PUT_KEY, type PutsMade, putOnce } from './put-run.ts';
import { PUT_PATH } from './raw-call.ts';
import { aside, less, type Measured, more } from './sample.ts';
import type { BenchServer } from './server-process.ts';
import type { Stage, Work } from './work.ts';

const WHAT = 'puts, 100 connections x 10 in flight';
const CLIENTS = { name: WHAT, connections: 100, inFlightPerConnection: 10, isTimed: false };
/** Runs of each server. The first ones warm it up. */
const RUNS = 16;
const WARM_UP_RUNS = 4;
const PUTS_PER_RUN = 25_000;
const PROGRAM = resolve(import.meta.dirname, '../../dist/cli/main.js');
const PODS = 150_000;
const PODS_PER_NAMESPACE = 30;

export const usage: Work = {
  name: 'usage',
  title: 'Audit log, accounting and usage',
  onlySide: 'ours',
  async run(stage) {
    const path = await stage.file('audit.log', new Uint8Array(0));
    const flags = [`--audit-log=${path}`, '--audit-log-rotation-config-json={"maxbackups":1}'];
    const [plain, audited] = await stage.withServer((first) =>
      stage.withServer((second) => alternating(stage, first, second), flags),
    );
    const accountingUs = await accountingCost(stage.isQuick ? 5 : 1000);
    return [
      aside(more(WHAT, '1/s', plain.perSecond)),
      more(`${WHAT}, with --audit-log`, '1/s', audited.perSecond),
      less(`${WHAT}, CPU time with --audit-log over that without`, 'times', audited.usPerPut / plain.usPerPut),
      aside(less('accounting, CPU time for each put', 'us', accountingUs)),
      less(`${WHAT}, CPU time over that without accounting`, 'times', plain.usPerPut / (plain.usPerPut - accountingUs)),
      ...(await stage.withServer(async (server) => {
        const { keys } = stage;
        await runLoad({ kind: 'fill', port: server.port, keys, valueBytes: 256, putsPerTxn: 100 });
        return await commandTime(server, keys, 'keys', []);
      })),
      ...(await stage.withServer(async (server) => {
        const pods = stage.isQuick ? PODS_PER_NAMESPACE : PODS;
        await createPods(server, pods);
        return await commandTime(server, pods, 'pods, by namespace', ['--depth=3']);
      })),
    ];
  },
};

/** With Kubernetes' keys, and three revisions each. The values are small, because none is read. */
async function createPods({ port }: BenchServer, pods: number): Promise<void> {
  await using client = connect({ endpoints: [`127.0.0.1:${port}`], deadlineMs: 60_000 });
  for (let namespace = 0; namespace < pods / PODS_PER_NAMESPACE; namespace++) {
    const keyOf = (pod: number): string => `/registry/pods/team-${namespace}/web-frontend-7d9c6b5f48-${pod}`;
    const success = Array.from({ length: PODS_PER_NAMESPACE }, (_, pod) => put(keyOf(pod), 'pod'));
    await Promise.all([1, 2, 3].map(() => client.txn({ success })));
  }
}

/** The whole command, from the start of its process. */
async function commandTime(server: BenchServer, keys: number, what: string, flags: string[]): Promise<Measured[]> {
  const argv = [PROGRAM, 'usage', `--endpoints=127.0.0.1:${server.port}`, '--write-out=json', ...flags];
  const [begun, cpuMsBefore] = [performance.now(), server.cpuMs];
  const { stdout } = await promisify(execFile)(process.execPath, argv);
  const [seconds, cpuMs] = [(performance.now() - begun) / 1000, server.cpuMs - cpuMsBefore];
  const { total } = JSON.parse(stdout) as { readonly total: { readonly keys: number } };
  if (total.keys !== keys) throw new Error(`${keys} keys were put, and watchraft usage counts ${total.keys}`);
  const name = `watchraft usage, ${keys.toLocaleString('en')} ${what}`;
  return [less(name, 's', seconds), aside(less(`${name}, server's CPU time`, 's', cpuMs / 1000))];
}

type Mean = Pick<PutsMade, 'perSecond' | 'usPerPut'>;

/** The two servers alternate in short runs, because the host's speed varies by more than they differ. */
async function alternating(stage: Stage, first: BenchServer, second: BenchServer): Promise<readonly [Mean, Mean]> {
  const [runs, warmUpRuns, requests] = stage.isQuick ? [1, 0, 200] : [RUNS, WARM_UP_RUNS, PUTS_PER_RUN];
  const once = (server: BenchServer): Promise<PutsMade> =>
    putOnce(stage, { port: server.port, server }, CLIENTS, { requests });
  const made: [PutsMade[], PutsMade[]] = [[], []];
  for (let run = 0; run < runs; run++) {
    made[0].push(await once(first));
    made[1].push(await once(second));
  }
  return [meanOf(made[0].slice(warmUpRuns)), meanOf(made[1].slice(warmUpRuns))];
}

function meanOf(runs: readonly PutsMade[]): Mean {
  const mean = (of: (run: PutsMade) => number): number => runs.reduce((sum, run) => sum + of(run), 0) / runs.length;
  return { perSecond: 1 / mean(({ perSecond }) => 1 / perSecond), usPerPut: mean(({ usPerPut }) => usPerPut) };
}

/** Microseconds of CPU time that the interceptor adds to a call, with a thousand in flight. */
async function accountingCost(rounds: number): Promise<number> {
  const request = etcdserverpb.PutRequest.encode({ key: Buffer.from(PUT_KEY), value: Buffer.alloc(256) }).finish();
  const metadata = new Map([['user-agent', 'bench']]);
  const contexts = Array.from({ length: CLIENTS.connections }, (_, n) => ({
    method: PUT_PATH,
    metadata,
    peer: `127.0.0.1:${40_000 + n}`,
    commonName: undefined,
    cancelled: false,
    onCancelled() {},
    onEnded() {},
  }));
  const calls = contexts.flatMap((context) =>
    Array.from(
      { length: CLIENTS.inFlightPerConnection },
      (): Call => ({ kind: 'unary', context, request, stream: undefined }),
    ),
  );
  const response = new Uint8Array(30);
  const bare: CallHandler = () => Promise.resolve(response);
  const accounting = new Accounting({ clock: new RealClock(), userOf: () => '', txnOpsMax: 128 });
  const metered = tapping(accounting.tap)(bare, { name: PUT_PATH, kind: 'unary' });
  const time = async (handler: CallHandler): Promise<number> => {
    const before = process.cpuUsage();
    for (let round = 0; round < rounds; round++) await Promise.all(calls.map((call) => Promise.resolve(handler(call))));
    const { user, system } = process.cpuUsage(before);
    return (user + system) / (rounds * calls.length);
  };
  // The first runs warm up the compiler.
  await time(bare);
  await time(metered);
  return (await time(metered)) - (await time(bare));
}
