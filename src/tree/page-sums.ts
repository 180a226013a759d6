/**
 * What each page of the tree of keys (page-tree.ts) knows about the keys below it: how many are alive, how many have a
 * past, and a revision after which none of them has changed.
 *
 *     inner              [ 70 alive, 9 ]                  all keys at revision 9 or later: 70
 *                        /             \
 *     leaves     [ 40 alive, 9 ]   [ 30 alive, 6 ]        at revision 7: look into the first leaf, and add 30
 *
 * A key has a past if a compaction may find something to remove: revisions before the newest, or a delete.
 *
 * Each page knows the page above it, so a change goes up from the leaf, through three pages if there are ten million
 * keys. Changes in a row to one leaf go up together: when another leaf changes, or when the sums are needed.
 */

import type { Pages } from './pages.ts';

// The offsets of the numbers in a page's header.
const PARENT = 0;
const ALIVE = 1;
const PASTS = 2;
const NEWEST = 3;
const NEWEST_HIGH = 4;

const WORD = 0x1_0000_0000;

/** Returns the traits of the key with these numbers: IS_ALIVE, HAS_PAST, their sum, or 0. */
export type TraitsOf = (words: Uint32Array, at: number) => number;
export const IS_ALIVE = 1;
export const HAS_PAST = 2;

export class PageSums {
  readonly #leaves: Pages;
  readonly #inner: Pages;
  readonly #traitsOf: TraitsOf;
  /** Changes that the pages do not have yet. Leaf 0: there are none. */
  readonly #pending = { leaf: 0, alive: 0, pasts: 0, revision: 0 };

  constructor(leaves: Pages, inner: Pages, traitsOf: TraitsOf) {
    this.#leaves = leaves;
    this.#inner = inner;
    this.#traitsOf = traitsOf;
  }

  aliveIn(pages: Pages, page: number): number {
    this.#settle();
    return pages.wordsOf(page)[pages.sumsAt(page) + ALIVE] as number;
  }

  pastsIn(pages: Pages, page: number): number {
    this.#settle();
    return pages.wordsOf(page)[pages.sumsAt(page) + PASTS] as number;
  }

  /** No key of the page has changed after this revision. */
  newestIn(pages: Pages, page: number): number {
    this.#settle();
    const at = pages.sumsAt(page);
    const words = pages.wordsOf(page);
    return (words[at + NEWEST] as number) + (words[at + NEWEST_HIGH] as number) * WORD;
  }

  /** The traits of a key in the leaf were `before`, and are `after` since this revision. */
  changed(leaf: number, before: number, after: number, revision: number): void {
    const pending = this.#pending;
    if (leaf !== pending.leaf) this.#settle();
    pending.leaf = leaf;
    pending.alive += (after & IS_ALIVE) - (before & IS_ALIVE);
    pending.pasts += ((after & HAS_PAST) - (before & HAS_PAST)) / HAS_PAST;
    if (revision > pending.revision) pending.revision = revision;
  }

  /** Must come before anything else reads or writes the sums. */
  #settle(): void {
    const pending = this.#pending;
    const { leaf, alive, pasts, revision } = pending;
    if (leaf === 0) return;
    pending.leaf = pending.alive = pending.pasts = pending.revision = 0;
    const low = revision >>> 0;
    const high = (revision - low) / WORD;
    let pages = this.#leaves;
    for (let page = leaf; page !== 0; pages = this.#inner) {
      const words = pages.wordsOf(page);
      const at = pages.sumsAt(page);
      const newestHigh = words[at + NEWEST_HIGH] as number;
      if (newestHigh < high || (newestHigh === high && (words[at + NEWEST] as number) < low)) {
        words[at + NEWEST] = low;
        words[at + NEWEST_HIGH] = high;
      } else if (alive === 0 && pasts === 0) {
        // The pages above already have this revision.
        return;
      }
      words[at + ALIVE] = (words[at + ALIVE] as number) + alive;
      words[at + PASTS] = (words[at + PASTS] as number) + pasts;
      page = words[at + PARENT] as number;
    }
  }

  /** Sets the page above; 0 for the root. */
  setParent(pages: Pages, page: number, parent: number): void {
    this.#settle();
    pages.wordsOf(page)[pages.sumsAt(page) + PARENT] = parent;
  }

  /** `root` is above `page`, which was the root, and has no other child yet. */
  grew(pages: Pages, page: number, root: number): void {
    this.#add(pages, page, this.#inner, root);
    this.setParent(pages, page, root);
  }

  /** The keys of `next` were in `leaf`. */
  splitLeaf(leaf: number, next: number): void {
    const leaves = this.#leaves;
    const words = leaves.wordsOf(next);
    let alive = 0;
    let pasts = 0;
    for (let slot = leaves.countOf(next) - 1; slot >= 0; slot--) {
      const traits = this.#traitsOf(words, leaves.cellAt(next, slot));
      if ((traits & IS_ALIVE) !== 0) alive++;
      if ((traits & HAS_PAST) !== 0) pasts++;
    }
    this.#divide(leaves, leaf, next, alive, pasts);
  }

  /** `children` of `next` were below `page`. */
  splitInner(page: number, next: number, children: Iterable<number>, below: Pages): void {
    let alive = 0;
    let pasts = 0;
    for (const child of children) {
      alive += this.aliveIn(below, child);
      pasts += this.pastsIn(below, child);
      this.setParent(below, child, next);
    }
    this.#divide(this.#inner, page, next, alive, pasts);
  }

  /** All keys of `right` are in `left`, too, from now on. */
  joined(pages: Pages, left: number, right: number): void {
    this.#add(pages, right, pages, left);
  }

  #add(pages: Pages, page: number, toPages: Pages, to: number): void {
    this.#settle();
    const words = toPages.wordsOf(to);
    const at = toPages.sumsAt(to);
    words[at + ALIVE] = (words[at + ALIVE] as number) + this.aliveIn(pages, page);
    words[at + PASTS] = (words[at + PASTS] as number) + this.pastsIn(pages, page);
    const newest = this.newestIn(pages, page);
    if (newest <= this.newestIn(toPages, to)) return;
    words[at + NEWEST] = newest;
    words[at + NEWEST_HIGH] = Math.floor(newest / WORD);
  }

  #divide(pages: Pages, page: number, next: number, alive: number, pasts: number): void {
    this.#settle();
    const words = pages.wordsOf(page);
    const at = pages.sumsAt(page);
    const nextWords = pages.wordsOf(next);
    const nextAt = pages.sumsAt(next);
    words[at + ALIVE] = (words[at + ALIVE] as number) - alive;
    words[at + PASTS] = (words[at + PASTS] as number) - pasts;
    nextWords[nextAt + ALIVE] = alive;
    nextWords[nextAt + PASTS] = pasts;
    nextWords[nextAt + NEWEST] = words[at + NEWEST] as number;
    nextWords[nextAt + NEWEST_HIGH] = words[at + NEWEST_HIGH] as number;
  }
}
