/**
 * Has every watch stream check its watchers after a change of users, roles or permissions. There may be a million
 * streams, so they are visited in time slices. A stream that has something to send before it was visited checks first:
 *
 *     change 7    stream a checks   stream b checks | next slice: stream c checks ...
 *     stream z has an event: it has seen change 6, so it checks, and then sends
 */

import type { Scheduler } from '../../scheduler/index.ts';

export interface ReviewedStream {
  /** Checks the watchers, unless that was done since the last change. */
  review(): void;
}

export class PermissionReview {
  readonly streams: Set<ReviewedStream> = new Set<ReviewedStream>();
  readonly #scheduler: Scheduler;
  #changes = 0;
  /** The streams that are still to be visited. */
  #left: Iterator<ReviewedStream> | undefined;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  get changes(): number {
    return this.#changes;
  }

  changed(): void {
    this.#changes++;
    const isVisiting = this.#left !== undefined;
    this.#left = this.streams.values();
    if (!isVisiting) this.#scheduler.run(() => this.#visit());
  }

  #visit(): void {
    for (let next = this.#left?.next(); next?.done === false; next = this.#left?.next()) {
      next.value.review();
      if (!this.#scheduler.hasTime()) return this.#scheduler.defer(() => this.#visit());
    }
    this.#left = undefined;
    return undefined;
  }
}
