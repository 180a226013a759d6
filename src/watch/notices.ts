/**
 * The responses without events in a channel: progress notifications and cancellations. There may be one of each for
 * every watcher, so a dropped one is not searched for. It leaves when it is first, or when most of the queue is
 * dropped.
 */

import type { QueuedResponse } from './watch-response.ts';
import type { Watcher } from './watcher.ts';

export class Notices {
  /** Never a dropped one. */
  #first: QueuedResponse | undefined = undefined;
  #last: QueuedResponse | undefined = undefined;
  #size = 0;
  /** The progress notification for the whole stream. Any other in the queue is dropped. */
  #forAll: QueuedResponse | undefined = undefined;
  /** Since the last sweep: the watchers whose notices were dropped, and how many notices were. */
  #gone: Set<Watcher> | undefined = undefined;
  #drops = 0;

  get size(): number {
    return this.#size;
  }

  get first(): QueuedResponse | undefined {
    return this.#first;
  }

  push(notice: QueuedResponse): void {
    if (this.#last === undefined) this.#first = notice;
    else this.#last.next = notice;
    this.#last = notice;
    this.#size++;
    if (notice.watchers.length === 0) this.#forAll = notice;
  }

  /** Removes the first. */
  shift(): void {
    const first = this.#first;
    if (first === undefined) return;
    if (first === this.#forAll) this.#forAll = undefined;
    this.#size--;
    this.#beginAt(first.next);
    first.next = undefined;
  }

  /** Drops the notices of a watcher that is about to end. */
  drop(watcher: Watcher): void {
    // A compacted watcher ends when its cancellation is taken, so that is still here.
    const count = Number(watcher.progressQueued) + Number(watcher.compacted);
    if (count === 0) return;
    (this.#gone ??= new Set()).add(watcher);
    this.#dropped(count);
  }

  dropForAll(): void {
    if (this.#forAll === undefined) return;
    this.#forAll = undefined;
    this.#dropped(1);
  }

  #dropped(count: number): void {
    this.#size -= count;
    this.#drops += count;
    this.#beginAt(this.#first);
    if (this.#drops > this.#size) this.#sweep();
  }

  #sweep(): void {
    for (let notice = this.#first; notice !== undefined; notice = notice.next) {
      notice.next = this.#keptFrom(notice.next);
      this.#last = notice;
    }
    this.#gone = undefined;
    this.#drops = 0;
  }

  #beginAt(notice: QueuedResponse | undefined): void {
    this.#first = this.#keptFrom(notice);
    if (this.#first === undefined) this.#last = undefined;
  }

  #keptFrom(from: QueuedResponse | undefined): QueuedResponse | undefined {
    for (let notice = from; notice !== undefined; notice = notice.next) {
      const [watcher] = notice.watchers;
      if (watcher === undefined ? notice === this.#forAll : this.#gone?.has(watcher) !== true) return notice;
    }
    return undefined;
  }
}
