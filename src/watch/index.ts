/** Watchers, and the delivery of events up to each stream's channel. Start at watchable-store.ts. */

export type { ApplyBackpressure } from './backpressure.ts';
export type { ReplicaDescription, WatcherDescription } from './describe.ts';
export { type EventList, SharedEvent } from './event-list.ts';
export * from './limits.ts';
export { WATCH_LATENCY_BOUNDS_MS, type WatchGauges, type WatchLatencies } from './metrics.ts';
export { ALL_WATCHERS, type WatchResponse } from './watch-response.ts';
export {
  AUTO_WATCH_ID,
  type Watchable,
  type WatchRejection,
  type WatchRequest,
  type WatchResult,
  WatchStream,
} from './watch-stream.ts';
export { WatchableStore, type WatchableStoreOptions } from './watchable-store.ts';
export { PLAIN, type Watcher, type WatcherOptions, type WatcherState, type WatchReader } from './watcher.ts';
