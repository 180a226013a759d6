/**
 * KV.RangeStream: a range in chunks, so that neither side holds all of it. All chunks are read at the revision of the
 * first one. That revision is not pinned between chunks, so a compaction may end the stream with `compacted`.
 *
 *     10 KeyValues, 20, 40, ... up to 5000; a chunk also ends when it has --max-request-bytes
 *
 * Only the last message has a header, `more` and `count`.
 */

import { type Bytes, type Failpoints, present, RequestError } from '../base/index.ts';
import {
  decodeRange,
  type EncodedMessage,
  encodeRangeStreamFrames,
  ListWriter,
  listsOf,
  type WrittenList,
} from '../codec/index.ts';
import type { RangeOperation } from '../mvcc/index.ts';
import { Slices } from '../scheduler/index.ts';
import { type CallContext, type ServerStreamHandler, Writable } from '../wire/index.ts';
import { headerOf } from './header.ts';
import type { KvReadOptions } from './kv-reads.ts';
import { Reservation } from './response/reservation.ts';
import { KvPlan, respond, sortBytesMaxOf } from './response/respond.ts';
import { checkRange } from './validation.ts';

const FIRST_CHUNK_ROWS = 10;
const CHUNK_ROWS_MAX = 5000;
/** The chunks of a sorted range do not draw on the budget, so they are small. */
const SORTED_CHUNK_BYTES_MAX = 128 * 1024;
/** RangeResponse.kvs */
const KVS = 2;

export interface RangeStreamOptions extends KvReadOptions {
  /** The size of a chunk. Its last KeyValue may exceed it. */
  readonly requestBytesMax: number;
  readonly failpoints?: Failpoints | undefined;
}

export function rangeStream(options: RangeStreamOptions): ServerStreamHandler {
  const { authorize, failpoints, member } = options;
  return async (request, stream, call) => {
    const operation = decodeRange(request);
    checkRange(operation);
    rejectUnsupported(operation);
    if (!operation.serializable) await member.readIndex();
    const recheck = authorize(call, operation);
    const writable = new Writable(stream, call);
    for await (const chunk of (operation.sortTarget === 'key' ? chunksOf : sortedChunksOf)(options, operation, call)) {
      recheck();
      await failpoints?.reach('beforeRangeStreamChunk');
      if (!(await writable.write(chunk))) return;
    }
    stream.end();
  };
}

/** Rejects an order that is requested explicitly, and bounds on revisions, as etcd does. */
function rejectUnsupported(operation: RangeOperation): void {
  const { sortOrder, sortTarget, minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = operation;
  const isSorted = sortOrder === 'descend' || (sortOrder === 'ascend' && sortTarget !== 'key');
  const isFiltered = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision].some(
    (bound) => bound !== 0,
  );
  if (isSorted) throw new RequestError('rangeStreamUnsupported');
  if (isFiltered) throw new RequestError('rangeStreamFiltered');
}

async function* chunksOf(
  { member, requestBytesMax }: RangeStreamOptions,
  operation: RangeOperation,
  call: CallContext,
): AsyncGenerator<EncodedMessage> {
  const { reads } = member;
  const slices = new Slices(reads.clock);
  let left = operation.limit === 0 ? Number.POSITIVE_INFINITY : operation.limit;
  let first: { readonly revision: number; readonly count: number } | undefined;
  let rest: RangeOperation | undefined = operation;
  for (let rows = FIRST_CHUNK_ROWS; rest !== undefined; rows = Math.min(2 * rows, CHUNK_ROWS_MAX)) {
    const view = reads.view({ ...rest, limit: Math.min(rows, left), bytesMax: requestBytesMax });
    let written: WrittenList | undefined;
    const isLast = (list: WrittenList): boolean => !list.more || list.rows >= left;
    const plan = new KvPlan(reads, listsOf(view), undefined, ([list]) => {
      written = present(list, 'the list of a range');
      first ??= { revision: view.revision, count: written.count };
      const header = isLast(written) ? headerOf(member, first.revision) : undefined;
      return encodeRangeStreamFrames(header, { ...written, count: first.count });
    });
    const chunk = await respond(reads, call, plan);
    const list = present(written, 'the list of a chunk');
    const revision: number = operation.revision > 0 ? operation.revision : present(first, 'a first chunk').revision;
    const key = isLast(list) ? undefined : list.next;
    rest =
      key === undefined ? undefined : { ...operation, range: { ...operation.range, key }, revision, uncounted: true };
    left -= list.rows;
    yield chunk;
    await slices.next();
  }
}

/** A sort cannot be continued from a key. So all chunks come from one read, whose revision stays pinned. */
async function* sortedChunksOf(
  { member }: RangeStreamOptions,
  operation: RangeOperation,
  call: CallContext,
): AsyncGenerator<EncodedMessage> {
  const { reads } = member;
  const view = reads.view(operation);
  const sortBytesMax = sortBytesMaxOf(reads.budget);
  const reservation = new Reservation(reads.budget, reads.clock, call);
  reservation.onClose(reads.retain([view]));
  try {
    await reservation.waitFor(view.sortBytes(sortBytesMax));
    const slices = new Slices(reads.clock);
    let out = newChunk();
    const steps = view.read((kv) => out.add(KVS, kv), sortBytesMax);
    for (;;) {
      reservation.check();
      reservation.progressed();
      const step = steps.next();
      if (step.done === true) {
        reservation.close();
        const list = { ...step.value, bytes: out.bytes };
        yield finished(out, encodeRangeStreamFrames(headerOf(member, view.revision), list));
        return;
      }
      if (out.bytes >= SORTED_CHUNK_BYTES_MAX) {
        yield finished(out, encodeRangeStreamFrames(undefined, { bytes: out.bytes, rows: 0, count: 0, more: true }));
        out = newChunk();
      }
      await slices.next();
    }
  } finally {
    reservation.close();
  }
}

function newChunk(): ListWriter {
  const out = new ListWriter();
  out.gap();
  return out;
}

function finished(out: ListWriter, frames: readonly Bytes[]): EncodedMessage {
  out.gap();
  out.end();
  return out.take(frames);
}
