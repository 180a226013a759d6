/**
 * The permitted ranges that one caller's watchers rely on. None is dropped while the caller has a stream: a range that
 * is not renewed would outlive its permission. Many ranges are merged instead, where the keys between are permitted:
 *
 *     job-1  job-2  job-7  x      job-1 to x is denied, so each half is probed      job-1 to job-2  job-7  x
 */

import { type ErrorCode, exclusiveEnd, type KeyRange, present } from '../../base/index.ts';

/** At this number, watchers that need another range are rejected. */
export const WATCHED_MAX = 10_000;
/** Up to this number, ranges are renewed one by one. More are merged. */
const SEPARATE_MAX = 100;

/** The result of probing a range with a caller's token. */
export interface Verdict {
  readonly range: KeyRange;
  readonly rejection: ErrorCode | undefined;
  /** The time at which the probe was sent. */
  readonly asOf: number;
}

/** Resolves to `previous` if the upstream is unreachable. */
type Probe = (range: KeyRange, previous: Verdict) => Promise<Verdict>;

export class WatchedRanges {
  readonly #byName = new Map<string, Verdict>();

  /** Returns false if the limit is reached. */
  add(verdict: Verdict): boolean {
    const name = nameOf(verdict.range);
    if (this.#byName.size >= WATCHED_MAX && !this.#byName.has(name)) return false;
    this.#byName.set(name, verdict);
    return true;
  }

  get(range: KeyRange): Verdict | undefined {
    return this.#byName.get(nameOf(range));
  }

  get all(): readonly Verdict[] {
    return [...this.#byName.values()];
  }

  /** Probes all ranges again, and resolves to the verdicts. Ranges that are added meanwhile stay. */
  async renew(probe: Probe): Promise<readonly Verdict[]> {
    const previous = this.all;
    const verdicts =
      previous.length > SEPARATE_MAX
        ? await probeMerged(previous.toSorted(byKey), probe)
        : await Promise.all(previous.map((verdict) => probe(verdict.range, verdict)));
    for (const { range } of previous) this.#byName.delete(nameOf(range));
    for (const verdict of verdicts) this.#byName.set(nameOf(verdict.range), verdict);
    return verdicts;
  }
}

/** Resolves to verdicts that cover all of the ranges. */
async function probeMerged(sorted: readonly Verdict[], probe: Probe): Promise<readonly Verdict[]> {
  const first = present(sorted[0], 'a range');
  if (sorted.length === 1) return [await probe(first.range, first)];
  const end = sorted.map(({ range }) => exclusiveEnd(range)).reduce((a, b) => (a > b ? a : b));
  const verdict = await probe({ key: first.range.key, end }, first);
  // The upstream is unreachable.
  if (verdict === first) return sorted;
  if (verdict.rejection === undefined) return [verdict];
  // The token was rejected, whatever the range.
  if (verdict.rejection !== 'permissionDenied') return sorted.map(({ range }) => ({ ...verdict, range }));
  const middle = sorted.length >> 1;
  const halves = [sorted.slice(0, middle), sorted.slice(middle)].map((half) => probeMerged(half, probe));
  return (await Promise.all(halves)).flat();
}

const byKey = ({ range: a }: Verdict, { range: b }: Verdict): number => Number(a.key > b.key) - Number(a.key < b.key);

/** The length shows where the key ends: keys may have any byte. */
export const nameOf = ({ key, end }: KeyRange): string => `${key.length} ${key}${end ?? ''}`;
