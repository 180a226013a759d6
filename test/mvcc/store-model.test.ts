/**
 * The store and its twin (naive-store.ts) get the same requests, and must agree on results, rejections, events,
 * hashes. Reads and removals continue in small steps between all the rest, and the store is restarted from its records
 * now and then.
 */

import type { Arbitrary } from 'fast-check';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Bytes, RequestError } from '../../src/base/index.ts';
import { listsOf } from '../../src/codec/index.ts';
import type { Leases } from '../../src/lease/index.ts';
import {
  type CompactionJob,
  type DeleteRangeOperation,
  HashReading,
  type OperationResult,
  type PutOperation,
  type RangeOperation,
  type Store,
  type TxnOperation,
} from '../../src/mvcc/index.ts';
import { hashRecords } from '../support/hash-of.ts';
import { leasesOf } from '../support/lease-book.ts';
import { type ReadResult, readResult } from '../support/read-results.ts';
import { RecordMap } from '../support/record-map.ts';
import { restoredStore } from '../support/restored-store.ts';
import { NaiveStore } from './naive-store.ts';
import { deleteRange, LEASE, put, rangeOperation, txn } from './operation-arbitraries.ts';

const RUNS = 250;

type Command =
  | PutOperation
  | DeleteRangeOperation
  | TxnOperation
  | RangeOperation
  | { readonly kind: 'read'; readonly operation: RangeOperation }
  | { readonly kind: 'hash' | 'compact'; readonly back: number }
  | { readonly kind: 'step'; readonly which: number; readonly rows: number }
  | { readonly kind: 'close'; readonly which: number }
  | { readonly kind: 'remove'; readonly keys: number }
  | { readonly kind: 'save'; readonly blocks: number }
  | { readonly kind: 'restart' };

const which = fc.nat(3);
const command: Arbitrary<Command> = fc.oneof(
  { weight: 12, arbitrary: put },
  { weight: 4, arbitrary: deleteRange },
  { weight: 8, arbitrary: txn },
  { weight: 8, arbitrary: rangeOperation },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('read'), operation: rangeOperation }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('hash'), back: fc.integer({ min: -1, max: 8 }) }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('compact'), back: fc.integer({ min: -1, max: 12 }) }) },
  { weight: 6, arbitrary: fc.record({ kind: fc.constant('step'), which, rows: fc.integer({ min: 1, max: 4 }) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('close'), which }) },
  { weight: 6, arbitrary: fc.record({ kind: fc.constant('remove'), keys: fc.integer({ min: 1, max: 5 }) }) },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('save'), blocks: fc.integer({ min: 1, max: 6 }) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('restart') }) },
);

/** The result of `call`, or the code of its rejection. */
function resultOf<T>(call: () => T): T | string {
  try {
    return call();
  } catch (error) {
    if (error instanceof RequestError) return error.code;
    throw error;
  }
}

/** A result whose views are pinned now, and read after more writes and compactions. */
class LateRead {
  readonly #result: OperationResult;
  readonly #unpins: (() => void)[];
  #read: ReadResult | undefined;

  constructor(result: OperationResult) {
    this.#result = result;
    this.#unpins = listsOf(result).map(({ view }) => view.pin());
  }

  step(): boolean {
    this.#read = readResult(this.#result);
    this.close();
    return true;
  }

  result(): ReadResult | undefined {
    return this.#read;
  }

  close(): void {
    for (const unpin of this.#unpins) unpin();
  }
}

/** Something being read slice by slice, and what must come out of it. */
type InFlight =
  | { readonly reading: LateRead; readonly expected: ReadResult }
  | { readonly reading: HashReading; readonly expected: { hash: number } };

class Twins {
  readonly records = new RecordMap();
  readonly naive = new NaiveStore(new Set([LEASE]));
  leases: Leases = leasesOf(LEASE);
  store = this.#open();
  inFlight: InFlight[] = [];
  jobs: CompactionJob[] = [];
  /** The index that is being saved, block by block, and the last one that was saved whole. */
  saving: Generator<Bytes> | undefined;
  savingBlocks: Bytes[] = [];
  saved: Bytes[] | undefined;

  carryOut(command: Command): void {
    switch (command.kind) {
      case 'put':
      case 'deleteRange':
      case 'txn':
        return this.#apply(command);
      case 'range':
        return expect(resultOf(() => this.store.range(command))).toEqual(resultOf(() => this.naive.range(command)));
      case 'read':
        return this.#read(command.operation);
      case 'hash':
        return this.#hash(this.naive.current - command.back);
      case 'compact':
        return this.#compact(this.naive.current - command.back);
      case 'step':
        return this.#step(command.which, command.rows);
      case 'close':
        this.inFlight[command.which]?.reading.close();
        this.inFlight = this.inFlight.filter((_, i) => i !== command.which);
        return;
      case 'remove':
        return this.#remove(command.keys);
      case 'save':
        return this.#save(command.blocks);
      case 'restart':
        return this.#restart();
    }
  }

  #apply(operation: PutOperation | DeleteRangeOperation | TxnOperation): void {
    const before = this.naive.current;
    const expected = resultOf(() => this.naive.apply(operation));
    const applied = resultOf(() => this.store.apply(operation));
    expect(typeof applied === 'string' ? applied : readResult(applied.result)).toEqual(expected);
    if (typeof applied !== 'string' && typeof expected !== 'string' && this.inFlight.length === 0) {
      this.inFlight.push({ reading: new LateRead(applied.result), expected });
    }
    const events = typeof applied === 'string' ? [] : (applied.events ?? []);
    expect(events).toEqual(this.naive.current > before ? this.naive.eventsOf(this.naive.current) : []);
  }

