/**
 * How long this thread was ready to run and had no core, from Linux's /proc/thread-self/schedstat:
 *
 *     9120403112 3008117 1182        nanoseconds on a CPU, nanoseconds waited for one, times it ran
 */

import { openSync, readSync } from 'node:fs';

const SCHEDSTAT = '/proc/thread-self/schedstat';
const TEXT_BYTES_MAX = 64;
const NANOSECONDS_PER_MS = 1e6;

/** The file stays open, so all servers of a thread share one reader. */
let reader: (() => number) | undefined;

/**
 * Returns a function that reads the calling thread's wait in milliseconds. Always 0 where the file does not exist.
 * Takes 4 us.
 */
export function cpuWait(): () => number {
  reader ??= openReader();
  return reader;
}

function openReader(): () => number {
  let file: number;
  try {
    file = openSync(SCHEDSTAT, 'r');
  } catch {
    // Another system, a kernel without these statistics, or a sandbox that hides them. The pauses then include waits.
    return () => 0;
  }
  const text = Buffer.alloc(TEXT_BYTES_MAX);
  return () => {
    const bytes = readSync(file, text, 0, TEXT_BYTES_MAX, 0);
    return Number(text.toString('latin1', 0, bytes).split(' ')[1]) / NANOSECONDS_PER_MS;
  };
}
