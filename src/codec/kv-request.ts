/**
 * Decodes the requests of the KV service to the plain operations of mvcc/.
 *
 * Keys are copied into strings. Values are views of the request's bytes: code that keeps one longer than the request
 * must copy it. Unknown fields are skipped. Malformed bytes throw ProtocolError.
 *
 * Unknown enum numbers:
 *
 *     sort order or target   RequestError invalidSortOption, as in etcd 3.7; an empty key is rejected first
 *     result of a compare    true for every key with something to compare: etcd looks for a reason to fail
 *     target of a compare    compares 0 with 0
 */

import { type Bytes, EMPTY_BYTES, type Key, type KeyRange, RequestError, rangeOf } from '../base/index.ts';
import type { CompactionRequest } from '../machine/index.ts';
import type {
  Compare,
  CompareOperand,
  CompareResult,
  DeleteRangeOperation,
  Operation,
  PutOperation,
  RangeOperation,
  SortOrder,
  SortTarget,
  TxnOperation,
} from '../mvcc/index.ts';
import { ProtoReader } from './proto-reader.ts';
import { joined, ProtoWriter } from './proto-writer.ts';

/**
 * The deepest nesting of transactions. Each level costs an operation of its parent's budget (max-txn-ops, 128), so
 * deeper ones would be rejected anyway. This limit protects the stack.
 */
export const NESTED_TXNS_MAX = 1000;

const SORT_ORDERS: readonly SortOrder[] = ['none', 'ascend', 'descend'];
const SORT_TARGETS: readonly SortTarget[] = ['key', 'version', 'create', 'mod', 'value'];
const COMPARE_RESULTS: readonly CompareResult[] = ['equal', 'greater', 'less', 'notEqual'];

export function decodeRange(bytes: Bytes): RangeOperation {
  return readRange(new ProtoReader(bytes));
}

function readRange(reader: ProtoReader): RangeOperation {
  let key: Key = '';
  let rangeEnd: Key = '';
  let limit = 0;
  let revision = 0;
  let order = 0;
  let target = 0;
  let serializable = false;
  let keysOnly = false;
  let countOnly = false;
  let minModRevision = 0;
  let maxModRevision = 0;
  let minCreateRevision = 0;
  let maxCreateRevision = 0;
  while (reader.next()) {
    const { field } = reader;
    if (field === 1) key = reader.key();
    else if (field === 2) rangeEnd = reader.key();
    else if (field === 3) limit = reader.number();
    else if (field === 4) revision = reader.number();
    else if (field === 5) order = reader.number();
    else if (field === 6) target = reader.number();
    else if (field === 7) serializable = reader.bool();
    else if (field === 8) keysOnly = reader.bool();
    else if (field === 9) countOnly = reader.bool();
    else if (field === 10) minModRevision = reader.number();
    else if (field === 11) maxModRevision = reader.number();
    else if (field === 12) minCreateRevision = reader.number();
    else if (field === 13) maxCreateRevision = reader.number();
    else reader.skip();
  }
  const sortOrder = SORT_ORDERS[order];
  const sortTarget = SORT_TARGETS[target];
  if (sortOrder === undefined || sortTarget === undefined) {
    throw new RequestError(key === '' ? 'emptyKey' : 'invalidSortOption');
  }
  return {
    kind: 'range',
    range: rangeOf(key, rangeEnd),
    // A negative limit means no limit.
    limit: Math.max(limit, 0),
    revision,
    sortOrder,
    sortTarget,
    serializable,
    keysOnly,
    countOnly,
    minModRevision,
    maxModRevision,
    minCreateRevision,
    maxCreateRevision,
  };
}

export function decodePut(bytes: Bytes): PutOperation {
  return readPut(new ProtoReader(bytes));
}

function readPut(reader: ProtoReader): PutOperation {
  let key: Key = '';
  let value = EMPTY_BYTES;
  let lease = 0n;
  let prevKv = false;
  let ignoreValue = false;
  let ignoreLease = false;
  while (reader.next()) {
    switch (reader.field) {
      case 1:
        key = reader.key();
        break;
      case 2:
        value = reader.bytes();
        break;
      case 3:
        lease = reader.bigint();
        break;
      case 4:
        prevKv = reader.bool();
        break;
      case 5:
        ignoreValue = reader.bool();
        break;
      case 6:
        ignoreLease = reader.bool();
        break;
      default:
        reader.skip();
    }
  }
  return { kind: 'put', key, value, lease, prevKv, ignoreValue, ignoreLease };
}

export function decodeDeleteRange(bytes: Bytes): DeleteRangeOperation {
  return readDeleteRange(new ProtoReader(bytes));
}

function readDeleteRange(reader: ProtoReader): DeleteRangeOperation {
  let key: Key = '';
  let rangeEnd: Key = '';
  let prevKv = false;
  while (reader.next()) {
    if (reader.field === 1) key = reader.key();
    else if (reader.field === 2) rangeEnd = reader.key();
    else if (reader.field === 3) prevKv = reader.bool();
    else reader.skip();
  }
  return { kind: 'deleteRange', range: rangeOf(key, rangeEnd), prevKv };
}

