/**
 * Divides the memory of the machine, or of the container, among all that a server keeps in it:
 *
 *     2 GiB     process 256 MiB | cache 32 | log 64 | responses 256 | connections 128 | data 656 | data again 656
 *
 * The data gets half of what is left, because it may double: see node/quota/memory-quota.ts. docs/sizing.md has the
 * measurements.
 */

import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import type { NodeSettings } from '../node/index.ts';

const MIB = 1024 * 1024;
/** Code, V8's heap, the log since the last checkpoint, LevelDB's buffers, and garbage that is not collected yet. */
const PROCESS_BYTES = 256 * MIB;
/** The data's part where there is hardly more memory than the process takes. */
const DATA_FRACTION_MIN = 1 / 8;
/** The part of V8's heap that very long keys may fill. As much must stay free for garbage collection. */
const HEAP_FRACTION = 1 / 2;

/** A part of the memory, within bounds. */
interface Share {
  readonly fraction: number;
  readonly bytesMin: number;
  readonly bytesMax: number;
}

const CACHE: Share = { fraction: 1 / 32, bytesMin: 4 * MIB, bytesMax: 32 * MIB };
const CATCH_UP: Share = { fraction: 1 / 32, bytesMin: 4 * MIB, bytesMax: 64 * MIB };
const RESPONSES: Share = { fraction: 1 / 8, bytesMin: 16 * MIB, bytesMax: 2048 * MIB };
const CONNECTIONS: Share = { fraction: 1 / 16, bytesMin: 32 * MIB, bytesMax: 1024 * MIB };

/** The flags as they are given: 0 for the default. */
export interface MemoryFlags {
  /** --quota-memory-bytes; less than 0 for no limit. */
  readonly memoryQuotaBytes: number;
  /** --quota-response-bytes */
  readonly responseQuotaBytes: number;
  /** --backend-cache-bytes */
  readonly cacheBytes: number;
  /** --max-request-bytes, which bounds a value. By default one value always fits into a response. */
  readonly requestBytesMax: number;
}

export type MemoryLimits = NodeSettings['memory'] & {
  /** For records in the backend's cache. */
  readonly cacheBytes: number;
  /** For the log entries that are kept for followers that are behind. */
  readonly catchUpBytesMax: number;
  /** For what a port buffers for all of its clients (wire/held-bytes.ts). */
  readonly connectionBytesMax: number;
};

export function memoryLimitsOf(
  flags: MemoryFlags,
  machineBytes: number = memoryBytes(),
  heapBytes: number = getHeapStatistics().heap_size_limit,
): MemoryLimits {
  const share = ({ fraction, bytesMin, bytesMax }: Share): number =>
    Math.floor(Math.min(Math.max(machineBytes * fraction, bytesMin), bytesMax));
  const { memoryQuotaBytes, requestBytesMax } = flags;
  const cacheBytes = flags.cacheBytes || share(CACHE);
  const responseBytesMax = flags.responseQuotaBytes || Math.max(share(RESPONSES), 2 * requestBytesMax);
  const connectionBytesMax = Math.max(share(CONNECTIONS), 2 * requestBytesMax);
  const catchUpBytesMax = share(CATCH_UP);
  const left = machineBytes - PROCESS_BYTES - cacheBytes - catchUpBytesMax - responseBytesMax - connectionBytesMax;
  const dataBytes = Math.floor(Math.max(left / 2, machineBytes * DATA_FRACTION_MIN));
  return {
    bytesMax: memoryQuotaBytes < 0 ? 0 : memoryQuotaBytes || dataBytes,
    heapBytesMax: Math.floor(heapBytes * HEAP_FRACTION),
    responseBytesMax,
    cacheBytes,
    catchUpBytesMax,
    connectionBytesMax,
  };
}

/** The memory of the machine, or of the container if that has less. */
function memoryBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
}
