/** Moved to src/scheduler. */

export { SLICE_MS } from '../base/index.ts';
export { nextTick, pause, Slices } from '../scheduler/index.ts';
