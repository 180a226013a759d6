/**
 * Limits the size of the store (--quota-backend-bytes). Checked before a request goes to the log.
 *
 *     fits                                      -> proposed
 *     would fit without deleted records         -> proposed, while the store is defragmented
 *     does not fit                              -> rejected; the NOSPACE alarm is raised
 *
 * Each member measures its own files, and no two have the same size. So the size does not decide whether an entry is
 * applied; the alarm does. It comes from the log, so every member rejects the same entries. It stays until an operator
 * or --auto-recover-space disarms it.
 */

import type { DurableBackend } from '../../storage/index.ts';
import type { AppliedState } from '../apply/applied-state.ts';
import type { Proposal } from '../member.ts';
import { costOf, mayAddData, NoSpaceAlarm, type NoSpaceAlarmOptions } from './no-space-alarm.ts';

/**
 * A request that is smaller than the remaining space by this factor always fits: each operation of a transaction costs
 * 256 bytes besides its data.
 */
const CERTAIN_FACTOR = 256;
const CERTAIN_BYTES = 256;

/**
 * The store is defragmented early, before it is full and before an alert fires: beyond EARLY_SIZE of the quota, if that
 * frees EARLY_GAIN of it.
 */
const EARLY_SIZE = 0.75;
const EARLY_GAIN = 0.25;
/** A full store is defragmented for a smaller gain. An even smaller one would not justify rewriting all other data. */
const LAST_GAIN = 1 / 16;
/** During defragmentation the store may grow to this many times the quota. */
const OVERSHOOT_FACTOR = 2;

export interface QuotaOptions extends NoSpaceAlarmOptions {
  /** 0: no limit. */
  readonly bytesMax: number;
  readonly state: {
    readonly backend: Pick<DurableBackend, 'sizeBytes' | 'reclaimableBytes'>;
    readonly machine: Pick<AppliedState['machine'], 'alarms'>;
  };
  readonly defragment: () => Promise<void>;
}

export class Quota {
  readonly #options: QuotaOptions;
  readonly #alarm: NoSpaceAlarm;
  #isReclaiming = false;

  constructor(options: QuotaOptions) {
    this.#options = options;
    this.#alarm = new NoSpaceAlarm(options);
  }

  /** Whether the proposal does not fit. Raises the alarm then. */
  rejects(proposal: Proposal): boolean {
    const { bytesMax, state } = this.#options;
    if (bytesMax === 0 || !mayAddData(proposal)) return false;
    const left = bytesMax - state.backend.sizeBytes();
    if (left < bytesMax * (1 - EARLY_SIZE) && state.backend.reclaimableBytes() > bytesMax * EARLY_GAIN) {
      void this.#reclaim();
    }
    // Decodes the request only if it might not fit.
    if (left > CERTAIN_FACTOR * (proposal.request.length + CERTAIN_BYTES)) return false;
    const cost = costOf(proposal);
    if (cost === 0 || cost < left) return false;
    // The alarm is on: the entry would be rejected anyway.
    if (this.#alarm.isOn) return true;
    if (this.#freesSpace(cost, left)) return false;
    this.#alarm.raise('the store has outgrown its quota', {
      'quota-size-bytes': bytesMax,
      'size-bytes': state.backend.sizeBytes(),
    });
    return true;
  }

  /** Whether there will be space for `cost` after defragmentation. Starts it if it is not running. */
  #freesSpace(cost: number, left: number): boolean {
    const { bytesMax, state } = this.#options;
    const reclaimable = state.backend.reclaimableBytes();
    if (reclaimable < bytesMax * LAST_GAIN || cost >= left + reclaimable) return false;
    if (cost >= left + bytesMax * (OVERSHOOT_FACTOR - 1)) return false;
    void this.#reclaim();
    return true;
  }

  /** Defragments the store, unless that is running. Never rejects: after a failure the next write tries again. */
  async #reclaim(): Promise<void> {
    if (this.#isReclaiming) return;
    this.#isReclaiming = true;
    try {
      await this.#options.defragment();
    } catch (error) {
      this.#options.logger.warn('could not defragment the store, which is near its quota', { error });
    } finally {
      this.#isReclaiming = false;
    }
  }
}
