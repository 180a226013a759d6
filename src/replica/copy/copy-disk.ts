/** Reports the state of the copy's disk. While the disk is full, the replica falls behind and still serves reads. */

import type { Logger } from '../../base/index.ts';
import type { DiskStatus } from '../../node/index.ts';

export class CopyDisk {
  readonly #path: string;
  readonly #logger: Logger;
  #state: DiskStatus['state'] = 'writable';

  constructor(path: string, logger: Logger) {
    this.#path = path;
    this.#logger = logger;
  }

  get status(): DiskStatus {
    return { part: 'store', path: this.#path, state: this.#state };
  }

  changed(isFull: boolean): void {
    this.#state = isFull ? 'full' : 'writable';
    const path = this.#path;
    if (isFull) this.#logger.warn('the disk below the copy is full: it falls behind until there is space', { path });
    else this.#logger.info('there is space for the copy again', { path });
  }
}
