/** HashKV of a member's store: finds in the index which records count, then reads them (mvcc/hash.ts). */

import { type Clock, present, RequestError, STEP_RECORDS } from '../../base/index.ts';
import type { HashedRecords } from '../../mvcc/index.ts';
import { Slices } from '../../scheduler/index.ts';
import { BackendCorruptError, type DurableBackend } from '../../storage/index.ts';
import type { StoreParts } from '../apply/replaceable-store.ts';
import type { HashAt } from '../member.ts';
import { longRead } from './long-read.ts';
import { clientErrorOf } from './take-snapshot.ts';

export class StoreHash {
  readonly #clock: Clock;
  readonly #state: StoreParts;
  readonly #stopped: AbortSignal;
  /** The last request. They are served one at a time, because each takes a thread and 12 bytes for every key. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(clock: Clock, state: StoreParts, stopped: AbortSignal) {
    this.#clock = clock;
    this.#state = state;
    this.#stopped = stopped;
  }

  /**
   * The hash at a revision, 0 for the newest one. Rejects with RequestError futureRevision, compacted; noSpace or
   * logFailed if the store cannot be written; stopped.
   */
  async at(revision: number): Promise<HashAt> {
    // A snapshot may replace the state meanwhile, by one that is compacted further.
    const { backend, store } = this.#state;
    const reading = store.hashKv(revision);
    const result = this.#last.then(async () => {
      const slices = new Slices(this.#clock);
      while (!reading.step(STEP_RECORDS)) if (slices.isOver) await slices.next();
      const hashed = reading.result();
      const hash = await this.#hashRecords(backend, hashed);
      return { hash, compactRevision: hashed.compactRevision, hashRevision: hashed.revision };
    });
    this.#last = Promise.allSettled([result]);
    try {
      return await result;
    } catch (error) {
      if (error instanceof BackendCorruptError) backend.reportCorruption(error);
      throw this.#stopped.aborted ? new RequestError('stopped', { cause: error }) : clientErrorOf(error);
    } finally {
      reading.close();
    }
  }

  async #hashRecords(backend: DurableBackend, hashed: HashedRecords): Promise<number> {
    const snapshot = await backend.records();
    try {
      const transfer = hashed.kept.flatMap(({ mains, subs }) => [mains.buffer, subs.buffer] as ArrayBuffer[]);
      let hash: number | undefined;
      for await (hash of longRead(snapshot, 'hash', hashed, { transfer })) this.#stopped.throwIfAborted();
      return present(hash, 'the last result of a hash job');
    } finally {
      snapshot.close();
    }
  }
}
