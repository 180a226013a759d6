/** What the applier waits for, and what does not have to wait for it. */

import { expect, test, vi } from 'vitest';
import { NOBODY } from '../../src/auth/index.ts';
import type { Failpoints } from '../../src/base/index.ts';
import { bytesOf } from '../../src/base/index.ts';
import { encodeInternalRequest } from '../../src/codec/index.ts';
import { etcdserverpb } from '../../src/gen/etcd.js';
import { KEYS_PER_STEP } from '../../src/mvcc/index.ts';
import { AppliedState } from '../../src/node/apply/applied-state.ts';
import { Applier } from '../../src/node/apply/applier.ts';
import type { Entry } from '../../src/raft/index.ts';
import { BATCH_INTERVAL_MS, RecordBackend } from '../../src/storage/index.ts';
import { MemoryTable } from '../support/memory-table.ts';
import { rangeOperation } from '../support/range-operation.ts';
import { signal } from '../support/signal.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

const nextTick = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

type Kind = 'put' | 'txn' | 'deleteRange' | 'compaction' | 'alarm';

function entryOf(index: number, kind: Kind, request: Uint8Array): Entry {
  return { kind: 'normal', index, term: 1, data: encodeInternalRequest({ id: index, kind, request, by: NOBODY }) };
}

function put(index: number, valueBytes = 4): Entry {
  const request = { key: Buffer.from('a'), value: Buffer.alloc(valueBytes, `${index}`) };
  return entryOf(index, 'put', etcdserverpb.PutRequest.encode(request).finish());
}

/** `count` keys put in one transaction. */
function fill(index: number, count: number): Entry {
  const success = Array.from({ length: count }, (_, i) => ({
    request_put: { key: Buffer.from(`k${i}`), value: Buffer.from('v') },
  }));
  return entryOf(index, 'txn', etcdserverpb.TxnRequest.encode({ success }).finish());
}

/** Deletes all keys if a comparison with each of them holds, which takes as many steps again. */
function compareAndDeleteAll(index: number): Entry {
  const range = { key: Buffer.from('k'), range_end: Buffer.from('l') };
  const compare = [{ ...range, target: 1, result: 1, create_revision: 0 }];
  const success = [{ request_delete_range: range }];
  return entryOf(index, 'txn', etcdserverpb.TxnRequest.encode({ compare, success }).finish());
}

function deleteAll(index: number): Entry {
  const request = { key: Buffer.from('k'), range_end: Buffer.from('l') };
  return entryOf(index, 'deleteRange', etcdserverpb.DeleteRangeRequest.encode(request).finish());
}

/** An applier on a table in memory, which a test advances one event-loop iteration at a time. */
class Bench {
  readonly clock: SimulatedClock;
  readonly settled: number[] = [];
  readonly failures: Error[] = [];
  readonly table: MemoryTable;
  readonly backend: RecordBackend;
  readonly state: AppliedState;
  readonly applier: Applier;
  /** A test may replace any of these. */
  readonly watchers = {
    notify: (_revision: number): boolean => true,
    afterNotified: (done: () => void): void => done(),
  };
  readonly failpoints: Failpoints = { hit: () => undefined, reach: () => undefined };
  readonly backpressure = {
    shouldWait: (_applied: number, _committed: number): boolean => false,
    onceSent: (done: () => void): void => done(),
  };

  private constructor(clock: SimulatedClock, table: MemoryTable, backend: RecordBackend, state: AppliedState) {
    this.clock = clock;
    this.table = table;
    this.backend = backend;
    this.state = state;
    this.applier = new Applier({
      clock: this.clock,
      state,
      watchers: this.watchers,
      backpressure: this.backpressure,
      proposals: { own: () => undefined, settle: (id) => void this.settled.push(id) },
      compact: () => Promise.resolve(),
      observe: () => undefined,
      readLimitMs: () => 1000,
      advanced: () => undefined,
      failed: (error) => void this.failures.push(error),
      failpoints: this.failpoints,
    });
  }

  /** `batches`: what is committed waits in a batch for a while, as in a member. */
  static async open(table: MemoryTable = new MemoryTable(), batches = false): Promise<Bench> {
    const clock = new SimulatedClock();
    const failed = (error: Error): void => void bench.failures.push(error);
    const backend = await RecordBackend.open(table.open(), {
      onFailure: failed,
      clock,
      batchIntervalMs: batches ? BATCH_INTERVAL_MS : 0,
    });
    const bench: Bench = new Bench(clock, table, backend, await AppliedState.load(backend, clock));
    return bench;
  }

  async iterations(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      this.clock.advance(1);
      await nextTick();
    }
  }

  get keys(): number {
    return this.state.store.range(ALL).count;
  }
}

/** An action that is bytes, where it should be a number. */
const UNREADABLE: Uint8Array = Uint8Array.of(0x0a, 1, 1);

const KEYS = 9 * KEYS_PER_STEP;

/** Runs so many event-loop iterations. */
const FILLED_TURNS = 12;

