/**
 * The state of every watcher. Only this file moves a watcher from one state to another, and it keeps the counts:
 *
 *                          +---------------- notify: the channel is full ---------------+
 *                          |                                                            v
 *     watch --start > rev--> synced <--caught up-- unsynced ---the channel is full---> victim
 *          \                 |    ^                ^  |  ^                              |  |
 *           \                +----|--- restore ----+  |  +----- drained, and behind ----+  |
 *            \--start <= rev------|----------------^  |                                    |
 *                                 +-------------------|--- drained, and all delivered -----+
 *                                                     v
 *                                                 compacted    (cancelled once; leaves when that was taken)
 */

import { assert, type Clock } from '../base/index.ts';
import type { EventList } from './event-list.ts';
import { UNSENT_BYTES_MAX, VICTIMS_PER_PASS_MAX } from './limits.ts';
import type { WatchGauges } from './metrics.ts';
import type { Watcher, WatcherState, WatcherStream } from './watcher.ts';
import { WatcherGroup } from './watcher-group.ts';

function isBehind(state: WatcherState): boolean {
  return state === 'unsynced' || state === 'victim';
}

function unsentBytesOf(watcher: Watcher): number {
  return watcher.unsent?.sizeBytes(watcher.prevKv) ?? 0;
}

/** Watchers that were synced, and count as synced until moveOutdated gets to them. */
interface Outdated {
  group: WatcherGroup;
  /** The first revision that they may still need. */
  readonly next: number;
}

export class WatcherStates {
  readonly #clock: Clock;
  /** The newest revision that was passed to notify or restore. */
  rev: number;
  /**
   * Some synced watchers have not been notified of `rev` yet: those that match it and whose cursor is not beyond it.
   */
  isNotifying = false;
  /** Progress requests that arrived while progress notifications had to wait. */
  readonly deferredProgress: Set<Watcher | WatcherStream> = new Set();
  synced: WatcherGroup = new WatcherGroup();
  unsynced: WatcherGroup = new WatcherGroup();
  /**
   * Unsynced watchers that are out of the queue, because a large revision is being scanned for them. One group for each
   * such revision.
   */
  readonly reading: Set<WatcherGroup> = new Set();
  /** Watchers that a store had when a snapshot replaced it, until moveOutdated has moved them. */
  readonly outdated: Outdated[] = [];
  /** Streams with victims. The victims themselves are in their streams' lists, because they wait for that channel. */
  readonly victimStreams: Set<WatcherStream> = new Set();
  /** Streams with a progress request that waits for all their watchers to be synced. */
  readonly progressStreams: Set<WatcherStream> = new Set();
  readonly gauges: WatchGauges = { watchStreams: 0, watchers: 0, slowWatchers: 0, pendingEvents: 0, eventsTotal: 0 };

  constructor(clock: Clock, rev: number) {
    this.#clock = clock;
    this.rev = rev;
  }

  /**
   * Adds a new watcher that wants `startRev` and what follows; 0 stands for what comes next. Returns whether it has to
   * catch up.
   */
  begin(watcher: Watcher, startRev: number): boolean {
    this.gauges.watchers++;
    if (startRev !== 0 && startRev <= this.rev) {
      watcher.minRev = startRev;
      this.toUnsynced(watcher);
      return true;
    }
    watcher.minRev = Math.max(this.rev + 1, startRev);
    if (watcher.minRev > this.rev + 1) watcher.stream.startsLater(watcher);
    this.toSynced(watcher);
    return false;
  }

  end(watcher: Watcher): void {
    if (watcher.state === 'gone') return;
    this.gauges.watchers--;
    this.#enter(watcher, 'gone');
    this.settleProgress(watcher.stream);
  }

  /** The watcher has received everything up to `rev`. */
  toSynced(watcher: Watcher): void {
    assert(watcher.minRev > this.rev, () => `watcher ${watcher.id} at ${watcher.minRev} is not synced at ${this.rev}`);
    this.#enter(watcher, 'synced');
    watcher.restore = false;
    this.synced.add(watcher);
    if (watcher.progressWanted && watcher.minRev === this.rev + 1) watcher.stream.queueProgress(watcher, this.rev);
    this.settleProgress(watcher.stream);
  }

  /** The watcher has to read history from its cursor on. It goes to the end of the queue. */
  toUnsynced(watcher: Watcher): void {
    this.#enter(watcher, 'unsynced');
    this.unsynced.add(watcher);
  }

  /** The channel is full. The watcher keeps its cursor, and reads from there when the channel has drained. */
  toVictim(watcher: Watcher): void {
    this.#enter(watcher, 'victim');
    const { stream } = watcher;
    stream.victims.push(watcher);
    this.victimStreams.add(stream);
  }

  /**
   * The channel is too full for these events. The watcher keeps them if the stream's budget allows it, so that a
   * compaction cannot remove them.
   */
  toVictimWithBatch(watcher: Watcher, events: EventList): void {
    watcher.minRev = events.firstRevision;
    this.toVictim(watcher);
    // Only a channel keeps a large revision pinned.
    if (events.large !== undefined) return;
    const { stream } = watcher;
    watcher.unsent = watcher.wanted(events);
    const bytes = unsentBytesOf(watcher);
    if (stream.unsentBytes + bytes > UNSENT_BYTES_MAX) {
      watcher.unsent = undefined;
      return;
    }
    stream.unsentBytes += bytes;
    watcher.minRev = events.lastRevision + 1;
  }

