/**
 * Members with a small heap, filled up to their quota, get every kind of request over all of their keys. They must stay
 * up and agree.
 *
 * With FULL_STORE_MIB=512 they get the default limits for that much memory instead, and the peak of their anonymous
 * memory is printed and checked (Linux).
 */

import { existsSync, readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { commandOf, ServerProcess } from '../../cluster/process/index.ts';
import { Status } from '../../src/base/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { memoryLimitsOf } from '../../src/server/memory-limits.ts';
import { takePorts } from '../support/ports.ts';
import { running, type Target } from '../support/servers.ts';
import { startCluster } from '../support/test-cluster.ts';
import { responseOf, WireClient } from '../support/wire-client.ts';

const MIB = 1024 * 1024;
const MEMORY_MIB = Number(process.env['FULL_STORE_MIB'] ?? 0);
const DEFAULTS = { memoryQuotaBytes: 0, responseQuotaBytes: 0, cacheBytes: 0, requestBytesMax: 0 };
const LIMITS =
  MEMORY_MIB > 0
    ? memoryLimitsOf(DEFAULTS, MEMORY_MIB * MIB)
    : { bytesMax: 4_000_000, responseBytesMax: 1_000_000, cacheBytes: 4 * MIB };
const { bytesMax: QUOTA_BYTES, responseBytesMax: RESPONSE_BYTES } = LIMITS;
/**
 * In a container: the heap that Node chooses, and the options of the image. Otherwise a heap into which an object for
 * each key would not fit.
 */
const NODE_OPTIONS =
  MEMORY_MIB > 0
    ? [`--max-old-space-size=${MEMORY_MIB / 2}`, '--max-semi-space-size=16', '--heap-growing-percent=300']
    : ['--max-old-space-size=40', '--max-semi-space-size=2'];
/** A page of so many keys takes more than half of the budget. */
const PAGE_KEYS = Math.floor(RESPONSE_BYTES / 100);
const LEASE = 7;
const PUTS_PER_TXN = 128;
const TXNS_IN_FLIGHT = 8;

const ALL = { key: Buffer.from('k/'), range_end: Buffer.from('k0') };
const { SortOrder, SortTarget } = pb.RangeRequest;
const SORT_TARGETS = [SortTarget.KEY, SortTarget.VERSION, SortTarget.CREATE, SortTarget.MOD, SortTarget.VALUE];
const VALUE = Buffer.alloc(32, 'v');
const keyAt = (index: number): Buffer => Buffer.from(`k/${String(index).padStart(9, '0')}`);
/** Every eighth key has the lease. */
const leaseAt = (index: number): number => (index % 8 === 0 ? LEASE : 0);

interface Codec<T> {
  encode(message: T): { finish(): Uint8Array };
}

class Member {
  readonly endpoint: string;
  readonly wire: WireClient;

  constructor(endpoint: string) {
    this.endpoint = `http://${endpoint.replace('http://', '')}`;
    this.wire = new WireClient(Number(new URL(this.endpoint).port));
    onTestFinished(() => this.wire.close());
  }

  /** Rejects with the status and the message of a call that fails. */
  async call<T, R>(
    method: string,
    codec: Codec<T>,
    request: T,
    response: { decode(bytes: Uint8Array): R },
  ): Promise<R> {
    const { code, message, messages } = await this.wire.unary(
      `/etcdserverpb.${method}`,
      codec.encode(request).finish(),
    );
    if (code !== Status.ok) throw new Error(`${code}: ${message}`);
    return response.decode(Buffer.concat(messages));
  }

  range(request: pb.IRangeRequest): Promise<pb.RangeResponse> {
    return this.call('KV/Range', pb.RangeRequest, { ...ALL, ...request }, pb.RangeResponse);
  }

  txn(request: pb.ITxnRequest): Promise<pb.TxnResponse> {
    return this.call('KV/Txn', pb.TxnRequest, request, pb.TxnResponse);
  }

  json(path: string, fields: object): Promise<Response> {
    const body = JSON.stringify({ key: btoa('k/'), range_end: btoa('k0'), ...fields });
    return fetch(`${this.endpoint}/v3/kv/${path}`, { method: 'POST', body });
  }

  /** Resolves when the watcher exists. Then it counts the events with a previous value, and their revisions. */
  async watch(fragment: boolean): Promise<{ events: number; readonly revisions: Set<number> }> {
    const seen = { events: 0, revisions: new Set<number>() };
    const stream = this.wire.duplex('/etcdserverpb.Watch/Watch');
    stream.write(Buffer.from(pb.WatchRequest.encode({ create_request: { ...ALL, prev_kv: true, fragment } }).finish()));
    await new Promise<void>((created) => {
      stream.on('data', (message: Buffer) => {
        created();
        for (const { kv, prev_kv } of pb.WatchResponse.decode(message).events) {
          if (prev_kv) seen.events++;
          seen.revisions.add(Number(kv?.mod_revision));
        }
      });
    });
    return seen;
  }

  async metric(name: string): Promise<number> {
    const text = await (await fetch(`${this.endpoint}/metrics`)).text();
    return Number(new RegExp(`^${name} (.*)$`, 'm').exec(text)?.[1]);
  }
}

/** Puts keys until the quota rejects them. Resolves to their number. */
async function fill(member: Member): Promise<number> {
  await member.call('Lease/LeaseGrant', pb.LeaseGrantRequest, { ID: LEASE, TTL: 3600 }, pb.LeaseGrantResponse);
  let next = 0;
  const writer = async (): Promise<never> => {
    for (;;) {
      const indexes = Array.from({ length: PUTS_PER_TXN }, () => next++);
      await member.txn({
        success: indexes.map((i) => ({ request_put: { key: keyAt(i), value: VALUE, lease: leaseAt(i) } })),
      });
    }
  };
  await Promise.all(
    Array.from({ length: TXNS_IN_FLIGHT }, () => expect(writer()).rejects.toThrow('database space exceeded')),
  );
  return Number((await member.range({ count_only: true })).count);
}

async function readEverything(member: Member, keys: number): Promise<void> {
  const tooLarge = `more than the ${RESPONSE_BYTES} bytes of --quota-response-bytes; read it in pages with \`limit\`, or use RangeStream`;
  await expect(member.range({})).rejects.toThrow(new RegExp(`^${Status.resourceExhausted}: .*${tooLarge}`));
  await expect(member.range({ sort_order: SortOrder.DESCEND })).rejects.toThrow(tooLarge);
  await expect(member.txn({ success: [{ request_range: ALL }] })).rejects.toThrow(tooLarge);
  const json = await member.json('range', {});
  expect([json.status, await json.text()]).toEqual([429, expect.stringContaining(tooLarge)]);
  expect(await member.metric('watchraft_responses_too_large_total')).toBe(4);

  // The pages must wait for each other. Those of a container's store would wait longer than the limit of a minute.
  const page = (sort_target: pb.RangeRequest.SortTarget): Promise<pb.RangeResponse> =>
    member.range({ limit: PAGE_KEYS, sort_target, sort_order: SortOrder.ASCEND });
  const pages: pb.RangeResponse[] = [];
  if (MEMORY_MIB > 0) for (const target of SORT_TARGETS) pages.push(await page(target));
  else pages.push(...(await Promise.all(SORT_TARGETS.map(page))));
  expect(pages.map(({ kvs, count }) => [kvs.length, Number(count)])).toEqual(pages.map(() => [PAGE_KEYS, keys]));
  const { kvs } = (await (await member.json('range', { limit: PAGE_KEYS })).json()) as { kvs: unknown[] };
  expect(kvs).toHaveLength(PAGE_KEYS);

  const stream = member.wire.serverStream('/etcdserverpb.KV/RangeStream', pb.RangeRequest.encode(ALL).finish());
  const chunks = (await responseOf(stream)).messages.map((message) => pb.RangeStreamResponse.decode(message));
  expect(chunks.reduce((sum, chunk) => sum + (chunk.range_response?.kvs?.length ?? 0), 0)).toBe(keys);
}

/**
 * Deletes all keys in two revisions: by revoking the lease, and by a transaction that returns all of the rest twice.
 */
async function deleteEverything(member: Member, keys: number): Promise<void> {
  const lease = { ID: LEASE, keys: true };
  const leased = await member.call(
    'Lease/LeaseTimeToLive',
    pb.LeaseTimeToLiveRequest,
    lease,
    pb.LeaseTimeToLiveResponse,
  );
  expect(leased.keys).toHaveLength(keys / 8);
  await member.call('Lease/LeaseRevoke', pb.LeaseRevokeRequest, lease, pb.LeaseRevokeResponse);
  const { succeeded, responses } = await member.txn({
    compare: [{ ...ALL, target: pb.Compare.CompareTarget.VALUE, value: VALUE }],
    success: [
      { request_range: { ...ALL, keys_only: true, sort_order: SortOrder.DESCEND } },
      { request_delete_range: { ...ALL, prev_kv: true } },
      { request_range: ALL },
    ],
  });
  const [before, deleted, after] = responses;
  const lengths = [before?.response_range?.kvs, deleted?.response_delete_range?.prev_kvs, after?.response_range?.kvs];
  expect([succeeded, ...lengths.map((kvs) => kvs?.length)]).toEqual([true, (keys * 7) / 8, (keys * 7) / 8, 0]);
}

async function expectEqualHashes(members: readonly Member[]): Promise<void> {
  const hashes = await Promise.all(
    members.map(async (member) => {
      // A linearizable read waits until the member has applied everything.
      await member.range({ count_only: true });
      const { hash, header } = await member.call('Maintenance/HashKV', pb.HashKVRequest, {}, pb.HashKVResponse);
      return `${hash} at ${Number(header?.revision)}`;
    }),
  );
  expect(new Set(hashes).size).toBe(1);
}

/** Samples the processes until the test ends. */
function checkPeakMemory(pids: readonly (number | undefined)[]): void {
  let peakMib = 0;
  const sampler = setInterval(() => {
    for (const path of pids.map((pid) => `/proc/${pid}/status`).filter(existsSync)) {
      peakMib = Math.max(peakMib, Number(/RssAnon:\s*(\d+)/.exec(readFileSync(path, 'utf8'))?.[1] ?? 0) / 1024);
    }
  }, 20);
  onTestFinished(() => {
    clearInterval(sampler);
    process.stdout.write(`peak anonymous memory: ${Math.round(peakMib)} of ${MEMORY_MIB} MiB\n`);
    expect(peakMib).toBeLessThan(MEMORY_MIB);
  });
}

const COMMAND = [process.execPath, '--v8-pool-size=0', ...NODE_OPTIONS, ...commandOf(undefined).slice(1)] as const;
const FLAGS = [`--quota-response-bytes=${RESPONSE_BYTES}`, `--backend-cache-bytes=${LIMITS.cacheBytes}`];

function smallReplicaOf(upstream: readonly string[]): Target {
  const command = [...COMMAND, 'replica', `--upstream=${upstream.join()}`, ...FLAGS] as const;
  return { name: 'replica', start: (clientPort, dataDir) => ServerProcess.start({ command, dataDir, clientPort }) };
}

test.each([
  { name: 'one member', size: 1, hasReplica: false },
  { name: 'three members', size: 3, hasReplica: false },
  { name: 'a replica', size: 1, hasReplica: true },
])(
  'a full store serves or rejects every request over all keys, and stays up: $name',
  { timeout: 600_000 },
  async ({ size, hasReplica }) => {
    // The election timeout lengthens a request's timeout, which a delete of a million keys would exceed.
    const slow = MEMORY_MIB > 0 ? ['--election-timeout=30000'] : [];
    const flags = [...FLAGS, ...slow, `--quota-memory-bytes=${QUOTA_BYTES}`];
    await using cluster = await startCluster({ size, flags, command: COMMAND });
    await using replica = hasReplica ? await running(smallReplicaOf(cluster.endpoints), takePorts()) : undefined;
    const endpoints = [...cluster.endpoints, ...(replica === undefined ? [] : [replica.server.endpoint])];
    const all = endpoints.map((endpoint) => new Member(endpoint));
    const [first, last] = [all[0] as Member, all.at(-1) as Member];
    if (MEMORY_MIB > 0) checkPeakMemory(cluster.members.map(({ pid }) => pid));
    const keys = await fill(first);
    expect(keys).toBeGreaterThan(QUOTA_BYTES / 80);
    await readEverything(last, keys);

    const watchers = [await first.watch(true), await last.watch(false)];
    await deleteEverything(last, keys);
    for (const seen of watchers) {
      await expect.poll(() => seen.events, { timeout: 120_000 }).toBe(keys);
      expect(seen.revisions.size).toBe(2);
    }
    await expectEqualHashes(all);

    const revision = Number((await first.range({})).header?.revision);
    await last.call('KV/Compact', pb.CompactionRequest, { revision, physical: true }, pb.CompactionResponse);
    await expectEqualHashes(all);
    for (const member of all) expect(await member.metric('watchraft_response_memory_bytes')).toBe(0);
  },
);
