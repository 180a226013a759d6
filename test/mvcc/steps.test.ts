/**
 * Requests that take several steps: the same comes of them as at once, and until the last step nobody sees anything of
 * it.
 */

import { expect, test } from 'vitest';
import { bytesOf, rangeOf } from '../../src/base/index.ts';
import {
  type AppliedOperation,
  type DeleteRangeOperation,
  decodeKeyValue,
  finish,
  KEYS_PER_STEP,
  type RangeOperation,
  REVISION_EVENTS_MAX,
  Store,
  type TxnOperation,
} from '../../src/mvcc/index.ts';
import { StoreState } from '../../src/mvcc/state.ts';
import { planSteps } from '../../src/mvcc/txn.ts';
import { hashOf } from '../support/hash-of.ts';
import { leasesOf } from '../support/lease-book.ts';
import { rangeOperation } from '../support/range-operation.ts';
import { readResult } from '../support/read-results.ts';
import { RecordMap } from '../support/record-map.ts';

const KEYS = 4 * KEYS_PER_STEP + 10;
const LEASE = 7n;

const keyAt = (i: number): string => `k${String(i).padStart(6, '0')}`;

class World {
  readonly records = new RecordMap();
  readonly leases = leasesOf(LEASE);
  readonly store = new Store(this.records, this.leases);

  /** Every third key has been changed, every fifth deleted, every seventh hangs on a lease. */
  constructor() {
    for (let i = 0; i < KEYS; i++) this.put(keyAt(i), 'old', i % 7 === 0 ? LEASE : 0n);
    for (let i = 0; i < KEYS; i += 3) this.put(keyAt(i), 'new');
    for (let i = 0; i < KEYS; i += 5) this.store.apply(del(keyAt(i)));
  }

  put(key: string, value: string, lease = 0n): void {
    this.store.apply(put(key, value, lease));
  }

  /** All that a client can see. */
  view(): unknown {
    const { store } = this;
    const read = readResult(finish(store.readTxnSteps(txn([range({ countOnly: true }), range({ limit: 3 })]))));
    return { revision: store.currentRevision, all: store.range(range()), hash: hashOf(store, this.records), read };
  }
}

function put(key: string, value: string, lease = 0n) {
  return {
    kind: 'put',
    key,
    value: bytesOf(value),
    lease,
    prevKv: false,
    ignoreValue: false,
    ignoreLease: false,
  } as const;
}

function del(key: string, end = '', prevKv = false): DeleteRangeOperation {
  return { kind: 'deleteRange', range: rangeOf(key, end), prevKv };
}

function txn(success: TxnOperation['success']): TxnOperation {
  return { kind: 'txn', compare: [], success, failure: [] };
}

function range(options: Partial<RangeOperation> = {}): RangeOperation {
  return rangeOperation('\0', '\0', options);
}

const outcomeOf = ({ result, events }: AppliedOperation): unknown => ({ result: readResult(result), events });

/** Each holds for every key. */
const ALL_HOLD: TxnOperation['compare'] = [
  { range: rangeOf('\0', '\0'), result: 'greater', operand: { target: 'version', number: 0 } },
  { range: rangeOf(keyAt(0), keyAt(KEYS)), result: 'notEqual', operand: { target: 'value', value: bytesOf('other') } },
];

const LONG: readonly (readonly [string, DeleteRangeOperation | TxnOperation])[] = [
  ['a delete of all', del('\0', '\0')],
  ['a delete of some, with what was there', del(keyAt(10), keyAt(KEYS - 10), true)],
  [
    'a transaction that puts, deletes, reads and puts again',
    txn([
      put('a', '1'),
      del(keyAt(0), keyAt(KEYS / 2)),
      range(),
      txn([del(keyAt(KEYS / 2), keyAt(KEYS))]),
      range({ countOnly: true }),
      put(keyAt(1), 'again', LEASE),
    ]),
  ],
  ['a transaction of many puts', txn(Array.from({ length: KEYS }, (_, i) => put(keyAt(2 * i), 'new')))],
  ['a transaction that compares all keys, and puts one', { ...txn([put('a', '1')]), compare: ALL_HOLD }],
];

test.each(LONG)('%s', (_, operation) => {
  const [whole, stepped] = [new World(), new World()];
  expect(stepped.store.isLong(operation)).toBe(true);
  const before = stepped.view();
  const expected = whole.store.apply(operation);

  const steps = stepped.store.applySteps(operation);
  let count = 0;
  let applied: AppliedOperation | undefined;
  while (applied === undefined) {
    const step = steps.next();
    if (step.done === true) applied = step.value;
    else {
      expect(stepped.view()).toEqual(before);
      count++;
    }
  }
  expect(count).toBeGreaterThanOrEqual(3);
  expect(outcomeOf(applied)).toEqual(outcomeOf(expected));
  expect(stepped.view()).toEqual(whole.view());
  expect(stepped.records.scan()).toEqual(whole.records.scan());
  expect(stepped.leases.keysOf(LEASE).all()).toEqual(whole.leases.keysOf(LEASE).all());
  expect(stepped.store.keys).toBe(whole.store.keys);
});

