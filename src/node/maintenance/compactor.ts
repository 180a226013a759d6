/**
 * Removes the revisions that a compaction has made obsolete, in small batches with pauses between them, so that
 * requests do not wait. Jobs run one after the other, in the order of their revisions. A job that a crash has
 * interrupted is continued at the next start.
 */

import { type Clock, type Failpoints, STEP_RECORDS } from '../../base/index.ts';
import type { CompactionJob } from '../../mvcc/index.ts';
import { pause, Slices } from '../../scheduler/index.ts';

/** The shortest pause while a snapshot or a read keeps a job waiting. */
const BLOCKED_PAUSE_MS = 10;

export interface CompactorOptions {
  readonly clock: Clock;
  /** Keys looked at in a batch (--compaction-batch-limit). */
  readonly batchKeysMax: number;
  /** Pause between batches (--compaction-sleep-interval). */
  readonly pauseMs: number;
  /** Closes the backend's batch after each step. */
  readonly commit: (job: CompactionJob) => void;
  /** Called with how long a step has blocked the event loop. */
  readonly stepped: (milliseconds: number) => void;
  readonly finished: (revision: number, milliseconds: number) => void;
  /** The removal has failed: the member must stop. */
  readonly failed: (error: Error) => void;
  readonly failpoints?: Failpoints | undefined;
}

export class Compactor {
  readonly #options: CompactorOptions;
  /** Resolves when the last job is done. The next one waits for it. */
  #last: Promise<void> = Promise.resolve();
  #stopped = false;
  /** How often the state was replaced. A job belongs to the state that it began with. */
  #generation = 0;

  constructor(options: CompactorOptions) {
    this.#options = options;
  }

  /** Resolves when the job is done; never if the compactor is stopped before. */
  run(job: CompactionJob): Promise<void> {
    const generation = this.#generation;
    const done = this.#last.then(() => this.#work(job, generation));
    this.#last = done;
    return done;
  }

  /** Resolves when all jobs so far are done, like run. */
  settled(): Promise<void> {
    return this.#last;
  }

  stop(): void {
    this.#stopped = true;
  }

  /** The state was replaced: ends the old state's jobs and resolves their promises. */
  abandon(): void {
    this.#generation++;
    this.#last = Promise.resolve();
  }

  async #work(job: CompactionJob, generation: number): Promise<void> {
    const { clock, batchKeysMax, pauseMs, commit, finished, failed, failpoints } = this.#options;
    const started = clock.now();
    try {
      let slices = new Slices(clock);
      for (let done = false, left = batchKeysMax; !done; ) {
        if (this.#stopped) return await new Promise<void>(() => undefined);
        if (generation !== this.#generation) return;
        if (job.blocked) {
          await pause(clock, Math.max(pauseMs, BLOCKED_PAUSE_MS));
          continue;
        }
        const stepped = clock.now();
        failpoints?.hit('compactAfterAcquiredBatchTxLock');
        const keysMax = Math.min(left, STEP_RECORDS);
        done = job.step(keysMax, failpoints);
        left -= keysMax;
        failpoints?.hit('compactBeforeCommitBatch');
        commit(job);
        failpoints?.hit('compactAfterCommitBatch');
        this.#options.stepped(clock.now() - stepped);
        if (left > 0) {
          await slices.next();
        } else if (!done) {
          await pause(clock, pauseMs);
          slices = new Slices(clock);
          left = batchKeysMax;
        }
      }
      finished(job.revision, clock.now() - started);
    } catch (error) {
      this.stop();
      failed(error as Error);
    }
  }
}
