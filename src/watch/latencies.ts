/** The latency of watch responses from apply to socket, counted in a few bins. */

/** Upper bounds of the bins; one more bin is beyond them. */
export const WATCH_LATENCY_BOUNDS_MS: readonly number[] = [0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1000];

export class WatchLatencies {
  readonly #counts: number[] = Array.from({ length: WATCH_LATENCY_BOUNDS_MS.length + 1 }, () => 0);

  add(milliseconds: number, responses: number): void {
    let bin = 0;
    while (bin < WATCH_LATENCY_BOUNDS_MS.length && milliseconds > (WATCH_LATENCY_BOUNDS_MS[bin] as number)) bin++;
    this.#counts[bin] = (this.#counts[bin] as number) + responses;
  }

  /** Since the start. */
  get counts(): readonly number[] {
    return this.#counts;
  }
}
