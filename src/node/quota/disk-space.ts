/**
 * Whether this member can write to its disks. Log and store may each be on a disk of their own.
 *
 *     writable -> full -> writable    while it is full, writes are rejected; they resume when there is space
 *              -> failed              until the member is restarted
 */

import type { Logger } from '../../base/index.ts';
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
