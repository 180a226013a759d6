/**
 * A time series of one or two lines. The heading shows the current value, or the one under the pointer.
 */

import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import UPlot from 'uplot';
import { SAMPLES_MAX } from '../api/cluster.ts';
import { duration } from '../text/numbers.ts';

export interface ChartLine {
  /** Undefined for the one line of its chart. */
  readonly name?: string;
  /** Null: there was nothing to measure. */
  readonly values: readonly (number | null)[];
}

interface ChartProps {
  readonly title: string;
  readonly times: readonly number[];
  readonly lines: readonly ChartLine[];
  readonly format: (value: number) => string;
  readonly unit?: string;
  /** The lowest maximum of the y axis, so that noise does not fill the chart. */
  readonly highMin: number;
}

const HEIGHT = 84;

export function Chart({ title, times, lines, format, unit = '', highMin }: ChartProps) {
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot>(undefined);
  const pointed = useSignal<number | undefined>(undefined);
  useEffect(() => {
    const element = container.current;
    if (element === null) return undefined;
    const made = new UPlot(optionsOf(element, lines.length, format, highMin), [[]], element);
    made.hooks.setCursor = [({ cursor }) => (pointed.value = cursor.idx ?? undefined)];
    plot.current = made;
    const resized = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: HEIGHT }));
    resized.observe(element);
    return () => {
      resized.disconnect();
      made.destroy();
    };
  }, []);
  useEffect(() => {
    plot.current?.setData([[...times], ...lines.map(({ values }) => [...values])]);
  }, [times, lines]);

  const at = pointed.value !== undefined && pointed.value < times.length ? pointed.value : undefined;
  const said = lines.map(({ name, values }) => ({ name, value: valueAt(values, at), now: valueAt(values, undefined) }));
  const text = said.map(({ name = '', now }) =>
    now === null ? 'nothing yet' : `${format(now)}${unit} ${name}`.trim(),
  );
  return (
    <div class="chart" role="img" aria-label={`${title}: ${text.join(', ')}`}>
      <div>
        <span class="title">{title}</span>
        <span class="values">
          {said.map(({ name, value }, line) => (
            <span key={line} class={`value line-${line}`}>
              {value === null ? '–' : format(value)}
              {value !== null && <small>{unit}</small>}
              {name !== undefined && <small class="name">{name}</small>}
            </span>
          ))}
        </span>
      </div>
      <div class="plot" ref={container} />
      <div class="times">
        <span>{duration(spanOf(times) * 1000)} ago</span>
        <span>{at === undefined ? 'now' : new Date((times[at] ?? 0) * 1000).toLocaleTimeString()}</span>
      </div>
    </div>
  );
}

/** Without a cursor: the newest that was measured, if that is not long ago. */
function valueAt(values: readonly (number | null)[], at: number | undefined): number | null {
  if (at !== undefined) return values[at] ?? null;
  return values.slice(-5).findLast((value) => value !== null) ?? null;
}

/** Seconds that the chart shows: it grows with what there is to show, up to all that is kept. */
function spanOf(times: ArrayLike<number>): number {
  const seen = (times[times.length - 1] ?? 0) - (times[0] ?? 0);
  const step = seen <= 60 ? 15 : 60;
  return Math.min(Math.max(Math.ceil(seen / step) * step, step), SAMPLES_MAX);
}

/** A value between two gaps has no line: it is drawn as a point. */
function lonePoints(plot: UPlot, line: number): number[] {
  const values = plot.data[line] ?? [];
  return Array.from(values.keys()).filter(
    (at) => values[at] != null && values[at - 1] == null && values[at + 1] == null,
  );
}

function optionsOf(element: Element, lines: number, format: (value: number) => string, highMin: number): UPlot.Options {
  // A canvas cannot use CSS variables, so they are resolved here.
  const colour = (name: string): string => getComputedStyle(element).getPropertyValue(name);
  const drawn = (line: number): UPlot.Series => ({
    stroke: () => colour(`--drawn-${line}`),
    ...(line === 0 ? { fill: () => colour('--drawn-below') } : {}),
    width: 1.5,
    points: { show: false, filter: lonePoints },
    spanGaps: false,
  });
  return {
    width: element.clientWidth,
    height: HEIGHT,
    padding: [6, 0, 6, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, points: { size: 6 } },
    scales: {
      x: { time: true, range: (plot) => [(plot.data[0].at(-1) ?? 0) - spanOf(plot.data[0]), plot.data[0].at(-1) ?? 0] },
      y: { range: (_plot, _low, high) => [0, Math.max(high * 1.15, highMin)] },
    },
    axes: [
      { show: false },
      {
        size: 42,
        gap: 4,
        // uPlot scales whole numbers only.
        font: '11px "Geist Variable", system-ui, sans-serif',
        stroke: () => colour('--drawn-text'),
        grid: { stroke: () => colour('--drawn-grid'), width: 1 },
        ticks: { show: false },
        space: 30,
        values: (_plot, splits) => splits.map((value) => format(value)),
      },
    ],
    series: [{}, ...Array.from({ length: lines }, (_, line) => drawn(line))],
  };
}
