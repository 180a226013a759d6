/**
 * A set of keys made of ranges. Overlapping and adjacent ranges are merged, so a user who may read [a, c) by one role
 * and [c, f) by another may read [b, e):
 *
 *     added        [a, c)  [c, f)   [m]          [x, infinity)
 *     kept         [a, f)           [m, m\0)     [x, infinity)
 */

import { present } from './assert.ts';
import type { Key, KeyRange, KeysInOrder } from './key.ts';

interface Span {
  readonly key: Key;
  /** Exclusive. */
  readonly end: Key;
}

/** The exclusive end of a range. A single key is the range from itself to the next possible key. */
export const exclusiveEnd = ({ key, end }: KeyRange): Key => end ?? `${key}\0`;

export class RangeSet {
  /** Sorted. No two overlap or touch. */
  readonly #spans: Span[] = [];

  constructor(ranges: Iterable<KeyRange> = []) {
    // In sorted order each range is added at the end.
    for (const range of [...ranges].sort((a, b) => Number(a.key > b.key) - Number(a.key < b.key))) this.add(range);
  }

  /** An empty or reversed range adds nothing. */
  add(range: KeyRange): void {
    let { key } = range;
    let end = exclusiveEnd(range);
    if (key >= end) return;
    const after = this.#countUpTo(end);
    let first = after;
    for (let span = this.#spans[first - 1]; span !== undefined && span.end >= key; span = this.#spans[--first - 1]) {
      if (span.key < key) key = span.key;
      if (span.end > end) end = span.end;
    }
    this.#spans.splice(first, after - first, { key, end });
  }

  addAll(other: RangeSet): void {
    for (const span of other.#spans) this.add(span);
  }

  has(key: Key): boolean {
    return this.#spanOf(key) !== undefined;
  }

  /** Whether every key of the range is in the set. For an empty or reversed range, whether its first key is. */
  contains(range: KeyRange): boolean {
    const span = this.#spanOf(range.key);
    return span !== undefined && exclusiveEnd(range) <= span.end;
  }

  /** Whether all of the keys are in the set. It looks at one key per span. */
  containsAll(keys: KeysInOrder): boolean {
    let key = keys.firstFrom('');
    while (key !== undefined) {
      const span = this.#spanOf(key);
      if (span === undefined) return false;
      key = keys.firstFrom(span.end);
    }
    return true;
  }

  #spanOf(key: Key): Span | undefined {
    const span = this.#spans[this.#countUpTo(key) - 1];
    return span !== undefined && key < span.end ? span : undefined;
  }

  /** The number of spans that begin at or before `key`. */
  #countUpTo(key: Key): number {
    let low = 0;
    let high = this.#spans.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (present(this.#spans[middle], 'a span').key <= key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