test('a compaction between the steps does not change the result', () => {
  const [whole, stepped] = [new World(), new World()];
  const operation = del('\0', '\0', true);
  const jobs = [whole, stepped].map(({ store }) => store.compact(store.currentRevision - 5));
  while (jobs[0]?.step(KEYS) === false) continue;
  const expected = whole.store.apply(operation);
  const steps = stepped.store.applySteps(operation);
  for (let i = 0; i < 3; i++) {
    steps.next();
    expect(jobs[1]?.step(KEYS_PER_STEP)).toBe(false);
  }
  expect(outcomeOf(finish(steps))).toEqual(outcomeOf(expected));
  while (jobs[1]?.step(KEYS) === false) continue;
  expect(stepped.view()).toEqual(whole.view());
  expect(stepped.records.scan()).toEqual(whole.records.scan());
});

test('a transaction that reads in steps reads one revision', () => {
  const { store } = new World();
  const nested = { ...txn([range({ countOnly: true })]), compare: ALL_HOLD };
  const operation = { ...txn([range(), range({ sortOrder: 'descend' }), nested]), compare: ALL_HOLD };
  const expected = readResult(finish(store.readTxnSteps(operation)));
  const steps = store.readTxnSteps(operation);
  let step = steps.next();
  store.apply(put(keyAt(KEYS - 1), 'other'));
  store.apply(del('\0', keyAt(KEYS / 2)));
  const job = store.compact(store.currentRevision);
  while (step.done !== true) {
    job.step(KEYS);
    step = steps.next();
  }
  expect(readResult(step.value)).toEqual(expected);
  while (!job.step(KEYS)) continue;
});

test('the events of a large revision are not kept, and can be read whatever is compacted meanwhile', () => {
  const world = new World();
  const { store } = world;
  for (let i = 0; i <= REVISION_EVENTS_MAX; i++) world.put(`large/${i}`, 'old');
  expect(store.apply(del('large/', 'large0')).events).toBeUndefined();
  const pinned = store.pin(store.currentRevision);
  world.put('later', '');
  const job = store.compact(store.currentRevision);
  expect(job.step(Number.POSITIVE_INFINITY)).toBe(false);
  const events = pinned.eventsOf(0, REVISION_EVENTS_MAX + 1);
  expect(events.filter((event) => pinned.previousOf(event) !== undefined)).toHaveLength(REVISION_EVENTS_MAX + 1);
  pinned.release();
  expect(job.step(Number.POSITIVE_INFINITY)).toBe(true);
});

test('a sort that takes several passes gives the same order as one that takes one', () => {
  const { store } = new World();
  for (const sortTarget of ['key', 'version', 'mod', 'value'] as const) {
    const view = store.view(range({ sortTarget, sortOrder: 'descend', limit: 700 }));
    const [few, all] = [10_000, 10_000_000].map((sortBytesMax) => {
      const keys: string[] = [];
      return { keys, ...finish(view.read((kv) => void keys.push(decodeKeyValue(kv).key), sortBytesMax)) };
    });
    expect(all).toMatchObject({ rows: 700, more: true, count: store.keys });
    expect(few).toEqual(all);
  }
});

test('an operation on few keys counts as short, however large the store is', () => {
  const { store } = new World();
  const few = del(keyAt(0), keyAt(KEYS_PER_STEP));
  expect(store.isLong(few)).toBe(false);
  expect(store.isLong(del(keyAt(0), keyAt(KEYS_PER_STEP + 1)))).toBe(true);
  expect(store.isLong(txn([put('a', '1'), range({ range: { key: keyAt(1), end: undefined } })]))).toBe(false);
  // Each alone is short.
  expect(store.isLong(txn([few, del(keyAt(KEYS_PER_STEP), keyAt(KEYS_PER_STEP + 1))]))).toBe(true);
});

test('the plans of all transactions are generators of one class', () => {
  // With a class for each, V8 would keep every request until a full collection.
  const txn: TxnOperation = { kind: 'txn', compare: [], success: [], failure: [] };
  const state = new StoreState(new RecordMap(), leasesOf(), false);
  const [first, second] = [planSteps(state, txn, 1), planSteps(state, txn, 1)];
  expect(Object.getPrototypeOf(first) === Object.getPrototypeOf(second)).toBe(true);
});
