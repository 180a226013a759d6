/**
 * The requests of the KV service as plain data. codec/ decodes them, rpc/ validates them, the machine carries them out.
 */

import type { Bytes, Key, KeyRange, Steps } from '../base/index.ts';

export type SortOrder = 'none' | 'ascend' | 'descend';
export type SortTarget = 'key' | 'version' | 'create' | 'mod' | 'value';

export interface RangeOperation {
  readonly kind: 'range';
  readonly range: KeyRange;
  /** 0 for no limit. */
  readonly limit: number;
  /** 0 or less for the newest. */
  readonly revision: number;
  readonly sortOrder: SortOrder;
  readonly sortTarget: SortTarget;
  readonly serializable: boolean;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  /**
   * An internal read of the server: it needs no `count` beyond the rows that it gets, which only says whether
   * there are any keys, and the read is not counted in the metrics.
   */
  readonly uncounted?: boolean;
  /** Like `limit`, for the bytes of the KeyValues. The one that reaches it is the last. */
  readonly bytesMax?: number;
  /** Each 0 for no bound. */
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
}

export interface PutOperation {
  readonly kind: 'put';
  readonly key: Key;
  readonly value: Bytes;
  readonly lease: bigint;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

export interface DeleteRangeOperation {
  readonly kind: 'deleteRange';
  readonly range: KeyRange;
  readonly prevKv: boolean;
}

export type CompareResult = 'equal' | 'greater' | 'less' | 'notEqual';

/** What is compared with: the store's side (target) is on the left of `result`. */
export type CompareOperand =
  | { readonly target: 'version' | 'create' | 'mod'; readonly number: number }
  | { readonly target: 'value'; readonly value: Bytes }
  | { readonly target: 'lease'; readonly lease: bigint };

export interface Compare {
  readonly range: KeyRange;
  readonly result: CompareResult;
  readonly operand: CompareOperand;
}

export interface TxnOperation {
  readonly kind: 'txn';
  readonly compare: readonly Compare[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}

/** An operation within a transaction. `empty` is a RequestOp with nothing set, which validation rejects. */
export type Operation =
  | RangeOperation
  | PutOperation
  | DeleteRangeOperation
  | TxnOperation
  | { readonly kind: 'empty' };

// ---- Results. Every KeyValue is encoded bytes (mvccpb.KeyValue). ----

/** Receives a KeyValue, whose bytes are valid only during the call. */
export type KeyValueSink = (kv: Bytes) => void;

export interface RangeSummary {
  /** The KeyValues that the sink got. */
  readonly rows: number;
  readonly more: boolean;
  /** Keys in the range, before limit and revision filters. */
  readonly count: number;
  /** In the order of keys: the first key that the limit has left out. */
  readonly next?: Key | undefined;
}

/** A range at one revision, read on demand (range.ts). It must be pinned before the next compaction can run. */
export interface RangeView {
  readonly kind: 'range';
  /** The store's current revision when the view was made, for the header. It is not the revision that is read. */
  readonly revision: number;
  /** Keeps compactions from removing what it reads, until the returned function is called. */
  pin(): () => void;
  /** The memory that `read` takes for sorting, if it may take `bytesMax`. */
  sortBytes(bytesMax: number): number;
  read(sink: KeyValueSink, sortBytesMax?: number): Steps<RangeSummary>;
  /**
   * The same without steps, if the range is one key that exists and is wanted whole: its KeyValue. Most reads are, and
   * the steps would add a third to their cost.
   */
  readKey(): Bytes | undefined;
}

/** A range that was read into memory. */
export interface RangeResult {
  readonly kind: 'range';
  readonly kvs: readonly Bytes[];
  readonly more: boolean;
  readonly count: number;
  readonly revision: number;
}

export interface PutResult {
  readonly kind: 'put';
  /** With prev_kv: the KeyValue that was replaced. */
  readonly previous: RangeView | undefined;
  /** For the header: the revision after the operation. */
  readonly revision: number;
}

export interface DeleteRangeResult {
  readonly kind: 'deleteRange';
  readonly deleted: number;
  /** With prev_kv: the KeyValues that were deleted. */
  readonly previous: RangeView | undefined;
  readonly revision: number;
}

export interface TxnResult {
  readonly kind: 'txn';
  readonly succeeded: boolean;
  readonly results: readonly OperationResult[];
  readonly revision: number;
}

export type OperationResult = RangeView | PutResult | DeleteRangeResult | TxnResult;
