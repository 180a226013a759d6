/**
 * Defragments the store: returns the space of deleted records to the file system. Reads and writes continue meanwhile.
 *
 * Operators request it (Maintenance.Defragment), and so does the quota (quota.ts). It waits for running compactions
 * first, because they free the space. A second request joins the one that is running.
 */

import { type Clock, type Logger, RequestError } from '../../base/index.ts';
import { BackendFailedError, type DurableBackend } from '../../storage/index.ts';
import type { NodeObserver } from '../node-parts.ts';

export interface DefragmentationOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly backend: () => DurableBackend;
  /** Resolves when no compaction is in flight. */
  readonly compacted: () => Promise<void>;
  readonly observer: Pick<NodeObserver, 'defragmented'>;
}

export class Defragmentation {
  readonly #options: DefragmentationOptions;
  #running: Promise<void> | undefined;

  constructor(options: DefragmentationOptions) {
    this.#options = options;
  }

  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  /** Rejects with RequestError noSpace if the disk is full, else as the store does: it has failed, or is closed. */
  run(): Promise<void> {
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #run(): Promise<void> {
    const { backend, clock, compacted, logger, observer } = this.#options;
    await compacted();
    const store = backend();
    const begun = clock.now();
    const before = store.sizeBytes();
    logger.info('defragmenting the store', { 'size-bytes': before });
    try {
      await store.defragment();
    } catch (error) {
      // A snapshot has replaced the store, and closed it.
      if (backend() !== store) return await this.#run();
      throw error instanceof BackendFailedError && error.isOutOfSpace ? new RequestError('noSpace') : error;
    }
    const milliseconds = clock.now() - begun;
    observer.defragmented(milliseconds / 1000);
    logger.info('defragmented the store', {
      'size-bytes-before': before,
      'size-bytes': store.sizeBytes(),
      took: `${milliseconds.toFixed(1)}ms`,
    });
  }
}
