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
 * Passes alternate between two beginnings. One is the cursor of the watcher that has waited longest, so that none waits
 * for ever. The other is near the present, so that a watcher with little to read does not wait for one with much. A
 * watcher that is not done goes to the end of the queue.
 *
 * A window ends at a limit (revisions, bytes, time), when every batch is full, or before a revision with very many
 * events, which has passes of its own (large-revision.ts).
 */

import { type Clock, SLICE_MS, type Steps } from '../base/index.ts';
import type { History } from '../mvcc/index.ts';
import type { LargeRevisions } from './large-revision.ts';
import { BATCH_REVISIONS_MAX, SYNC_REVISIONS_MAX, WATCHERS_PER_SYNC_MAX } from './limits.ts';
import { SyncWindow } from './sync-window.ts';
import type { Watcher } from './watcher.ts';
import { WatcherGroup } from './watcher-group.ts';
import type { WatcherStates } from './watcher-states.ts';

/** Where the window of a pass begins: at the watcher that has waited longest, or near the present. */
type Beginning = 'longest' | 'nearest';

export class WatcherSync {
  readonly #states: WatcherStates;
  readonly #history: History;
  readonly #clock: Clock;
  readonly #large: LargeRevisions;
  #beginning: Beginning = 'longest';
  /** The scan of a large revision. One for each beginning, so that neither delays the passes of the other. */
  readonly #scans = new Map<Beginning, Steps<void>>();

  constructor(states: WatcherStates, large: LargeRevisions, clock: Clock) {
    this.#states = states;
    this.#history = large.history;
    this.#clock = clock;
    this.#large = large;
  }

  get hasWork(): boolean {
    return this.#states.unsynced.size > 0 || this.#scans.size > 0;
  }

  /** Runs one pass. Returns how many watchers it served, or 1 for a step of a scan: 0 only if none was behind. */
  pass(): number {
    this.#beginning = this.#beginning === 'longest' ? 'nearest' : 'longest';
    const { rev, unsynced } = this.#states;
    // When no other watcher is behind, every pass scans.
    const [other] = unsynced.size === 0 ? this.#scans.keys() : [];
    const scanning = this.#scans.has(this.#beginning) ? this.#beginning : other;
    if (scanning !== undefined) return this.#continueScan(scanning);

    const { compactRevision } = this.#history;
    const { watchers, compacted } = unsynced.choose(WATCHERS_PER_SYNC_MAX, rev, compactRevision);
    for (const watcher of compacted) this.#states.toCompacted(watcher, compactRevision);
    const ready = watchers.filter((watcher) => isReady(this.#states, watcher));
    const gone = compacted.length + watchers.length - ready.length;
    if (ready.length === 0) return gone;
    const begin = windowBegin(ready, this.#beginning, rev);
    return gone + (this.#large.isLarge(begin) ? this.#beginScan(ready, begin) : this.#readWindow(ready, begin));
  }

  /** The history was replaced: watchers that wait for a large revision read it again from the new one. */
  abandon(): void {
    for (const scan of this.#scans.values()) scan.return();
    this.#scans.clear();
  }

  #readWindow(ready: readonly Watcher[], begin: number): number {
    const deadline = this.#clock.now() + SLICE_MS;
    const end = Math.min(begin + SYNC_REVISIONS_MAX, this.#states.rev + 1);
    const window = new SyncWindow(this.#history, end, () => this.#clock.now() >= deadline);
    for (const watcher of ready) {
      if (watcher.minRev < begin || watcher.minRev >= window.end) continue;
      this.#states.unsynced.delete(watcher);
      window.add(watcher);
    }
    const served = window.size;
    window.read(begin, (revision) => this.#large.isLarge(revision));
    window.handOver(this.#states);
    return served;
  }

  #beginScan(ready: readonly Watcher[], main: number): number {
    const watchers = ready.filter(({ minRev }) => minRev === main);
    this.#scans.set(this.#beginning, this.#scan(watchers, main));
    return this.#continueScan(this.#beginning);
  }

  #continueScan(beginning: Beginning): number {
    if (this.#scans.get(beginning)?.next().done === true) this.#scans.delete(beginning);
    return 1;
  }

  /** The watchers leave the queue until the scan ends. Then they get the revision, and continue after it. */
  *#scan(watchers: readonly Watcher[], main: number): Steps<void> {
    const states = this.#states;
    const group = new WatcherGroup();
    for (const watcher of watchers) {
      states.unsynced.delete(watcher);
      group.add(watcher);
    }
    states.reading.add(group);
    const revision = this.#large.open(main);
    try {
      for (const [bucket, list] of yield* revision.scan(group)) {
        // Either way the watcher leaves the bucket.
        for (let watcher = bucket.at(-1); watcher !== undefined; watcher = bucket.at(-1)) {
          if (watcher.send(list, states.rev)) states.advance(watcher, main + 1);
          else states.toVictim(watcher);
        }
      }
      for (const watcher of group) states.advance(watcher, main + 1);
    } finally {
      revision.release();
      states.reading.delete(group);
      for (const watcher of group) states.toUnsynced(watcher);
    }
  }
}

/** Whether there is history for the watcher and a free slot in its channel. If not, it is moved to where it belongs. */
function isReady(states: WatcherStates, watcher: Watcher): boolean {
  if (watcher.minRev > states.rev) states.toSynced(watcher);
  else if (watcher.stream.freeSlots === 0) states.toVictim(watcher);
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
