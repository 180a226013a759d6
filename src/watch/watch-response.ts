/** The three kinds of responses in a stream's channel. */

import type { EventList } from './event-list.ts';
import type { Watcher } from './watcher.ts';

/** The id that stands for every watcher of the stream. */
export const ALL_WATCHERS = -1;

/**
 * One response for one or more watchers. Watchers of a stream that get the same events share it, and each is sent its
 * own message.
 *
 *     put k   w1 w2 w3 watch k   { watchers: [w1, w2, w3], list: [put k] }    three messages on the wire
 */
export interface WatchResponse {
  readonly kind: 'events' | 'progress' | 'compacted';
  /** In the order of their messages. Empty in a progress notification for the whole stream. */
  readonly watchers: readonly Watcher[];
  /** Empty unless the kind is 'events'. */
  readonly list: EventList;
  /**
   * The value of header.revision. In a progress notification, everything up to it has been delivered. 0 in a
   * cancellation by compaction, as in etcd.
   */
  readonly revision: number;
  /** The oldest revision that a watch may start from, if that is why the watcher is cancelled; else 0. */
  readonly compactRevision: number;
  /** The bytes that it counts against the channel's limit: those of its events, once for all watchers. */
  readonly bytes: number;
}

/** While a response waits, watchers may join and leave it, and it may be coalesced with the next one. */
export interface QueuedResponse extends WatchResponse {
  readonly watchers: Watcher[];
  list: EventList;
  revision: number;
  bytes: number;
  /** How many notices its channel had taken before it. */
  readonly noticesBefore: number;
  /** The next response in its queue. */
  next: QueuedResponse | undefined;
}
