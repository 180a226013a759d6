/**
 * Encodes the responses of the KV service. The KeyValues of ranges and previous values go into a ListWriter as they are
 * stored; the frames around them are encoded afterwards, when their sizes are known.
 *
 * Responses inside a transaction have a header with only a revision, as in etcd.
 */

import { type Bytes, present, type Steps, unreachable } from '../base/index.ts';
import type { OperationResult, RangeSummary, RangeView, TxnResult } from '../mvcc/index.ts';
import type { ListWriter } from './list-writer.ts';
import { type EncodedMessage, joined, PART_BYTES_MIN, ProtoWriter } from './proto-writer.ts';
import { type ResponseHeader, writeHeader } from './response-header.ts';

/** RangeResponse.kvs and PutResponse.prev_kv; DeleteRangeResponse.prev_kvs. */
const KVS = 2;
const PREV_KVS = 3;

/** Enough for the header and the count around one KeyValue. */
const KEY_FRAMES_BYTES = 56;

/** A list of KeyValues in a response, and its field number. */
export interface KeyValueList {
  readonly view: RangeView;
  readonly field: number;
}

/** What was written of a list. */
export interface WrittenList extends RangeSummary {
  readonly bytes: number;
}

/** The lists of a result, in the order of the message. */
export function listsOf(result: OperationResult, lists: KeyValueList[] = []): KeyValueList[] {
  if (result.kind === 'range') lists.push({ view: result, field: KVS });
  else if (result.kind === 'txn') for (const inner of result.results) listsOf(inner, lists);
  else if (result.previous !== undefined)
    lists.push({ view: result.previous, field: result.kind === 'put' ? KVS : PREV_KVS });
  return lists;
}

/** Reads the lists into `out`, with a gap before, between and after them. Each sort may take `sortBytesMax`. */
export function* writeLists(
  out: ListWriter,
  lists: readonly KeyValueList[],
  sortBytesMax: number,
): Steps<WrittenList[]> {
  const written: WrittenList[] = [];
  out.gap();
  for (const { view, field } of lists) {
    if (written.length > 0) yield;
    const before = out.bytes;
    const { rows, count, more, next } = yield* view.read((kv) => out.add(field, kv), sortBytesMax);
    written.push({ rows, count, more, next, bytes: out.bytes - before });
    out.gap();
  }
  return written;
}

/** The frames of the response for a result: one more than it has lists. A result without lists is its one frame. */
export function encodeFrames(header: ResponseHeader, result: OperationResult, lists: readonly WrittenList[]): Bytes[] {
  const frames = new Frames(lists);
  writeResult(frames, result);
  writeHeader(frames.writer, header);
  return frames.finish();
}

/** The whole response to a range that has found one key. */
export function encodeKeyResponse(header: ResponseHeader, keyValue: Bytes): EncodedMessage {
  const writer = new ProtoWriter(KEY_FRAMES_BYTES + (keyValue.length < PART_BYTES_MIN ? keyValue.length : 0));
  writer.numberField(4, 1);
  writer.bytesField(KVS, keyValue);
  writeHeader(writer, header);
  return writer.finish();
}

/**
 * The two frames of a message of a RangeStream: RangeStreamResponse { range_response }. Only the last message has a
 * header, `more` and `count`.
 */
export function encodeRangeStreamFrames(header: ResponseHeader | undefined, list: WrittenList): Bytes[] {
  const frames = new Frames([list]);
  if (header === undefined) frames.skipList();
  else {
    writeRange(frames);
    writeHeader(frames.writer, header);
  }
  frames.messageField(1, 0);
  return frames.finish();
}

/** Writes a message back to front, as ProtoWriter does, and leaves out its lists. */
class Frames {
  readonly writer = new ProtoWriter();
  readonly #lists: readonly WrittenList[];
  /** For each list that was left out, the last one first: the bytes of the frames after it. */
  readonly #cuts: number[] = [];
  #listBytes = 0;

  constructor(lists: readonly WrittenList[]) {
    this.#lists = lists;
  }

  /** The length of the message so far, lists included. */
  get length(): number {
    return this.writer.length + this.#listBytes;
  }

  /** The last list that has not been left out yet. */
  get list(): WrittenList {
    return present(this.#lists.at(-1 - this.#cuts.length), 'a list for each view');
  }

  skipList(): void {
    this.#listBytes += this.list.bytes;
    this.#cuts.push(this.writer.length);
  }

  messageField(field: number, lengthBefore: number): void {
    this.writer.lengthPrefix(field, this.length - lengthBefore);
  }

  finish(): Bytes[] {
    const bytes = joined(this.writer.finish());
    const frames: Bytes[] = [];
    let from = 0;
    for (let i = this.#cuts.length - 1; i >= 0; i--) {
      const to = bytes.length - (this.#cuts[i] as number);
      frames.push(bytes.subarray(from, to));
      from = to;
    }
    frames.push(from === 0 ? bytes : bytes.subarray(from));
    return frames;
  }
}

// ---- The responses without their headers. The last field is written first. ----

function writeResult(frames: Frames, result: OperationResult): void {
  switch (result.kind) {
    case 'range':
      return writeRange(frames);
    case 'put':
      return result.previous === undefined ? undefined : frames.skipList();
    case 'deleteRange':
      if (result.previous !== undefined) frames.skipList();
      return frames.writer.numberField(2, result.deleted);
    case 'txn':
      return writeTxn(frames, result);
    default:
      return unreachable(result);
  }
}

function writeRange(frames: Frames): void {
  frames.writer.numberField(4, frames.list.count);
  frames.writer.boolField(3, frames.list.more);
  frames.skipList();
}

/** The fields of ResponseOp. */
const RESPONSE_OP = { range: 1, put: 2, deleteRange: 3, txn: 4 } as const;

function writeTxn(frames: Frames, { results, succeeded }: TxnResult): void {
  const { writer } = frames;
  for (let i = results.length - 1; i >= 0; i--) {
    const inner = results[i] as OperationResult;
    const end = frames.length;
    writeResult(frames, inner);
    const headerEnd = frames.length;
    // etcd leaves the header of an inner transaction empty.
    if (inner.kind !== 'txn') writer.numberField(3, inner.revision);
    frames.messageField(1, headerEnd);
    frames.messageField(RESPONSE_OP[inner.kind], end);
    frames.messageField(3, end);
  }
  writer.boolField(2, succeeded);
}
