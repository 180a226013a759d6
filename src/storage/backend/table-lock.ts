/**
 * Keeps writes and LevelDB snapshots apart. Every iterator holds a snapshot.
 *
 * classic-level bundles LevelDB 1.20, which has google/leveldb#320. If a row is overwritten or deleted while a snapshot
 * is open, a compaction keeps both versions and may put them into two files of one level. A later compaction can move
 * the newer file down alone. Then the old version is read again: a deleted record or lease, or an old list of users.
 * So nothing is written while a snapshot exists, and snapshots last for one chunk of rows.
 *
 * Reads share the lock, a write has it alone, and all get it in the order in which they requested it.
 */

export class TableLock {
  /** Resolves when the last requested write has ended. Never rejects. */
  #lastWrite: Promise<unknown> = Promise.resolve();
  /** Reads that hold the lock or wait for it. */
  readonly #reads = new Set<Promise<void>>();

  /** Resolves with the function that releases the lock. Calling that again does nothing. */
  async read(): Promise<() => void> {
    let end = (): void => undefined;
    const ended = new Promise<void>((resolve) => {
      end = resolve;
    });
    this.#reads.add(ended);
    await this.#lastWrite;
    return () => {
      this.#reads.delete(ended);
      end();
    };
  }

  /** Runs `work` when all earlier reads and writes have ended. */
  write<T>(work: () => Promise<T>): Promise<T> {
    const result = Promise.all([this.#lastWrite, ...this.#reads]).then(work);
    this.#lastWrite = Promise.allSettled([result]).then(() => undefined);
    return result;
  }
}
