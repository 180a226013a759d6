/**
 * The pauses before a snapshot is sent again to a member that has not taken it. A member with a full disk finds that
 * out when it has most of the snapshot, and each attempt costs the leader and the network as much as one that succeeds.
 * So each pause is twice as long as the one before, until a snapshot arrives, or the member is started again.
 */

import type { Clock, Timer } from '../../base/index.ts';

export const RESEND_MS_MIN = 500;
/** When the disk has free space again, the member waits for at most this long. */
export const RESEND_MS_MAX = 30_000;

export class SnapshotBackoff {
  readonly #clock: Clock;
  /** How long the last pause was. */
  readonly #lengthsMs = new Map<string, number>();
  /** The pauses that are going on. */
  readonly #pauses = new Map<string, { readonly timer: Timer; readonly resend: () => void }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A snapshot is being sent to the member, for whatever reason: the pause before that is over. */
  sending(member: string): void {
    this.#pauses.get(member)?.timer.cancel();
    this.#pauses.delete(member);
  }

  arrived(member: string): void {
    this.#lengthsMs.delete(member);
  }

  /** The member has connected to this one, so it may have been started again, with more disk space. */
  met(member: string): void {
    const pause = this.#pauses.get(member);
    if (pause === undefined) return;
    this.#lengthsMs.delete(member);
    this.sending(member);
    pause.resend();
  }

  /** Calls `resend` after the pause. */
  failed(member: string, resend: () => void): void {
    const ms = Math.min(RESEND_MS_MAX, 2 * (this.#lengthsMs.get(member) ?? RESEND_MS_MIN / 2));
    this.#lengthsMs.set(member, ms);
    const timer = this.#clock.after(ms, () => {
      this.#pauses.delete(member);
      resend();
    });
    this.#pauses.set(member, { timer, resend });
  }

  stop(): void {
    for (const { timer } of this.#pauses.values()) timer.cancel();
  }
}
