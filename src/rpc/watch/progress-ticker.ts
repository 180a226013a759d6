/**
 * Finds the watchers that are due for a progress notification: those with progress_notify that were sent no event since
 * the last tick. An event already shows the watcher's progress.
 *
 * The interval is stretched by up to a tenth, once for each stream, so that streams which began together do not stay in
 * step.
 */

import { type Clock, fraction, type Prng, STEP_ITEMS, type Timer } from '../../base/index.ts';

/** Shorter intervals are raised to this. */
const INTERVAL_MS_MIN = 100;

const JITTER = 0.1;

export class ProgressTicker {
  readonly #clock: Clock;
  readonly #intervalMs: number;
  readonly #due: (watchId: number) => void;
  /**
   * By watcher: whether it was sent no event since the last tick. True for a new watcher. Undefined while no watcher
   * has progress_notify.
   */
  #quiet: Map<number, boolean> | undefined = undefined;
  #timer: Timer | undefined = undefined;

  constructor(clock: Clock, prng: Prng, intervalMs: number, due: (watchId: number) => void) {
    this.#clock = clock;
    this.#intervalMs = Math.max(intervalMs, INTERVAL_MS_MIN) * (1 + JITTER * fraction(prng));
    this.#due = due;
  }

  add(watchId: number): void {
    (this.#quiet ??= new Map()).set(watchId, true);
    this.#timer ??= this.#clock.after(this.#intervalMs, () => this.#tick());
  }

  delete(watchId: number): void {
    this.#quiet?.delete(watchId);
  }

  sentEventsTo(watchers: readonly { readonly id: number }[]): void {
    const quiet = this.#quiet;
    if (quiet === undefined) return;
    for (const { id } of watchers) if (quiet.has(id)) quiet.set(id, false);
  }

  stop(): void {
    this.#quiet = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #tick(): void {
    this.#timer = undefined;
    const watchers = this.#quiet;
    if (watchers === undefined || watchers.size === 0) return;
    this.#visit(watchers, watchers.entries());
  }

  #visit(watchers: Map<number, boolean>, left: Iterator<[number, boolean]>): void {
    for (let count = 0; count < STEP_ITEMS; count++) {
      const next = left.next();
      if (next.done === true) {
        this.#timer = this.#clock.after(this.#intervalMs, () => this.#tick());
        return;
      }
      const [watchId, quiet] = next.value;
      if (quiet) this.#due(watchId);
      else watchers.set(watchId, true);
      // An error in `due` stops the ticker.
      if (this.#quiet !== watchers) return;
    }
    this.#timer = this.#clock.after(0, () => this.#visit(watchers, left));
  }
}
