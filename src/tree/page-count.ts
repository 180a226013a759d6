/**
 * Counts keys in the tree of keys (page-tree.ts). Of a page that is in the range as a whole, and has not changed since,
 * the sum is known (page-sums.ts). So a count of ten million keys looks at some hundred pages.
 */

import { KEY_INFINITY, type Key } from '../base/index.ts';
import { PageKey } from './page-key.ts';
import type { PageSums } from './page-sums.ts';
import { childFor, childOf, type Pages } from './pages.ts';

/** Whether the key with these numbers was alive. */
export type WasAlive = (words: Uint32Array, at: number) => boolean;

/** The range of the count that is running. */
const FROM = new PageKey();
const END = new PageKey();

export class PageCount {
  readonly #leaves: Pages;
  readonly #inner: Pages;
  readonly #sums: PageSums;
  readonly #revision: number;
  readonly #wasAlive: WasAlive;
  /** The keys that were alive. */
  count = 0;
  /** Where to continue; undefined at the end. */
  next: Key | undefined;
  /** How many more keys and pages can be looked at. */
  left: number;

  /** Counts what was alive at `revision`. `wasAlive` decides that for a key that may have changed since. */
  constructor(leaves: Pages, inner: Pages, sums: PageSums, revision: number, max: number, wasAlive: WasAlive) {
    this.#leaves = leaves;
    this.#inner = inner;
    this.#sums = sums;
    this.#revision = revision;
    this.left = max;
    this.#wasAlive = wasAlive;
  }

  /** Counts the keys with from <= key < end below this page, which is so many levels above the leaves. */
  add(page: number, height: number, from: Key, end: Key): void {
    FROM.set(from);
    END.set(end);
    this.#add(page, height, from === '' ? undefined : FROM, end === KEY_INFINITY ? undefined : END);
  }

  /** Begins with the page's first key if `from` is undefined, and goes to its last if `end` is. */
  #add(page: number, height: number, from: PageKey | undefined, end: PageKey | undefined): void {
    const pages = height === 0 ? this.#leaves : this.#inner;
    if (from === undefined && end === undefined && this.#sums.newestIn(pages, page) <= this.#revision) {
      this.left--;
      this.count += this.#sums.aliveIn(pages, page);
    } else if (height === 0) this.#addLeaf(page, from, end);
    else this.#addChildren(page, height, from, end);
  }

  #addLeaf(leaf: number, from: PageKey | undefined, end: PageKey | undefined): void {
    const leaves = this.#leaves;
    const words = leaves.wordsOf(leaf);
    const first = from === undefined ? 0 : leaves.find(leaf, from);
    const stop = end === undefined ? leaves.countOf(leaf) : leaves.find(leaf, end);
    for (let slot = first; slot < stop; slot++) if (this.#wasAlive(words, leaves.cellAt(leaf, slot))) this.count++;
    this.left -= Math.max(1, stop - first);
  }

  #addChildren(page: number, height: number, from: PageKey | undefined, end: PageKey | undefined): void {
    const inner = this.#inner;
    const first = from === undefined ? 0 : childFor(inner, page, from);
    const last = end === undefined ? inner.countOf(page) : childFor(inner, page, end);
    for (let child = first; child <= last && this.next === undefined; child++) {
      if (this.left <= 0 && child > first) {
        const separator = new PageKey();
        inner.read(page, child - 1, separator);
        this.next = separator.toKey();
        return;
      }
      const below = childOf(inner, page, child);
      this.#add(below, height - 1, child === first ? from : undefined, child === last ? end : undefined);
    }
  }
}
