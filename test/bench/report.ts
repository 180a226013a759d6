/**
 * The table: medians of the rounds with least and most, side by side, and how many times better this node is, by the
 * ratio of the medians (above 1 is better, whichever way the measure goes).
 */

import { present } from '../../src/base/index.ts';
import type { Sample } from './sample.ts';
import type { Side } from './server-process.ts';

export interface Spread {
  readonly median: number;
  readonly least: number;
  readonly most: number;
}

export interface Row {
  readonly measure: string;
  readonly unit: string;
  readonly ours: Spread | undefined;
  readonly etcd: Spread | undefined;
  /** How many times better ours is; undefined without both sides. */
  readonly timesBetter: number | undefined;
  /** The least that this is meant to be; undefined where there is no goal. */
  readonly goal: number | undefined;
  readonly title: string;
  readonly isAside: boolean;
}

/** A row for each measure of each work, in the order of their first samples. */
export function rowsOf(samples: readonly Sample[]): Row[] {
  const byMeasure = new Map<string, Sample[]>();
  for (const sample of samples) {
    const key = `${sample.title}\n${sample.measure}`;
    byMeasure.set(key, [...(byMeasure.get(key) ?? []), sample]);
  }
  return [...byMeasure.values()].map((all) => {
    const { measure, unit, better, goal, title, isAside = false } = present(all[0], 'a sample of the measure');
    const ours = spreadOf(all, 'ours');
    const etcd = spreadOf(all, 'etcd');
    return { measure, unit, ours, etcd, timesBetter: ratioOf(ours, etcd, better), goal, title, isAside };
  });
}

function spreadOf(samples: readonly Sample[], side: Side): Spread | undefined {
  const values = samples
    .filter((sample) => sample.side === side)
    .map(({ value }) => value)
    .sort((a, b) => a - b);
  if (values.length === 0) return undefined;
  const middle = Math.floor(values.length / 2);
  const upper = present(values[middle], 'the middle');
  const lower = values.length % 2 === 1 ? upper : present(values[middle - 1], 'below the middle');
  return { median: (lower + upper) / 2, least: present(values[0], 'least'), most: present(values.at(-1), 'most') };
}

function ratioOf(ours: Spread | undefined, etcd: Spread | undefined, better: Sample['better']): number | undefined {
  if (ours === undefined || etcd === undefined || better === 'neither') return undefined;
  const ratio = better === 'more' ? ours.median / etcd.median : etcd.median / ours.median;
  return Number.isFinite(ratio) && ratio > 0 ? ratio : undefined;
}

const HEAD = ['work', 'unit', 'watchraft', 'etcd', 'times better', 'goal'] as const;

/** All rows, for the terminal. */
export function tableOf(rows: readonly Row[]): string {
  return markdown(
    HEAD,
    2,
    rows.map(({ measure, unit, ours, etcd, timesBetter, goal }) => [
      measure,
      unit,
      textOf(ours),
      textOf(etcd),
      ...[timesBetter, goal].map((ratio) => (ratio === undefined ? '' : number(ratio))),
    ]),
  );
}

/** The rows for the page, without the asides. Each title has a table, and is its heading if there are several. */
export function pageOf(rows: readonly Row[]): string {
  const byTitle = new Map<string, Row[]>();
  for (const row of rows) if (!row.isAside) byTitle.set(row.title, [...(byTitle.get(row.title) ?? []), row]);
  const tables = [...byTitle].map(([title, some]) => {
    const isRace = some.some(({ etcd }) => etcd !== undefined);
    const cells = some.map(({ measure, unit, ours, etcd, timesBetter }) => [
      measure,
      textOf(ours, unit),
      ...(isRace ? [textOf(etcd, unit), timesBetter === undefined ? '' : number(timesBetter)] : []),
    ]);
    const table = markdown(['', 'watchraft', ...(isRace ? ['etcd', 'times better'] : [])], 1, cells);
    return byTitle.size === 1 ? table : `### ${title}\n\n${table}`;
  });
  return tables.join('\n');
}

/** The first columns are texts, the others numbers. */
function markdown(head: readonly string[], texts: number, rows: readonly (readonly string[])[]): string {
  const lines = [head, head.map((_, i) => (i < texts ? '---' : '---:')), ...rows];
  return `${lines.map((cells) => `| ${cells.join(' | ')} |`).join('\n')}\n`;
}

function textOf(spread: Spread | undefined, unit = ''): string {
  if (spread === undefined) return '';
  const { median, least, most } = spread;
  const range = least === most ? '' : ` (${number(least)} – ${number(most)})`;
  return `${number(median)}${unit.startsWith('1/') ? unit.slice(1) : unit && ` ${unit}`}${range}`;
}

/** Three digits that count, and thousands apart. */
function number(value: number): string {
  return value.toLocaleString('en', { maximumSignificantDigits: 3 });
}

/** How long it took, in a line. */
export function timesOf(seconds: ReadonlyMap<string, number>): string {
  const all = [...seconds.values()].reduce((sum, one) => sum + one, 0);
  const works = [...seconds].map(([name, one]) => `${name} ${Math.round(one)}`).join(', ');
  return `Seconds, all rounds together: ${works}; in all ${(all / 60).toFixed(1)} minutes.`;
}

const END = '<!-- end of the table -->';

/**
 * The document with one table replaced, all else as it was: the one between the mark that names how it is made, by all
 * works or by those that `--only` selected, and the next end. Throws if the document has no such marks.
 */
export function withTable(document: string, table: string, only?: string): string {
  const mark = `<!-- table: npm run bench -- ${only === undefined ? '' : `--only ${only} `}--write -->`;
  const begin = document.indexOf(mark);
  const end = document.indexOf(END, begin);
  if (begin < 0 || end < 0) throw new Error(`the document has no marks for the table: ${mark} … ${END}`);
  return `${document.slice(0, begin + mark.length)}\n\n${table}\n${document.slice(end)}`;
}
