/**
 * KV.RangeStream: a range in chunks, so that neither side holds all of it. All chunks are read at the revision of the
 * first one. No snapshot is held open, so a compaction may end the stream with `compacted`.
 *
 *     10 pairs, 20, 40, ... as long as a chunk stays small; half as many once one is large
 *
 * Only the last message has a header, `more` and `count`.
 */

import { type Bytes, type Failpoints, type Key, RequestError } from '../base/index.ts';
import { decodeRange, encodeRangeStreamResponse } from '../codec/index.ts';
import { decodeKeyValue, type RangeOperation, type RangeResult } from '../mvcc/index.ts';
import type { StoreReader } from '../node/index.ts';
import { type ServerStreamHandler, Writable } from '../wire/index.ts';
import { headerOf } from './header.ts';
import type { KvReadOptions } from './kv-reads.ts';
import { checkRange } from './validation.ts';

const FIRST_CHUNK_PAIRS = 10;
/** Limits the time for a chunk of small pairs. */
const CHUNK_PAIRS_MAX = 5000;

export interface RangeStreamOptions extends KvReadOptions {
  /** The size of a chunk. It may be exceeded by a pair, and by more while the pairs' sizes are unknown. */
  readonly requestBytesMax: number;
  readonly failpoints?: Failpoints | undefined;
}

export function rangeStream(options: RangeStreamOptions): ServerStreamHandler {
  const { authorize, failpoints, member, requestBytesMax } = options;
  return async (request, stream, call) => {
    const operation = decodeRange(request);
    checkRange(operation);
    rejectUnsupported(operation);
    if (!operation.serializable) await member.readIndex();
    const recheck = authorize(call, operation);
    const writable = new Writable(stream, call);
    const chunks = (operation.sortTarget === 'key' ? chunksOf : sortedChunksOf)(member, operation, requestBytesMax);
    for await (const { result, isLast, revision } of chunks) {
      recheck();
      await failpoints?.reach('beforeRangeStreamChunk');
      const sent = writable.write(encodeRangeStreamResponse(isLast ? headerOf(member, revision) : undefined, result));
      if (!(await sent)) return;
    }
    stream.end();
  };
}

/** Rejects an order that is asked for by name, and bounds on revisions, as etcd does. */
function rejectUnsupported(operation: RangeOperation): void {
  const { sortOrder, sortTarget, minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = operation;
  const isSorted = sortOrder === 'descend' || (sortOrder === 'ascend' && sortTarget !== 'key');
  const isFiltered = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision].some(
    (bound) => bound !== 0,
  );
  if (isSorted) throw new RequestError('rangeStreamUnsupported');
  if (isFiltered) throw new RequestError('rangeStreamFiltered');
}

interface Chunk {
  readonly result: RangeResult;
  readonly isLast: boolean;
  /** For the header: the store's revision when the first chunk was read. */
  readonly revision: number;
}

async function* chunksOf(member: StoreReader, operation: RangeOperation, bytesWanted: number): AsyncGenerator<Chunk> {
  let pairs = FIRST_CHUNK_PAIRS;
  let left = operation.limit === 0 ? Number.POSITIVE_INFINITY : operation.limit;
  let next: RangeOperation = operation;
  let first: RangeResult | undefined;
  for (;;) {
    const result = await member.range({ ...next, limit: operation.countOnly ? 0 : Math.min(pairs, left) });
    first ??= result;
    left -= result.kvs.length;
    const isLast = !result.more || left <= 0;
    yield { result: isLast ? { ...result, count: first.count } : result, isLast, revision: first.revision };
    const last = result.kvs.at(-1);
    if (isLast || last === undefined) return;
    next = {
      ...operation,
      range: { ...operation.range, key: after(last) },
      revision: operation.revision > 0 ? operation.revision : first.revision,
    };
    pairs = nextPairs(pairs, bytesOf(result), bytesWanted);
  }
}

/** Reads the whole range before the first chunk: the order is another than that of the keys. */
async function* sortedChunksOf(
  member: StoreReader,
  operation: RangeOperation,
  bytesWanted: number,
): AsyncGenerator<Chunk> {
  const whole = await member.range(operation);
  let from = 0;
  let pairs = FIRST_CHUNK_PAIRS;
  for (;;) {
    const result = { ...whole, kvs: whole.kvs.slice(from, from + pairs) };
    from += pairs;
    const isLast = from >= whole.kvs.length;
    yield { result, isLast, revision: whole.revision };
    if (isLast) return;
    pairs = nextPairs(pairs, bytesOf(result), bytesWanted);
  }
}

/** The smallest key after the pair's. */
function after(pair: Bytes): Key {
  return `${decodeKeyValue(pair).key}\0`;
}

function bytesOf(result: RangeResult): number {
  let bytes = 0;
  for (const kv of result.kvs) bytes += kv.length;
  return bytes;
}

function nextPairs(pairs: number, bytes: number, bytesWanted: number): number {
  if (bytes > bytesWanted) return Math.max(Math.floor(pairs / 2), 1);
  if (bytes < bytesWanted / 2) return Math.min(pairs * 2, CHUNK_PAIRS_MAX);
  return pairs;
}
