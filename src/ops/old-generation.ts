/**
 * Makes full garbage collections rare while the heap is small.
 *
 * V8 begins one when the heap has grown by a part of its size, and counts new buffers as growth. A member has a heap of
 * 20 MB, and its log, cache and index in buffers. So every 5 MB of writes would cost a collection: 50 ms of processor
 * time, and a hold of 10 ms. A large heap is left to V8.
 */

import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/** The growth between two collections, unless that is more than this part of the heap's limit. */
const ROOM_BYTES_MAX = 96 * 1024 * 1024;
const ROOM_PART_MAX = 1 / 8;
/** V8 itself lets a heap grow by up to three times its size. */
const GROWTH_MAX = 3;

/** In whole hundreds, so that it changes rarely. 0 leaves it to V8. */
export function growthPercent(heapBytes: number, limitBytes: number): number {
  const roomBytes = Math.min(ROOM_BYTES_MAX, limitBytes * ROOM_PART_MAX);
  return 100 * Math.min(GROWTH_MAX, Math.floor(roomBytes / heapBytes));
}

/** Takes effect until the process ends. Checks the size after each collection, young ones included. */
export function collectRarely(): void {
  let percent = 0;
  const collections = new PerformanceObserver(() => {
    const { used_heap_size, heap_size_limit } = getHeapStatistics();
    const wanted = growthPercent(used_heap_size, heap_size_limit);
    if (wanted === percent) return;
    percent = wanted;
    setFlagsFromString(`--heap-growing-percent=${percent}`);
  });
  collections.observe({ entryTypes: ['gc'] });
}