const ALL = rangeOperation('k', 'l', { serializable: true, countOnly: true });

test('a delete of many keys is applied in steps; reads, compactions and watchers continue until it is done', async () => {
  const bench = await Bench.open();
  bench.applier.committed([fill(1, KEYS)]);
  await bench.iterations(FILLED_TURNS);
  const rows = bench.table.keys().length;
  bench.applier.committed([put(2), deleteAll(3), put(4)]);
  await bench.iterations(2);
  for (let i = 0; i < 3; i++) {
    expect(bench.keys).toBe(KEYS);
    expect([bench.applier.index, bench.state.currentRevision]).toEqual([2, 3]);
    expect(bench.settled).toEqual([1, 2]);
    // As a slice of a compaction does: what it has removed waits with the rest.
    bench.applier.commit();
    await bench.iterations(1);
    expect(bench.table.keys()).toHaveLength(rows + 1);
  }
  await bench.iterations(10);
  expect(bench.keys).toBe(0);
  expect(bench.settled).toEqual([1, 2, 3, 4]);
  expect(bench.table.keys()).toHaveLength(rows + 1 + KEYS + 1);
  const again = await Bench.open(bench.table);
  expect([again.applier.index, again.state.currentRevision, again.keys]).toEqual([4, 5, 0]);
});

test('amid a delete the store can be made durable, and handed to another member, as it was before', async () => {
  const bench = await Bench.open(new MemoryTable(), true);
  bench.applier.committed([fill(1, KEYS), put(2), deleteAll(3)]);
  await bench.iterations(FILLED_TURNS + 2);
  const durable = bench.backend.checkpoint();
  const taken = bench.backend.snapshot();
  bench.applier.stop();
  await bench.iterations(5);
  expect(await durable).toMatchObject({ index: 2 });
  const snapshot = await taken;
  expect(snapshot.applied.index).toBe(2);
  snapshot.close();
  expect(bench.applier.index).toBe(2);
  await bench.backend.close();
});

test('a note that is made while a transaction is planned does not wait for the end of it', async () => {
  const bench = await Bench.open(new MemoryTable(), true);
  bench.applier.committed([fill(1, KEYS), put(2), compareAndDeleteAll(3)]);
  await bench.iterations(FILLED_TURNS + 2);
  bench.backend.putNote('index', bytesOf('crc'));
  const { count } = bench.backend.totals;
  while (bench.backend.totals.count === count) await bench.iterations(1);
  const durable = bench.backend.checkpoint();
  bench.applier.stop();
  await bench.iterations(5);
  expect(await durable).toMatchObject({ index: 2 });
  expect(bench.backend.getNote('index')).toEqual(bytesOf('crc'));
  expect(bench.applier.index).toBe(2);
  await bench.backend.close();
});

test('a snapshot that replaces the state during a delete replaces the delete, too', async () => {
  const [bench, other] = [await Bench.open(), await Bench.open()];
  for (const each of [bench, other]) each.applier.committed([fill(1, KEYS)]);
  other.applier.committed([deleteAll(2), put(3)]);
  await other.iterations(2 * FILLED_TURNS);
  await bench.iterations(FILLED_TURNS);
  bench.applier.committed([deleteAll(2), put(3), put(4), fill(5, 1)]);
  await bench.iterations(3);
  const old = bench.state.replace(other.state);
  bench.applier.replaced({ index: 3, term: 1 });
  await old.close();
  await bench.iterations(20);
  expect(bench.failures).toEqual([]);
  expect(bench.settled).toEqual([1, 4, 5]);
  expect([bench.applier.index, bench.state.currentRevision, bench.keys]).toEqual([5, 6, 1]);
});

test('waiting for a full store ends when a snapshot replaces it', async () => {
  const [bench, other] = [await Bench.open(new MemoryTable(), true), await Bench.open()];
  bench.table.failWrites(Object.assign(new Error('no space left on device'), { code: 'ENOSPC' }));
  const entries = Array.from({ length: 20 }, (_, i) => put(i + 1, 1_000_000));
  for (const each of [bench, other]) {
    each.applier.committed(entries);
    await each.iterations(5);
    each.applier.committed([put(21)]);
    await each.iterations(5);
  }
  expect([bench.applier.index, other.applier.index]).toEqual([20, 21]);
  const old = bench.state.replace(other.state);
  bench.applier.replaced({ index: 21, term: 1 });
  await Promise.all([old.close(), bench.iterations(20)]);
  bench.applier.committed([put(22)]);
  await bench.iterations(20);
  expect([bench.applier.index, bench.failures]).toEqual([22, []]);
});

