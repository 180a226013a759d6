/**
 * Plans a thousand watchers of mixed kinds over the keys that will be loaded: their ranges, options and streams. They
 * are drawn from a seed, so that a run can be repeated.
 *
 *     of 1000   500 watch one package           '/debian/games/0ad'
 *               200 watch a prefix              '/debian/libs/libgt'
 *               250 watch a range               from one package to another, some 200 further on
 *                40 watch a section             '/debian/games/'
 *                10 watch everything            '/debian/'
 *
 * Every fourth starts when all is loaded and reads history from revision 1. Every third gets prev_kv, every fourth
 * takes fragments, every seventh leaves out deletions, every eleventh leaves out puts. One stream in six is read
 * slowly.
 */

import { below, type Prng, present, SeededPrng } from '../../src/base/index.ts';
import type { WatchFilter } from '../../src/client/index.ts';
import { PREFIX } from './packages.ts';

export type WatcherKind = 'key' | 'prefix' | 'range' | 'section' | 'all';

export interface WatcherPlan {
  readonly name: string;
  readonly kind: WatcherKind;
  readonly key: string;
  /** The end of the range, which is not part of it; undefined for a single key. */
  readonly end: string | undefined;
  readonly joins: 'before' | 'after';
  readonly prevKv: boolean;
  readonly fragment: boolean;
  readonly filters: readonly WatchFilter[];
  readonly stream: number;
}

export const STREAMS = 18;

/** The length of a range, in keys. */
const RANGE_KEYS = 200;
/** The characters of a package's name in a prefix. */
const PREFIX_CHARACTERS = 5;

/** Whether the watchers of a stream read slowly. */
export function isSlow(stream: number): boolean {
  return stream % 6 === 5;
}

/** `sortedKeys` are the keys that will be loaded, at least one. */
export function planWatchers(count: number, sortedKeys: readonly string[], seed: number): readonly WatcherPlan[] {
  const prng = new SeededPrng(seed);
  return Array.from({ length: count }, (_, i) => {
    const kind = kindOf(i);
    return {
      name: `watcher ${i} (${kind})`,
      kind,
      ...keysFor(kind, prng, sortedKeys),
      joins: i % 4 === 3 ? 'after' : 'before',
      prevKv: i % 3 === 0,
      fragment: i % 4 === 1,
      filters: i % 7 === 5 ? ['noDelete'] : i % 11 === 7 ? ['noPut'] : [],
      stream: i % STREAMS,
    } satisfies WatcherPlan;
  });
}

/** Whether the plan watches the key. Keys are ASCII here, so texts compare as bytes do. */
export function watches(plan: WatcherPlan, key: string): boolean {
  return plan.end === undefined ? key === plan.key : key >= plan.key && key < plan.end;
}

function kindOf(i: number): WatcherKind {
  const percentile = i % 100;
  if (percentile < 50) return 'key';
  if (percentile < 70) return 'prefix';
  if (percentile < 95) return 'range';
  return percentile < 99 ? 'section' : 'all';
}

function keysFor(kind: WatcherKind, prng: Prng, keys: readonly string[]): { key: string; end: string | undefined } {
  const at = below(prng, keys.length);
  const key = present(keys[at], 'a key to watch');
  const section = key.slice(0, key.lastIndexOf('/') + 1);
  switch (kind) {
    case 'key':
      return { key, end: undefined };
    case 'prefix':
      return prefixed(key.slice(0, section.length + PREFIX_CHARACTERS));
    case 'range': {
      const last = keys[at + 1 + below(prng, RANGE_KEYS * 2)] ?? `${PREFIX}~`;
      return { key, end: last };
    }
    case 'section':
      return prefixed(section);
    case 'all':
      return prefixed(PREFIX);
    default:
      return kind satisfies never;
  }
}

/** Keys of packages are ASCII, so the last character always has a next one. */
function prefixed(prefix: string): { key: string; end: string } {
  const last = prefix.charCodeAt(prefix.length - 1);
  return { key: prefix, end: prefix.slice(0, -1) + String.fromCharCode(last + 1) };
}
