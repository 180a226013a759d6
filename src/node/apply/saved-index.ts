/**
 * Keeps the index of the store from one process to the next. Reading it back takes a fraction of the time that reading
 * all records takes. It is saved when much has changed since the last save:
 *
 *     after a checkpoint     a little at a time, while the member serves
 *     when the member stops
 *
 * A compaction adds the deletes that it removes, because the records no longer show them. If it cannot, it empties
 * the store's note of the index in the same batch. Otherwise a start could bring the deleted keys back.
 *
 * A start reads the saved index and the records that came after it. The result must
 * have the totals that are in every batch of the store. If the index is missing, corrupt, or of another store, it is
 * built from all records. With a saved index, the other records are checked while the member serves (record-check.ts).
 * If one is corrupt, the saved index is removed, so that the next start finds the corruption, too, and says what to do.
 */

import { type Bytes, bytesOf, type Clock, EMPTY_BYTES, keyOf, type Logger, STEP_ITEMS } from '../../base/index.ts';
import type { Store } from '../../mvcc/index.ts';
import { Slices } from '../../scheduler/index.ts';
import {
  type DataDirectory,
  type IndexFile,
  RecordTotals,
  type StagedSnapshot,
  type TakeRecord,
} from '../../storage/index.ts';
import { readRecords } from '../maintenance/long-read.ts';
import { RecordCheck } from '../maintenance/record-check.ts';
import { AppliedState } from './applied-state.ts';
import type { StoreParts } from './replaceable-store.ts';

/** The name of the note in the store that has the last CRC of its saved index. */
const NOTE = 'index';
/** For each millisecond of saving while the member serves, this many pass without. */
const PAUSE_FACTOR = 9;

/** While the member serves, the index is saved if this many records have come or gone, and this part of all. */
const CHANGED_MIN = 10_000;
const CHANGED_PART = 1 / 8;
/** When the member stops: the next start would take longer to read this part of the records than saving takes. */
const CHANGED_PART_AT_STOP = 1 / 50;
/** The next save after a checkpoint comes no sooner than after this many times as long as the last one took. */
const REST_FACTOR = 5;

export interface SavedIndexOptions {
  readonly directory: Pick<DataDirectory, 'backend' | 'indexFile'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Ends a save that is in flight. */
class StoppedError extends Error {}

export class SavedIndex {
  readonly #options: SavedIndexOptions;
  #indexFile: IndexFile;
  #isStopped = false;
  /** The store that the saved index is of, and how many of its records had come or gone then. */
  #savedOf: Store | undefined;
  #savedAt = 0;
  #saving: Promise<void> | undefined;
  /** Deletions that were compacted since the save in flight began. */
  #deletions: Bytes[] = [];
  #restsUntil = 0;
  /** The store, if `load` has not read all of its records. */
  #unchecked: StoreParts | undefined;
  #check: RecordCheck | undefined;

  constructor(options: SavedIndexOptions) {
    this.#options = options;
    this.#indexFile = options.directory.indexFile;
  }

  /** Whether `load` could use what an earlier process had saved. */
  get isTaken(): boolean {
    return this.#unchecked !== undefined;
  }

