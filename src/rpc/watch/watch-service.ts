/** What all watch streams of a server share. */

import type { Clock, Failpoints, Prng } from '../../base/index.ts';
import type { Scheduler } from '../../scheduler/index.ts';
import type { WatchableStore } from '../../watch/index.ts';
import type { Delivery } from './delivery.ts';
import type { PermissionReview } from './permission-review.ts';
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
