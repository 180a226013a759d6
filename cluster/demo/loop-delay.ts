/**
 * Reads from a server's metrics how long its event loop was blocked. The metric is a histogram, so the highest bucket
 * with an entry is an upper bound. Undefined for a server without the metric, such as etcd.
 */

const METRIC = 'watchraft_event_loop_delay_seconds';
const REQUEST_WITHIN_MS = 5_000;

export interface LoopDelay {
  /** An upper bound of the longest hold, in seconds; Infinity if it was above the highest bucket. */
  readonly atMostSeconds: number;
  /** The number of event-loop pauses above 10 ms, and of all. */
  readonly above: number;
  readonly all: number;
}

const BOUND_SECONDS = 0.01;

/** Reads the text of /metrics. */
export function loopDelayOf(metrics: string): LoopDelay | undefined {
  const buckets = [...metrics.matchAll(new RegExp(`^${METRIC}_bucket\\{.*?le="([^"]+)".*?\\} (\\d+)$`, 'gm'))]
    .map(([, le, count]) => ({ le: le === '+Inf' ? Infinity : Number(le), count: Number(count) }))
    .sort((a, b) => a.le - b.le);
  const all = buckets.at(-1)?.count;
  if (all === undefined) return undefined;
  const within = buckets.findLast(({ le }) => le <= BOUND_SECONDS)?.count ?? 0;
  return { atMostSeconds: buckets.find(({ count }) => count === all)?.le ?? Infinity, above: all - within, all };
}

/** Reads /metrics on the client port of a server. */
export async function loopDelay(endpoint: string): Promise<LoopDelay | undefined> {
  const response = await fetch(`http://${endpoint}/metrics`, { signal: AbortSignal.timeout(REQUEST_WITHIN_MS) });
  return loopDelayOf(await response.text());
}
