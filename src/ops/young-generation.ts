/**
 * Keeps garbage collections of young objects short.
 *
 * V8 lets each half of the young generation grow to 16 MB. When it is full, the living objects are copied while
 * everything waits: 5 to 7 ms under load, where a whole turn of the event loop must stay below 10. With 8 MB a
 * collection takes half as long, for one or two percent more CPU time. The limit itself can be set only on the
 * command line, which belongs to the user. But the speed of growth can be set at any time.
 */

import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/** For both halves. */
export const YOUNG_BYTES_MAX: number = 2 * 8 * 1024 * 1024;

/** V8's default. */
const GROWTH = 2;
const NO_GROWTH = 1;

export function youngBytes(): number {
  return getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')?.space_size ?? 0;
}

/** Takes effect until the process ends. Checks the size after each collection, because that is when it changes. */
export function boundYoungGeneration(): void {
  let growth = GROWTH;
  const collections = new PerformanceObserver(() => {
    const wanted = youngBytes() >= YOUNG_BYTES_MAX ? NO_GROWTH : GROWTH;
    if (wanted === growth) return;
    growth = wanted;
    setFlagsFromString(`--semi-space-growth-factor=${growth}`);
  });
  collections.observe({ entryTypes: ['gc'] });
}
