/**
 * Rates, computed from counters that only grow: the difference of two responses, over the time between them on the
 * member's own clock.
 *
 *     n1   puts 1200 at 5.0 s  ->  1350 at 6.0 s       150 per second
 *     n2   puts 9000 at 8.0 s  ->    10 at 0.5 s       it was restarted: no rate this time
 */

import type { Cluster, Report } from './types.ts';

/** One point of the charts. A null is a gap in the chart. */
export interface Sample {
  /** Seconds since 1970. */
  readonly time: number;
  readonly puts: number | null;
  readonly reads: number | null;
  readonly events: number | null;
  /** The watch latency, from apply to socket. */
  readonly latencyMedianMs: number | null;
  readonly latencyP99Ms: number | null;
}

export function sampleOf(previous: Cluster, now: Cluster, time: number): Sample {
  const fresh = now.members.flatMap(({ id, report }) => {
    const before = previous.members.find((member) => member.id === id)?.report;
    const isFresh = report !== undefined && before !== undefined && report.atMs > before.atMs;
    return isFresh && report.puts >= before.puts && report.ranges >= before.ranges ? [{ before, report }] : [];
  });
  const rates = (name: 'puts' | 'ranges' | 'events'): readonly number[] =>
    fresh.map(({ before, report }) => ((report[name] - before[name]) * 1000) / (report.atMs - before.atMs));
  const delays = fresh.map(({ before, report }) => differences(before, report)).reduce(sums, []);
  return {
    time,
    // Every member applies every put, and serves its own reads.
    puts: fresh.length === 0 ? null : Math.max(...rates('puts')),
    reads: fresh.length === 0 ? null : rates('ranges').reduce((sum, rate) => sum + rate, 0),
    events: fresh.length === 0 ? null : rates('events').reduce((sum, rate) => sum + rate, 0),
    latencyMedianMs: quantile(delays, now.delayBoundsMs, 0.5),
    latencyP99Ms: quantile(delays, now.delayBoundsMs, 0.99),
  };
}

const differences = (before: Report, report: Report): readonly number[] =>
  report.delays.map((total, bin) => total - (before.delays[bin] ?? 0));

const sums = (a: readonly number[], b: readonly number[]): readonly number[] =>
  b.map((value, bin) => value + (a[bin] ?? 0));

/** Interpolates linearly within a bucket of the histogram. Null if it is empty. */
export function quantile(counts: readonly number[], bounds: readonly number[], share: number): number | null {
  const total = counts.reduce((sum, value) => sum + value, 0);
  if (total === 0) return null;
  let left = total * share;
  for (const [bin, value] of counts.entries()) {
    const low = bounds[bin - 1] ?? 0;
    const high = bounds[bin] ?? low;
    if (left <= value) return low + ((high - low) * left) / value;
    left -= value;
  }
  return bounds.at(-1) ?? null;
}
