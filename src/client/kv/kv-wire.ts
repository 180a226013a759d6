/** The requests and responses of the KV service on the wire, for the keys of a keyspace. */

import { etcdserverpb } from '../../gen/etcd.js';
import { leaseField } from '../lease/lease.ts';
import { keyValueOf, maybeKeyValueOf, numberOf } from '../message.ts';
import { checkNames, EXTENT, isOn, type Names } from '../options.ts';
import { checkFence, type Fence } from '../recipes/fence.ts';
import { CALL, type CallOptions } from '../transport/transport.ts';
import { type BytesInput, bytesOfInput, idOfInput, integerOfInput } from './key-input.ts';
import { type Keyspace, WHOLE_STORE } from './keyspace.ts';
import type {
  Compare,
  DelOptions,
  DelResult,
  GetOptions,
  GetResult,
  Operation,
  OperationResult,
  PutOptions,
  PutResult,
  SortTarget as SortBy,
  Txn,
  TxnResult,
} from './kv.ts';

const { SortTarget, SortOrder } = etcdserverpb.RangeRequest;
const { CompareResult, CompareTarget } = etcdserverpb.Compare;

const SORT_TARGETS = {
  key: SortTarget.KEY,
  version: SortTarget.VERSION,
  create: SortTarget.CREATE,
  mod: SortTarget.MOD,
  value: SortTarget.VALUE,
} as const;
const COMPARE_RESULTS = {
  '=': CompareResult.EQUAL,
  '>': CompareResult.GREATER,
  '<': CompareResult.LESS,
  '!=': CompareResult.NOT_EQUAL,
} as const;

export const GET: Names<GetOptions & CallOptions> = {
  ...EXTENT,
  limit: true,
  revision: true,
  sort: true,
  serializable: true,
  keysOnly: true,
  countOnly: true,
  minModRevision: true,
  maxModRevision: true,
  minCreateRevision: true,
  maxCreateRevision: true,
  ...CALL,
};
export const WRITE: Names<CallOptions & { readonly fence: Fence }> = { fence: true, ...CALL };
export const PUT: Names<PutOptions> = { lease: true, prevKv: true, ignoreValue: true, ignoreLease: true, ...WRITE };
export const DEL: Names<DelOptions> = { ...EXTENT, prevKv: true, ...WRITE };
const TXN: Names<Txn> = { compare: true, success: true, failure: true };
const COMPARE: Names<Compare> = { key: true, target: true, result: true, to: true, ...EXTENT };

export function rangeRequest(
  space: Keyspace,
  key: BytesInput,
  options: GetOptions,
): etcdserverpb.RangeRequest.$Properties {
  const range = space.range(key, options);
  const { by, order } = sortOf(options.sort);
  return {
    // Not spread: in an object of this size, a spread would cost more than the rest of the request.
    key: range.key,
    range_end: range.range_end,
    limit: integerOfInput(options.limit, 'limit'),
    revision: integerOfInput(options.revision, 'revision'),
    sort_order: order,
    sort_target: by,
    serializable: isOn(options.serializable),
    keys_only: isOn(options.keysOnly),
    count_only: isOn(options.countOnly),
    min_mod_revision: integerOfInput(options.minModRevision, 'minModRevision'),
    max_mod_revision: integerOfInput(options.maxModRevision, 'maxModRevision'),
    min_create_revision: integerOfInput(options.minCreateRevision, 'minCreateRevision'),
    max_create_revision: integerOfInput(options.maxCreateRevision, 'maxCreateRevision'),
  };
}

interface WireSort {
  readonly by: etcdserverpb.RangeRequest.SortTarget;
  readonly order: etcdserverpb.RangeRequest.SortOrder;
}
const SORT: Names<NonNullable<GetOptions['sort']>> = { by: true, order: true };
const UNSORTED: WireSort = { by: SortTarget.KEY, order: SortOrder.NONE };

/** Programs also say 'desc', 'DESCEND' and 'modRevision'. */
function sortOf(sort: GetOptions['sort'] | string): WireSort {
  if (!sort) return UNSORTED;
  const given: { readonly by?: unknown; readonly order?: unknown } = typeof sort === 'string' ? { order: sort } : sort;
  checkNames('sort', given, SORT);
  const { by = 'key', order } = given;
  const target = Object.keys(SORT_TARGETS).find((name) => String(by).toLowerCase().startsWith(name)) ?? by;
  return {
    by: SORT_TARGETS[target as SortBy],
    order: /^desc/i.test(String(order)) ? SortOrder.DESCEND : SortOrder.ASCEND,
  };
}

export function putRequest(
  space: Keyspace,
  key: BytesInput,
  value: BytesInput,
  options: PutOptions,
): etcdserverpb.PutRequest.$Properties {
  return {
    key: space.range(key, {}).key,
    value: bytesOfInput(value, 'the value'),
    // fromObject converts the text into the generated code's own type for an int64.
    lease: etcdserverpb.PutRequest.fromObject({ lease: leaseField(idOfInput(options.lease)) }).lease,
    prev_kv: isOn(options.prevKv),
    ignore_value: isOn(options.ignoreValue),
    ignore_lease: isOn(options.ignoreLease),
  };
}

export function deleteRequest(
  space: Keyspace,
  key: BytesInput,
  options: DelOptions,
): etcdserverpb.DeleteRangeRequest.$Properties {
  return { ...space.range(key, options), prev_kv: isOn(options.prevKv) };
}