test('a member that stops during a delete repeats it after its start', async () => {
  const bench = await Bench.open();
  bench.applier.committed([fill(1, KEYS), put(2)]);
  await bench.iterations(FILLED_TURNS);
  bench.applier.committed([deleteAll(3)]);
  await bench.iterations(3);
  bench.applier.stop();
  await bench.backend.close();
  await bench.iterations(20);
  expect(bench.failures).toEqual([]);
  expect(bench.settled).toEqual([1, 2]);
  const again = await Bench.open(bench.table);
  expect([again.applier.index, again.keys]).toEqual([2, KEYS]);
  again.applier.committed([deleteAll(3), put(4)]);
  await again.iterations(20);
  expect([again.applier.index, again.state.currentRevision, again.keys]).toEqual([4, 5, 0]);
});

test('the next entry is applied after all watchers were notified of the last one', async () => {
  const bench = await Bench.open();
  const received: number[] = [];
  let allNotified: (() => void) | undefined;
  bench.watchers.notify = (revision) => received.push(revision) !== 2;
  bench.watchers.afterNotified = (done) => void (allNotified = done);
  bench.applier.committed([put(1), put(2), put(3), put(4)]);
  await bench.iterations(3);
  expect(received).toEqual([2, 3]);
  // Writes get their responses before all watchers are notified.
  expect(bench.settled).toEqual([1, 2]);
  allNotified?.();
  await bench.iterations(3);
  expect(received).toEqual([2, 3, 4, 5]);
  expect(bench.settled).toEqual([1, 2, 3, 4]);
});

test('with failpoints a batch ends early only before an entry for which one fires', async () => {
  const bench = await Bench.open();
  const commit = vi.spyOn(bench.backend, 'commit');
  let reached = 0;
  bench.failpoints.reach = () => (++reached === 4 ? Promise.resolve(undefined) : undefined);
  bench.applier.committed([1, 2, 3, 4, 5].map((index) => put(index)));
  await bench.iterations(3);
  expect([commit.mock.calls.map(([{ index }]) => index), reached]).toEqual([[3, 5], 5]);
});

test('a long entry waits between its steps while the backend is behind', async () => {
  const bench = await Bench.open();
  bench.applier.committed([put(1), fill(2, 2 * KEYS_PER_STEP)]);
  await bench.iterations(20);
  const written = signal();
  vi.spyOn(bench.backend, 'pressure').mockReturnValueOnce(written.promise);
  bench.applier.committed([deleteAll(3)]);
  await bench.iterations(20);
  expect(bench.applier.index).toBe(2);
  written.resolve();
  await bench.iterations(20);
  expect(bench.applier.index).toBe(3);
});

test('a long entry begins after all watchers were notified of the entries before it', async () => {
  const bench = await Bench.open();
  bench.applier.committed([put(1), fill(2, 2 * KEYS_PER_STEP)]);
  await bench.iterations(20);
  let allNotified: (() => void) | undefined;
  bench.watchers.notify = () => bench.applier.index !== 3;
  bench.watchers.afterNotified = (done) => void (allNotified = done);
  bench.applier.committed([put(3), deleteAll(4)]);
  await bench.iterations(20);
  expect(bench.applier.index).toBe(3);
  allNotified?.();
  await bench.iterations(20);
  expect(bench.applier.index).toBe(4);
});

test('the next slice waits while too many events are still to be sent', async () => {
  const bench = await Bench.open();
  let sent: (() => void) | undefined;
  bench.backpressure.shouldWait = () => true;
  bench.backpressure.onceSent = (done) => void (sent = done);
  bench.applier.committed([put(1)]);
  bench.applier.committed([put(2)]);
  await bench.iterations(3);
  expect(bench.settled).toEqual([1]);
  sent?.();
  await bench.iterations(3);
  expect(bench.settled).toEqual([1, 2]);
});

test('the pace hears how far the applier is behind', async () => {
  const bench = await Bench.open();
  const shouldWait = vi.spyOn(bench.backpressure, 'shouldWait');
  bench.watchers.notify = (revision) => revision !== 3;
  bench.applier.committed([put(1), put(2), put(3), put(4), put(5)]);
  await bench.iterations(3);
  expect(shouldWait.mock.calls).toEqual([
    [2, 5],
    [5, 5],
  ]);
});

test('an entry with an unreadable request is skipped, because it would end every member', async () => {
  const bench = await Bench.open();
  bench.applier.committed([put(1), entryOf(2, 'alarm', UNREADABLE), put(3)]);
  await bench.iterations(2);
  expect(bench.failures).toEqual([]);
  expect([bench.applier.index, bench.state.currentRevision]).toEqual([3, 3]);
  expect(bench.settled).toEqual([1, 3]);
});

test('a read that waits for an entry which this member does not apply is given up in time', async () => {
  const bench = await Bench.open();
  const outcome = (index: number): Promise<string> =>
    bench.applier.reached(index).then(
      () => 'reached',
      (error: Error) => error.message,
    );
  const late = outcome(2);
  const soon = outcome(1);
  bench.applier.committed([put(1)]);
  await nextTick();
  expect(await soon).toBe('reached');
  bench.clock.advance(2000);
  expect(await late).toBe('etcdserver: request timed out');
  bench.applier.committed([put(2)]);
  await nextTick();
  expect(await outcome(2)).toBe('reached');
});
