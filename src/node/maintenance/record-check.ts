/**
 * Reads and checks every record of a store while the member serves. A start without a saved index does that before it
 * serves; a start with one has read only the newest records.
 */

import type { Clock, Logger, Timer } from '../../base/index.ts';
import { pause } from '../../scheduler/index.ts';
import { BackendCorruptError } from '../../storage/index.ts';
import type { StoreParts } from '../apply/replaceable-store.ts';
import { longRead } from './long-read.ts';
import type { Totals } from './read-jobs.ts';
import { repairRecords } from './record-repair.ts';

/** A start needs the CPU itself for this long. */
const CHECK_BEGINS_AFTER_MS = 2000;
/**
 * The pause after each chunk, which leaves the CPU to clients. There is none while a compaction waits for the check.
 */
const PAUSE_MS = 20;
/** A check that could not be completed, for instance because the disk was full, is repeated after this time. */
const RETRY_MS = 10_000;

export interface RecordCheckOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called with the first record that is missing or not as it was written. */
  readonly onCorrupt: (error: Error) => void;
}

export class RecordCheck {
  readonly #options: RecordCheckOptions;
  /** The store that is checked, or will be. */
  #parts: StoreParts | undefined;
  #timer: Timer | undefined;
  #hasFoundCorruption = false;

  constructor(options: RecordCheckOptions) {
    this.#options = options;
  }

  get hasFoundCorruption(): boolean {
    return this.#hasFoundCorruption;
  }

  /** Checks this store from now on, and no other. Undefined: its records have all been checked. */
  begin(parts: StoreParts | undefined): void {
    this.stop();
    this.#hasFoundCorruption = false;
    if (parts === undefined) return;
    this.#parts = parts;
    this.#timer = this.#options.clock.after(CHECK_BEGINS_AFTER_MS, () => void this.#run(parts));
  }

  stop(): void {
    this.#parts = undefined;
    this.#timer?.cancel();
  }

  /** Never rejects. */
  async #run(parts: StoreParts): Promise<void> {
    const { clock, logger, onCorrupt } = this.#options;
    try {
      await this.#check(parts);
    } catch (error) {
      // The store was closed or replaced, which has ended the read.
      if (this.#parts !== parts) return;
      this.#hasFoundCorruption = error instanceof BackendCorruptError;
      if (error instanceof BackendCorruptError) return onCorrupt(error);
      logger.warn('could not check the records of the store', { error });
      this.#timer = clock.after(RETRY_MS, () => void this.#run(parts));
    }
  }

  async #check(parts: StoreParts): Promise<void> {
    const { clock, logger } = this.#options;
    const { backend, store } = parts;
    const snapshot = await backend.records();
    try {
      let found: Totals = { count: 0, hashSum: 0 };
      for await (found of longRead(snapshot, 'totals', undefined)) {
        if (store.finishedCompactRevision === store.compactRevision) await pause(clock, PAUSE_MS);
        if (this.#parts !== parts) return;
      }
      await repairRecords(parts, snapshot, found, this.#options);
      logger.debug('checked the records of the store', { records: found.count });
    } finally {
      snapshot.close();
    }
  }
}