  /** The state of the store. Rejects with StoreCorruptError, BackendCorruptError. */
  async load(): Promise<AppliedState> {
    const { clock, directory, logger } = this.#options;
    const { backend } = directory;
    const lastCrc = decodeCrc(backend.getNote(NOTE));
    if (lastCrc !== undefined && (await this.#indexFile.exists())) {
      try {
        return await AppliedState.loadWith(backend, (store) => this.#restore(store, lastCrc));
      } catch (error) {
        logger.warn('the saved index cannot be used: building it from the records', { error });
      }
    }
    return await AppliedState.load(backend, clock, logger);
  }

  /**
   * Checks the records that `load` has not read. `onCorrupt` is called with the first that is not as it was written.
   */
  check(onCorrupt: (error: Error) => void): void {
    const { clock, logger } = this.#options;
    this.#check = new RecordCheck({ clock, logger, onCorrupt });
    this.#check.begin(this.#unchecked);
  }

  /** The saved index of a store that is to replace this one. */
  beside({ backend, indexFile }: StagedSnapshot): SavedIndex {
    return new SavedIndex({ ...this.#options, directory: { backend, indexFile } });
  }

  /** The other's store has replaced this one. */
  replaced(other: SavedIndex): void {
    const old = this.#indexFile;
    this.#indexFile = other.#indexFile;
    this.#savedOf = undefined;
    this.#unchecked = undefined;
    this.#check?.begin(undefined);
    // A save of the old store notices that, and ends.
    void Promise.allSettled([this.#saving]).then(() =>
      old.remove().catch(this.#warn('could not remove the old index')),
    );
  }

  /**
   * To be called before the store is made durable. Otherwise it could know of deletes that a power failure has taken
   * from the saved index. Never rejects.
   */
  async sync(): Promise<void> {
    await this.#indexFile.sync().catch(this.#warn('could not sync the saved index of the store'));
  }

  /** The store was made durable: a good time to begin a save, if it is worth it. */
  checkpointed(state: AppliedState): void {
    if (this.#isStopped || this.#saving !== undefined || this.#options.clock.now() < this.#restsUntil) return;
    if (!this.#hasChanged(state, CHANGED_MIN, CHANGED_PART)) return;
    void this.#begin(state);
  }

  /**
   * A step of a compaction is about to be committed. It has removed all trace of these deletions
   * (CompactionJob.deletions).
   */
  compacted({ backend, store }: AppliedState, deletions: Bytes | undefined): void {
    if (deletions === undefined) return;
    if (this.#saving !== undefined) this.#deletions.push(deletions);
    backend.putNote(NOTE, encodeCrc(this.#add(store, deletions)));
  }

  /**
   * To be called when nothing is written any more, before the store is closed. Never rejects: the next start can do
   * without.
   */
  async stop(state: AppliedState): Promise<void> {
    this.#isStopped = true;
    this.#check?.stop();
    await this.#saving;
    const indexFile = this.#indexFile;
    const isCorrupt = this.#check?.hasFoundCorruption === true;
    if (!isCorrupt && this.#hasChanged(state, 0, CHANGED_PART_AT_STOP)) await this.#save(state);
    await (isCorrupt ? indexFile.remove() : indexFile.close()).catch(this.#warn('could not close the saved index'));
  }

  /** Logs an error that costs only time: a start checks the saved index, and builds it again if it is wrong. */
  #warn(message: string): (error: unknown) => void {
    return (error) => this.#options.logger.warn(message, { error });
  }

  #hasChanged({ backend, store }: AppliedState, min: number, part: number): boolean {
    // Some of what the index has may be gone.
    if (store.mayLackRecords) return false;
    if (store !== this.#savedOf) return backend.totals.count > min;
    return backend.totals.changes - this.#savedAt > Math.max(min, backend.totals.count * part);
  }

  /** Never rejects. */
  #begin(state: AppliedState): Promise<void> {
    this.#saving = this.#save(state).finally(() => {
      this.#saving = undefined;
    });
    return this.#saving;
  }

  /** Never rejects. */
  async #save(state: AppliedState): Promise<void> {
    const { clock, logger } = this.#options;
    const { backend, store } = state;
    const begun = clock.now();
    const { changes } = backend.totals;
    try {
      let crc: number | undefined = await this.#indexFile.write(this.#blocks(state));
      // The store may have been replaced meanwhile. The new one does not know of this file.
      if (state.store !== store) return;
      this.#savedOf = store;
      this.#savedAt = changes;
      for (const deletions of this.#deletions) crc = this.#add(store, deletions);
      backend.putNote(NOTE, encodeCrc(crc));
      // The earlier index is gone. After a power failure the store must know of this one.
      if (!this.#isStopped) await backend.checkpoint();
    } catch (error) {
      if (!(error instanceof StoppedError)) logger.warn('could not save the index of the store', { error });
    } finally {
      this.#deletions = [];
    }
    this.#restsUntil = clock.now() + REST_FACTOR * (clock.now() - begun);
  }

  /** Returns the last CRC of the saved index; undefined if there is none that has all deletes of this store. */
  #add(store: Store, deletions: Bytes): number | undefined {
    if (this.#savedOf !== store) return undefined;
    try {
      return this.#indexFile.add(deletions);
    } catch (error) {
      this.#savedOf = undefined;
      this.#options.logger.warn('could not add to the saved index of the store', { error });
      return undefined;
    }
  }

  async *#blocks(state: AppliedState): AsyncIterable<Bytes> {
    const { clock } = this.#options;
    const { store } = state;
    const isStopping = this.#isStopped;
    const slices = new Slices(clock, PAUSE_FACTOR);
    const quick = new Slices(clock);
    for (const block of store.saveIndex()) {
      yield block;
      await (isStopping ? quick : slices).next();
      if (this.#isStopped !== isStopping || state.store !== store) throw new StoppedError();
    }
  }

  /** Reads the saved index, and the records that came after it. */
  async #restore(store: Store, lastCrc: number): Promise<void> {
    const { clock, directory } = this.#options;
    const { backend } = directory;
    const totals = new RecordTotals();
    const slices = new Slices(clock);
    const saved = store.savedIndex(backend.mark);
    for await (const block of this.#indexFile.read(lastCrc)) {
      saved.add(block, (main, sub) => totals.add(main, sub));
      await slices.next();
    }
    const { changes } = totals;
    const take: TakeRecord = (main, sub, tombstone, bytes, from, to) => {
      store.restore(main, sub, tombstone, bytes, from, to);
      totals.add(main, sub);
    };
    const newer = backend.totals.count - totals.count;
    const snapshot = await backend.records();
    try {
      for await (const _ of readRecords(snapshot, { from: saved.through + 1 }, take, { records: newer })) {
        await slices.next();
      }
    } finally {
      snapshot.close();
    }
    while (!saved.compact(STEP_ITEMS, (main, sub) => totals.remove(main, sub))) await slices.next();
    store.restoreDone(backend.mark);
    const { compactRevision, finishedCompactRevision } = backend.mark;
    const { count } = backend.totals;
    // Amid a compaction, records may be gone that the index still has.
    const isWhole = compactRevision === finishedCompactRevision ? totals.equals(backend.totals) : totals.count >= count;
    if (!isWhole) throw new Error(`it comes to ${totals.count} records, not ${count}`);
    this.#unchecked = { backend, store };
    this.#savedOf = store;
    this.#savedAt = changes - totals.changes;
  }
}

function encodeCrc(crc: number | undefined): Bytes {
  return crc === undefined ? EMPTY_BYTES : bytesOf(crc.toString(16));
}

function decodeCrc(note: Bytes | undefined): number | undefined {
  return note === undefined || note.length === 0 ? undefined : Number.parseInt(keyOf(note), 16);
}
