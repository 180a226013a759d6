/**
 * The units of time-sliced work. No event-loop pause may grow with the data, so long work is divided into steps of a
 * bounded size. Pure code does one step per event-loop iteration. Other code does steps until its time slice is over
 * (src/scheduler).
 */

/** How long one task or one Scheduler may run in an event-loop iteration. The step that crosses it is completed. */
export const SLICE_MS = 2;

/** A step handles at most this many items in memory, or records on disk, or bytes. Each takes about a millisecond. */
export const STEP_ITEMS = 1024;
export const STEP_RECORDS = 256;
export const STEP_BYTES: number = 256 * 1024;

/** Long work as a generator that yields after each step. */
export type Steps<R> = Generator<undefined, R, undefined>;

/** Runs all steps at once. */
export function finish<R>(steps: Steps<R>): R {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
