/**
 * A leader whose disk is full proposes nothing, so no lease ends. It transfers leadership when the disk becomes full,
 * and when it is elected with a full disk. If leadership soon comes back, it stays: the other disks may be full, too,
 * and each election takes space in the logs.
 */

import type { Clock, Timer } from '../../base/index.ts';

/** A member that is elected within so many election timeouts after it has handed over stays the leader. */
const REST_ELECTIONS = 30;

export interface DiskFullTransferOptions {
  readonly clock: Clock;
  readonly electionMs: number;
  /** Whether this member leads, and one of its disks is full. */
  readonly leadsFull: () => boolean;
  readonly handOver: () => Promise<void>;
}

export class DiskFullTransfer {
  readonly #options: DiskFullTransferOptions;
  #restsUntil = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;

  constructor(options: DiskFullTransferOptions) {
    this.#options = options;
  }

  /** Does nothing unless this member leads with a full disk. */
  handOver(): void {
    const { clock, electionMs, handOver, leadsFull } = this.#options;
    if (!leadsFull()) return;
    this.#restsUntil = clock.now() + REST_ELECTIONS * electionMs;
    void handOver();
  }

  leadershipChanged(): void {
    const { clock, electionMs, leadsFull } = this.#options;
    this.#timer?.cancel();
    if (!leadsFull() || clock.now() < this.#restsUntil) return;
    // The last leader may be stopping. After this time it is known who is there.
    this.#timer = clock.after(electionMs, () => this.handOver());
  }

  stop(): void {
    this.#restsUntil = Number.POSITIVE_INFINITY;
    this.#timer?.cancel();
  }
}
