/** The store as its watch streams see it. */

import type { WatchLimits } from './limits.ts';
import type { Watcher, WatcherStream } from './watcher.ts';

export interface Watchable {
  readonly limits: WatchLimits;
  /** Tells the watcher of every event from `startRev` on; 0 stands for those after the present revision. */
  watch(watcher: Watcher, startRev: number): void;
  /** Ends the watcher. */
  cancel(watcher: Watcher): void;
  /** Queues a bookmark for the watcher: now if it is synced, else when it is. */
  progress(watcher: Watcher): void;
  /** Answers for all watchers of the stream: at once if all are synced, else for each alone and for all later. */
  progressAll(stream: WatcherStream): boolean;
  /** Reports that a stream with victims has room again. */
  roomIn(stream: WatcherStream): void;
  /** The newest revision that watchers have been told of. */
  rev(): number;
  /** Events have entered the stream's channel. */
  queued(events: number): void;
  /** Events have left a channel, sent or dropped. */
  dequeued(events: number, sent: boolean): void;
  /** The stream has ended. Its watchers are removed little by little. */
  streamClosed(stream: WatcherStream, watchers: Iterable<Watcher>): void;
}
