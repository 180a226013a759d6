/** The limits of the watch. Those marked * are etcd's, and some clients rely on them. */

const KIB = 1024;
const MIB = 1024 * KIB;

/** Responses with events that a stream's channel takes*. Beyond it, the watcher becomes a victim. */
export const CHANNEL_RESPONSES_MAX = 128;

/** Watchers that share one response. It bounds the search when a watcher is cancelled. */
export const RESPONSE_WATCHERS_MAX = 1024;

/**
 * Bytes of events that a stream's channel takes. An empty channel takes a larger response, too, or it could never be
 * sent.
 */
export const CHANNEL_BYTES_MAX: number = 8 * MIB;

/** Responses in a row for the same watchers are joined into one with at most this many events and bytes. */
export const GATHERED_EVENTS_MAX = 16;
export const GATHERED_BYTES_MAX: number = 64 * KIB;

/**
 * Responses whose joined events and encoding are kept for the next stream, and the bytes of their events. A stream
 * sends all that waits before the next one begins, so this covers a full channel. With less, a server that falls behind
 * would encode for each stream, and fall further behind.
 */
export const SHARED_RESPONSES_MAX: number = 2 * CHANNEL_RESPONSES_MAX;
export const SHARED_BYTES_MAX: number = 2 * MIB;

/**
 * Events that may wait for the member to send them, before the applier waits, too: for each stream that waits for its
 * turn, and in any case.
 */
export const BACKLOG_EVENTS_PER_STREAM: number = CHANNEL_RESPONSES_MAX / 2;
export const BACKLOG_EVENTS_MIN = 16_384;

/** How long the applier waits after one slice. One put to a million watchers takes seconds to send. */
export const BACKLOG_WAIT_MS_MAX = 50;

/** The applier does not wait while it has an entry that it has held back for this long. */
export const LAG_MS_MAX = 100;

/** A stream with victims reports room when its channel has drained to this many responses. */
export const CHANNEL_RESPONSES_LOW = 64;

/**
 * Bytes of the batches that the victims of a stream keep. A victim beyond it keeps only its cursor and reads its events
 * again later.
 */
export const UNSENT_BYTES_MAX: number = 8 * MIB;

/** How much is done in one piece, however many watchers there are and keys a revision has. */
export interface RevisionLimits {
  /**
   * Watchers that are told: 1 to 2 ms. The rest are told in later turns, which are long, because the responses are sent
   * in them, too.
   */
  readonly toldMax: number;
  /** Events that are matched with watchers: about a millisecond. */
  readonly matchedMax: number;
  /** Records that are read from disk, for history or previous pairs: one or two milliseconds. */
  readonly readMax: number;
  /** Watchers that are moved after a snapshot, or visited for a progress request: about a millisecond. */
  readonly movedMax: number;
}

export const REVISION_LIMITS: RevisionLimits = { toldMax: 16_384, matchedMax: 2048, readMax: 256, movedMax: 1000 };

/** Watchers that one pass of syncWatchers serves*. */
export const WATCHERS_PER_SYNC_MAX = 512;

/** The time between two passes of syncWatchers that make no progress*. */
export const SYNC_PERIOD_MS = 100;

/** Revisions, bytes and time that one pass reads from history. It reads at least one revision, whatever its size. */
export const SYNC_REVISIONS_MAX = 10_000;
export const SYNC_BYTES_MAX: number = 4 * MIB;
export const SYNC_TIME_MS_MAX = 1;

/** Distinct revisions in one batch of a watcher that catches up*. */
export const BATCH_REVISIONS_MAX = 1000;

/** A batch that has this many bytes takes no further revision. */
export const BATCH_BYTES_MAX: number = MIB;

/** Watchers of ended streams that are removed in one piece: about a millisecond. */
export const ENDED_PER_TURN_MAX = 1000;

/** The time between two passes of moveVictims, unless a stream reports room*. */
export const VICTIM_RETRY_MS = 10;

/** Victims that one pass of moveVictims moves on. */
export const VICTIMS_PER_PASS_MAX = 512;
