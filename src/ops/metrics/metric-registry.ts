/**
 * Holds metrics and renders them in Prometheus's text format.
 *
 * There are two kinds of metric. A number that another part keeps is read at each scrape and costs nothing in between.
 * A distribution is observed as it happens (histogram.ts).
 */

import { REAL_CLOCK } from '../../clock/index.ts';
import { Slices } from '../../scheduler/index.ts';
import { Histogram } from './histogram.ts';

/** Label values, in the order of the metric's label names, and the value. */
export type Sample = readonly [labels: readonly string[], value: number];

type MetricType = 'counter' | 'gauge';

export interface Family {
  readonly name: string;
  readonly help: string;
}

/** Adds a measurement, in the unit at the end of the metric's name. */
export type Observe = (value: number, times?: number) => void;

/** A line of a table: constant labels, and a number that is read. */
export interface CounterSeries {
  readonly labels: Readonly<Record<string, string>>;
  readonly read: () => number;
}

export class MetricRegistry {
  /** Each renders one metric, in the order of the text. */
  readonly #families: (() => string | Promise<string>)[] = [];

  /** The content type of render()'s text. */
  readonly contentType: string = 'text/plain; version=0.0.4; charset=utf-8';

  /** A number that is read at each scrape. */
  reading(type: MetricType, family: Family, read: () => number | Promise<number>): void {
    this.#families.push(async () => `${headOf(family, type)}\n${family.name} ${await read()}`);
  }

  /** Numbers with labels, read at each scrape. Of two samples with the same labels, the last one counts. */
  readings(type: MetricType, family: Family, labelNames: readonly string[], read: () => readonly Sample[]): void {
    this.#families.push(() => {
      const series = new Map(read().map(([values, value]) => [printed(labelled(labelNames, values)), value]));
      const lines = Array.from(series, ([labels, value]) => `${family.name}{${labels}} ${value}`);
      return [headOf(family, type), ...lines].join('\n');
    });
  }

  /** Counters whose label sets are known from the start. gRPC has a thousand, so their labels are printed only once. */
  table(family: Family, rows: readonly CounterSeries[]): void {
    const head = headOf(family, 'counter');
    const lines = rows.map(({ labels, read }) => ({ start: `\n${family.name}{${printed(labels)}} `, read }));
    this.#families.push(() => {
      let text = head;
      for (const { start, read } of lines) text += start + read();
      return text;
    });
  }

  histogram(family: Family, buckets: readonly number[]): Observe {
    return this.histograms(family, [], buckets)();
  }

  /**
   * Returns the Observe for given label values. It is created once. Callers keep it, because looking it up costs more
   * than observing.
   */
  histograms(
    family: Family,
    labelNames: readonly string[],
    buckets: readonly number[],
  ): (...labels: string[]) => Observe {
    const children = new Map<string, Histogram>();
    this.#families.push(() => {
      const lines = [...children].flatMap(([labels, child]) => child.lines(family.name, labels));
      return [headOf(family, 'histogram'), ...lines].join('\n');
    });
    return (...values) => {
      const labels = printed(labelled(labelNames, values));
      let child = children.get(labels);
      if (child === undefined) children.set(labels, (child = new Histogram(buckets)));
      const histogram = child;
      return (value, times) => histogram.observe(value, times);
    };
  }

  /** All metrics in Prometheus's text format, made in slices. */
  async render(): Promise<string> {
    const parts: string[] = [];
    const slices = new Slices(REAL_CLOCK);
    for (const family of this.#families) {
      parts.push(await family());
      if (slices.isOver) await slices.next();
    }
    return `${parts.join('\n')}\n`;
  }
}

function labelled(names: readonly string[], values: readonly string[]): Record<string, string> {
  return Object.fromEntries(names.map((name, at) => [name, values[at] ?? '']));
}

/** 'op="Put",success="true"' */
function printed(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}="${escaped(value)}"`)
    .join(',');
}

function headOf({ name, help }: Family, type: MetricType | 'histogram'): string {
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}`;
}

const escaped = (value: string): string => value.replace(/[\\"\n]/g, (c) => (c === '\n' ? '\\n' : `\\${c}`));
