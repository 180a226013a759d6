/**
 * The cost of the audit log and of the accounting by client. Accounting cannot be turned off, so
 * its interceptor is timed in this process, and compared with the server's CPU time for a put.
 */

import { RealClock } from '../../src/clock/index.ts';
import { etcdserverpb } from '../../src/gen/etcd.js';
import { Accounting } from '../../src/rpc/index.ts';
import type { Call, CallHandler } from '../../src/wire/index.ts';
import { PUT_KEY, type PutsMade, runPuts } from './put-run.ts';
import { PUT_PATH } from './raw-call.ts';
import { aside, less, more } from './sample.ts';
import type { BenchServer } from './server-process.ts';
import type { Work } from './work.ts';

const SECONDS = 4;
const CLIENTS = { connections: 100, inFlightPerConnection: 10, isTimed: false };
const WHAT = 'puts, 100 connections x 10 in flight';

export const usage: Work = {
  name: 'usage',
  title: 'Audit log and accounting',
  onlySide: 'ours',
  async run(stage) {
    const puts =
      (name: string) =>
      (server: BenchServer): Promise<PutsMade> =>
        runPuts(stage, { port: server.port, server }, { ...CLIENTS, name }, SECONDS);
    const plain = await stage.withServer(puts('puts'));
    const path = await stage.file('audit.log', new Uint8Array(0));
    const flags = [`--audit-log=${path}`, '--audit-log-rotation-config-json={"maxbackups":1}'];
    const audited = await stage.withServer(puts('audited puts'), flags);
    const accountingUs = await accountingCost(stage.isQuick ? 5 : 1000);
    return [
      aside(more(WHAT, '1/s', plain.perSecond)),
      more(`${WHAT}, with --audit-log`, '1/s', audited.perSecond),
      less(`${WHAT}, CPU time with --audit-log over that without`, 'times', audited.usPerPut / plain.usPerPut),
      aside(less('accounting, CPU time for each put', 'us', accountingUs)),
      less(`${WHAT}, CPU time over that without accounting`, 'times', plain.usPerPut / (plain.usPerPut - accountingUs)),
    ];
  },
};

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
  const metered = accounting.interceptor(bare, { name: PUT_PATH, kind: 'unary' });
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
