/**
 * Zero-fills new segment files.
 *
 * Filling the next file at full speed would delay the log's own writes by tens of milliseconds. So it goes slowly, in
 * small slices with pauses, unless it is behind the part that the log says is due:
 *
 *     due       0 %                40 %                         100 %
 *     slices    .    .    .    .   ||||||   .    .    .    .    |||||||
 */

import type { Clock } from '../../base/index.ts';
import type { DiskFile } from '../disk/disk.ts';

/** Written and synced at a time when it is due: up to a millisecond of the main thread. */
const SLICE_BYTES = 1024 * 1024;
/** The same before it is due, and the pause before each slice: a whole segment takes a quarter of a minute. */
const SLOW_SLICE_BYTES = 128 * 1024;
export const ZEROS_PAUSE_MS = 25;
/**
 * Zeros are written in chunks of this size. Linux caches a file in folios as large as the writes that made them, and
 * each later write and sync goes through a whole folio. So large chunks make small appends slow.
 */
const ZEROS = new Uint8Array(8 * 1024);

/** Writes zeros to [from, to) of a file at once, without a sync. For a slice or a group. */
export function writeZeros(file: DiskFile, from: number, to: number): void {
  for (let at = from; at < to; at += ZEROS.length) file.write(ZEROS.subarray(0, to - at), at);
}

/** Writes zeros to [from, to) of a file, in slices, and syncs each. Without `pace` all of it is due. */
export async function fillWithZeros(file: DiskFile, from: number, to: number, pace: Pace = new Pace()): Promise<void> {
  for (let at = from; at < to; ) {
    const done = (at - from) / (to - from);
    await pace.pause(done);
    if (pace.isAbandoned) return;
    const end = Math.min(at + (pace.isBehind(done) ? SLICE_BYTES : SLOW_SLICE_BYTES), to);
    writeZeros(file, at, end);
    await file.sync();
    at = end;
  }
}

/** How far the filling of one file should be. Parts are numbers from 0 to 1. */
export class Pace {
  readonly #clock: Clock | undefined;
  #due: number;
  /** Nobody will use the file, so it stays unfinished. */
  isAbandoned = false;
  #paused: { readonly done: number; readonly end: () => void } | undefined;

  /** Without a clock everything is due at once. */
  constructor(clock?: Clock) {
    this.#clock = clock;
    this.#due = clock === undefined ? 1 : 0;
  }

  /** At least this part is due. */
  demand(part: number): void {
    this.#due = Math.max(this.#due, part);
    if (this.#paused !== undefined && this.isBehind(this.#paused.done)) this.#paused.end();
  }

  isBehind(done: number): boolean {
    return done < this.#due;
  }

  /** Resolves after a while, or as soon as more than `done` is due. */
  async pause(done: number): Promise<void> {
    if (this.isBehind(done)) return;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        timer?.cancel();
        this.#paused = undefined;
        resolve();
      };
      const timer = this.#clock?.after(ZEROS_PAUSE_MS, end);
      this.#paused = { done, end };
    });
  }
}
