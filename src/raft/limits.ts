/** The limits of the core. Times are in ticks; the owner decides how long a tick is. */

import { assert } from '../base/index.ts';

export interface Limits {
  /** A follower that hears nothing for this long, plus a random time of up to as much, calls an election. */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** Entries in one append message. One entry may be larger, alone in its message. */
  readonly appendBytesMax: number;
  /** Unacknowledged append messages to one follower. When reached, the leader waits for a response. */
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  /**
   * Proposals in the leader's log that are not committed. When reached, further ones are rejected
   * ('tooManyUncommitted').
   */
  readonly uncommittedBytesMax: number;
  /**
   * A follower's entries that are not on its disk, and committed ones that it has not applied. When either is reached,
   * it ignores further ones, as if they had been lost, and the leader sends them again.
   */
  readonly unwrittenBytesMax: number;
  readonly unappliedBytesMax: number;
  /** Entries in one Ready, to apply. What is left comes with the next. */
  readonly committedBytesMax: number;
  /** Entries handed out and not reported as applied. When reached, no more are handed out. */
  readonly applyingBytesMax: number;
  /** Reads waiting at the leader, or for the leader's response. When reached, further ones are rejected. */
  readonly readsWaitingMax: number;
  /** Forwarded proposals without a response. When reached, further ones are rejected ('tooManyForwarded'). */
  readonly forwardsWaitingMax: number;
}

const MiB = 1024 * 1024;

export const LIMITS_DEFAULT: Limits = {
  electionTicks: 10,
  heartbeatTicks: 1,
  appendBytesMax: MiB,
  inflightMessagesMax: 512,
  inflightBytesMax: 16 * MiB,
  uncommittedBytesMax: 64 * MiB,
  unwrittenBytesMax: 64 * MiB,
  unappliedBytesMax: 256 * MiB,
  committedBytesMax: 4 * MiB,
  applyingBytesMax: 64 * MiB,
  readsWaitingMax: 65_536,
  forwardsWaitingMax: 65_536,
};

/** Returns the limits after checking that a cluster can work with them. */
export function checkedLimits(limits: Limits): Limits {
  for (const [name, value] of Object.entries(limits)) {
    assert(Number.isSafeInteger(value) && value > 0, `${name} must be a whole number above 0: ${value}`);
  }
  assert(
    limits.electionTicks > limits.heartbeatTicks,
    `electionTicks ${limits.electionTicks} must be above heartbeatTicks ${limits.heartbeatTicks}`,
  );
  return limits;
}
