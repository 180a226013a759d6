/** A line diff of two values, with context. */

import { diffLines } from 'diff';
import type { Key } from '../text/bytes.ts';
import { plural } from '../text/numbers.ts';
import { readable } from './value.tsx';

/** Lines that are the same, shown on each side of a change. */
const AROUND = 3;
/** Very different long texts are not worth the time. */
const COMPARING_MS_MAX = 200;

interface DiffLine {
  readonly mark: '+' | '-' | ' ' | '…';
  readonly text: string;
}

interface DifferenceProps {
  readonly from: Key;
  readonly to: Key;
}

export function Difference({ from, to }: DifferenceProps) {
  if (from === to) return <p class="soft note">The values are the same.</p>;
  const parts = diffLines(ended(readable(from)), ended(readable(to)), { timeout: COMPARING_MS_MAX });
  if (parts === undefined) return <p class="soft note">The values are too long and too different to be compared.</p>;
  const lines = parts.flatMap(({ added, removed, value }, at) => {
    const texts = value.replace(/\n$/, '').split('\n');
    const mark = added ? '+' : removed ? '-' : ' ';
    const all = texts.map((text): DiffLine => ({ mark, text }));
    return mark === ' ' ? folded(all, at === 0, at === parts.length - 1) : all;
  });
  return (
    <pre class="difference" aria-label="Difference" tabIndex={0}>
      {lines.map(({ mark, text }, at) => (
        <span key={at} class={{ '+': 'added', '-': 'removed', ' ': '', '…': 'left-out' }[mark]}>
          {`${mark} ${text}\n`}
        </span>
      ))}
    </pre>
  );
}

const ended = (text: string): string => (text.endsWith('\n') ? text : `${text}\n`);

function folded(lines: readonly DiffLine[], isFirst: boolean, isLast: boolean): readonly DiffLine[] {
  const before = isFirst ? 0 : AROUND;
  const after = isLast ? 0 : AROUND;
  const left = lines.length - before - after;
  if (left <= 1) return lines;
  const note: DiffLine = { mark: '…', text: `${plural(left, 'line')} the same` };
  return [...lines.slice(0, before), note, ...lines.slice(lines.length - after)];
}
