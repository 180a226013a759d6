/**
 * Whether this member can write to its disks. Log and store may each be on a disk of their own.
 *
 *     writable -> full -> writable    while it is full, writes are rejected; they resume when there is space
 *              -> failed              until the member is restarted
 */

import type { Clock, Logger, Timer } from '../../base/index.ts';
import type { StoredPart } from '../../storage/index.ts';

export type { StoredPart } from '../../storage/index.ts';

export interface DiskStatus {
  readonly part: StoredPart;
  /** The directory, as it was configured. */
  readonly path: string;
  readonly state: 'writable' | 'full' | 'failed';
}

export class DiskSpace {
  readonly #logger: Logger;
  #disks: readonly DiskStatus[];

  constructor(logger: Logger, paths: Readonly<Record<StoredPart, string>>) {
    this.#logger = logger;
    this.#disks = Object.entries(paths).map(([part, path]) => ({ part: part as StoredPart, path, state: 'writable' }));
  }

  get disks(): readonly DiskStatus[] {
    return this.#disks;
  }

  get isAnyFull(): boolean {
    return this.#disks.some(({ state }) => state === 'full');
  }

  isFull(part: StoredPart): boolean {
    return this.#disks.some((disk) => disk.part === part && disk.state === 'full');
  }

  changed(part: StoredPart, isFull: boolean): void {
    const path = this.#set(part, isFull ? 'full' : 'writable');
    if (isFull)
      this.#logger.warn(`the disk below the ${part} is full: writes are refused until there is space`, { path });
    else this.#logger.info(`there is space for the ${part} again`, { path });
  }

  failed(part: StoredPart): void {
    this.#set(part, 'failed');
  }

  /** Returns the path. A disk that has failed stays so. */
  #set(part: StoredPart, state: DiskStatus['state']): string | undefined {
    this.#disks = this.#disks.map((disk) =>
      disk.part === part && disk.state !== 'failed' ? { ...disk, state } : disk,
    );
    return this.#disks.find((disk) => disk.part === part)?.path;
  }
}

/** A member that is elected within so many election timeouts after it has handed over stays the leader. */
const REST_ELECTIONS = 30;

export interface DiskFullTransferOptions {
  readonly clock: Clock;
  readonly electionMs: number;
  /** Whether this member leads, and one of its disks is full. */
  readonly leadsFull: () => boolean;
  readonly handOver: () => Promise<void>;
}

/**
 * A leader whose disk is full proposes nothing, so no lease ends. It transfers leadership when the disk becomes full,
 * and when it is elected with a full disk. If leadership soon comes back, it stays: the other disks may be full, too,
 * and each election takes space in the logs.
 */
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
