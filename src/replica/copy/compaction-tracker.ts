/**
 * Finds out what the upstream has compacted, so that the replica compacts it too. A watch does not report compactions.
 * So the replica reads at its own oldest revision. When the upstream rejects that as compacted, the answer to a watch
 * from there names the oldest revision that is left.
 */

import type { Clock, Timer } from '../../base/index.ts';
import { CallError } from '../../wire/index.ts';
import { type CopyOptions, oldestRevision } from './copy-state.ts';

const LOOK_EVERY_MS = 5000;

export interface CompactionTrackerOptions extends Omit<CopyOptions, 'connection'> {
  readonly clock: Clock;
  /** Returns the oldest revision of the copy. */
  readonly compactRevision: () => number;
  /** Called with the oldest revision that the upstream still has. */
  readonly compacted: (revision: number) => void;
}

export class CompactionTracker {
  readonly #options: CompactionTrackerOptions;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: CompactionTrackerOptions) {
    this.#options = options;
  }

  start(): void {
    this.#later();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** Asks now. Resolves when the result has been passed on. */
  async look(): Promise<void> {
    const { upstream, compactRevision, compacted } = this.#options;
    const connection = upstream.link.current;
    if (connection === undefined) return;
    try {
      compacted(await oldestRevision({ ...this.#options, connection }, Math.max(1, compactRevision())));
    } catch (error) {
      // The next look asks again. A lost connection is logged elsewhere.
      if (!(error instanceof CallError)) throw error;
    }
  }

  #later(): void {
    if (this.#isStopped) return;
    this.#timer = this.#options.clock.after(LOOK_EVERY_MS, () => void this.look().then(() => this.#later()));
  }
}
