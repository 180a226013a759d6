/**
 * Plans the faults of a run from a seed: the same seed gives the same faults at the same times. There is one fault at a
 * time. Each is undone before the next, with a rest in between and at the end, so nothing stays broken for longer than
 * FAULT_MS_LONG_MAX.
 *
 *     0 s      3        9   12      19         ...              end - 5 s     end
 *     | warm-up| kill   |   | cut   |                                | rest    |
 */

import { below, FAILPOINTS, type FailpointName, fraction, type Prng, pick, SeededPrng } from '../../src/base/index.ts';
import { LOSSES, type Loss } from './rejoin.ts';

/** A member by its number, from 0, or the leader at the time when the fault begins. */
export type Target = 'leader' | number;

export type Fault =
  | { readonly kind: 'kill' | 'pause' | 'isolate' | 'deafen'; readonly target: Target }
  | { readonly kind: 'slow'; readonly target: Target; readonly delayMs: number; readonly bytesPerSecond: number }
  | { readonly kind: 'cut'; readonly one: number; readonly other: number }
  | { readonly kind: 'failpoint'; readonly target: Target; readonly name: FailpointName; readonly terms: string }
  /** A member loses its disk while others lag, starts with this cluster state, and is replaced (lost-disk.ts). */
  | { readonly kind: 'empty disk'; readonly target: Target; readonly state: 'new' | 'existing' }
  /** A member loses its disk, and replaces itself (rejoin.ts). */
  | { readonly kind: 'rejoin'; readonly member: number; readonly loss: Loss }
  /** `join`: a learner joins, becomes a voter, and is removed. */
  | { readonly kind: 'reset' | 'kill all' | 'join' };

type DrawnKind = Exclude<Fault['kind'], 'rejoin'>;

export interface Planned {
  readonly fault: Fault;
  readonly atMs: number;
  readonly forMs: number;
}

const WARM_UP_MS = 3_000;
const REST_AT_END_MS = 5_000;
const REST_MS_MIN = 2_000;
const REST_MS_MAX = 5_000;
const FAULT_MS_MIN = 2_000;
const FAULT_MS_MAX = 7_000;
/** One fault in this many lasts longer, so that the leader can compact what the others lack. */
const LONG_ONE_IN = 6;
const FAULT_MS_LONG_MAX = 16_000;
/** Usually enough time to replace a member that has lost its disk. */
const EMPTY_DISK_MS_MIN = 12_000;

/** With more lost disks in one run, members would back off for minutes. */
const REJOINS_MAX = 8;

/** The weight with which each kind is drawn. */
const WEIGHTS: readonly (readonly [DrawnKind, number])[] = [
  ['kill', 5],
  ['pause', 4],
  ['isolate', 4],
  ['deafen', 2],
  ['cut', 3],
  ['slow', 2],
  ['reset', 1],
  ['kill all', 1],
  ['join', 3],
  ['empty disk', 2],
];

/** The weight of failpoints, if the members have any. */
const FAILPOINT_WEIGHT = 12;
/** Terms of failpoints: a crash at once or after a while, and delays always or now and then. */
const FAILPOINT_TERMS = ['panic', '1.0%panic', 'sleep(5)', '2.0%sleep(300)'] as const;

/** `failpoints`: whether the members have any. */
export function planFaults(seed: number, members: number, durationMs: number, failpoints = false): readonly Planned[] {
  const weights: typeof WEIGHTS = failpoints ? [...WEIGHTS, ['failpoint', FAILPOINT_WEIGHT]] : WEIGHTS;
  const prng = new SeededPrng(seed);
  const planned: Planned[] = [];
  let atMs = WARM_UP_MS;
  for (;;) {
    const long = below(prng, LONG_ONE_IN) === 0;
    const drawnMs = Math.round(
      between(prng, long ? FAULT_MS_MAX : FAULT_MS_MIN, long ? FAULT_MS_LONG_MAX : FAULT_MS_MAX),
    );
    const fault = drawFault(prng, members, weights);
    const forMs = fault.kind === 'empty disk' ? Math.max(drawnMs, EMPTY_DISK_MS_MIN) : drawnMs;
    if (atMs + forMs > durationMs - REST_AT_END_MS) return planned;
    planned.push({ fault, atMs, forMs });
    atMs += forMs + Math.round(between(prng, REST_MS_MIN, REST_MS_MAX));
  }
}

/**
 * The schedule for a cluster that repairs itself. Every other fault becomes a lost disk, of each kind and member in
 * turn, up to REJOINS_MAX. Faults that need an operator become a restart of all members.
 */
export function withRejoins(schedule: readonly Planned[], seed: number): readonly Planned[] {
  return schedule.map((planned, at): Planned => {
    const round = seed + at / 2;
    const loss = LOSSES[round % LOSSES.length];
    if (at % 2 === 0 && at / 2 < REJOINS_MAX && loss !== undefined) {
      return { ...planned, fault: { kind: 'rejoin', member: round, loss } };
    }
    const needsOperator = planned.fault.kind === 'join' || planned.fault.kind === 'empty disk';
    return needsOperator ? { ...planned, fault: { kind: 'kill all' } } : planned;
  });
}

function drawFault(prng: Prng, members: number, weights: typeof WEIGHTS): Fault {
  const kind = drawKind(prng, weights);
  switch (kind) {
    case 'kill':
    case 'pause':
    case 'isolate':
    case 'deafen':
      return { kind, target: drawTarget(prng, members) };
    case 'slow':
      return {
        kind,
        target: drawTarget(prng, members),
        delayMs: Math.round(between(prng, 20, 200)),
        bytesPerSecond: Math.round(between(prng, 20_000, 500_000)),
      };
    case 'cut': {
      const one = below(prng, members);
      return { kind, one, other: (one + 1 + below(prng, members - 1)) % members };
    }
    case 'failpoint': {
      const target = drawTarget(prng, members);
      return { kind, target, name: pick(prng, FAILPOINTS), terms: pick(prng, FAILPOINT_TERMS) };
    }
    case 'empty disk':
      return { kind, target: drawTarget(prng, members), state: pick(prng, ['new', 'existing'] as const) };
    case 'reset':
    case 'kill all':
    case 'join':
      return { kind };
    default:
      return kind satisfies never;
  }
}

function drawKind(prng: Prng, weights: typeof WEIGHTS): DrawnKind {
  let at = below(
    prng,
    weights.reduce((sum, [, weight]) => sum + weight, 0),
  );
  for (const [kind, weight] of weights) {
    if (at < weight) return kind;
    at -= weight;
  }
  return 'kill';
}

/** Half of the faults hit the leader. */
function drawTarget(prng: Prng, members: number): Target {
  return pick<Target>(prng, ['leader', below(prng, members)]);
}

function between(prng: Prng, least: number, most: number): number {
  return least + fraction(prng) * (most - least);
}
