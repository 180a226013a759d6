/**
 * Wraps the metrics library. No other file knows it. (prom-client 15.1.3 is the last version under that name; its
 * successor @prometheus-io/client needs Node 22.)
 *
 * There are two kinds of metric. A number that another part keeps is read at each scrape and costs nothing in between.
 * A distribution is observed as it happens, without the library (Histogram).
 *
 * The library is loaded at the first scrape, and only the files of it that are used. All 88 would block the event loop
 * for 50 ms.
 */

import type { Registry } from 'prom-client';
import { REAL_CLOCK } from '../../clock/index.ts';
import { Slices } from '../../scheduler/index.ts';

/** Label values, in the order of the metric's label names, and the value. */
export type MetricSample = readonly [labels: readonly string[], value: number];

/** Reads a metric's numbers, now or soon. */
type ReadSamples = () => Iterable<MetricSample> | Promise<Iterable<MetricSample>>;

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

interface Library extends Pick<typeof import('prom-client'), 'Counter' | 'Gauge'> {
  readonly registry: Registry;
}

export class MetricRegistry {
  /** Each renders one metric, in the order of the text. */
  readonly #families: ((library: Library) => string | Promise<string>)[] = [];
  #library: Promise<Library> | undefined;

  readonly contentType: string = 'text/plain; version=0.0.4; charset=utf-8';

  /** A number that is read at each scrape. */
  reading(type: 'counter' | 'gauge', family: Family, read: () => number | Promise<number>): void {
    this.readings(type, family, [], () => {
      const value = read();
      return value instanceof Promise ? value.then((later) => [[[], later]]) : [[[], value]];
    });
  }

  /** Numbers with labels, read at each scrape. */
  readings(type: 'counter' | 'gauge', family: Family, labelNames: readonly string[], read: ReadSamples): void {
    let isMade = false;
    this.#families.push((library) => {
      if (!isMade) makeMetric(library, type, { ...family, labelNames: [...labelNames] }, read);
      isMade = true;
      return library.registry.getSingleMetricAsString(family.name);
    });
  }

  /**
   * Counters whose label sets are known from the start. The gRPC table has a thousand of them. The library would take
   * 10 ms to print it; with labels that were printed before, it takes a fraction of one.
   */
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
    this.#library ??= loadLibrary();
    const library = await this.#library;
    const parts: string[] = [];
    const slices = new Slices(REAL_CLOCK);
    for (const family of this.#families) {
      parts.push(await family(library));
      if (slices.isOver) await slices.next();
    }
    return `${parts.join('\n')}\n`;
  }
}

async function loadLibrary(): Promise<Library> {
  type Package = typeof import('prom-client');
  const load = async <Name extends keyof Package>(name: Name): Promise<Package[Name]> => {
    const module: unknown = await import(`prom-client/lib/${name.toLowerCase()}.js`);
    return (module as { readonly default: Package[Name] }).default;
  };
  const registry = new (await load('Registry'))();
  return { Counter: await load('Counter'), Gauge: await load('Gauge'), registry };
}

/** A metric of the library that reads its numbers at each scrape. */
function makeMetric(
  { Counter, Gauge, registry }: Library,
  type: 'counter' | 'gauge',
  options: Family & { readonly labelNames: string[] },
  read: ReadSamples,
): void {
  const { labelNames } = options;
  if (type === 'gauge') {
    const gauge = new Gauge({
      ...options,
      registers: [registry],
      collect: async () => {
        const samples = await read();
        gauge.reset();
        for (const [values, value] of samples) gauge.set(labelled(labelNames, values), value);
      },
    });
    return;
  }
  const counter = new Counter({
    ...options,
    registers: [registry],
    collect: async () => {
      const samples = await read();
      counter.reset();
      for (const [values, value] of samples) counter.inc(labelled(labelNames, values), value);
    },
  });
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

function headOf({ name, help }: Family, type: 'counter' | 'histogram'): string {
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}`;
}

const escaped = (value: string): string => value.replace(/[\\"\n]/g, (c) => (c === '\n' ? '\\n' : `\\${c}`));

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
