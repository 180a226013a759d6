/**
 * A histogram: the number of measurements within each bound. Every request is measured, so observing is a few
 * additions: 0.1 us. prom-client takes 0.9 us, because it looks up the labels each time.
 *
 *     bounds   0.001  0.002  0.005  (beyond)          text   name_bucket{le="0.002"} 5     cumulative
 *     counts       4      1      0         2                 name_sum 31.4   name_count 7
 */

export class Histogram {
  readonly #bounds: readonly number[];
  /** One more than there are bounds: the last one counts measurements beyond them. */
  readonly #counts: number[];
  #sum = 0;

  /** `bounds` must ascend. A measurement that equals a bound is within it. */
  constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
    this.#counts = [...bounds.map(() => 0), 0];
  }

  /** Adds `times` measurements of the same value. */
  observe(value: number, times: number = 1): void {
    let at = 0;
    while (at < this.#bounds.length && value > (this.#bounds[at] as number)) at++;
    this.#counts[at] = (this.#counts[at] as number) + times;
    this.#sum += value * times;
  }

  /** Lines of Prometheus's text format. `labels` are printed: 'op="Put",success="true"', or ''. */
  lines(name: string, labels: string): string[] {
    let count = 0;
    const buckets = this.#counts.map((counted, at) => {
      count += counted;
      return `${name}_bucket{le="${this.#bounds[at] ?? '+Inf'}"${labels === '' ? '' : `,${labels}`}} ${count}`;
    });
    const braced = labels === '' ? '' : `{${labels}}`;
    return [...buckets, `${name}_sum${braced} ${this.#sum}`, `${name}_count${braced} ${count}`];
  }
}

/** `count` bounds from `start` on, each `factor` times the one before. */
export const exponential = (start: number, factor: number, count: number): number[] =>
  Array.from({ length: count }, (_, exponent) => start * factor ** exponent);
