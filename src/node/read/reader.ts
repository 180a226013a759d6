/**
 * Reads. A linearizable read first gets a read index from the log and waits until this member has applied it; one
 * ReadIndex request serves all waiting reads. Then it is read like a serializable one: from the store at one revision,
 * in slices.
 */

import { type Clock, RequestError } from '../../base/index.ts';
import {
  collectRange,
  type RangeOperation,
  type RangeResult,
  type RangeView,
  type Steps,
  type TxnOperation,
  type TxnResult,
} from '../../mvcc/index.ts';
import { pause, Slices } from '../../scheduler/index.ts';
import type { AppliedState } from '../apply/applied-state.ts';
import type { Applier } from '../apply/applier.ts';
import type { ReplicatedLog } from '../log/log.ts';
import { StoreHash } from '../maintenance/store-hash.ts';
import type { HashAt, Reads } from '../member.ts';
import { ResponseBudget } from './response-budget.ts';

/** Pause between two looks whether reads have ended. */
const LOOK_MS = 20;

export interface ReaderOptions {
  /** --quota-response-bytes */
  readonly responseBytesMax: number;
  readonly clock: Clock;
  readonly log: Pick<ReplicatedLog, 'readIndex'>;
  readonly applier: Pick<Applier, 'reached'>;
  readonly state: Pick<AppliedState, 'store' | 'backend'>;
  /** A range was read or abandoned. */
  readonly observe: (seconds: number, ok: boolean) => void;
}

export class Reader implements Reads {
  readonly budget: ResponseBudget;
  readonly clock: Clock;
  readonly #log: ReaderOptions['log'];
  readonly #applier: ReaderOptions['applier'];
  readonly #state: ReaderOptions['state'];
  readonly observe: ReaderOptions['observe'];
  /** The request that this tick's reads share, until it is sent. */
  #round: Promise<void> | undefined;
  readonly #stopping = new AbortController();
  readonly #hash: StoreHash;
  /** Ranges, transactions and hashes that are being read, over several ticks. */
  readonly #open = new Set<object>();

  constructor(options: ReaderOptions) {
    this.clock = options.clock;
    this.budget = new ResponseBudget(options.responseBytesMax);
    this.#log = options.log;
    this.#applier = options.applier;
    this.#state = options.state;
    this.observe = options.observe;
    this.#hash = new StoreHash(options.clock, options.state, this.#stopping.signal);
  }

  /** How many ranges, transactions and hashes are being read. */
  get open(): number {
    return this.#open.size;
  }

  /** Resolves when the reads that are in flight now have ended. Others may have begun by then. */
  async ended(): Promise<void> {
    const reads = [...this.#open];
    while (reads.some((read) => this.#open.has(read))) await pause(this.clock, LOOK_MS);
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** Resolves when the store holds everything acknowledged before the call. */
  readIndex(): Promise<void> {
    if (this.#stopping.signal.aborted) return Promise.reject(new RequestError('stopped'));
    this.#round ??= this.#request();
    return this.#round;
  }

  async #request(): Promise<void> {
    // The request is sent after this microtask. Calls until then share it; later calls make another.
    await Promise.resolve();
    this.#round = undefined;
    await this.#applier.reached(await this.#log.readIndex());
  }

  view(operation: RangeOperation): RangeView {
    return this.#state.store.view(operation);
  }

  retain(views: readonly RangeView[]): () => void {
    const unpins = views.map((view) => view.pin());
    this.#open.add(unpins);
    return () => {
      this.#open.delete(unpins);
      for (const unpin of unpins) unpin();
    };
  }

  /** Reads a range with a small limit into memory. Rejects with RequestError futureRevision, compacted. */
  async range(operation: RangeOperation): Promise<RangeResult> {
    return await this.#inSlices(collectRange(this.view(operation)), (result) => result);
  }

  txn<T>(operation: TxnOperation, use: (result: TxnResult) => T | Promise<T>): Promise<T> {
    return this.#inSlices(this.#state.store.readTxnSteps(operation), use);
  }

  /** The hash of the store at a revision, 0 for the newest one. Rejects with RequestError futureRevision, compacted. */
  hashKv(revision: number): Promise<HashAt> {
    const hash = this.#hash.at(revision);
    this.#open.add(hash);
    return hash.finally(() => this.#open.delete(hash));
  }

  async #inSlices<R, T>(steps: Steps<R>, use: (result: R) => T | Promise<T>): Promise<T> {
    this.#open.add(steps);
    try {
      const slices = new Slices(this.clock);
      for (;;) {
        const step = steps.next();
        if (step.done === true) return use(step.value);
        if (slices.isOver) await slices.next();
      }
    } finally {
      this.#open.delete(steps);
    }
  }
}
