/**
 * The cost of many keys, with --keys of them and with ten times as many: filling an empty server, a start after a kill
 * and after a clean shutdown, and then memory, a count of all keys, a range, HashKV, a compaction, a snapshot for a new
 * member, leases, and the longest event-loop pause. This work is not part of the usual table; select it with
 * --only.
 */

import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { eventLoopPause } from './event-loop-pause.ts';
import { fillKey } from './fill-load.ts';
import { grantLeases, revokeLeases } from './lease-load.ts';
import { runLoad } from './load-child.ts';
import { call, RANGE_PATH, revisionOf } from './raw-call.ts';
import { less, type Measured } from './sample.ts';
import type { BenchServer } from './server-process.ts';
import type { Stage, Work } from './work.ts';

const VALUE_BYTES = 32;
const PUTS_PER_TXN = 100;
const RANGE_KEYS = 1000;
const RANGES = 200;
/** The part of the keys that is put again, so that the compaction has something to remove. */
const PUT_AGAIN = 1 / 10;
/** The part of the keys that is put on leases. The keys of one transaction share a lease. */
const LEASED = 1 / 10;
const LEASE_SECONDS = 3600;
const LEASE_CALLS_IN_FLIGHT = 8;
const RECEIVED_BYTES = /^etcd_network_peer_received_bytes_total\{.*?\} (\S+)/gm;
const COMPACT_PATH = '/etcdserverpb.KV/Compact';
const HASH_KV_PATH = '/etcdserverpb.Maintenance/HashKV';
/** The limit for operations on all ten million keys, which pause in between. */
const DONE_WITHIN_MS = 900_000;

export const size: Work = {
  name: 'size',
  title: 'Many keys',
  roundsMax: 1,
  async run(stage) {
    const measured: Measured[] = [];
    for (const keys of [stage.keys, 10 * stage.keys]) measured.push(...(await measure(stage, keys)));
    return measured;
  },
};

async function measure(stage: Stage, keys: number): Promise<Measured[]> {
  const of = `${keys.toLocaleString('en')} keys`;
  const directory = `size-${keys}`;
  const filled = await stage.withServerOn(directory, async (server) => {
    const before = server.isNode ? await server.metrics() : '';
    const seconds = await secondsFor(() => fill(server, keys));
    const holds = await eventLoopPause(server, `filling ${of}`, before);
    await server.kill();
    return [less(`${of}: filling`, 's', seconds), ...holds];
  });
  const started = await stage.withServerOn(directory, async ({ startMs }) => [
    less(`${of}: start after it was killed`, 's', startMs / 1000),
  ]);
  const found = await stage.withServerOn(directory, async (server) => [
    less(`${of}: start after a clean shutdown`, 's', server.startMs / 1000),
    ...(await use(server, keys, of)),
    ...(await join(stage, server, of)),
    ...(await lease(server, keys, of)),
  ]);
  return [...filled, ...started, ...found];
}

async function fill({ port }: BenchServer, keys: number): Promise<void> {
  await runLoad({ kind: 'fill', port, keys, valueBytes: VALUE_BYTES, putsPerTxn: PUTS_PER_TXN });
}

async function use(server: BenchServer, keys: number, of: string): Promise<Measured[]> {
  const memoryBytes = await server.settledMemoryBytes();
  const before = server.isNode ? await server.metrics() : '';
  const counting = await secondsFor(async () => {
    const { count } = await range(server, 0, keys, true);
    const found = Number(count);
    if (found !== keys) throw new Error(`${keys} keys were put, ${found} are there after the start`);
  });
  const ranging = await secondsFor(async () => {
    for (let i = 0; i < RANGES; i++) {
      const from = Math.floor((i * Math.max(0, keys - RANGE_KEYS)) / RANGES);
      await range(server, from, from + RANGE_KEYS, false);
    }
  });
  const hashing = await secondsFor(() =>
    call(server.port, HASH_KV_PATH, pb.HashKVRequest.encode({}).finish(), undefined, DONE_WITHIN_MS),
  );
  await fill(server, Math.ceil(keys * PUT_AGAIN));
  const compacting = await secondsFor(async () => {
    const revision = await revisionOf(server.port);
    const request = pb.CompactionRequest.encode({ revision, physical: true }).finish();
    await call(server.port, COMPACT_PATH, request, undefined, DONE_WITHIN_MS);
  });
  const holds = await eventLoopPause(server, `reading and compacting ${of}`, before);
  return [
    less(`${of}: memory then`, 'MB', memoryBytes / 1e6),
    less(`${of}: counting all`, 'ms', 1000 * counting),
    less(`${of}: a range of ${RANGE_KEYS.toLocaleString('en')}`, 'ms', (1000 * ranging) / RANGES),
    less(`${of}: HashKV`, 's', hashing),
    less(`${of}: compacting, a tenth of them put again`, 's', compacting),
    ...holds,
  ];
}

/** Not for etcd, whose learner takes too long when it shares its leader's core. */
async function join(stage: Stage, server: BenchServer, of: string): Promise<Measured[]> {
  if (!server.isNode) return [];
  const before = await server.metrics();
  return await stage.withLearner(server, async (learner) => {
    let bytes = 0;
    for (const [, value = ''] of (await learner.metrics()).matchAll(RECEIVED_BYTES)) bytes += Number(value);
    return [
      less(`${of}: a new member gets them, from the start of its process`, 's', learner.startMs / 1000),
      less(`${of}: what it is sent`, 'MB', bytes / 1e6),
      ...(await eventLoopPause(server, `sending ${of} to a new member`, before)),
    ];
  });
}

async function lease(server: BenchServer, keys: number, of: string): Promise<Measured[]> {
  const { port } = server;
  const leases = Math.ceil((keys * LEASED) / PUTS_PER_TXN);
  const plan = { port, leases, ttlSeconds: LEASE_SECONDS, inFlight: LEASE_CALLS_IN_FLIGHT };
  const job = { port, keys: leases * PUTS_PER_TXN, valueBytes: VALUE_BYTES, putsPerTxn: PUTS_PER_TXN };
  const before = server.isNode ? await server.metrics() : '';
  const putting = await secondsFor(async () => {
    await grantLeases(plan);
    await runLoad({ kind: 'fill', ...job, isLeased: true });
  });
  const holds = await eventLoopPause(server, `leasing a tenth of ${of}`, before);
  const memoryBytes = await server.settledMemoryBytes();
  const revoking = await secondsFor(() => revokeLeases(plan));
  const left = Number((await range(server, 0, keys, true)).count);
  if (left !== keys - job.keys) throw new Error(`${left} of ${keys} keys are left when ${job.keys} have ended`);
  return [
    less(`${of}: putting a tenth on leases, ${PUTS_PER_TXN} on each`, 's', putting),
    less(`${of}: memory with these`, 'MB', memoryBytes / 1e6),
    less(`${of}: revoking the leases`, 's', revoking),
    ...holds,
  ];
}

async function range(server: BenchServer, from: number, to: number, isCount: boolean): Promise<pb.RangeResponse> {
  const request = { key: Buffer.from(fillKey(from)), range_end: Buffer.from(fillKey(to)), count_only: isCount };
  return pb.RangeResponse.decode(await call(server.port, RANGE_PATH, pb.RangeRequest.encode(request).finish()));
}

async function secondsFor(work: () => Promise<unknown>): Promise<number> {
  const begun = performance.now();
  await work();
  return (performance.now() - begun) / 1000;
}
