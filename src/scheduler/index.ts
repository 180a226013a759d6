/**
 * Time-sliced work: how the server keeps event-loop pauses independent of the amount of data. `Slices` is for one long
 * task, `Scheduler` for many short ones. Both give their work SLICE_MS (base/steps.ts) per event-loop iteration.
 */

export { Scheduler } from './scheduler.ts';
export { nextTick, pause, Slices, withTimeout } from './slices.ts';
