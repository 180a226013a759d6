/**
 * Reads. A linearizable read first asks the log for an index and waits until this member has applied it; one question
 * serves all waiting reads. Then it is read like a serializable one: from the store at one revision, in slices.
 */

import { type Clock, RequestError } from '../../base/index.ts';
import type { RangeOperation, RangeReading, RangeResult, TxnOperation, TxnResult } from '../../mvcc/index.ts';
import type { AppliedState } from '../apply/applied-state.ts';
import type { Applier } from '../apply/applier.ts';
import type { ReplicatedLog } from '../log/log.ts';
import { StoreHash } from '../maintenance/store-hash.ts';
import type { HashAt } from '../member.ts';
import { nextTick, pause, SLICE_MS, Slices } from '../turn.ts';

/** Rows read between two looks at the clock. */
const STEP_ROWS = 128;
/** Pause between two looks whether reads have ended. */
const LOOK_MS = 20;

export interface ReaderOptions {
  readonly clock: Clock;
  readonly log: Pick<ReplicatedLog, 'readIndex'>;
  readonly applier: Pick<Applier, 'reached'>;
  readonly state: Pick<AppliedState, 'store' | 'backend'>;
  /** A range was read or abandoned. */
  readonly observe: (seconds: number, ok: boolean) => void;
}

export class Reader {
  readonly #clock: Clock;
  readonly #log: ReaderOptions['log'];
  readonly #applier: ReaderOptions['applier'];
  readonly #state: ReaderOptions['state'];
  readonly #observe: ReaderOptions['observe'];
  /** The question that this turn's reads share, until it is asked. */
  #round: Promise<void> | undefined;
  readonly #stopping = new AbortController();
  readonly #hash: StoreHash;
  /** Ranges, transactions and hashes that are being read, in several turns. */
  readonly #open = new Set<object>();

  constructor(options: ReaderOptions) {
    this.#clock = options.clock;
    this.#log = options.log;
    this.#applier = options.applier;
    this.#state = options.state;
    this.#observe = options.observe;
    this.#hash = new StoreHash(options.clock, options.state, this.#stopping.signal);
  }

  /** How many ranges, transactions and hashes are being read. */
  get open(): number {
    return this.#open.size;
  }

  /** Resolves when all that are being read now have ended. Others may have begun. */
  async ended(): Promise<void> {
    const reads = [...this.#open];
    while (reads.some((read) => this.#open.has(read))) await pause(this.#clock, LOOK_MS);
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** Resolves when the store holds everything acknowledged before the call. */
  readIndex(): Promise<void> {
    if (this.#stopping.signal.aborted) return Promise.reject(new RequestError('stopped'));
    this.#round ??= this.#ask();
    return this.#round;
  }

  async #ask(): Promise<void> {
    // The question is asked at the end of this step. Calls until then share its answer; later calls ask again.
    await Promise.resolve();
    this.#round = undefined;
    await this.#applier.reached(await this.#log.readIndex());
  }

  /** At once if one slice is enough. Throws or rejects with RequestError futureRevision, compacted. */
  range(operation: RangeOperation): RangeResult | Promise<RangeResult> {
    const started = this.#clock.now();
    const read = this.#state.store.rangeSlices(operation);
    let isDone = false;
    try {
      isDone = this.#slice(read, started);
    } catch (error) {
      this.#ended(read, started, false);
      throw error;
    }
    if (!isDone) return this.#inSlices(read, started);
    this.#ended(read, started, true);
    return read.result();
  }

  /** A transaction that only reads, at one revision. Rejects with RequestError. */
  async readTxn(operation: TxnOperation): Promise<TxnResult> {
    const steps = this.#state.store.readTxnSteps(operation);
    this.#open.add(steps);
    try {
      const slices = new Slices(this.#clock);
      for (;;) {
        const step = steps.next();
        if (step.done === true) return step.value;
        if (slices.isOver) await slices.next();
      }
    } finally {
      this.#open.delete(steps);
    }
  }

  /** The hash of the store at a revision, 0 for the newest one. Rejects with RequestError futureRevision, compacted. */
  hashKv(revision: number): Promise<HashAt> {
    const hash = this.#hash.at(revision);
    this.#open.add(hash);
    return hash.finally(() => this.#open.delete(hash));
  }

  async #inSlices(read: RangeReading, started: number): Promise<RangeResult> {
    let ok = false;
    this.#open.add(read);
    try {
      do await nextTick(this.#clock);
      while (!this.#slice(read, this.#clock.now()));
      ok = true;
      return read.result();
    } finally {
      this.#open.delete(read);
      this.#ended(read, started, ok);
    }
  }

  /** Reads for at most one slice from `now` on. Returns whether the range is complete. */
  #slice(read: RangeReading, now: number): boolean {
    while (!read.step(STEP_ROWS)) if (this.#clock.now() >= now + SLICE_MS) return false;
    return true;
  }

  #ended(read: RangeReading, started: number, ok: boolean): void {
    this.#observe((this.#clock.now() - started) / 1000, ok);
    read.close();
  }
}
