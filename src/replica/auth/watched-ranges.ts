/**
 * The permitted ranges that one caller's watchers rely on. None is dropped while the caller has a stream: a range that
 * is not renewed would outlive its permission. Many ranges are joined instead, where the keys between are permitted:
 *
 *     job-1  job-2  job-7  x      job-1 to x is rejected, so each half is tried      job-1 to job-2  job-7  x
 */

import { type ErrorCode, type Key, type KeyRange, present } from '../../base/index.ts';

/** At this number, watchers that need another range are rejected. */
export const WATCHED_MAX = 10_000;
/** Up to this number, ranges are renewed one by one. More are joined. */
const SEPARATE_MAX = 100;

/** The upstream's answer for a range. */
export interface Known {
  readonly range: KeyRange;
  readonly rejection: ErrorCode | undefined;
  /** The time at which the question was sent. */
  readonly asOf: number;
}

/** Resolves to `before` if the upstream cannot be asked. */
type Ask = (range: KeyRange, before: Known) => Promise<Known>;

export class WatchedRanges {
  readonly #byName = new Map<string, Known>();

  /** Returns false if there is no room. */
  add(known: Known): boolean {
    const name = nameOf(known.range);
    if (this.#byName.size >= WATCHED_MAX && !this.#byName.has(name)) return false;
    this.#byName.set(name, known);
    return true;
  }

  get(range: KeyRange): Known | undefined {
    return this.#byName.get(nameOf(range));
  }

  /** Asks again for all ranges, and resolves to the answers. Ranges that are added meanwhile stay. */
  async renew(ask: Ask): Promise<readonly Known[]> {
    const before = [...this.#byName.values()];
    const answers =
      before.length > SEPARATE_MAX
        ? await askJoined(before.toSorted(byKey), ask)
        : await Promise.all(before.map((known) => ask(known.range, known)));
    for (const { range } of before) this.#byName.delete(nameOf(range));
    for (const answer of answers) this.#byName.set(nameOf(answer.range), answer);
    return answers;
  }
}

/** Resolves to answers that cover all of the ranges. */
async function askJoined(sorted: readonly Known[], ask: Ask): Promise<readonly Known[]> {
  const first = present(sorted[0], 'a range');
  if (sorted.length === 1) return [await ask(first.range, first)];
  const end = sorted.map(({ range }) => endOf(range)).reduce((a, b) => (a > b ? a : b));
  const answer = await ask({ key: first.range.key, end }, first);
  // The upstream cannot be asked.
  if (answer === first) return sorted;
  if (answer.rejection === undefined) return [answer];
  const middle = sorted.length >> 1;
  const halves = await Promise.all([askJoined(sorted.slice(0, middle), ask), askJoined(sorted.slice(middle), ask)]);
  return halves.flat();
}

const byKey = ({ range: a }: Known, { range: b }: Known): number => Number(a.key > b.key) - Number(a.key < b.key);

export const endOf = ({ key, end }: KeyRange): Key => end ?? `${key}\0`;

/** The length tells where the key ends: keys may have any byte. */
export const nameOf = ({ key, end }: KeyRange): string => `${key.length} ${key}${end ?? ''}`;
