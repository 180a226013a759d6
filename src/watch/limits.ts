/** The limits of the watch. Those marked * are etcd's. */

import { STEP_ITEMS, STEP_RECORDS } from '../base/index.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

/** Responses with events in a stream's channel*. Beyond it, the watcher becomes a victim. */
export const CHANNEL_RESPONSES_MAX = 128;

/** Bytes of events in a stream's channel. An empty channel accepts a larger response, or it could never be sent. */
export const CHANNEL_BYTES_MAX: number = 8 * MIB;

/** A stream with victims wakes moveVictims when its channel has drained to this many responses. */
export const CHANNEL_RESPONSES_LOW = 64;

/** Watchers that share one response. It bounds the search when a watcher is cancelled. */
export const RESPONSE_WATCHERS_MAX = 1024;

export const COALESCED_BYTES_MAX: number = 64 * KIB;

/**
 * Bytes of the batches that the victims of a stream keep. A victim beyond it keeps only its cursor and reads its events
 * again later.
 */
export const UNSENT_BYTES_MAX: number = 8 * MIB;

/** A large revision that no stream reads during such a period stops delaying compactions. */
export const PIN_IDLE_MS = 60_000;

/** The limits that tests lower. */
export interface WatchLimits {
  /** Watchers that one step notifies. */
  readonly notifiedMax: number;
  /** Records that one step reads. A revision with more is large (large-revision.ts). */
  readonly readMax: number;
  /** Watchers that one step moves after a snapshot, visits for a progress request, or removes. */
  readonly movedMax: number;
  /** Events in a coalesced response. */
  readonly coalescedMax: number;
}

export const WATCH_LIMITS: WatchLimits = {
  // Notifying a watcher takes far less than a microsecond, and the applier waits for the last step.
  notifiedMax: 16 * STEP_ITEMS,
  readMax: STEP_RECORDS,
  movedMax: STEP_ITEMS,
  coalescedMax: 16,
};

/** Events that may wait to be sent before the applier waits too: for each stream in the send queue, and in any case. */
export const BACKLOG_EVENTS_PER_STREAM: number = CHANNEL_RESPONSES_MAX / 2;
export const BACKLOG_EVENTS_MIN = 16_384;

/** How long the applier waits after one slice. One put to a million watchers takes seconds to send. */
export const BACKLOG_WAIT_MS_MAX = 50;

/** The applier does not wait while it has an entry that it has held back for this long. */
export const LAG_MS_MAX = 100;

/** Watchers that one pass of syncWatchers serves*. */
export const WATCHERS_PER_SYNC_MAX = 512;

/** The time between two passes of syncWatchers that make no progress*. */
export const SYNC_PERIOD_MS = 100;

/** Revisions and bytes that one pass reads from history. It reads at least one revision, whatever its size. */
export const SYNC_REVISIONS_MAX = 10_000;
export const SYNC_BYTES_MAX: number = 4 * MIB;

/** Distinct revisions in one batch of a watcher that catches up*. */
export const BATCH_REVISIONS_MAX = 1000;

/** A batch that has this many bytes takes no further revision. */
export const BATCH_BYTES_MAX: number = MIB;

/** The time between two passes of moveVictims, unless a channel has drained*. */
export const VICTIM_RETRY_MS = 10;

/** Victims that one pass of moveVictims moves. */
export const VICTIMS_PER_PASS_MAX = 512;
