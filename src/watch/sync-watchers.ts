/**
 * Feeds history to watchers that are behind, a bounded slice at a time.
 *
 * A pass takes the first WATCHERS_PER_SYNC_MAX watchers of the queue, picks the window of revisions that it will read,
 * and reads it once for all watchers whose cursor lies in it:
 *
 *     history      |--------|--------|--------|--------|--------|--- rev
 *     cursors       w1 w2                       w3            w4 w5
 *                   [--- window of one pass ---)          [--------] window of the next
 *
 * Passes alternate between two places to begin. One is the cursor of the watcher that has waited longest, so that none
 * waits for ever. The other is near the present, so that a watcher with little to read does not wait for one with much.
 * A watcher that is not done goes to the end of the queue.
 *
 * A window ends at a limit (revisions, bytes, time), when every batch is full, or before a revision with very many
 * events, which has passes of its own (long-revision.ts).
 */

import type { Clock } from '../base/index.ts';
import type { History } from '../mvcc/index.ts';
import { BATCH_REVISIONS_MAX, SYNC_REVISIONS_MAX, SYNC_TIME_MS_MAX, WATCHERS_PER_SYNC_MAX } from './limits.ts';
import { LongRevision } from './long-revision.ts';
import type { Placement } from './placement.ts';
import { SyncWindow } from './sync-window.ts';
import type { Watcher } from './watcher.ts';

/** Where the window of a pass begins: at the watcher that has waited longest, or near the present. */
type Beginning = 'longest' | 'nearest';

export class Syncing {
  readonly #placement: Placement;
  readonly #history: History;
  readonly #clock: Clock;
  /** A revision with more operations than this is long. */
  readonly #readMax: number;
  #beginning: Beginning = 'longest';
  /** One long revision for each beginning, so that neither delays the passes of the other. */
  readonly #long = new Map<Beginning, LongRevision>();

  constructor(placement: Placement, history: History, clock: Clock, readMax: number) {
    this.#placement = placement;
    this.#history = history;
    this.#clock = clock;
    this.#readMax = readMax;
  }

  get hasWork(): boolean {
    return this.#placement.unsynced.size > 0 || this.#long.size > 0;
  }

  /** Runs one pass. Returns how many watchers got further: 0 only if none was behind. */
  pass(): number {
    this.#beginning = this.#beginning === 'longest' ? 'nearest' : 'longest';
    const { rev, unsynced } = this.#placement;
    // When no other watcher is behind, every pass reads the long revision.
    const [other] = unsynced.size === 0 ? this.#long.values() : [];
    const long = this.#long.get(this.#beginning) ?? other;
    if (long !== undefined && long.group.size > 0) return this.#goOn(long);
    // All watchers that waited for the long revision are gone.
    if (long !== undefined) this.#end(long);

    const { compactRevision } = this.#history;
    const { watchers, compacted } = unsynced.choose(WATCHERS_PER_SYNC_MAX, rev, compactRevision);
    for (const watcher of compacted) this.#placement.toCompacted(watcher, compactRevision);
    const ready = watchers.filter((watcher) => isReady(this.#placement, watcher));
    const gone = compacted.length + watchers.length - ready.length;
    if (ready.length === 0) return gone;
    const begin = windowBegin(ready, this.#beginning, rev);
    return gone + (this.#isLong(begin) ? this.#beginLong(ready, begin) : this.#readWindow(ready, begin));
  }

  /** The history is about to be replaced: watchers that wait for a long revision read it again from the new one. */
  abandon(): void {
    for (const long of this.#long.values()) this.#end(long);
  }

  #isLong(revision: number): boolean {
    return this.#history.operationsOf(revision) > this.#readMax;
  }

  #readWindow(ready: readonly Watcher[], begin: number): number {
    const deadline = this.#clock.now() + SYNC_TIME_MS_MAX;
    const end = Math.min(begin + SYNC_REVISIONS_MAX, this.#placement.rev + 1);
    const window = new SyncWindow(this.#history, end, () => this.#clock.now() >= deadline);
    for (const watcher of ready) {
      if (watcher.minRev < begin || watcher.minRev >= window.end) continue;
      this.#placement.unsynced.delete(watcher);
      window.add(watcher);
    }
    const served = window.size;
    window.read(begin, (revision) => this.#isLong(revision));
    window.handOver(this.#placement);
    return served;
  }

  #beginLong(ready: readonly Watcher[], revision: number): number {
    const long = new LongRevision(this.#history, revision);
    this.#long.set(this.#beginning, long);
    this.#placement.reading.add(long.group);
    for (const watcher of ready) {
      if (watcher.minRev !== revision) continue;
      this.#placement.unsynced.delete(watcher);
      long.group.add(watcher);
    }
    return this.#goOn(long);
  }

  #goOn(long: LongRevision): number {
    const { size } = long.group;
    const isCompacted = long.main < this.#history.compactRevision;
    if (isCompacted || long.read(this.#readMax)) {
      if (!isCompacted) long.tell(this.#placement);
      this.#end(long);
    }
    return size;
  }

  /** Watchers that still wait for the long revision go back into the queue. */
  #end(long: LongRevision): void {
    for (const [beginning, one] of this.#long) if (one === long) this.#long.delete(beginning);
    this.#placement.reading.delete(long.group);
    for (const watcher of long.group) this.#placement.toUnsynced(watcher);
  }
}

/** Whether there is history for the watcher and room in its stream. If not, it is moved to where it belongs. */
function isReady(placement: Placement, watcher: Watcher): boolean {
  if (watcher.minRev > placement.rev) placement.toSynced(watcher);
  else if (watcher.stream.room === 0) placement.toVictim(watcher);
  else return true;
  return false;
}

function windowBegin(ready: readonly Watcher[], beginning: Beginning, rev: number): number {
  let begin = ready[0]?.minRev ?? rev;
  if (beginning === 'longest') return begin;
  for (const { minRev } of ready) begin = Math.max(begin, minRev);
  // Watchers that are almost synced are served together, from the first of them on.
  const near = Math.min(begin, rev + 1 - BATCH_REVISIONS_MAX);
  for (const { minRev } of ready) if (minRev >= near) begin = Math.min(begin, minRev);
  return begin;
}
