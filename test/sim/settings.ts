/**
 * The settings of a simulation, all drawn from its seed: the number of members, the speed of disks and links, and how
 * often each fault happens. One seed has mostly crashes, the next mostly slow readers.
 */

import { below, fraction, type Prng, pick } from '../../src/base/index.ts';
import type { NodeSettings } from '../../src/node/index.ts';

/** The faults and their weights. Each simulation multiplies each weight by a random factor, or leaves the fault out. */
export const WEIGHTS = {
  kill: 4,
  powerCut: 4,
  powerCutAll: 0.4,
  stop: 2,
  restart: 14,
  bounce: 2,
  dieSpeaking: 5,
  pause: 3,
  resume: 8,
  cutOneWay: 3,
  isolate: 3,
  healLinks: 7,
  rough: 3,
  smooth: 3,
  slowDisk: 2,
  fastDisk: 3,
  syncFails: 0.7,
  batchesFail: 0.5,
  diskFull: 0.5,
  diskFree: 2,
  moveLeader: 1.5,
  addMember: 1.5,
  promote: 3,
  removeMember: 1,
} as const;
export type Fault = keyof typeof WEIGHTS;

export interface Settings {
  readonly members: number;
  /** Whether a disk is emptied, once. */
  readonly emptiesDisk: boolean;
  /** Whether members run with all automatic repairs and lose disks (disk-loss.ts). There is no operator then. */
  readonly rejoins: boolean;
  /** For half of those: a quota that the history fills, but the live keys do not. */
  readonly hasQuota: boolean;
  /** In front of the cluster. */
  readonly replicas: number;
  /** Their --prefix. */
  readonly replicaPrefixes: readonly string[];
  /** In simulated time. */
  readonly durationMs: number;
  readonly faultEveryMs: number;
  readonly weights: ReadonlyMap<Fault, number>;
  readonly clients: number;
  /** Between two requests of one client, on the average. */
  readonly thinkMs: number;
  readonly streams: number;
  readonly keys: number;
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly segmentBytes: number;
  readonly checkpointEntries: number;
  readonly catchUpEntries: number;
  readonly syncMsMax: number;
  readonly delayMsMax: number;
  readonly busyOneIn: number;
  readonly compactOneIn: number;
  /** Runs on the code with close limits (code.ts). */
  readonly isNarrow: boolean;
}

/** At most so many members at a time. */
export const MEMBERS_MAX = 5;

/** A fault that a seed has none of. */
const ABSENT_SHARE = 0.25;

/** One seed in eight: not drawn, so that the others stay what they are. */
const EMPTIES_DISK = { of: 8, at: 6 } as const;
/** Another one in eight. */
const REJOINS = { of: 8, at: 5 } as const;
const QUOTA_BYTES_BASE = 3000;
const QUOTA_BYTES_PER_KEY = 200;
const MEMBERSHIP_FAULTS: readonly string[] = ['addMember', 'promote', 'removeMember'];
/** One in four, not drawn either. Every other of those copies only some prefixes. */
const HAS_REPLICA = { of: 4, at: 3 } as const;

/** The kind of a seed depends on its remainder by this. */
const PERIOD = 8;

export const isLike = (seed: number, other: number): boolean => seed % PERIOD === other % PERIOD;

/** The first seeds that have a replica, an emptied disk or rejoins exactly if this one has. */
export function seedsLike(seed: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => (seed % PERIOD) + PERIOD * i);
}

export interface SettingsOptions {
  readonly seed: number;
  readonly faults: boolean;
}

export function settingsOf(prng: Prng, { seed, faults }: SettingsOptions): Settings {
  const some = (least: number, most: number): number => least + below(prng, most - least + 1);
  const rejoins = faults && seed % REJOINS.of === REJOINS.at;
  const weights = new Map<Fault, number>();
  for (const [fault, weight] of Object.entries(WEIGHTS)) {
    const share = fraction(prng);
    const factor = 4 ** (fraction(prng) * 2 - 1);
    if (rejoins && MEMBERSHIP_FAULTS.includes(fault)) continue;
    if (faults && share >= ABSENT_SHARE) weights.set(fault as Fault, weight * factor);
  }
  return {
    members: pick(prng, rejoins ? [3, 3, 3, 4, 5, 5] : [3, 3, 3, 3, 1, 2, 4, 5]),
    rejoins,
    emptiesDisk: faults && seed % EMPTIES_DISK.of === EMPTIES_DISK.at,
    replicas: seed % HAS_REPLICA.of === HAS_REPLICA.at ? 1 : 0,
    replicaPrefixes: seed % PERIOD === HAS_REPLICA.at ? [] : ['k1', 'k2', 'k5'],
    durationMs: some(3, 9) * 1000,
    faultEveryMs: pick(prng, [100, 200, 400, 800]),
    weights,
    clients: some(2, 5),
    thinkMs: pick(prng, [10, 40, 40, 80, 160]),
    streams: some(2, 6),
    keys: pick(prng, [3, 8, 20]),
    tickMs: pick(prng, [20, 50, 100]),
    electionTicks: pick(prng, [3, 5, 10]),
    segmentBytes: pick(prng, [2048, 8192, 16_384]),
    checkpointEntries: pick(prng, [5, 20, 100]),
    catchUpEntries: pick(prng, [0, 3, 20, 200]),
    syncMsMax: pick(prng, [1, 3, 10]),
    delayMsMax: pick(prng, [1, 5, 20]),
    busyOneIn: pick(prng, [0, 0, 50, 10]),
    compactOneIn: pick(prng, [20, 60, 200, 600]),
    isNarrow: below(prng, 2) === 0,
    hasQuota: rejoins && below(prng, 2) === 0,
  };
}

export function nodeSettings(settings: Settings): NodeSettings {
  const { tickMs, electionTicks, checkpointEntries, rejoins, keys, hasQuota } = settings;
  const electionMs = tickMs * electionTicks;
  return {
    quotaBytes: hasQuota ? QUOTA_BYTES_BASE + QUOTA_BYTES_PER_KEY * keys : 0,
    memory: { bytesMax: 0, heapBytesMax: 0, responseBytesMax: 2 ** 26 },
    proposalTimeoutMs: 1000 + 2 * electionMs,
    checkpointEntries,
    compactionBatchKeysMax: 4,
    compactionPauseMs: 10,
    applyWarningMs: 1000,
    autoCompaction: undefined,
    corruptCheckMs: 0,
    learnersMax: 2,
    repair: { rejoin: rejoins, promoteLearners: rejoins, recoverSpace: rejoins, minHistory: { revisions: 0 } },
    strictReconfigCheck: true,
    transferMs: electionMs,
    authTokenTtlMs: 300_000,
  };
}