/** Throws RequestError tooManyOps beyond NESTED_TXNS_MAX, and as soon as a list has more than `opsMax` items. */
export function decodeTxn(bytes: Bytes, opsMax: number = Number.POSITIVE_INFINITY): TxnOperation {
  return readTxn(new ProtoReader(bytes), opsMax, 0);
}

function readTxn(reader: ProtoReader, opsMax: number, depth: number): TxnOperation {
  if (depth > NESTED_TXNS_MAX) throw new RequestError('tooManyOps');
  const compare: Compare[] = [];
  const success: Operation[] = [];
  const failure: Operation[] = [];
  while (reader.next()) {
    if (reader.field === 1) compare.push(readCompare(reader.message()));
    else if (reader.field === 2) success.push(readRequestOp(reader.message(), opsMax, depth));
    else if (reader.field === 3) failure.push(readRequestOp(reader.message(), opsMax, depth));
    else reader.skip();
    if (Math.max(compare.length, success.length, failure.length) > opsMax) throw new RequestError('tooManyOps');
  }
  return { kind: 'txn', compare, success, failure };
}

const NO_OPERATION: Operation = { kind: 'empty' };

/** RequestOp has one of four requests. If several are set, the last one counts. */
function readRequestOp(reader: ProtoReader, opsMax: number, depth: number): Operation {
  let operation = NO_OPERATION;
  while (reader.next()) {
    if (reader.field === 1) operation = readRange(reader.message());
    else if (reader.field === 2) operation = readPut(reader.message());
    else if (reader.field === 3) operation = readDeleteRange(reader.message());
    else if (reader.field === 4) operation = readTxn(reader.message(), opsMax, depth + 1);
    else reader.skip();
  }
  return operation;
}

/** The operand of a compare as sent: the last one of the five fields, with its value. */
interface WireOperand {
  readonly target: CompareOperand['target'] | undefined;
  readonly number: number;
  readonly value: Bytes;
  readonly lease: bigint;
}

const NO_OPERAND: WireOperand = { target: undefined, number: 0, value: EMPTY_BYTES, lease: 0n };

/** In the order of the enum CompareTarget. */
const COMPARE_TARGETS: readonly CompareOperand['target'][] = ['version', 'create', 'mod', 'value', 'lease'];

function readCompare(reader: ProtoReader): Compare {
  let key: Key = '';
  let rangeEnd: Key = '';
  let result = 0;
  let target = 0;
  let operand = NO_OPERAND;
  while (reader.next()) {
    switch (reader.field) {
      case 1:
        result = reader.number();
        break;
      case 2:
        target = reader.number();
        break;
      case 3:
        key = reader.key();
        break;
      case 4:
        operand = { ...NO_OPERAND, target: 'version', number: reader.number() };
        break;
      case 5:
        operand = { ...NO_OPERAND, target: 'create', number: reader.number() };
        break;
      case 6:
        operand = { ...NO_OPERAND, target: 'mod', number: reader.number() };
        break;
      case 7:
        operand = { ...NO_OPERAND, target: 'value', value: reader.bytes() };
        break;
      case 8:
        operand = { ...NO_OPERAND, target: 'lease', lease: reader.bigint() };
        break;
      case 64:
        rangeEnd = reader.key();
        break;
      default:
        reader.skip();
    }
  }
  return compareOf(rangeOf(key, rangeEnd), result, target, operand);
}

function compareOf(range: KeyRange, resultNumber: number, targetNumber: number, operand: WireOperand): Compare {
  const result = COMPARE_RESULTS[resultNumber];
  const target = COMPARE_TARGETS[targetNumber];
  if (target === undefined) return decided(range, result === undefined || result === 'equal');
  if (result === undefined) {
    // The value of a missing key compares with nothing. Its other properties are 0.
    return target === 'value'
      ? { range, result: 'greater', operand: { target: 'version', number: 0 } }
      : decided(range, true);
  }
  // An operand that does not fit the target counts as missing.
  const { number, value, lease } = operand.target === target ? operand : NO_OPERAND;
  if (target === 'value') return { range, result, operand: { target, value } };
  if (target === 'lease') return { range, result, operand: { target, lease } };
  return { range, result, operand: { target, number } };
}

/** A compare that is always true or always false: no version is below 0. */
function decided(range: KeyRange, holds: boolean): Compare {
  return { range, result: holds ? 'greater' : 'less', operand: { target: 'version', number: holds ? -1 : 0 } };
}

export function decodeCompaction(bytes: Bytes): CompactionRequest {
  let revision = 0;
  let physical = false;
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) revision = reader.number();
    else if (reader.field === 2) physical = reader.bool();
    else reader.skip();
  }
  return { kind: 'compaction', revision, physical };
}

/** Encodes a request that a member makes itself (auto-compaction). */
export function encodeCompaction(compaction: CompactionRequest): Bytes {
  const writer = new ProtoWriter();
  writer.boolField(2, compaction.physical);
  writer.numberField(1, compaction.revision);
  return joined(writer.finish());
}