/** The operation, if the fence holds; else nothing. */
export function fencedRequest(
  space: Keyspace,
  fence: Fence,
  operation: Operation,
): etcdserverpb.TxnRequest.$Properties {
  checkFence(fence);
  const { key, revision } = fence;
  const isHeld = { key, target: 'create', result: '=', to: revision } as const;
  return { compare: [wireCompare(WHOLE_STORE, isHeld)], success: [wireOperation(space, operation)] };
}

/** Whether a transaction only reads, so that it may be retried. */
export function isReading({ success = [], failure = [] }: Txn): boolean {
  return [...success, ...failure].every(
    (operation) => operation.kind === 'get' || (operation.kind === 'txn' && isReading(operation.txn)),
  );
}

export function txnRequest(space: Keyspace, txn: Txn): etcdserverpb.TxnRequest.$Properties {
  checkTxn(txn);
  return {
    compare: (txn.compare ?? []).map((compare) => wireCompare(space, compare)),
    success: (txn.success ?? []).map((operation) => wireOperation(space, operation)),
    failure: (txn.failure ?? []).map((operation) => wireOperation(space, operation)),
  };
}

/** Throws a TypeError for a transaction that would do nothing, or that has no lists. */
function checkTxn(txn: Txn): void {
  const names = Object.keys(txn ?? {});
  if (names.length > 0 && names.every((name) => !(name in TXN))) {
    throw new TypeError(`a transaction has the lists compare, success and failure, not ${names.join(', ')}`);
  }
  checkNames('txn', txn, TXN);
  for (const name of ['compare', 'success', 'failure'] as const) {
    const list: unknown = txn[name];
    if (typeof list === 'object' && list !== null && !('map' in list)) throw new TypeError(`${name} must be an array`);
  }
}

function wireOperation(space: Keyspace, operation: Operation): etcdserverpb.RequestOp.$Properties {
  switch (operation.kind) {
    case 'get':
      checkNames('get', operation.options, GET);
      return {
        request: 'request_range',
        request_range: rangeRequest(space, operation.key, operation.options),
      };
    case 'put':
      checkNames('put', operation.options, PUT);
      return {
        request: 'request_put',
        request_put: putRequest(space, operation.key, operation.value, operation.options),
      };
    case 'del':
      checkNames('del', operation.options, DEL);
      return {
        request: 'request_delete_range',
        request_delete_range: deleteRequest(space, operation.key, operation.options),
      };
    case 'txn':
      return { request: 'request_txn', request_txn: txnRequest(space, operation.txn) };
    default:
      throw new TypeError('an operation of a transaction is made by get(…), put(…), del(…) or txn(…)');
  }
}

function wireCompare(space: Keyspace, compare: Compare): etcdserverpb.Compare.$Properties {
  checkNames('a compare', compare, COMPARE);
  const side = { ...space.range(compare.key, compare), result: COMPARE_RESULTS[compare.result] };
  if (side.result === undefined) throw new TypeError("the result of a compare is one of '=', '!=', '<' and '>'");
  const number = (): number => integerOfInput(compare.to as number, `what '${compare.target}' is compared with`);
  switch (compare.target) {
    case 'version':
      return { ...side, target: CompareTarget.VERSION, target_union: 'version', version: number() };
    case 'create':
      return { ...side, target: CompareTarget.CREATE, target_union: 'create_revision', create_revision: number() };
    case 'mod':
      return { ...side, target: CompareTarget.MOD, target_union: 'mod_revision', mod_revision: number() };
    case 'value': {
      const value = bytesOfInput(compare.to, 'what a value is compared with');
      return { ...side, target: CompareTarget.VALUE, target_union: 'value', value };
    }
    default:
      throw new TypeError("the target of a compare is one of 'version', 'create', 'mod' and 'value'");
  }
}

export function getResult(space: Keyspace, response: etcdserverpb.RangeResponse.$Properties): GetResult {
  return {
    kind: 'get',
    revision: numberOf(response.header?.revision),
    kvs: (response.kvs ?? []).map((kv) => keyValueOf(space, kv)),
    more: response.more ?? false,
    count: numberOf(response.count),
  };
}

export function putResult(space: Keyspace, response: etcdserverpb.PutResponse.$Properties): PutResult {
  const previous = maybeKeyValueOf(space, response.prev_kv);
  return { kind: 'put', revision: numberOf(response.header?.revision), previous };
}

export function delResult(space: Keyspace, response: etcdserverpb.DeleteRangeResponse.$Properties): DelResult {
  return {
    kind: 'del',
    revision: numberOf(response.header?.revision),
    deleted: numberOf(response.deleted),
    previous: (response.prev_kvs ?? []).map((kv) => keyValueOf(space, kv)),
  };
}

export function txnResult(space: Keyspace, response: etcdserverpb.TxnResponse.$Properties): TxnResult {
  return {
    kind: 'txn',
    revision: numberOf(response.header?.revision),
    succeeded: response.succeeded ?? false,
    results: (response.responses ?? []).map((result) => operationResult(space, result)),
  };
}

function operationResult(space: Keyspace, op: etcdserverpb.ResponseOp.$Properties): OperationResult {
  if (op.response_range) return getResult(space, op.response_range);
  if (op.response_put) return putResult(space, op.response_put);
  if (op.response_delete_range) return delResult(space, op.response_delete_range);
  return txnResult(space, op.response_txn ?? {});
}
