/**
 * The decisions of --auto-recover-space, without I/O. space-recovery.ts measures, calls `next`, and carries it out.
 *
 * Nobody knows how much a compaction frees before it is done. So a round compacts the oldest history in small steps,
 * measures after each, and stops as soon as there is enough space. Then it defragments.
 *
 *     revisions 1000..2600, usage 82 %      compact 1100: 77 %   1200: 71 %   1300: 64 %      defragment
 *
 * A round that runs out of history is blocked, by live data or by the history that must be kept. The next one waits
 * until half of the remaining space is used, for an alarm, or for RETRY_MS. Otherwise watchers would lose each revision
 * right after it is written.
 */

/** Shares of a quota: a round begins at the first, and compacts down to the second. */
const USAGE_HIGH = 0.8;
const USAGE_LOW = 0.65;
/** Writes wait while a round has not kept the usage below this share, or a defragmentation below the second. */
const USAGE_BACKPRESSURE = 0.9;
const DISK_BACKPRESSURE = 1.5;
/** Live data beyond this share leaves nothing to wait for. */
const USAGE_HOPELESS = 0.99;
/** A smaller share of the quota does not justify a defragmentation. */
const RECLAIMABLE_MIN = 1 / 64;
/** A round divides the history into this many steps, so it compacts at most one of them more than is needed. */
const STEPS = 32;
const RETRY_MS = 5 * 60_000;
/** The revision is noted this many times during the history that must be kept. */
const NOTES = 32;

/** History that is never compacted (--auto-recover-space-min-history). */
export type MinHistory = { readonly revisions: number } | { readonly ms: number };

export interface SpaceReading {
  readonly nowMs: number;
  readonly revision: number;
  readonly compactRevision: number;
  /** Whether the store has any record that is not the current value of a key. */
  readonly hasHistory: boolean;
  readonly isAlarmed: boolean;
  /** Shares of the quotas; 0 without a quota. `reclaimable` is the part of `disk` that a defragmentation frees. */
  readonly disk: number;
  readonly reclaimable: number;
  readonly memory: number;
}

export type SpaceStep =
  | { readonly kind: 'idle' | 'defragment' }
  | { readonly kind: 'compact'; readonly revision: number }
  | { readonly kind: 'blocked'; readonly by: 'liveData' | 'minHistory' };

export class SpacePlanner {
  readonly #minHistory: MinHistory;
  /** Oldest first. The first is the newest one that is older than the history to keep, once there is one. */
  readonly #notes: { readonly atMs: number; readonly revision: number }[] = [];
  #round: { readonly step: number; readonly end: number } | undefined;
  #blocked: { readonly step: SpaceStep; readonly untilUsage: number; readonly untilMs: number } | undefined;

  constructor(minHistory: MinHistory) {
    this.#minHistory = minHistory;
  }

  /** Whether writes should wait for the recovery, because they would reach the quota before it has freed space. */
  needsBackpressure({ disk, memory, reclaimable }: Pick<SpaceReading, 'disk' | 'memory' | 'reclaimable'>): boolean {
    const threshold = Math.max(USAGE_BACKPRESSURE, this.#blocked?.untilUsage ?? 0);
    if (threshold >= USAGE_HOPELESS) return false;
    return Math.max(disk - reclaimable, memory) >= threshold || (disk >= DISK_BACKPRESSURE && reclaimable > 0);
  }

  /** A compaction must be finished before the next call. A defragmentation may still run. */
  next(reading: SpaceReading): SpaceStep {
    const { compactRevision, disk, hasHistory, memory, nowMs, reclaimable } = reading;
    const limit = this.#limit(reading);
    const usage = Math.max(disk, memory);
    const from = Math.max(compactRevision, 1);
    if (this.#round === undefined) {
      if (usage < USAGE_HIGH) this.#blocked = undefined;
      if (usage < USAGE_HIGH) return { kind: 'idle' };
      const blocked = reading.isAlarmed ? undefined : this.#blocked;
      if (blocked !== undefined && usage < blocked.untilUsage && nowMs < blocked.untilMs) return blocked.step;
      this.#round = { step: Math.ceil((limit - from) / STEPS), end: limit };
    }
    const { step, end } = this.#round;
    const needed = Math.max(disk - reclaimable, memory);
    if (needed > USAGE_LOW && hasHistory && from < end)
      return { kind: 'compact', revision: Math.min(from + step, end) };
    this.#round = undefined;
    this.#blocked = undefined;
    if (needed >= USAGE_HIGH) {
      const isKept = hasHistory && limit < reading.revision;
      const blocked = { kind: 'blocked', by: isKept ? 'minHistory' : 'liveData' } as const;
      this.#blocked = { step: blocked, untilUsage: (needed + 1) / 2, untilMs: nowMs + RETRY_MS };
    }
    if (disk > USAGE_LOW && reclaimable >= RECLAIMABLE_MIN) return { kind: 'defragment' };
    return this.#blocked?.step ?? { kind: 'idle' };
  }

  /** The highest revision that may be compacted. Revisions have no time, so those before the start count as new. */
  #limit({ nowMs, revision }: SpaceReading): number {
    const min = this.#minHistory;
    if ('revisions' in min) return revision - min.revisions;
    const notes = this.#notes;
    if (nowMs - (notes.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY) >= min.ms / NOTES)
      notes.push({ atMs: nowMs, revision });
    const oldEnough = notes.findLastIndex(({ atMs }) => nowMs - atMs >= min.ms);
    if (oldEnough < 0) return 0;
    notes.splice(0, oldEnough);
    return notes[0]?.revision ?? 0;
  }
}
