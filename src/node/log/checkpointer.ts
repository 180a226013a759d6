/**
 * Decides when the log may drop entries. The store's batches reach the disk unsynced, and a power failure may take some
 * of them; the log then gives them back. So an entry may be dropped only when the store is synced with that entry in
 * it.
 *
 * A checkpoint does this after a number of entries or bytes: it syncs the store, marks the log, and releases the
 * segments below the mark. Entries that are not released stay in memory, and are read again at the next start.
 */

import type { Entry, Position } from '../../raft/index.ts';

/** A checkpoint is due after this many logged bytes, whatever the number of entries. It bounds the log in memory. */
export const CHECKPOINT_BYTES: number = 16 * 1024 * 1024;

export interface CheckpointerOptions {
  /** Entries applied between two checkpoints (--snapshot-count). */
  readonly everyEntries: number;
  readonly appliedIndex: number;
  /** Syncs the store. Resolves to the position that is then durable. */
  readonly checkpoint: () => Promise<Position>;
  readonly release: (stored: Position) => Promise<void>;
  readonly done: (index: number) => void;
  readonly failed: (error: Error) => void;
}

export class Checkpointer {
  readonly #options: CheckpointerOptions;
  #last: number;
  /** Bytes of the entries logged since the last checkpoint began. */
  #bytes = 0;
  #isRunning = false;
  #isStopped = false;
  /** The last sync of the store. */
  #storing: Promise<unknown> = Promise.resolve();
  /** Counts the stores, and the end. A checkpoint belongs to the store that it began with. */
  #generation = 0;

  constructor(options: CheckpointerOptions) {
    this.#options = options;
    this.#last = options.appliedIndex;
  }

  /** Must be called with every entry that is logged. */
  logged(entries: readonly Entry[]): void {
    for (const { data } of entries) this.#bytes += data.length;
  }

  /** Must be called whenever the applied index advances. Starts a checkpoint if one is due and none is running. */
  applied(index: number): void {
    if (index - this.#last < this.#options.everyEntries && this.#bytes < CHECKPOINT_BYTES) return;
    this.begin();
  }

  /** Starts a checkpoint if none is running. */
  begin(): void {
    if (this.#isRunning || this.#isStopped) return;
    this.#isRunning = true;
    this.#bytes = 0;
    void this.#run().finally(() => {
      this.#isRunning = false;
    });
  }

  /** A snapshot has replaced the state by that after this entry, durably. */
  replaced(index: number): void {
    this.#last = index;
    this.#generation++;
  }

  /**
   * Resolves when the store is not being synced. The log may still be releasing entries. If its disk is full, that ends
   * when the log is closed.
   */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#generation++;
    await Promise.allSettled([this.#storing]);
  }

  async #run(): Promise<void> {
    const generation = this.#generation;
    try {
      const storing = this.#options.checkpoint();
      this.#storing = storing;
      const stored = await storing;
      if (generation !== this.#generation) return;
      await this.#options.release(stored);
      if (generation !== this.#generation) return;
      this.#last = stored.index;
      this.#options.done(stored.index);
    } catch (error) {
      // A store that was replaced is closed, even during a checkpoint.
      if (generation === this.#generation) this.#options.failed(error as Error);
    }
  }
}
