/** What the watch counts, for metrics and the console. */

/** Plain numbers, updated where things happen. */
export interface WatchGauges {
  watchStreams: number;
  watchers: number;
  /** Watchers that are behind: unsynced ones and victims. */
  slowWatchers: number;
  /** Events that wait in channels. */
  pendingEvents: number;
  /** Events taken from channels to be sent, since the start. */
  eventsTotal: number;
}

/** Upper bounds of the bins; one more bin is beyond them. */
export const WATCH_LATENCY_BOUNDS_MS: readonly number[] = [0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1000];

/** The latency of watch responses from apply to socket, counted in a few bins. */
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
