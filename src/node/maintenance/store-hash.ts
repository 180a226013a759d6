/** HashKV of a member's store: from LevelDB's files where that is possible, otherwise record by record, in slices. */

import type { Clock } from '../../base/index.ts';
import type { HashedRecords, HashReading } from '../../mvcc/index.ts';
import { type DurableBackend, FILES_RECORDS_MIN } from '../../storage/index.ts';
import type { AppliedState } from '../apply/applied-state.ts';
import type { HashAt } from '../member.ts';
import { Slices } from '../turn.ts';
import { hashFiles } from './hash-files.ts';
import { hashInThread } from './threaded-hash.ts';

/** Records hashed between two looks at the clock. */
const STEP_RECORDS = 256;
/**
 * A smaller store is hashed here. A thread takes 0.4 s of CPU time to begin, compilation included. A million
 * small records take less.
 */
const THREAD_BYTES_MIN = 64 * 1024 * 1024;
/** The first revision with records. Revision 1 is the empty store. */
const FIRST_REVISION = 2;

export class StoreHash {
  readonly #clock: Clock;
  readonly #state: Pick<AppliedState, 'store' | 'backend'>;
  readonly #stopped: AbortSignal;
  /** Whether a thread hashes the store. There is one at most. */
  #isThreadAtWork = false;

  constructor(clock: Clock, state: Pick<AppliedState, 'store' | 'backend'>, stopped: AbortSignal) {
    this.#clock = clock;
    this.#state = state;
    this.#stopped = stopped;
  }

  /** The hash at a revision, 0 for the newest one. Rejects with RequestError futureRevision, compacted. */
  async at(revision: number): Promise<HashAt> {
    // A snapshot may replace the state meanwhile, by one that is compacted further.
    const { backend, store } = this.#state;
    const hash = store.hashKv(revision);
    try {
      const slices = new Slices(this.#clock);
      while (hash.stage === 'collect' && !hash.step(STEP_RECORDS)) if (slices.isOver) await slices.next();
      const found = await this.#inFiles(backend, hash, slices);
      if (found !== undefined) return found;
      await this.#offerRecords(backend, hash, slices);
      // The other records are not on the disk yet, or could not be read there in one go.
      while (!hash.step(STEP_RECORDS)) if (slices.isOver) await slices.next();
      return hash.result();
    } finally {
      hash.close();
    }
  }

  /** Undefined if that is impossible, or not worth it. */
  async #inFiles(backend: DurableBackend, hash: HashReading, slices: Slices): Promise<HashAt | undefined> {
    if (hash.stage === 'done' || backend.totals.count < FILES_RECORDS_MIN) return undefined;
    const { counted } = hash;
    const isLarge = backend.sizeBytes() >= THREAD_BYTES_MIN;
    try {
      const found =
        (isLarge ? await this.#inThread(backend, counted, slices) : undefined) ??
        (await this.#here(backend, counted, slices));
      if (found === undefined) return undefined;
      return { hash: found, compactRevision: counted.compactRevision, hashRevision: counted.revision };
    } catch {
      // A file system without links, for instance. A corrupt record will be found again.
      return undefined;
    }
  }

  async #inThread(backend: DurableBackend, counted: HashedRecords, slices: Slices): Promise<number | undefined> {
    if (this.#isThreadAtWork) return undefined;
    this.#isThreadAtWork = true;
    try {
      return await hashInThread(backend, counted, slices, this.#stopped);
    } finally {
      this.#isThreadAtWork = false;
    }
  }

  async #here(backend: DurableBackend, counted: HashedRecords, slices: Slices): Promise<number | undefined> {
    const files = await backend.files(true);
    if (files === undefined) return undefined;
    try {
      return await hashFiles({ ...counted, place: files.place }, counted.kept, () => slices.next());
    } finally {
      await files.close();
    }
  }

  /** Reads the store from its beginning. Looking up ten million records one by one would take a minute. */
  async #offerRecords(backend: DurableBackend, hash: HashReading, slices: Slices): Promise<void> {
    try {
      for await (const records of backend.scan(FIRST_REVISION)) {
        for (const record of records) hash.offer(record);
        if (hash.stage === 'done') return;
        await slices.next();
      }
    } catch {
      // The table was closed, to be opened anew after its disk was full; or a record is corrupt, and will be found so
      // again.
    }
  }
}
