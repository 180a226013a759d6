/** The limits of the traffic between members. */

const KiB = 1024;
const MiB = 1024 * KiB;

/** Messages are batched in frames of this size. A larger message has a frame of its own. */
export const FRAME_BYTES_MAX: number = 256 * KiB;

/** The largest message. The server of the peer port must accept PEER_REQUEST_BYTES_MAX. */
export const PEER_MESSAGE_BYTES_MAX: number = 64 * MiB;
export const PEER_REQUEST_BYTES_MAX: number = PEER_MESSAGE_BYTES_MAX + MiB;

/** The largest response of a peer: a chunk of its state, or the list of members. */
export const RESPONSE_BYTES_MAX: number = 4 * MiB;

/** Messages that may wait for a peer. More are dropped. */
export const URGENT_QUEUE_BYTES_MAX: number = 2 * MiB;
export const BULK_QUEUE_BYTES_MAX: number = 32 * MiB;

/**
 * Bytes that may be sent and not acknowledged. They are in buffers ahead of the next urgent message. A lower limit
 * brings a heartbeat sooner over a slow link; a higher one lets a distant peer catch up faster.
 */
export const URGENT_UNACKED_BYTES_MAX: number = MiB;
export const BULK_UNACKED_BYTES_MAX: number = 2 * MiB;

/**
 * A frame requests an acknowledgement after this share of a lane's credit, or this time after the last such frame
 * (unacked-frames.ts).
 */
export const ACK_REQUEST_SHARE = 0.25;
export const ACK_REQUEST_MS = 500;

/** An idle link sends an empty frame this often. It measures the round trip and shows that the peer is there. */
export const PROBE_MS = 2000;

/** If a peer acknowledges nothing for this long, the link is closed and opened again. */
export const SILENCE_MS_MAX = 5000;

/** How often a link checks the two timeouts above. */
export const CHECK_MS = 1000;

/**
 * The wait between attempts to reach a peer: doubled each time from the first value to the second, shortened at random
 * by up to a half.
 */
export const RECONNECT_MS_MIN = 50;
export const RECONNECT_MS_MAX = 1000;

/** How long closing waits until sent messages have arrived. */
export const CLOSE_MS_MAX = 1000;

/** More are rejected, and Raft tries again. */
export const SNAPSHOTS_SENT_AT_ONCE_MAX = 2;
export const SNAPSHOTS_RECEIVED_AT_ONCE_MAX = 2;

/** A snapshot is given up if no chunk has moved for this long. */
export const SNAPSHOT_STALLED_MS_MAX = 30_000;

/** How long a peer may take to install a snapshot after its last chunk. */
export const SNAPSHOT_INSTALL_MS_MAX = 120_000;

/** Chunks that have arrived and were not taken. At this size the sender is paused. */
export const SNAPSHOT_BUFFERED_BYTES_MAX: number = MiB;

/** How long another member may take to list the members. */
export const MEMBERS_MS_MAX = 3000;

/** How long a peer may take to respond to a request, and how many requests to a peer may wait. More fail. */
export const RESPONSE_MS_MAX = 2000;
export const REQUESTS_IN_FLIGHT_MAX = 256;

/** The same problem with the same peer is logged once in this time. The second limit is for different problems. */
export const THROTTLE_MS = 60_000;
export const THROTTLED_MESSAGES_MAX = 64;
