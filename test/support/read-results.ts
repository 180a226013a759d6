/** The results of operations with their views read into arrays, so that tests can compare and fake them. */

import type { Bytes, Steps } from '../../src/base/index.ts';
import {
  collectRange,
  decodeKeyValue,
  finish,
  type KeyValueSink,
  type OperationResult,
  type RangeResult,
  type RangeSummary,
  type RangeView,
} from '../../src/mvcc/index.ts';

export interface ReadTxnResult {
  readonly kind: 'txn';
  readonly succeeded: boolean;
  readonly results: readonly ReadResult[];
  readonly revision: number;
}

export type ReadResult =
  | RangeResult
  | { readonly kind: 'put'; readonly prevKv: Bytes | undefined; readonly revision: number }
  | {
      readonly kind: 'deleteRange';
      readonly deleted: number;
      readonly prevKvs: readonly Bytes[];
      readonly revision: number;
    }
  | ReadTxnResult;

export function readResult(result: OperationResult): ReadResult {
  if (result.kind === 'range') return finish(collectRange(result));
  if (result.kind === 'txn') return { ...result, results: result.results.map(readResult) };
  const { previous, revision } = result;
  const kvs = previous === undefined ? [] : finish(collectRange(previous)).kvs;
  if (result.kind === 'put') return { kind: 'put', prevKv: kvs[0], revision };
  return { kind: 'deleteRange', deleted: result.deleted, prevKvs: kvs, revision };
}

/** The inverse of readResult. */
export function lazyResult(result: ReadResult): OperationResult {
  if (result.kind === 'range') return viewOf(result);
  if (result.kind === 'txn') return { ...result, results: result.results.map(lazyResult) };
  const { revision } = result;
  const kvs = result.kind === 'put' ? [result.prevKv ?? []].flat() : result.prevKvs;
  const previous = kvs.length === 0 ? undefined : viewOf({ kind: 'range', kvs, more: false, count: 0, revision });
  if (result.kind === 'put') return { kind: 'put', previous, revision };
  return { kind: 'deleteRange', deleted: result.deleted, previous, revision };
}

/** A view that reads a hundred KeyValues in each step. */
export function viewOf({ kvs, more, count, revision }: RangeResult): RangeView {
  function* read(sink: KeyValueSink): Steps<RangeSummary> {
    for (const [index, kv] of kvs.entries()) {
      if (index > 0 && index % 100 === 0) yield;
      sink(kv);
    }
    const last = kvs.at(-1);
    return { rows: kvs.length, more, count, next: more && last ? `${decodeKeyValue(last).key}\0` : undefined };
  }
  return { kind: 'range', revision, pin: () => () => undefined, sortBytes: () => 0, read, readKey: () => undefined };
}
