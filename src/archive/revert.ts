/**
 * Puts a prefix of a live cluster back to an earlier state, with ordinary writes.
 *
 * The plan is the difference between the earlier state and the prefix at one revision. Each write is guarded by the
 * key's mod revision at that revision, so a key that changes meanwhile is left alone. Nothing else is remembered:
 * another run after an interruption finds the difference that remains.
 */

import { createHash } from 'node:crypto';
import { type Bytes, bytesOf, compareBytes, type Key, keyOf } from '../base/index.ts';
import { type Client, ClientError, del, get, type KeyValue, put } from '../client/index.ts';
import { encodeMessage, uint64Of } from '../codec/index.ts';
import { etcdserverpb as pb } from '../gen/etcd.js';
import { decodeKeyValue } from '../mvcc/index.ts';
import type { OnProgress, State } from './read/live-records.ts';

/** The plan is kept in memory, so that a compaction cannot end a revert halfway. */
export const PREFIX_KEYS_MAX = 2_000_000;
const PLAN_BYTES_MAX: number = 2 * 1024 ** 3;
/** etcd's default --max-request-bytes is 1.5 MiB. */
const TXN_BYTES_MAX = 1_500_000;
const WRITE_OVERHEAD_BYTES = 64;
/** Values may be as large as a request, so a page is kept short. */
const PAGE_KEYS = 500;

export type EarlierKey = Pick<KeyValue, 'key' | 'value' | 'lease'>;

export interface Write {
  readonly action: 'create' | 'update' | 'delete';
  readonly key: Bytes;
  /** Undefined for a delete. */
  readonly value: Bytes | undefined;
  readonly lease: bigint;
  /** The key's mod revision when the plan was made; 0 if it did not exist. */
  readonly modRevision: number;
}

export interface RevertPlan {
  /** In key order. */
  readonly writes: readonly Write[];
  /** Keys that are left as they are because their lease has ended. Without it they would never expire. */
  readonly leaseEnded: readonly Bytes[];
  /** Keys that are the same now as they were then. */
  readonly unchanged: number;
}

export interface RevertResult {
  readonly written: number;
  readonly transactions: number;
  /** The revision of the last transaction. */
  readonly revision: number | undefined;
  /** Keys that were left alone because they changed, or their lease ended, after the plan was made. */
  readonly conflicts: readonly Bytes[];
}

/** Throws a ClientError with the code `compacted` or `futureRevision` if the cluster does not have the revision. */
export function keysInCluster(client: Client, prefix: Bytes, revision: number): AsyncIterable<EarlierKey> {
  return client.scan(prefix, { prefix: true, revision, pageKeys: PAGE_KEYS });
}

export async function* keysInArchive(state: State, prefix: Bytes): AsyncIterable<EarlierKey> {
  const start = keyOf(prefix);
  for await (const records of state.records()) {
    for (const { isDelete, keyValue } of records) {
      const { key, value, lease } = decodeKeyValue(keyValue);
      if (!isDelete && key.startsWith(start)) yield { key: bytesOf(key), value, lease };
    }
  }
}

const digestOf = ({ value, lease }: EarlierKey): string =>
  createHash('sha256').update(`${lease} `).update(value).digest('binary');

/** The prefix as it is when the revert begins. */
export type Present = Map<Key, { readonly modRevision: number; readonly digest: string }>;

export async function readPresent(client: Client, prefix: Bytes, progress: OnProgress): Promise<Present> {
  const { count, revision } = await client.get(prefix, { prefix: true, countOnly: true });
  if (count > PREFIX_KEYS_MAX) throw tooLarge(`${PREFIX_KEYS_MAX} keys`);
  const present: Present = new Map();
  for await (const kv of client.scan(prefix, { prefix: true, revision, pageKeys: PAGE_KEYS })) {
    present.set(keyOf(kv.key), { modRevision: kv.modRevision, digest: digestOf(kv) });
    progress('reading the prefix', present.size, count);
  }
  return present;
}

/** In hexadecimal, as in an archive's manifest. It reads `prefix`, because Status may need the role root. */
export async function clusterIdOf(client: Client, prefix: Bytes): Promise<string> {
  const request = encodeMessage(pb.RangeRequest, { key: prefix, count_only: true, serializable: true });
  const { header } = pb.RangeResponse.decode(await client.raw('/etcdserverpb.KV/Range', request));
  return uint64Of(header?.cluster_id).toString(16);
}

const tooLarge = (limit: string): Error =>
  new Error(`the limit of a revert is ${limit}: revert longer prefixes, one after another`);

