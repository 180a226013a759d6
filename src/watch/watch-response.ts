/** The three kinds of responses in a stream's channel. */

import type { SharedEvent } from './shared-event.ts';
import type { Watcher } from './watcher.ts';

/** The id that stands for every watcher of the stream. */
export const ALL_WATCHERS = -1;

/**
 * One response for one or more watchers. Watchers of a stream that are told the same thing in a row share it, and each
 * is sent its own message.
 *
 *     put k   w1 w2 w3 watch k   { watchers: [w1, w2, w3], events: [put k] }    three messages on the wire
 */
export interface WatchResponse {
  readonly kind: 'events' | 'bookmark' | 'compacted';
  /** The watchers to tell, in this order. Empty for a bookmark of the whole stream. */
  readonly watchers: readonly Watcher[];
  /** Only kind 'events' has any. Many responses share the array: do not change it. */
  readonly events: readonly SharedEvent[];
  /**
   * The value of header.revision. In a bookmark: everything up to it has been delivered. 0 in a cancellation by
   * compaction, as in etcd.
   */
  readonly revision: number;
  /** The oldest revision that a watch may start from, if that is why the watcher is cancelled; else 0. */
  readonly compactRevision: number;
  /** The bytes that it counts against the channel's budget: those of its events, once for all watchers. */
  readonly bytes: number;
}

/** The watch id that a response carries for one of its watchers. */
export function watchIdOf(watcher: Watcher | undefined): number {
  return watcher?.id ?? ALL_WATCHERS;
}

/** While a response waits, watchers may join and leave it. When it is taken, it may get the events of the next ones. */
export interface QueuedResponse extends WatchResponse {
  readonly watchers: Watcher[];
  events: readonly SharedEvent[];
  revision: number;
  bytes: number;
  /** How many responses without events its channel had been given before it. Set by the channel. */
  place: number;
  /** The next response in its queue. */
  next: QueuedResponse | undefined;
}
