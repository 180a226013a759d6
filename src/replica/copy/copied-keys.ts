/** Which keys a replica copies: all, or those that begin with one of the prefixes of --prefix. */

import { type Key, type KeyRange, prefixEnd, RangeSet } from '../../base/index.ts';

/** The smallest key. */
const FIRST_KEY = '\0';

export class CopiedKeys {
  /** Sorted, without duplicates. An empty prefix stands for all keys. */
  readonly prefixes: readonly Key[];
  /** The ranges of the prefixes: disjoint and sorted. */
  readonly ranges: readonly KeyRange[];
  readonly #set: RangeSet;

  /** Without a prefix all keys are copied. */
  constructor(prefixes: readonly Key[]) {
    const sorted = [...new Set(prefixes.length === 0 ? [''] : prefixes)].sort();
    // /a covers /a/b.
    this.prefixes = sorted.filter((prefix, at) => !sorted.some((other, i) => i < at && prefix.startsWith(other)));
    this.ranges = this.prefixes.map((prefix) => ({ key: prefix || FIRST_KEY, end: prefixEnd(prefix) }));
    this.#set = new RangeSet(this.ranges);
  }

  get isEverything(): boolean {
    return this.prefixes[0] === '';
  }

  has(key: Key): boolean {
    return this.isEverything || this.#set.has(key);
  }

  holds(range: KeyRange): boolean {
    return this.isEverything || this.#set.contains(range);
  }

  isSame({ prefixes }: CopiedKeys): boolean {
    return prefixes.length === this.prefixes.length && prefixes.every((prefix, at) => prefix === this.prefixes[at]);
  }
}
