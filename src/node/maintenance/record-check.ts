/**
 * Reads and checks every record of a store, a little at a time, while the member serves. A start without a saved index
 * does that before; a start with one has read only the newest records.
 */

import type { Clock, Logger, Timer } from '../../base/index.ts';
import {
  BackendCorruptError,
  type DurableBackend,
  FILES_RECORDS_MIN,
  openStateFiles,
  type StateSnapshot,
} from '../../storage/index.ts';
import { Slices } from '../turn.ts';

/** A start needs the processor itself for this long. */
const BEGINS_AFTER_MS = 2000;
/** For each millisecond of checking, this many pass without. */
const PAUSE_FACTOR = 9;

/** What the check needs of a store. */
export type CheckedBackend = Pick<DurableBackend, 'files' | 'snapshot' | 'totals'>;

export interface RecordCheckOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called with the first record that is missing or not as it was written. */
  readonly damaged: (error: Error) => void;
}

export class RecordCheck {
  readonly #options: RecordCheckOptions;
  /** The store that is checked, or will be. */
  #backend: CheckedBackend | undefined;
  #timer: Timer | undefined;
  #hasFoundCorruption = false;

  constructor(options: RecordCheckOptions) {
    this.#options = options;
  }

  get hasFoundCorruption(): boolean {
    return this.#hasFoundCorruption;
  }

  /** Checks this store from now on, and no other. Undefined: its records have all been checked. */
  begin(backend: CheckedBackend | undefined): void {
    this.stop();
    this.#hasFoundCorruption = false;
    if (backend === undefined) return;
    this.#backend = backend;
    this.#timer = this.#options.clock.after(BEGINS_AFTER_MS, () => void this.#run(backend));
  }

  stop(): void {
    this.#backend = undefined;
    this.#timer?.cancel();
  }

  /** Never rejects. Other errors while reading were reported by the backend. */
  async #run(backend: CheckedBackend): Promise<void> {
    const { clock, logger, damaged } = this.#options;
    try {
      const slices = new Slices(clock, PAUSE_FACTOR);
      if (await this.#areFilesWhole(backend, slices)) return;
      const snapshot = await backend.snapshot(true);
      try {
        for await (const _ of snapshot.records()) {
          await slices.next();
          if (this.#backend !== backend) return;
        }
      } finally {
        snapshot.close();
      }
    } catch (error) {
      if (this.#backend !== backend) return;
      this.#hasFoundCorruption = error instanceof BackendCorruptError;
      if (this.#hasFoundCorruption) damaged(error as Error);
      else logger.warn('could not check the records of the store', { error });
    }
  }

  /**
   * Whether all records are found as they were written in a copy of LevelDB's files, which takes a tenth of the time.
   * If not, they must be read through LevelDB: there may be no such copy, and an error would name it.
   */
  async #areFilesWhole(backend: CheckedBackend, slices: Slices): Promise<boolean> {
    if (backend.totals.count < FILES_RECORDS_MIN) return false;
    const files = await backend.files(true).catch(() => undefined);
    if (files === undefined) return false;
    let snapshot: StateSnapshot | undefined;
    try {
      snapshot = openStateFiles(files.place);
      for await (const _ of snapshot.eachRecord(() => undefined)) {
        await slices.next();
        if (this.#backend !== backend) return true;
      }
      return true;
    } catch {
      return false;
    } finally {
      snapshot?.close();
      await files.close();
    }
  }
}
