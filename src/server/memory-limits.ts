/**
 * How much memory the data may take: --quota-memory-bytes, or what fits into this machine or container.
 *
 *     2 GiB of memory    256 MiB for the process itself, and half of the rest: 896 MiB for keys and revisions
 *
 * The other half is for what comes beside them: see node/quota/memory-quota.ts.
 */

import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import type { NodeSettings } from '../node/index.ts';

const MIB = 1024 * 1024;
/** Code, connections, watchers, and the records kept in memory. */
const PROCESS_BYTES = 256 * MIB;
/** Where there is hardly more memory than that. */
const FRACTION_MIN = 1 / 8;
/** The part of V8's heap that very long keys may fill. As much must stay free for garbage collection. */
const HEAP_FRACTION = 1 / 2;

/** `quotaBytes` as it is given: 0 for what fits, less for no limit. */
export function memoryLimitsOf(
  quotaBytes: number,
  machineBytes: number = memoryBytes(),
  heapBytes: number = getHeapStatistics().heap_size_limit,
): NodeSettings['memory'] {
  const fits = Math.max((machineBytes - PROCESS_BYTES) / 2, machineBytes * FRACTION_MIN);
  return {
    bytesMax: quotaBytes < 0 ? 0 : quotaBytes || Math.floor(fits),
    heapBytesMax: Math.floor(heapBytes * HEAP_FRACTION),
  };
}

/** The memory of the machine, or of the container if that has less. */
function memoryBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
}
