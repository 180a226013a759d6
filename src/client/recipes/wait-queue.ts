/**
 * Queues of processes that wait for the same lock. Each process has its own key under a common prefix, and the keys are
 * ordered by their creation. etcd's recipes (clientv3/concurrency) do the same, so Go programs wait in the same queue:
 *
 *     jobs/694d9c  created at 12     holds the lock
 *     jobs/694da1  created at 15     waits until jobs/694d9c is gone
 *     jobs/694db0  created at 19     waits until jobs/694da1 is gone, and checks again
 *
 * A key is deleted with its owner's lease. So a process that has died holds up the others for at most its TTL.
 */

import { isTransient } from '../../failover/index.ts';
import type { ClientCalls } from '../calls.ts';
import { ClientError, CompactedError } from '../error.ts';
import type { BytesInput } from '../kv/key-input.ts';
import { get, type OperationResult, put } from '../kv/kv.ts';
import { LeaseLostError } from '../lease/lease.ts';
import type { KeyValue } from '../message.ts';
import { backoffMs, sleep } from '../transport/deadline.ts';
import type { WatchOptions } from '../watch/watch-stream.ts';

export interface QueueEntry {
  /** The key as the client sees it, without its prefix. */
  readonly key: string;
  readonly lease: bigint;
  /** The revision at which the key was created. */
  readonly revision: number;
}

/** Creates a key at the end of the queue. Repeats that until it succeeds, or until `signal` is aborted. */
export async function enqueue(
  client: ClientCalls,
  key: string,
  value: BytesInput,
  lease: bigint,
  signal: AbortSignal,
): Promise<QueueEntry> {
  // This write can be repeated safely: only this lease uses the key, and the compare lets it be created only once.
  const { succeeded, revision, results } = await retryTransient(signal, () =>
    client.txn(
      {
        compare: [{ key, target: 'create', result: '=', to: 0 }],
        success: [put(key, value, { lease })],
        failure: [get(key)],
      },
      { signal },
    ),
  );
  const [own] = keysOf(results[0]);
  return { key, lease, revision: succeeded || own === undefined ? revision : own.createRevision };
}

/**
 * Finds the last key under `prefix` that was created before this one, if any, and the revision of the read. Rejects
 * with a LeaseLostError if this one is gone.
 */
export async function findPredecessor(
  client: ClientCalls,
  { key, lease, revision }: QueueEntry,
  prefix: string,
  signal: AbortSignal,
): Promise<{ readonly key: Uint8Array | undefined; readonly revision: number }> {
  const before = { prefix: true, maxCreateRevision: revision - 1, keysOnly: true, limit: 1 } as const;
  const response = await retryTransient(signal, () =>
    client.txn(
      { success: [get(key), get(prefix, { ...before, sort: { by: 'create', order: 'descend' } })] },
      { signal },
    ),
  );
  const [own] = keysOf(response.results[0]);
  if (own?.createRevision !== revision) throw new LeaseLostError(lease, `${key} is gone`);
  const [last] = keysOf(response.results[1]);
  return { key: last?.key, revision: response.revision };
}

/**
 * Rejects with a LeaseLostError when the key is deleted, with a ClientError if it cannot be read, or with the reason of
 * `signal`. `revision` is one at which the key existed.
 */
export async function guardKey(
  client: ClientCalls,
  entry: QueueEntry,
  revision: number,
  signal: AbortSignal,
): Promise<never> {
  const { key, lease } = entry;
  let startRevision = revision + 1;
  for (let attempt = 1; ; attempt++) {
    try {
      if (await untilChanged(client, key, { startRevision, filters: ['noPut'], signal })) break;
    } catch (error) {
      // The read below finds out whether the key is still there, and whether it may be read.
      if (signal.aborted) throw error;
      await sleep(backoffMs(attempt), signal);
    }
    const found = await retryTransient(signal, () => client.get(key, { keysOnly: true, signal }));
    if (found.kvs[0]?.createRevision !== entry.revision) break;
    startRevision = found.revision + 1;
  }
  throw new LeaseLostError(lease, `${key} is gone`);
}

/** Resolves to true with the first event of a watch, and to false after a compaction or the loss of the stream. Then
 * the caller reads again. */
export async function untilChanged(client: ClientCalls, key: BytesInput, options: WatchOptions): Promise<boolean> {
  try {
    for await (const _event of client.watchPromptly(key, options)) return true;
  } catch (error) {
    if (!(error instanceof CompactedError)) throw error;
  }
  return false;
}

/** Retries a call until a server responds. Only for idempotent calls. */
export async function retryTransient<T>(signal: AbortSignal | undefined, call: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof ClientError) || !isTransient(error)) throw error;
      await sleep(backoffMs(attempt), signal);
      signal?.throwIfAborted();
    }
  }
}

function keysOf(result: OperationResult | undefined): readonly KeyValue[] {
  return result?.kind === 'get' ? result.kvs : [];
}