export async function planRevert(
  client: Client,
  present: Present,
  earlier: AsyncIterable<EarlierKey>,
): Promise<RevertPlan> {
  const writes: Write[] = [];
  const kept = new Set<Key>();
  let [bytes, unchanged] = [0, 0];
  for await (const old of earlier) {
    const key = keyOf(old.key);
    const now = present.get(key);
    if (now !== undefined) kept.add(key);
    if (now?.digest === digestOf(old)) {
      unchanged++;
      continue;
    }
    bytes += old.value.length;
    if (writes.length === PREFIX_KEYS_MAX) throw tooLarge(`${PREFIX_KEYS_MAX} keys`);
    if (bytes > PLAN_BYTES_MAX) throw tooLarge('2 GiB of changed values');
    // The bytes are copied, because they are views of a whole page or file.
    const copy = { key: Buffer.from(old.key), value: Buffer.from(old.value), lease: old.lease };
    writes.push({ ...copy, action: now === undefined ? 'create' : 'update', modRevision: now?.modRevision ?? 0 });
  }
  for (const [key, { modRevision }] of present) {
    if (kept.has(key)) continue;
    writes.push({ action: 'delete', key: Buffer.from(key, 'latin1'), value: undefined, lease: 0n, modRevision });
  }
  writes.sort((a, b) => compareBytes(a.key, b.key));
  const ended = await endedLeases(client, writes);
  return {
    writes: writes.filter(({ lease }) => !ended.has(lease)),
    leaseEnded: writes.filter(({ lease }) => ended.has(lease)).map(({ key }) => key),
    unchanged,
  };
}

async function endedLeases(client: Client, writes: readonly Write[]): Promise<ReadonlySet<bigint>> {
  const ended = new Set<bigint>();
  for (const lease of new Set(writes.map((write) => write.lease))) {
    if (lease !== 0n && (await client.leaseTimeToLive(lease)).grantedTtl <= 0) ended.add(lease);
  }
  return ended;
}

/** The writes from `from` on that go into one transaction: at least one. */
function batchAt(writes: readonly Write[], from: number, operationsMax: number): Write[] {
  let bytes = 0;
  return writes.slice(from, from + operationsMax).filter(({ key, value }, index) => {
    // The key is in the comparison, in the write, and in the read after a failure.
    bytes += 3 * key.length + (value?.length ?? 0) + WRITE_OVERHEAD_BYTES;
    return index === 0 || bytes <= TXN_BYTES_MAX;
  });
}

export function transactionsFor({ writes }: RevertPlan, operationsMax: number): number {
  let count = 0;
  for (let from = 0; from < writes.length; from += batchAt(writes, from, operationsMax).length) count++;
  return count;
}

/** Rejects with a ClientError if a transaction fails. Those before it stay applied. */
export async function applyRevert(
  client: Client,
  { writes }: RevertPlan,
  operationsMax: number,
  progress: OnProgress,
): Promise<RevertResult> {
  const result = { written: 0, transactions: 0, revision: undefined as number | undefined, conflicts: [] as Bytes[] };
  const apply = async (batch: readonly Write[]): Promise<void> => {
    if (batch.length === 0) return;
    const outcome = await attempt(client, batch);
    if (outcome === 'too large') {
      await apply(batch.slice(0, batch.length >> 1));
      await apply(batch.slice(batch.length >> 1));
    } else if (typeof outcome === 'number') {
      result.written += batch.length;
      result.transactions++;
      result.revision = outcome;
    } else {
      result.conflicts.push(...Array.from(outcome, ({ key }) => key));
      await apply(batch.filter((write) => !outcome.has(write)));
    }
  };
  for (let from = 0; from < writes.length; ) {
    const batch = batchAt(writes, from, operationsMax);
    await apply(batch);
    from += batch.length;
    progress('writing', from, writes.length);
  }
  return result;
}

/** Resolves to the transaction's revision, or to why it had no effect: its size, or the writes that conflict. */
async function attempt(client: Client, batch: readonly Write[]): Promise<number | 'too large' | ReadonlySet<Write>> {
  try {
    const { succeeded, revision, results } = await client.txn({
      compare: batch.map(({ key, modRevision }) => ({ key, target: 'mod', result: '=', to: modRevision })),
      success: batch.map(({ key, value, lease }) => (value === undefined ? del(key) : put(key, value, { lease }))),
      failure: batch.map(({ key }) => get(key, { keysOnly: true })),
    });
    if (succeeded) return revision;
    const found = results.map((read) => (read.kind === 'get' ? read.kvs[0]?.modRevision : undefined) ?? 0);
    return new Set(batch.filter(({ modRevision }, index) => modRevision !== found[index]));
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    const isTooLarge = error.code === 'tooManyOps' || error.code === 'requestTooLarge';
    if ((isTooLarge || error.message.includes('larger than max')) && batch.length > 1) return 'too large';
    const ended = error.code === 'leaseNotFound' ? await endedLeases(client, batch) : new Set();
    if (ended.size === 0) throw error;
    return new Set(batch.filter(({ lease }) => ended.has(lease)));
  }
}
