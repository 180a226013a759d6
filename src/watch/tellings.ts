/**
 * The revisions that synced watchers are still to be told of, in order.
 *
 *     collect(5: put a)    the run is [5]
 *     collect(6: put a)    the run is [5 6]
 *     collect(7: put b)    b has other watchers: [5 6] is told, and the run is [7]
 *     finish()             [7] is told
 *
 * All that is told up to finish() shares one allowance. When that is used up, the rest waits here for goOn().
 */

import type { Event, History } from '../mvcc/index.ts';
import type { RevisionLimits } from './limits.ts';
import { Allowance, Telling } from './notify.ts';
import type { Placement } from './placement.ts';
import { Run } from './run.ts';
import { SharedEvent } from './shared-event.ts';
import type { Bucket, WatcherGroup } from './watcher-group.ts';

export class Tellings {
  /** The events that have been queued since the start, counted for each watcher. */
  told = 0;
  readonly #placement: Placement;
  readonly #history: History;
  readonly #limits: RevisionLimits;
  /** Two at most: nothing is collected while one waits. */
  readonly #waiting: Telling[] = [];
  /** The newest revisions, which the next one may join. */
  #run: Run | undefined = undefined;
  #allowance: Allowance;

  constructor(placement: Placement, history: History, limits: RevisionLimits) {
    this.#placement = placement;
    this.#history = history;
    this.#limits = limits;
    this.#allowance = new Allowance(limits);
  }

  /** The watchers that wait to be told. */
  get group(): WatcherGroup | undefined {
    return this.#waiting[0]?.group;
  }

  /** Takes the events of the next revision. Returns false if the allowance is used up. */
  collect(events: readonly Event[]): boolean {
    const { synced } = this.#placement;
    const [event] = events;
    if (event === undefined || synced.size === 0) return true;
    if (events.length > 1) {
      this.#endRun();
      this.#waiting.push(Telling.ofRevision(this.#placement, this.#history, events));
      return this.#tell();
    }
    const buckets: Bucket[] = [];
    synced.bucketsOf(event.key, buckets);
    if (buckets.length === 0) return true;
    const shared = new SharedEvent(event, this.#history);
    if (this.#run?.add(buckets, shared) === true) return true;
    this.#endRun();
    this.#run = new Run(buckets, shared);
    return this.#tell();
  }

  /** Tells all that was collected. Returns false if the allowance is used up. */
  finish(): boolean {
    this.#endRun();
    const isDone = this.#tell();
    this.#allowance = new Allowance(this.#limits);
    return isDone;
  }

  /** Goes on with a new allowance. Returns whether every watcher has been told. */
  goOn(limits: RevisionLimits): boolean {
    this.#allowance = new Allowance(limits);
    return this.finish();
  }

  #endRun(): void {
    if (this.#run !== undefined) this.#waiting.push(Telling.ofRun(this.#placement, this.#run));
    this.#run = undefined;
  }

  #tell(): boolean {
    const { gauges } = this.#placement;
    const before = gauges.pendingEvents;
    while (this.#waiting[0]?.tell(this.#allowance) === true) this.#waiting.shift();
    this.told += gauges.pendingEvents - before;
    return this.#waiting.length === 0;
  }
}