  /** A watcher that was behind has received everything below `minRev`. */
  advance(watcher: Watcher, minRev: number): void {
    watcher.minRev = minRev;
    if (minRev <= this.rev) this.toUnsynced(watcher);
    else this.toSynced(watcher);
  }

  /**
   * The history that the watcher needs is gone. The cancellation goes into the channel, behind what is queued there.
   */
  toCompacted(watcher: Watcher, compactRev: number): void {
    this.#enter(watcher, 'compacted');
    watcher.stream.announceCompaction(watcher, compactRev);
    this.settleProgress(watcher.stream);
  }

  /**
   * Sends the progress notification for all watchers that the stream waits for, once it is true. Only this method sends
   * it, so all requests that wait share one. Returns whether it was sent.
   */
  settleProgress(stream: WatcherStream): boolean {
    if (!stream.progressAwaited || !this.#isSynced(stream)) return false;
    stream.progressAwaited = false;
    this.progressStreams.delete(stream);
    stream.queueProgressForAll(this.rev);
    return true;
  }

  /**
   * A snapshot has replaced the store by one at revision `rev`. Synced watchers have missed the revisions in between.
   * They become unsynced, by moveOutdated, and read them from history. Those that are behind stay where they are.
   */
  restore(rev: number): void {
    assert(rev >= this.rev, () => `a store at revision ${rev} cannot replace one at ${this.rev}`);
    this.outdated.push({ group: this.synced, next: this.isNotifying ? this.rev : this.rev + 1 });
    this.synced = new WatcherGroup();
    this.rev = rev;
  }

  /**
   * Moves outdated watchers to the unsynced ones, in up to `max` steps. Returns whether all are moved. There may be a
   * million of them, so their group becomes that of the unsynced watchers if it is the larger one.
   */
  moveOutdated(max: number): boolean {
    let left = max;
    for (let [outdated] = this.outdated; outdated !== undefined; [outdated] = this.outdated) {
      const { next } = outdated;
      for (let { first } = outdated.group; first?.state === 'synced'; { first } = outdated.group) {
        if (left-- === 0) return false;
        first.minRev = Math.max(first.minRev, next);
        first.restore = true;
        this.#become(first, 'unsynced');
        outdated.group.toEnd(first);
      }
      if (outdated.group.size > this.unsynced.size) {
        [outdated.group, this.unsynced] = [this.unsynced, outdated.group];
      }
      for (const watcher of outdated.group) {
        if (left-- === 0) return false;
        this.toUnsynced(watcher);
      }
      this.outdated.shift();
    }
    return true;
  }

  /** Some watchers that count as synced do not have everything up to `rev`, so progress notifications wait. */
  get isProgressDeferred(): boolean {
    return this.isNotifying || this.outdated.length > 0;
  }

  /** Whether a progress notification at the present revision is true and useful for every watcher of the stream. */
  #isSynced(stream: WatcherStream): boolean {
    return !this.isProgressDeferred && stream.behind === 0 && !stream.anyStartsAfter(this.rev + 1);
  }

  #enter(watcher: Watcher, state: WatcherState): void {
    if (watcher.state === 'victim') this.#leaveVictims(watcher);
    else watcher.group?.delete(watcher);
    this.#become(watcher, state);
  }

  #become(watcher: Watcher, state: WatcherState): void {
    const { stream } = watcher;
    const was = isBehind(watcher.state);
    const is = isBehind(state);
    watcher.state = state;
    if (was === is) return;
    watcher.behindSince = is ? this.#now() : 0;
    stream.behind += is ? 1 : -1;
    this.gauges.slowWatchers += is ? 1 : -1;
  }

  #leaveVictims(watcher: Watcher): void {
    const { stream } = watcher;
    stream.victims.remove(watcher);
    if (stream.victims.size === 0) this.victimStreams.delete(stream);
    stream.unsentBytes -= unsentBytesOf(watcher);
    watcher.unsent = undefined;
  }

  #now(): number {
    return Math.floor(this.#clock.now());
  }
}

export interface Moved {
  /** How many watchers are no longer victims. */
  readonly moved: number;
  /** The pass ended at its limit; there may be more to do at once. */
  readonly more: boolean;
}

/**
 * Releases victims whose channels have drained. A victim that kept a batch hands it over. One that kept nothing has to
 * read its events again first. So only as many of these are released as the channel has free slots, and none before the
 * channel would accept the response that it rejected last.
 *
 * Runs one pass over the streams with victims, round-robin.
 */
export function moveVictims(states: WatcherStates): Moved {
  const { victimStreams } = states;
  let moved = 0;
  // The set changes during the loop.
  for (const stream of Array.from(victimStreams)) {
    if (moved >= VICTIMS_PER_PASS_MAX) return { moved, more: true };
    const movedHere = moveVictimsOf(states, stream);
    moved += movedHere;
    // A stream that was served goes to the end of the queue.
    if (movedHere > 0 && victimStreams.delete(stream)) victimStreams.add(stream);
  }
  return { moved, more: false };
}

function moveVictimsOf(states: WatcherStates, stream: WatcherStream): number {
  let moved = 0;
  for (let freeSlots = stream.freeSlots; freeSlots > 0; freeSlots--) {
    const watcher = stream.victims.first;
    if (watcher === undefined) break;
    // The cursor is just after the batch, so the revision before the cursor is the right header.
    const mayGo =
      watcher.unsent === undefined ? stream.acceptsRejected : watcher.send(watcher.unsent, watcher.minRev - 1);
    if (!mayGo) break;
    states.advance(watcher, watcher.minRev);
    moved++;
  }
  return moved;
}
