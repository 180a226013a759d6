/**
 * Measures event-loop pauses. A timer is set again and again. If it fires late, everything that was due
 * then was late.
 *
 *     due      |--10 ms--|--10 ms--|
 *     fired    |---------|------------+4 ms late-|------...
 *
 * On an overloaded machine a timer is late as well, because the thread waits for a core. The kernel records these
 * waits (`cpuWait`), and they are subtracted:
 *
 *     pause = lateness - time that the thread waited for a core since the timer was set
 *
 * So a slow system call or a read from the disk counts, and other processes do not. A pause is measured from when the
 * timer is due, while the waits since it was set are subtracted. So the result may be too low by as much as the
 * interval.
 *
 * A virtual machine may be stopped for 20 ms and more by its host. If the loop had nothing to do then, nothing blocked
 * it: it cannot be blocked for longer than it has worked since the timer was set.
 *
 * A timer costs an idle member more than what it then does, because nothing is in the core's caches. So after each
 * interval in which the loop had little to do, the next one is twice as long, up to a third of a second. Work brings it
 * back to 10 ms; a heartbeat alone does not.
 *
 * perf_hooks has monitorEventLoopDelay, but it only gives quantiles since its start. Prometheus cannot add these up or
 * take their rate, so each sample goes into a histogram here.
 */

import { openSync, readSync } from 'node:fs';
import type { Clock, Timer } from '../../base/index.ts';

/** The interval of a loop that works, and the longest one of an idle loop. */
const SAMPLE_MS = 10;
const IDLE_SAMPLE_MS_MAX = 320;
/** A loop that was active for less than this, or for less than this share of an interval, is idle. */
const IDLE_ACTIVE_MS = 2;
const IDLE_SHARE = 0.1;

/** Cumulative times of a thread, in milliseconds. */
export interface LoopReadings {
  /** Its event loop had something to do, even if it waited for a core. */
  readonly activeMs: () => number;
  /** It was ready to run and had no core. */
  readonly cpuWaitMs: () => number;
}

/** Samples for how many seconds the event loop was blocked. Returns a function that stops it. */
export function watchLoopDelay(
  clock: Clock,
  { activeMs, cpuWaitMs }: LoopReadings,
  observe: (seconds: number) => void,
): () => void {
  let timer: Timer | undefined;
  let waitedMs = cpuWaitMs();
  let wasActiveMs = activeMs();
  const sampleAfter = (intervalMs: number): void => {
    const due = clock.now() + intervalMs;
    timer = clock.after(intervalMs, () => {
      const lateMs = clock.now() - due;
      const waitedBeforeMs = waitedMs;
      waitedMs = cpuWaitMs();
      const hasWaitedMs = waitedMs - waitedBeforeMs;
      const activeBeforeMs = wasActiveMs;
      wasActiveMs = activeMs();
      const workedMs = wasActiveMs - activeBeforeMs - hasWaitedMs;
      observe(Math.max(0, Math.min(lateMs - hasWaitedMs, workedMs)) / 1000);
      const isIdle = workedMs < Math.max(IDLE_ACTIVE_MS, intervalMs * IDLE_SHARE);
      sampleAfter(isIdle ? Math.min(intervalMs * 2, IDLE_SAMPLE_MS_MAX) : SAMPLE_MS);
    });
  };
  sampleAfter(SAMPLE_MS);
  return () => timer?.cancel();
}

/**
 * How long this thread was ready to run and had no core, from Linux's /proc/thread-self/schedstat:
 *
 *     9120403112 3008117 1182        nanoseconds on a CPU, nanoseconds waited for one, times it ran
 */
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
