/**
 * Transactions: if all comparisons hold, one list of operations runs, else another. An operation can be a transaction
 * again.
 *
 *     plan       evaluates the comparisons of every transaction that will run, nested ones included, on the store as it
 *                is before anything is written; and checks every operation that will run
 *     execute    carries the plan out within one write transaction
 *
 * So a nested transaction decides by the state before the outermost one began, as in etcd. And a rejected request has
 * changed nothing: there is no way back from a write.
 */

import { assert, inRange, type KeyRange, RequestError, unreachable } from '../base/index.ts';
import { Comparing } from './compare.ts';
import type {
  DeleteRangeOperation,
  Operation,
  OperationResult,
  PutOperation,
  RangeOperation,
  TxnOperation,
  TxnResult,
} from './operation.ts';
import { StoredRange } from './range.ts';
import type { StoreState } from './state.ts';
import type { Steps } from './steps.ts';
import type { WriteTxn } from './write-txn.ts';

/** The operations that a transaction carries out, chosen by the result of its comparisons. */
export interface TxnPlan {
  readonly kind: 'plan';
  readonly succeeded: boolean;
  readonly steps: readonly (RangeOperation | PutOperation | DeleteRangeOperation | TxnPlan)[];
}

/** A put that keeps its value may copy a megabyte, however small the request is. It counts as so many keys. */
const KEYS_PER_KEPT_VALUE = 64;

type Write = PutOperation | DeleteRangeOperation;

/** What a transaction shares with those inside of it while they are planned. */
interface Planning {
  readonly state: StoreState;
  readonly newest: number;
  readonly comparing: Comparing;
  /** The writes that are planned so far. */
  readonly writes: Write[];
}

/**
 * Plans by the state at revision `newest`: the current revision, unless others write between the steps. Throws
 * RequestError leaseNotFound, keyNotFound, futureRevision or compacted for the first operation that must be rejected.
 */
export function planSteps(state: StoreState, txn: TxnOperation, newest: number): Steps<TxnPlan> {
  return planTxn({ state, newest, comparing: new Comparing(state, newest), writes: [] }, txn);
}

/**
 * Not a function inside of planSteps: V8 would make a new class of generators for each transaction, which keeps the
 * request in memory until the next full collection.
 */
function* planTxn(planning: Planning, { compare, success, failure }: TxnOperation): Steps<TxnPlan> {
  const succeeded = yield* planning.comparing.holdAll(compare);
  const steps: TxnPlan['steps'][number][] = [];
  for (const operation of succeeded ? success : failure) {
    if (operation.kind === 'txn') steps.push(yield* planTxn(planning, operation));
    else steps.push(checked(planning, operation));
  }
  return { kind: 'plan', succeeded, steps };
}

/** Returns the operation, if it may run after the writes that are planned. */
function checked(
  { state, newest, writes }: Planning,
  operation: Exclude<Operation, TxnOperation>,
): RangeOperation | Write {
  switch (operation.kind) {
    case 'put':
      checkPut(state, operation);
      checkPutAfter(writes, operation);
      writes.push(operation);
      return operation;
    case 'deleteRange':
      writes.push(operation);
      return operation;
    case 'range':
      checkRange(state, operation, newest);
      return operation;
    case 'empty':
      throw new RequestError('keyNotFound');
    default:
      return unreachable(operation);
  }
}

/** Throws RequestError leaseNotFound, keyNotFound if the put must be rejected. */
export function checkPut(state: StoreState, { key, lease, ignoreValue, ignoreLease }: PutOperation): void {
  if (lease !== 0n && !state.leases.exists(lease)) throw new RequestError('leaseNotFound');
  if ((ignoreValue || ignoreLease) && !state.index.has(key)) throw new RequestError('keyNotFound');
}

/**
 * Rejects a put that keeps the value or the lease of its key, if an operation before it in the transaction has deleted
 * the key. etcd finds that out too late, and panics.
 */
function checkPutAfter(writes: readonly Write[], { key, ignoreValue, ignoreLease }: PutOperation): void {
  if (!ignoreValue && !ignoreLease) return;
  const last = writes.findLast((write) => (write.kind === 'put' ? write.key === key : inRange(write.range, key)));
  if (last?.kind === 'deleteRange') throw new RequestError('keyNotFound');
}

/**
 * Within a transaction etcd takes only 0 as the newest revision. It reads at a negative one as if it were a revision.
 */
function checkRange(state: StoreState, { revision }: RangeOperation, newest: number): void {
  state.revisionToRead(revision, newest);
  if (revision < 0 && revision < state.compactRevision) throw new RequestError('compacted');
}

/** Whether the operation could change something, whichever branches run. */
export function mayWrite(operation: Operation): boolean {
  if (operation.kind === 'txn') return operation.success.some(mayWrite) || operation.failure.some(mayWrite);
  return operation.kind === 'put' || operation.kind === 'deleteRange';
}

/** Carries out a plan. Nothing may have been written since it was made. */
export function* executePlan(write: WriteTxn, plan: TxnPlan): Steps<TxnResult> {
  const results: OperationResult[] = [];
  for (const step of plan.steps) {
    if (step.kind === 'put') {
      if (write.endsStep()) yield;
      results.push(write.put(step));
    } else if (step.kind === 'deleteRange') results.push(yield* write.deleteRangeSteps(step));
    else if (step.kind === 'range') results.push(write.range(step));
    else results.push(yield* executePlan(write, step));
  }
  return { kind: 'txn', succeeded: plan.succeeded, results, revision: write.revision };
}

/** The number of operations in the plan, nested ones included. */
export function operationsIn(plan: TxnPlan): number {
  return plan.steps.reduce((count, step) => count + (step.kind === 'plan' ? operationsIn(step) : 1), 0);
}

/** The result of a plan that only reads, at revision `newest`. */
export function readPlan(state: StoreState, plan: TxnPlan, newest: number): TxnResult {
  const results: OperationResult[] = [];
  for (const step of plan.steps) {
    assert(step.kind === 'plan' || step.kind === 'range', 'a transaction that only reads');
    results.push(step.kind === 'plan' ? readPlan(state, step, newest) : new StoredRange(state, step, newest));
  }
  return { kind: 'txn', succeeded: plan.succeeded, results, revision: newest };
}

/**
 * The number of keys that the operation would look at or put, counted up to `max`. For a transaction, those of all its
 * comparisons and operations, whichever will run.
 */
export function keysLookedAt(state: StoreState, operation: Operation, max: number): number {
  if (operation.kind === 'deleteRange') return keysIn(state, operation.range, max);
  if (operation.kind === 'put' && operation.ignoreValue) return KEYS_PER_KEPT_VALUE;
  if (operation.kind !== 'txn') return 1;
  let count = 0;
  for (const { range } of operation.compare) if (count < max) count += keysIn(state, range, max - count);
  for (const operations of [operation.success, operation.failure]) {
    for (const one of operations) if (count < max) count += keysLookedAt(state, one, max - count);
  }
  return count;
}

/** A single key counts as none. */
function keysIn(state: StoreState, { key, end }: KeyRange, max: number): number {
  let count = 0;
  if (end !== undefined) state.index.visit(key, end, () => ++count < max);
  return count;
}
