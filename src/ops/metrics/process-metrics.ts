/**
 * The metrics that Prometheus's libraries have for any process, and etcd's two for file descriptors. Most exist on
 * Linux only; elsewhere they are 0.
 */

import { readFileSync, statSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { getHeapStatistics } from 'node:v8';
import type { MetricRegistry } from './metric-registry.ts';

export function registerProcessMetrics(registry: MetricRegistry): void {
  const gauge = (name: string, help: string, read: () => number | Promise<number>): void =>
    registry.reading('gauge', { name, help }, read);
  registry.reading('counter', { name: 'process_cpu_seconds_total', help: 'CPU time used by the process.' }, () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1e6;
  });
  gauge('process_max_fds', 'Limit of open file descriptors.', descriptorLimit);
  gauge('process_open_fds', 'Open file descriptors.', descriptorsOpen);
  gauge('process_resident_memory_bytes', 'Memory of the process in RAM.', () => process.memoryUsage.rss());
  const used = 'Used bytes of the JavaScript heap. The key index is outside of it.';
  gauge('nodejs_heap_size_used_bytes', used, () => getHeapStatistics().used_heap_size);
  const limit = 'Limit of the JavaScript heap. Beyond it the process aborts.';
  gauge('nodejs_heap_size_limit_bytes', limit, () => getHeapStatistics().heap_size_limit);
  gauge('process_start_time_seconds', 'Unix time of the start.', () => performance.timeOrigin / 1000);
  gauge('process_virtual_memory_bytes', 'Address space of the process.', virtualBytes);
  gauge('os_fd_limit', 'Limit of open file descriptors.', descriptorLimit);
  gauge('os_fd_used', 'Open file descriptors.', descriptorsOpen);
}

/** The size of the directory is their number since Linux 6.2. Listing ten thousand takes 20 ms, so a thread does it. */
function descriptorsOpen(): number | Promise<number> {
  return orZero(() => statSync('/proc/self/fd').size) || listedDescriptors();
}

async function listedDescriptors(): Promise<number> {
  // The one that was open for the list is not counted.
  return await readdir('/proc/self/fd').then(({ length }) => length - 1, zeroIfMissing);
}

/** How many files and connections this process may open; 0 if unknown. */
export function descriptorLimit(): number {
  return orZero(() => {
    const limit = /^Max open files\s+(\d+|unlimited)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1];
    return limit === 'unlimited' ? Number.MAX_SAFE_INTEGER : Number(limit ?? 0);
  });
}

function virtualBytes(): number {
  return orZero(
    () => 1024 * Number(/^VmSize:\s+(\d+) kB/m.exec(readFileSync('/proc/self/status', 'latin1'))?.[1] ?? 0),
  );
}

/** The number, or 0 without /proc. */
function orZero(read: () => number): number {
  try {
    return read();
  } catch (error) {
    return zeroIfMissing(error);
  }
}

function zeroIfMissing(error: unknown): number {
  if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0;
  throw error;
}
