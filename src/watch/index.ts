/** Watchers, and the delivery of events up to each stream's channel. Start at watchable-store.ts. */

export type { ApplyBackpressure } from './backpressure.ts';
export { type EventList, SharedEvent } from './event-list.ts';
export * from './limits.ts';
export { WATCH_LATENCY_BOUNDS_MS } from './metrics.ts';
export { ALL_WATCHERS, type WatchResponse } from './watch-response.ts';
export { AUTO_WATCH_ID, type WatchRejection, WatchStream } from './watch-stream.ts';
export { WatchableStore } from './watchable-store.ts';
export { PLAIN, type Watcher, type WatcherOptions, type WatchReader } from './watcher.ts';
