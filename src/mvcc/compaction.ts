/**
 * Removes from the index and the records what a compaction has made unreachable.
 *
 * Reads below the compact revision are rejected at once. This job then walks the index in slices. It trims each key
 * (see key-index.ts) and removes the dropped records in the same slice, so index and records agree whenever the
 * backend's batch is closed. Reads at or above the compact revision give the same result before, during and after it.
 *
 * The only thing that the job writes about itself is, at its end, that it has ended. After a crash it starts again, and
 * finds less to do.
 *
 * If more compactions came before a job starts, it works for the latest. The jobs of the others then find nothing to
 * do.
 */

import type { Bytes, Failpoints, Key } from '../base/index.ts';
import { DeletionsWriter } from './index-block.ts';
import type { StoreState } from './state.ts';

export class CompactionJob {
  /** The job is done when everything is gone that the compaction at this revision made unreachable. */
  readonly revision: number;
  readonly #state: StoreState;
  /** The compact revision that the walk works for; undefined before it starts. */
  #target: number | undefined = undefined;
  /** The next key to look at. */
  #from: Key = '';
  /** The deletes that the last step removed. */
  #deletions: DeletionsWriter | undefined;

  constructor(state: StoreState, revision: number) {
    this.#state = state;
    this.revision = revision;
  }

  /**
   * Whether steps do nothing for now: a snapshot, or a read that began before the compaction, still needs what would be
   * removed; a write is in flight, whose records reach the disk before its batch is committed; or the disk lags behind.
   */
  get blocked(): boolean {
    const { backend, compactRevision, pins, writing } = this.#state;
    if (writing || backend.isPinned === true || backend.isBacklogged === true) return true;
    return pins.anyBelow(this.#target ?? compactRevision);
  }

  /** Looks at, or removes, about `keysMax` keys or records. Returns whether the job is done. */
  step(keysMax: number, failpoints?: Failpoints): boolean {
    const state = this.#state;
    this.#deletions = undefined;
    if (state.finishedCompactRevision >= this.revision) return true;
    if (this.blocked) return false;
    const target = (this.#target ??= state.compactRevision);

    const left = keysMax - state.operationCounts.forget(target, keysMax);
    if (left === 0 || !this.#walk(target, left)) return false;
    failpoints?.hit('compactBeforeSetFinishedCompact');
    state.finishedCompactRevision = Math.max(state.finishedCompactRevision, target);
    state.mayLackRecords = false;
    state.putMark();
    failpoints?.hit('compactAfterSetFinishedCompact');
    return true;
  }

  /**
   * The deletes of which the last step removed every trace, as a block for an index that was saved before
   * (saved-index.ts); undefined if there are none.
   */
  get deletions(): Bytes | undefined {
    return this.#deletions?.bytes();
  }

  /** Returns whether it came to the end of the index. */
  #walk(target: number, keysMax: number): boolean {
    const { backend, counters, index } = this.#state;
    const next = index.compact(this.#from, target, keysMax, (main, sub, deleted) => {
      if (deleted !== undefined) (this.#deletions ??= new DeletionsWriter()).add(deleted.key, main, sub);
      if (this.#state.mayLackRecords && backend.getRecord(main, sub) === undefined) return;
      backend.deleteRecord(main, sub);
      counters.removedRecords++;
    });
    if (next !== undefined) this.#from = next;
    return next === undefined;
  }
}
