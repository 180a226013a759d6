/** The limits of leases. */

/** The longest lease: etcd's number, a little under three hundred years. */
export const LEASE_TTL_SECONDS_MAX = 9_000_000_000;

/** Leases that may expire in a second: etcd's number. Each is a log entry, and clients want to write as well. */
export const LEASE_EXPIRIES_PER_SECOND_MAX = 1000;

/**
 * Leases that may end in a second after a change of leader. The rest of the limit above is for those that expire by
 * themselves.
 */
export const LEASE_ENDS_PER_SECOND_MAX = 750;

/** The time before a failed revocation is tried again. */
export const EXPIRY_RETRY_MS = 1000;

/** The time between two checkpoints of a lease. Shorter leases get none. */
export const CHECKPOINT_INTERVAL_MS: number = 5 * 60_000;

/** Checkpoints in one log entry. */
export const CHECKPOINT_LEASES_MAX = 1000;

/** The most that counts between two readings of the clock. Beyond it, the process was stopped. */
export const LEASE_TIME_STEP_MS_MAX = 1000;
