/** The store as its watch streams see it. */

import type { WatchLimits } from './limits.ts';
import type { Watcher, WatcherStream } from './watcher.ts';

export interface Watchable {
  readonly limits: WatchLimits;
  /** Delivers every event from `startRev` on; 0 stands for those after the present revision. */
  watch(watcher: Watcher, startRev: number): void;
  cancel(watcher: Watcher): void;
  /** Queues a progress notification for the watcher: now if it is synced, else when it is. */
  progress(watcher: Watcher): void;
  /** Handles a progress request for the whole stream (progress.ts). Returns whether it could respond at once. */
  progressAll(stream: WatcherStream): boolean;
  /** The channel of a stream with victims has drained. */
  drained(): void;
  /** The newest revision that watchers were notified of. */
  rev(): number;
  /** Events have entered the stream's channel. */
  queued(events: number): void;
  /** Events have left a channel, sent or dropped. */
  dequeued(events: number, sent: boolean): void;
  /** The stream has ended. Its watchers are removed in steps. */
  streamClosed(stream: WatcherStream, watchers: Iterable<Watcher>): void;
}
