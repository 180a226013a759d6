/** What all watch streams of a server share. */

import type { Clock, Failpoints, Prng } from '../../base/index.ts';
import type { Scheduler } from '../../scheduler/index.ts';
import type { WatchableStore } from '../../watch/index.ts';
import type { Delivery } from './delivery.ts';
import type { HeaderSource, ResponseEncoder } from './response-encoder.ts';
import type { SendLoops, SentObserver } from './send-loops.ts';
import type { WatchAccess } from './watch-authorizer.ts';

export interface WatchServiceOptions {
  readonly watchable: WatchableStore;
  readonly clock: Clock;
  readonly prng: Prng;
  /** The header fields of the responses. */
  readonly header: HeaderSource;
  /** --watch-progress-notify-interval */
  readonly progressIntervalMs: number;
  /** --max-request-bytes. With some overhead, it limits the size of a fragment. */
  readonly requestBytesMax: number;
  readonly observe: SentObserver;
  readonly access: WatchAccess;
  readonly failpoints?: Failpoints | undefined;
}

export interface WatchService {
  readonly options: WatchServiceOptions;
  readonly encoder: ResponseEncoder;
  readonly delivery: Delivery;
  /** For requests and permission checks. */
  readonly scheduler: Scheduler;
  readonly sendLoops: SendLoops;
  /** Knows all open streams. */
  readonly review: PermissionReview;
}

export interface ReviewedStream {
  /** Checks the watchers, unless that was done since the last change. */
  review(): void;
}

/**
 * Has every watch stream check its watchers after a change of users, roles or permissions. There may be a million
 * streams, so they are visited in time slices. A stream that has something to send before it was visited checks first:
 *
 *     change 7    stream a checks   stream b checks | next slice: stream c checks ...
 *     stream z has an event: it has seen change 6, so it checks, and then sends
 */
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
