/**
 * Requests for keys and values as plain data, and their results. The functions get, put, del and txn make the
 * operations of a transaction:
 *
 *     client.txn({
 *       compare: [{ key: 'lock', target: 'create', result: '=', to: 0 }],
 *       success: [put('lock', 'mine')],
 *       failure: [get('lock')],
 *     })
 */

import type { KeyValue } from '../message.ts';
import { type BytesInput, bytesOfInput, type Extent } from './key-input.ts';

/** Options of reads. */
export interface GetOptions extends Extent {
  /** The most keys to return; 0 for all. Default: 0. */
  readonly limit?: number | undefined;
  /** The revision to read at; 0 for the newest. Default: 0. */
  readonly revision?: number | undefined;
  /** Default: by key, ascending. */
  readonly sort?: { readonly by: SortTarget; readonly order: 'ascend' | 'descend' } | undefined;
  /** Read what one member has, without a quorum. It may be out of date. */
  readonly serializable?: boolean | undefined;
  /** Return keys without values. */
  readonly keysOnly?: boolean | undefined;
  /** Return only the number of keys. */
  readonly countOnly?: boolean | undefined;
  /** Only keys whose last change has this revision or a later one. */
  readonly minModRevision?: number | undefined;
  /** Only keys whose last change has this revision or an earlier one. */
  readonly maxModRevision?: number | undefined;
  /** Only keys that were created at this revision or a later one. */
  readonly minCreateRevision?: number | undefined;
  /** Only keys that were created at this revision or an earlier one. */
  readonly maxCreateRevision?: number | undefined;
}

/** What keys are sorted by. `create` and `mod` are the revisions of a key's creation and of its last change. */
export type SortTarget = 'key' | 'version' | 'create' | 'mod' | 'value';

/** Options of a write. */
export interface PutOptions {
  /** The id of a lease. The key is deleted when the lease ends. */
  readonly lease?: bigint | undefined;
  /** Return the old key and value as `previous`. */
  readonly prevKv?: boolean | undefined;
  /** Keep the old value. The key must exist. */
  readonly ignoreValue?: boolean | undefined;
  /** Keep the old lease. The key must exist. */
  readonly ignoreLease?: boolean | undefined;
}

/** Options of a deletion. */
export interface DelOptions extends Extent {
  /** Return the deleted keys and values as `previous`. */
  readonly prevKv?: boolean | undefined;
}

/**
 * A condition of a transaction: `target` of the key, or of every key in the range, on the left of `result`, and `to` on
 * the right. A key that does not exist has version 0 and revisions 0.
 */
export type Compare = Pick<Extent, 'prefix' | 'fromKey' | 'end'> & { readonly key: BytesInput } & (
    | { readonly target: 'version' | 'create' | 'mod'; readonly result: CompareResult; readonly to: number }
    | { readonly target: 'value'; readonly result: CompareResult; readonly to: BytesInput }
  );
/** The operator of a Compare. */
export type CompareResult = '=' | '!=' | '>' | '<';

/** A transaction. The operations of one list are carried out together, at one revision. */
export interface Txn {
  /** The conditions. Without any, they hold. */
  readonly compare?: readonly Compare[];
  /** Carried out if all conditions hold. */
  readonly success?: readonly Operation[];
  /** Carried out if a condition does not hold. */
  readonly failure?: readonly Operation[];
}

/** An operation of a transaction. Made by the functions get, put, del and txn. */
export type Operation =
  | { readonly kind: 'get'; readonly key: BytesInput; readonly options: GetOptions }
  | { readonly kind: 'put'; readonly key: BytesInput; readonly value: BytesInput; readonly options: PutOptions }
  | { readonly kind: 'del'; readonly key: BytesInput; readonly options: DelOptions }
  | { readonly kind: 'txn'; readonly txn: Txn };

/** The result of a read. */
export interface GetResult {
  readonly kind: 'get';
  /** The store's revision at the time of the read. */
  readonly revision: number;
  readonly kvs: readonly KeyValue[];
  /** Whether there are more keys than `limit`. */
  readonly more: boolean;
  /** The number of keys in the range, also of those that `limit` and the revision bounds leave out. */
  readonly count: number;
}

/** The result of a write. */
export interface PutResult {
  readonly kind: 'put';
  /** The revision of the write. */
  readonly revision: number;
  /** The old key and value, with `prevKv`; undefined if there was none. */
  readonly previous: KeyValue | undefined;
}

/** The result of a deletion. */
export interface DelResult {
  readonly kind: 'del';
  /** The revision of the deletion; the store's revision if there was nothing to delete. */
  readonly revision: number;
  /** The number of deleted keys. */
  readonly deleted: number;
  /** The deleted keys and values, with `prevKv`. */
  readonly previous: readonly KeyValue[];
}

/** The result of a transaction. */
export interface TxnResult {
  readonly kind: 'txn';
  /** The revision of its writes; the store's revision if it wrote nothing. */
  readonly revision: number;
  /** Whether all conditions held. */
  readonly succeeded: boolean;
  /** The results of the operations that were carried out, in their order. */
  readonly results: readonly OperationResult[];
}

/** The result of an operation; `kind` says of which. */
export type OperationResult = GetResult | PutResult | DelResult | TxnResult;

/** An operation that reads a key or a range. */
export function get(key: BytesInput, options: GetOptions = {}): Operation {
  return { kind: 'get', key, options };
}

/** An operation that writes a key. Throws a TypeError for a value that is neither text nor bytes. */
export function put(key: BytesInput, value: BytesInput, options: PutOptions = {}): Operation {
  bytesOfInput(value, 'the value');
  return { kind: 'put', key, value, options };
}

/** An operation that deletes a key or a range. */
export function del(key: BytesInput, options: DelOptions = {}): Operation {
  return { kind: 'del', key, options };
}

/** An operation that is a transaction. */
export function txn(inner: Txn): Operation {
  return { kind: 'txn', txn: inner };
}
