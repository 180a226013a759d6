/**
 * Limits the memory that the data takes (--quota-memory-bytes). Every key and every kept revision takes memory as long
 * as it exists. Without a limit all members would run out of memory together, and again at each start.
 *
 *     used < limit       writes are accepted
 *     used >= limit      this member raises the NOSPACE alarm, as for a full store on disk, and all members reject
 *                        writes that would add data
 *
 * Each member measures its own memory, and limits may differ. So no member decides about an entry by its own
 * measurement; the alarm decides, which comes from the log. The limit leaves as much memory again, because a delete of
 * everything adds a revision to each key, and because a snapshot from the leader is prepared beside the data that it
 * replaces.
 */

import type { MemoryUse } from '../../mvcc/index.ts';
import type { MemoryStatus, Proposal } from '../member.ts';
import { costOf, mayAddData, NoSpaceAlarm, type NoSpaceAlarmOptions } from './no-space-alarm.ts';

export interface NodeMemoryLimits {
  /** For all of the data. 0: no limit. */
  readonly bytesMax: number;
  /** For the part of it that is in V8's heap: what keys have beyond 256 bytes. */
  readonly heapBytesMax: number;
  /** For the large responses of all clients together (read/response-budget.ts). */
  readonly responseBytesMax: number;
}

export interface MemoryQuotaOptions extends NoSpaceAlarmOptions {
  readonly limits: NodeMemoryLimits;
  readonly used: () => MemoryUse;
}

export class MemoryQuota {
  readonly #options: MemoryQuotaOptions;
  readonly #alarm: NoSpaceAlarm;
  /**
   * False if the last check found free memory. Memory grows only by entries and snapshots, and a check follows both.
   */
  #mayBeFull = true;

  constructor(options: MemoryQuotaOptions) {
    this.#options = options;
    this.#alarm = new NoSpaceAlarm(options);
  }

  get status(): MemoryStatus {
    const { bytesMax, heapBytesMax } = this.#options.limits;
    const { bytes, heapBytes } = this.#options.used();
    return {
      bytes,
      quotaBytes: bytesMax,
      heapBytes,
      heapQuotaBytes: bytesMax > 0 ? heapBytesMax : 0,
      isFull: bytesMax > 0 && (bytes >= bytesMax || heapBytes >= heapBytesMax),
    };
  }

  /** Whether the proposal would add data where there is no memory for it. */
  rejects(proposal: Proposal): boolean {
    if (!this.#mayBeFull || !mayAddData(proposal) || !this.status.isFull || costOf(proposal) === 0) return false;
    this.check();
    return true;
  }

  /** To be called when entries were applied: others may have taken them in. */
  check(): void {
    const { bytes, quotaBytes, heapBytes, heapQuotaBytes, isFull } = this.status;
    this.#mayBeFull = isFull;
    if (!isFull || this.#alarm.isOn) return;
    this.#alarm.raise('keys and revisions have outgrown their memory', {
      'quota-memory-bytes': quotaBytes,
      'memory-bytes': bytes,
      'quota-heap-bytes': heapQuotaBytes,
      'heap-bytes': heapBytes,
    });
  }
}
