/**
 * A set of watchers that can be searched by key: single keys in a map, ranges in an interval tree. Watchers of equal
 * ranges share a bucket, so an event costs as much as there are ranges with its key, not as there are watchers.
 *
 *     'a'        -> [w1, w4]                 an event of 'b' finds the buckets [w2] and [w3, w5]
 *     'b'        -> [w2]                     and looks at no other watcher
 *     [a, c)     -> [w3, w5]
 *
 * The group is a queue as well: `choose` takes from its front, and a watcher that is put back goes to its end.
 */

import { assert, hashOfKey, type Key, SplitMap } from '../base/index.ts';
import { type Interval, IntervalTree } from './interval-tree.ts';
import { LinkedList } from './linked-list.ts';
import type { Watcher } from './watcher.ts';

/** The watchers of one range, in no order. */
export type Bucket = Watcher[];

/** The result of `choose`. */
export interface Chosen {
  /** Watchers that are behind and whose history is there, the longest waiting first. */
  readonly watchers: Watcher[];
  /** Watchers whose history is gone. */
  readonly compacted: Watcher[];
}

function intervalOf(key: Key, end: Key): Interval {
  return { begin: key, end };
}

export class WatcherGroup implements Iterable<Watcher> {
  readonly #byKey = new SplitMap<Key, Bucket>(hashOfKey);
  readonly #byRange = new IntervalTree<Bucket>();
  readonly #queue = new LinkedList<Watcher>();

  get size(): number {
    return this.#queue.size;
  }

  /** The front of the queue. */
  get first(): Watcher | undefined {
    return this.#queue.first;
  }

  /** Moves a watcher to the end of the queue. */
  toEnd(watcher: Watcher): void {
    this.#queue.remove(watcher);
    this.#queue.push(watcher);
  }

  /** Adds a watcher that is in no group. */
  add(watcher: Watcher): void {
    assert(watcher.group === undefined, () => `watcher ${watcher.id} is in a group already`);
    watcher.group = this;
    this.#queue.push(watcher);
    const bucket = this.#bucket(watcher);
    if (bucket !== undefined) {
      watcher.slot = bucket.length;
      bucket.push(watcher);
      return;
    }
    watcher.slot = 0;
    if (watcher.end === undefined) this.#byKey.set(watcher.key, [watcher]);
    else this.#byRange.insert(intervalOf(watcher.key, watcher.end), [watcher]);
  }

  /** Removes a watcher. Returns whether it was here. */
  delete(watcher: Watcher): boolean {
    if (watcher.group !== this) return false;
    watcher.group = undefined;
    this.#queue.remove(watcher);
    const bucket = this.#bucket(watcher);
    assert(bucket !== undefined && bucket[watcher.slot] === watcher, () => `watcher ${watcher.id} has lost its bucket`);
    // The last watcher of the bucket takes its slot.
    const last = bucket.pop();
    if (last !== undefined && last !== watcher) {
      bucket[watcher.slot] = last;
      last.slot = watcher.slot;
    }
    if (bucket.length === 0) {
      if (watcher.end === undefined) this.#byKey.delete(watcher.key);
      else this.#byRange.delete(intervalOf(watcher.key, watcher.end));
    }
    return true;
  }

  /** The buckets of all ranges with `key`. */
  bucketsOf(key: Key): Bucket[] {
    const bucket = this.#byKey.get(key);
    const buckets = bucket === undefined ? [] : [bucket];
    this.#byRange.collectContaining(key, buckets);
    return buckets;
  }

  /** The first watchers of the queue, `max` at most, sorted by whether the history that they need is still there. */
  choose(max: number, currentRev: number, compactRev: number): Chosen {
    const watchers: Watcher[] = [];
    const compacted: Watcher[] = [];
    for (const watcher of this.#queue) {
      if (watchers.length + compacted.length === max) break;
      assert(
        watcher.minRev <= currentRev || watcher.restore,
        () => `watcher ${watcher.id} waits to catch up from ${watcher.minRev}, beyond ${currentRev}`,
      );
      if (watcher.minRev < compactRev) compacted.push(watcher);
      else watchers.push(watcher);
    }
    return { watchers, compacted };
  }

  /** From the front of the queue. During the loop only the watcher given last may leave the group. */
  [Symbol.iterator](): Iterator<Watcher> {
    return this.#queue[Symbol.iterator]();
  }

  #bucket(watcher: Watcher): Bucket | undefined {
    return watcher.end === undefined
      ? this.#byKey.get(watcher.key)
      : this.#byRange.find(intervalOf(watcher.key, watcher.end));
  }
}
