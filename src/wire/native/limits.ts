/**
 * Every limit on one client, and what happens beyond it. The limit on all clients together is in ../held-bytes.ts. A
 * client is disconnected with GOAWAY and ENHANCE_YOUR_CALM.
 */

/**
 * The largest header list of a call, with 32 bytes added for each header. Announced in SETTINGS. A call beyond it is
 * reset.
 */
export const HEADER_LIST_BYTES_MAX: number = 64 * 1024;

/** The largest encoded header block, over all its CONTINUATION frames. Beyond: disconnected. */
export const HEADER_BLOCK_BYTES_MAX: number = 64 * 1024;

/** CONTINUATION frames of one block; empty ones cost a client next to nothing. Beyond: disconnected. */
export const CONTINUATIONS_MAX = 32;

/**
 * Open calls on a connection, whatever the options allow. Announced in SETTINGS. A call beyond it is rejected and may
 * be tried again.
 */
export const STREAMS_MAX = 1_000_000;

/**
 * Plain HTTP requests on a connection whose responses are being made. One beyond it is rejected and may be tried again.
 */
export const HTTP_STREAMS_MAX = 100;

/**
 * Data that a client may send on a stream, and on a connection, before the server has taken it. Beyond:
 * FLOW_CONTROL_ERROR.
 */
export const STREAM_WINDOW_BYTES: number = 256 * 1024;
export const CONNECTION_WINDOW_BYTES: number = 4 * 1024 * 1024;

/**
 * Buffered parts of messages, and messages for paused handlers, on a connection. A call that goes beyond it gets
 * ResourceExhausted.
 */
export const RECEIVED_BYTES_MAX: number = 64 * 1024 * 1024;

/**
 * A stream's write() returns false when this much is queued. It is twice HTTP/2's initial window, so the connection
 * never runs dry.
 */
export const STREAM_QUEUED_BYTES_MAX: number = 128 * 1024;

/**
 * Output that is already between the streams' queues and the network. Anything new waits behind it, so it decides how
 * fair streams are to each other: 2 ms at 1 Gbit/s.
 */
export const OUTPUT_BYTES_MAX: number = 256 * 1024;

/**
 * Acknowledgements, resets and window updates that wait because the client does not read, in bytes. Beyond:
 * disconnected.
 */
export const CONTROL_BYTES_MAX: number = 64 * 1024;

/** What a stream sends before the next one is served: one frame. */
export const DATA_FRAME_BYTES_MAX = 16_384;

/** What a connection writes before the next one is served. */
export const FLUSH_BYTES_MAX: number = 1024 * 1024;

/**
 * PRIORITY and unknown frames, DATA without content, and PINGs that do not follow data from the server. Beyond:
 * disconnected.
 */
export const CONTROL_FRAMES_PER_SECOND_MAX = 1000;

/** SETTINGS cost more than other frames, because each may touch every stream. Beyond: disconnected. */
export const SETTINGS_PER_SECOND_MAX = 50;

/** Calls that are reset for no good reason (see frame-policies.ts), or that break the rules. Beyond: disconnected. */
export const RESETS_PER_SECOND_MAX = 1000;

/** A call that is reset sooner than this was wasted work. */
export const RESET_EARLY_MS = 10;

/** PINGs that come too early (see frame-policies.ts) before the client is disconnected. */
export const PING_STRIKES_MAX = 2;

/** The time from a client's first byte to its first SETTINGS. Beyond: disconnected. */
export const HANDSHAKE_MS_MAX = 10_000;

/**
 * The time that a client has to acknowledge the first GOAWAY of a shutdown. Calls that it makes until then are served.
 */
export const SHUTDOWN_PING_MS_MAX = 1000;

/** The time that a client has to read GOAWAY before its connection is closed. */
export const LINGER_MS_MAX = 1000;

/** Counts events in each second. */
export class RateLimit {
  readonly #perSecondMax: number;
  #secondEndsAt = 0;
  #count = 0;

  constructor(perSecondMax: number) {
    this.#perSecondMax = perSecondMax;
  }

  /** Counts one event at `now` (milliseconds). Returns true if there were too many in this second. */
  isExceededAt(now: number): boolean {
    if (now >= this.#secondEndsAt) {
      this.#secondEndsAt = now + 1000;
      this.#count = 0;
    }
    return ++this.#count > this.#perSecondMax;
  }
}