  #read(operation: RangeOperation): void {
    const expected = resultOf(() => this.naive.range(operation));
    const reading = resultOf(() => new LateRead(this.store.view(operation)));
    if (typeof expected === 'string' || typeof reading === 'string') expect(reading).toEqual(expected);
    else {
      this.inFlight.push({ reading, expected });
      const isWholeKey = operation.range.end === undefined && !operation.keysOnly;
      expect(this.store.view(operation).readKey()).toEqual(isWholeKey ? expected.kvs[0] : undefined);
    }
  }

  #hash(revision: number): void {
    const expected = resultOf(() => {
      if (revision > this.naive.current) throw new RequestError('futureRevision');
      return { hash: this.naive.hash(Math.max(revision, 1)), compactRevision: this.naive.compacted };
    });
    const reading = resultOf(() => this.store.hashKv(Math.max(revision, 1)));
    if (typeof expected === 'string' || typeof reading === 'string') expect(reading).toEqual(expected);
    else this.inFlight.push({ reading, expected });
  }

  #compact(revision: number): void {
    const expected = resultOf(() => this.naive.compact(revision));
    const job = resultOf(() => this.store.compact(revision));
    if (typeof expected === 'string' || typeof job === 'string') expect(job).toEqual(expected);
    else this.jobs.push(job);
  }

  #step(index: number, rows: number): void {
    const inFlight = this.inFlight[index];
    if (inFlight === undefined) return;
    const { reading } = inFlight;
    if (!reading.step(rows)) return;
    const result = reading instanceof HashReading ? hashRecords(reading.result(), this.records) : reading.result();
    reading.close();
    expect(result).toMatchObject(inFlight.expected);
    this.inFlight.splice(index, 1);
  }

  #remove(keys: number): void {
    const [job] = this.jobs;
    if (job?.step(keys) === true) this.jobs.shift();
    const deletions = job?.deletions?.slice();
    if (deletions === undefined) return;
    if (this.saving !== undefined) this.savingBlocks.push(deletions);
    this.saved?.push(deletions);
  }

  #save(blocks: number): void {
    if (this.store.mayLackRecords) return;
    this.saving ??= this.store.saveIndex(1);
    for (let left = blocks; left > 0; left--) {
      const { done, value } = this.saving.next();
      if (done !== true) {
        if (value.length > 0) this.savingBlocks.push(value.slice());
        continue;
      }
      this.saved = this.savingBlocks;
      this.savingBlocks = [];
      this.saving = undefined;
      return;
    }
  }

  #restart(): void {
    this.saving = undefined;
    this.savingBlocks = [];
    this.inFlight = [];
    this.store = this.#open();
    const pending = this.store.pendingCompaction();
    this.jobs = pending === undefined ? [] : [pending];
  }

  #open(): Store {
    this.leases = leasesOf(LEASE);
    return restoredStore(this.records, this.leases, this.saved);
  }

  checkState(): void {
    expect(this.store.currentRevision).toBe(this.naive.current);
    expect(this.store.compactRevision).toBe(this.naive.compacted);
    const keyValues = this.naive.keyValues({ key: '', end: '\u0100' }, this.naive.current);
    expect(this.store.keys).toBe(keyValues.length);
    const leased = keyValues.filter(({ lease }) => lease === LEASE).map(({ key }) => key);
    expect(this.leases.keysOf(LEASE).all()).toEqual(leased.sort());
  }

  /** All of history that may be requested. */
  checkHistory(): void {
    const { store, naive } = this;
    for (let main = Math.max(naive.compacted, 1); main <= naive.current; main++) {
      const events = store.eventsOf(main);
      const all = naive.eventsOf(main);
      for (const event of events) expect(store.previousOf(event)).toEqual(naive.previousOf(event));
      if (main > naive.compacted) {
        expect(events).toEqual(all);
        continue;
      }
      // The compaction at this very revision may have removed all but the last change of each key.
      expect(all).toEqual(expect.arrayContaining([...events]));
      const last = all.filter((event, i) => all.findLastIndex(({ key }) => key === event.key) === i);
      expect(events).toEqual(expect.arrayContaining(last));
    }
  }

  /** Ends whatever is in flight. Afterwards nothing is kept that nobody can request. */
  finish(): void {
    while (this.inFlight.length > 0) this.#step(0, 3);
    for (const job of this.jobs) while (!job.step(3));
    expect(this.store.pendingCompaction()).toBeUndefined();
    const { naive } = this;
    const above = (main: number): boolean => main > naive.compacted;
    const kept = naive.keyValues({ key: '', end: '\u0100' }, naive.compacted).length;
    let needed = kept;
    for (let main = Math.max(naive.compacted, 2); main <= naive.current; main++) {
      const events = naive.eventsOf(main);
      const tombstones = events.filter(
        ({ type, key }, i) => type === 'delete' && events.findLastIndex((event) => event.key === key) === i,
      );
      needed += above(main) ? events.length : tombstones.length;
    }
    expect(this.records.size).toBe(needed);
  }
}

test('the store agrees with a naive one, with any reads and compactions running', () => {
  let revisions = 0;
  let removed = 0;
  fc.assert(
    fc.property(fc.array(command, { maxLength: 100, size: 'max' }), (commands) => {
      const twins = new Twins();
      for (const one of commands) {
        twins.carryOut(one);
        twins.checkState();
      }
      twins.checkHistory();
      twins.finish();
      twins.checkHistory();
      revisions += twins.store.currentRevision;
      removed += twins.store.counters.removedRecords;
    }),
    { seed: 20, numRuns: RUNS },
  );
  // The histories were worth the while.
  expect(revisions).toBeGreaterThan(RUNS * 10);
  expect(removed).toBeGreaterThan(RUNS);
});
