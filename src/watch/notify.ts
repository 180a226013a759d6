/**
 * Tells the synced watchers what one revision has changed, or a run of revisions (run.ts).
 *
 * Watchers that do not match cost nothing. All that match share one array of events: a revision with one event makes
 * one array, a revision with several makes one for each range that matches several of them.
 *
 * A million watchers may watch one key, so they are told in slices. A bucket (the watchers of one range) is told from
 * its end: a watcher that leaves is replaced by the last one, and a new one goes to the end. The cursor of a watcher
 * says whether it has been told:
 *
 *     bucket     w1 w2 w3 | w4 w5 w6      w2 is cancelled      w1 w6 w3 | w4 w5      w7 comes      w1 w6 w3 | w4 w5 w7
 *     told                  *  *  *                               *       *  *                        *       *  *
 *
 * One revision may delete a million keys, so matching events with watchers is done in slices as well, before any
 * watcher is told. A watcher that joins a bucket meanwhile has a cursor beyond the revision.
 */

import { present } from '../base/index.ts';
import type { Event, History } from '../mvcc/index.ts';
import type { EventList } from './event-list.ts';
import { GATHERED_BYTES_MAX, type RevisionLimits } from './limits.ts';
import { Matching } from './matching.ts';
import type { Placement } from './placement.ts';
import type { Run } from './run.ts';
import type { Watcher } from './watcher.ts';
import type { Bucket, WatcherGroup } from './watcher-group.ts';

/** What a slice may still do. */
export class Allowance {
  told: number;
  matched: number;
  read: number;

  constructor({ toldMax, matchedMax, readMax }: RevisionLimits) {
    this.told = toldMax;
    this.matched = matchedMax;
    this.read = readMax;
  }
}

/** The watchers of a range, and the events that they are told. */
type Share = readonly [Bucket, EventList];

const NO_EVENTS: readonly Event[] = [];

/** Events on their way to the synced watchers. A watcher whose stream has no room becomes a victim. */
export class Telling {
  /** The watchers that are told. They are found by their places in the group. */
  readonly group: WatcherGroup;
  readonly #placement: Placement;
  /** The events that are to be matched with watchers, and how many have been. */
  #events = NO_EVENTS;
  #matched = 0;
  /** Set until all events have been matched. */
  #matching: Matching | undefined;
  #shares: Iterator<Share, undefined> | undefined;
  /** The share that is being told. */
  #share: Share | undefined;
  /** How many watchers of its bucket, from the beginning, are still to be told. */
  #left = 0;

  private constructor(placement: Placement) {
    this.group = placement.synced;
    this.#placement = placement;
  }

  /** `events`: all events of one revision, in order. */
  static ofRevision(placement: Placement, history: History, events: readonly Event[]): Telling {
    const telling = new Telling(placement);
    telling.#events = events;
    telling.#matching = new Matching(telling.group, history);
    return telling;
  }

  static ofRun(placement: Placement, { buckets, events }: Run): Telling {
    const telling = new Telling(placement);
    telling.#begin(buckets.map((bucket): Share => [bucket, events]).values());
    return telling;
  }

  /** Goes on until the allowance is used up. Returns whether every watcher has been told. */
  tell(allowance: Allowance): boolean {
    return (this.#matching === undefined || this.#match(this.#matching, allowance)) && this.#tell(allowance);
  }

  /** Matches events with their watchers. Returns whether all events are matched. */
  #match(matching: Matching, allowance: Allowance): boolean {
    const end = Math.min(this.#matched + allowance.matched, this.#events.length);
    allowance.matched -= end - this.#matched;
    for (; this.#matched < end; this.#matched++) matching.add(this.#events[this.#matched] as Event);
    if (end < this.#events.length) return false;
    this.#matching = undefined;
    this.#begin(matching.lists.entries());
    return true;
  }

  #begin(shares: Iterator<Share, undefined>): void {
    this.#shares = shares;
    this.#nextShare();
  }

  #nextShare(): void {
    this.#share = this.#shares?.next().value;
    this.#left = this.#share?.[0].length ?? 0;
  }

  #tell(allowance: Allowance): boolean {
    for (; this.#share !== undefined; this.#nextShare()) {
      const [bucket, events] = this.#share;
      const from = Math.min(this.#left, bucket.length);
      this.#left = Math.max(0, from - allowance.told);
      for (let i = this.#left; i < from && i < bucket.length; ) {
        const watcher = present(bucket[i], 'a watcher of the bucket');
        if (!this.#tellOne(watcher, events, allowance)) {
          // The next slice begins with the same watchers. The cursors of those that have been told say so.
          this.#left = from;
          return false;
        }
        // A watcher that became a victim has left the bucket, and another has taken its place.
        if (bucket[i] === watcher) i++;
      }
      allowance.told -= from - this.#left;
      if (this.#left > 0) return false;
    }
    return true;
  }

  /** False: this slice may read no more previous pairs; the watcher is told in a later one. */
  #tellOne(watcher: Watcher, events: EventList, allowance: Allowance): boolean {
    if (watcher.minRev > events.lastRevision) return true;
    if (watcher.prevKv) {
      const wanted = watcher.wanted(events);
      allowance.read -= wanted.fetchPrevious(allowance.read);
      if (!wanted.hasPrevious) return false;
    }
    if (isOneResponse(watcher, events)) {
      this.#send(watcher, events);
      return true;
    }
    for (const single of events.singles()) {
      if (single.firstRevision >= watcher.minRev && !this.#send(watcher, single)) break;
    }
    return true;
  }

  /** Returns false if the watcher has become a victim. */
  #send(watcher: Watcher, events: EventList): boolean {
    const isSent = watcher.send(events, events.lastRevision);
    if (isSent) watcher.minRev = events.lastRevision + 1;
    else this.#placement.toVictimHolding(watcher, events);
    return isSent;
  }
}

/** False for a run if the watcher starts within it, or if its previous pairs make it too large. */
function isOneResponse(watcher: Watcher, events: EventList): boolean {
  if (events.firstRevision === events.lastRevision) return true;
  if (watcher.minRev > events.firstRevision) return false;
  return !watcher.prevKv || watcher.wanted(events).sizeBytes(true) <= GATHERED_BYTES_MAX;
}
