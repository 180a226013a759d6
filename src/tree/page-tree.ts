/**
 * Keys in order, each with a few numbers: a B+tree (Bayer and McCreight, 1972; Comer, "The Ubiquitous B-Tree", 1979) of
 * pages.
 *
 *     inner         link [ k ]        [ t ]            a separator's child has the keys from it on;
 *                    |      \            \             the link's child has the keys before the first
 *     leaves      [b d f g]->[k m p]---->[t u z]       all numbers are here; the link of a leaf is the next leaf
 *
 * A leaf has space for 60 to 90 usual keys, an inner page for 150 to 250. Ten million keys make a tree of four levels,
 * and nearly always only the last of them is not in the CPU's cache.
 *
 * Separators are as short as possible: between 'key-17' and 'key-21' it is 'key-2'.
 *
 * Each page knows what is below it (page-sums.ts): a count looks at few keys, and a sweep only at pages where something
 * may be removed.
 *
 * Nothing keeps a position in the tree. An iteration that was interrupted continues from the key that it had reached,
 * whatever has happened to the tree since.
 */

import { assert, KEY_INFINITY, type Key } from '../base/index.ts';
import { type KeyCursor, LeafCursor } from './key-cursor.ts';
import { PageCount, type WasAlive } from './page-count.ts';
import { commonLength, PageKey, Tails } from './page-key.ts';
import { HAS_PAST, IS_ALIVE, PageSums, type TraitsOf } from './page-sums.ts';
import { childFor, childOf, childrenOf, Pages } from './pages.ts';

/**
 * A page with fewer keys is joined with a neighbour. That is well under half a page, so the next delete does not undo a
 * split.
 */
const KEYS_SMALL = 16;

export class PageTree {
  readonly #tails = new Tails();
  readonly #leaves: Pages;
  readonly #inner: Pages = new Pages(1, this.#tails);
  readonly #sums: PageSums;
  readonly #traitsOf: TraitsOf;
  #root: number;
  /** The number of inner levels. */
  #depth = 0;
  #size = 0;
  readonly #key = new PageKey();
  readonly #before = new PageKey();
  readonly #separator = new PageKey();
  /** The path of the last search: the inner page of each level, and which child of it was taken. */
  readonly #pages: number[] = [];
  readonly #children: number[] = [];
  /**
   * The last leaf, if the last key was added at its end, else 0. The next key may belong there too, and need not be
   * searched for.
   */
  #end = 0;
  /** The numbers of the key that was last found or added, and its leaf and slot. */
  words: Uint32Array;
  at = 0;
  #leaf = 0;
  #slot = 0;

  /** Each key has `numbers` numbers of 32 bits, which determine its traits. */
  constructor(numbers: number, traitsOf: TraitsOf) {
    this.#leaves = new Pages(numbers, this.#tails);
    this.#sums = new PageSums(this.#leaves, this.#inner, traitsOf);
    this.#traitsOf = traitsOf;
    this.#root = this.#leaves.allocate();
    this.words = this.#leaves.wordsOf(this.#root);
  }

  get size(): number {
    return this.#size;
  }

  /** Keys that are alive. */
  get alive(): number {
    return this.#sums.aliveIn(this.#pagesAt(0), this.#root);
  }

  /** The memory in use. Free pages are left out, because new keys can use them. */
  get bytes(): number {
    return this.#leaves.bytes + this.#inner.bytes + this.#tails.bytes;
  }

  /** The part of `bytes` that is in V8's heap: the ends of long keys. */
  get heapBytes(): number {
    return this.#tails.bytes;
  }

  /** Whether the key is in the tree. If so, `words` and `at` are its numbers. */
  find(key: Key | PageKey): boolean {
    const wanted = this.#pageKey(key);
    const leaf = this.#descend(wanted);
    const slot = this.#leaves.find(leaf, wanted);
    if (!this.#leaves.found) return false;
    this.#locate(leaf, slot);
    return true;
  }

  /**
   * Adds the key, unless it is in the tree, and returns whether it did. `words` and `at` are its numbers; those of a
   * new key are 0.
   */
  add(key: Key | PageKey): boolean {
    const added = this.#pageKey(key);
    const leaves = this.#leaves;
    if (this.#end !== 0 && leaves.append(this.#end, added))
      return this.#added(this.#end, leaves.countOf(this.#end) - 1);
    for (;;) {
      const leaf = this.#descend(added);
      const slot = leaves.find(leaf, added);
      if (leaves.found) {
        this.#locate(leaf, slot);
        return false;
      }
      if (leaves.add(leaf, slot, added)) {
        this.#end = leaves.linkOf(leaf) === 0 && slot === leaves.countOf(leaf) - 1 ? leaf : 0;
        return this.#added(leaf, slot);
      }
      this.#splitLeaf(leaf, slot);
    }
  }

  /**
   * To be called when the numbers of the key that was last found or added have changed, at this revision. Its traits
   * were `before`, 0 for a new key.
   */
  changed(before: number, after: number, revision: number): void {
    this.#sums.changed(this.#leaf, before, after, revision);
  }

  /** Removes the key that `find` has found. Nothing else may be done with the tree in between. */
  removeFound(): void {
    this.#end = 0;
    this.#sums.changed(this.#leaf, this.#traitsOf(this.words, this.at), 0, 0);
    this.#leaves.remove(this.#leaf, this.#slot);
    this.#size--;
    if (this.#leaves.countOf(this.#leaf) < KEYS_SMALL) this.#joinLeaf();
  }

  #pageKey(key: Key | PageKey): PageKey {
    if (typeof key !== 'string') return key;
    this.#key.set(key);
    return this.#key;
  }

  #added(leaf: number, slot: number): true {
    this.#locate(leaf, slot);
    this.#size++;
    return true;
  }

  /**
   * Shows `visitor` the keys with from <= key < end in ascending order, until it returns false. Meanwhile no key may be
   * added or removed; numbers may change. To continue after `key` later: visit from `key + '\0'`, the least key greater
   * than it.
   */
  visit(from: Key, end: Key, visitor: (cursor: KeyCursor) => boolean): void {
    if (from >= end) return;
    const leaves = this.#leaves;
    const lastLeaf = end === KEY_INFINITY ? 0 : this.#descend(this.#pageKey(end));
    const lastStop = lastLeaf === 0 ? 0 : leaves.find(lastLeaf, this.#key);
    let leaf = this.#descend(this.#pageKey(from));
    let slot = leaves.find(leaf, this.#key);
    const cursor = new LeafCursor(leaves, this.#sums);
    for (; leaf !== 0; leaf = leaves.linkOf(leaf), slot = 0) {
      const stop = leaf === lastLeaf ? lastStop : leaves.countOf(leaf);
      for (; slot < stop; slot++) {
        cursor.move(leaf, slot);
        if (!visitor(cursor)) return;
      }
      if (leaf === lastLeaf) return;
    }
  }

  /**
   * Counts the keys with from <= key < end that were alive at `revision`. `wasAlive` decides that for a key that may
   * have changed since. Ends when it has looked at about `max` keys and pages.
   */
  count(from: Key, end: Key, revision: number, max: number, wasAlive: WasAlive): PageCount {
    const count = new PageCount(this.#leaves, this.#inner, this.#sums, revision, max, wasAlive);
    count.add(this.#root, this.#depth, from, end);
    return count;
  }

  /** Counts the keys with from <= key < end in a tree whose keys are all alive, and have no revisions. */
  countAll(from: Key, end: Key): number {
    return this.count(from, end, 0, Number.POSITIVE_INFINITY, () => true).count;
  }

  /**
   * Shows `visitor` the keys from `from` on in ascending order, and removes those for which it returns 'remove', until
   * it returns 'stop'. Leaves out pages in which no key has a past.
   */
  sweep(from: Key, visitor: (cursor: KeyCursor) => 'keep' | 'remove' | 'stop'): void {
    this.#end = 0;
    const leaves = this.#leaves;
    const cursor = new LeafCursor(leaves, this.#sums);
    const next = new PageKey();
    next.set(from);
    for (let isOver = false; !isOver; ) {
      const leaf = this.#descendToPast(this.#root, 0, next);
      if (leaf === 0) return;
      let slot = leaves.find(leaf, next);
      isOver = !this.#readEnd(next);
      while (slot < leaves.countOf(leaf)) {
        cursor.move(leaf, slot);
        const before = this.#traitsOf(cursor.words, cursor.at);
        const wanted = visitor(cursor);
        cursor.changed(before, wanted === 'remove' ? 0 : this.#traitsOf(cursor.words, cursor.at), 0);
        if (wanted === 'stop') {
          isOver = true;
          break;
        }
        if (wanted === 'keep') slot++;
        else {
          leaves.remove(leaf, slot);
          this.#size--;
        }
      }
      if (leaves.countOf(leaf) < KEYS_SMALL) this.#joinLeaf();
    }
  }

  /** Checks that every key is in order and in the right page, and what the pages know of them. For tests. */
  check(): void {
    let count = 0;
    let alive = 0;
    let pasts = 0;
    let before: Key | undefined;
    this.visit('', KEY_INFINITY, ({ key, words, at }) => {
      assert(before === undefined || before < key, 'keys out of order');
      before = key;
      count++;
      const traits = this.#traitsOf(words, at);
      if ((traits & IS_ALIVE) !== 0) alive++;
      if ((traits & HAS_PAST) !== 0) pasts++;
      return true;
    });
    assert(count === this.#size, 'the size is the number of keys');
    assert(alive === this.alive, 'the root knows how many keys are alive');
    assert(pasts === this.#sums.pastsIn(this.#pagesAt(0), this.#root), 'the root knows how many keys have a past');
    this.visit('', KEY_INFINITY, ({ key, words, at }) => {
      assert(this.find(key) && this.words === words && this.at === at, 'every key is found where it is');
      return true;
    });
  }

  #locate(leaf: number, slot: number): void {
    this.#leaf = leaf;
    this.#slot = slot;
    this.words = this.#leaves.wordsOf(leaf);
    this.at = this.#leaves.cellAt(leaf, slot);
  }

  /** Finds the leaf where the key is or would go. */
  #descend(key: PageKey): number {
    let page = this.#root;
    for (let level = 0; level < this.#depth; level++) {
      const child = childFor(this.#inner, page, key);
      this.#pages[level] = page;
      this.#children[level] = child;
      page = childOf(this.#inner, page, child);
    }
    return page;
  }

  /**
   * Finds the first leaf below `page` with a key that has a past: the one where `from` would go, or one after it.
   * Returns 0 if there is none.
   */
  #descendToPast(page: number, level: number, from: PageKey | undefined): number {
    if (this.#sums.pastsIn(this.#pagesAt(level), page) === 0) return 0;
    if (level === this.#depth) return page;
    const first = from === undefined ? 0 : childFor(this.#inner, page, from);
    for (let child = first; child <= this.#inner.countOf(page); child++) {
      this.#pages[level] = page;
      this.#children[level] = child;
      const below = childOf(this.#inner, page, child);
      const leaf = this.#descendToPast(below, level + 1, child === first ? from : undefined);
      if (leaf !== 0) return leaf;
    }
    return 0;
  }

  /** Reads the separator after the leaf where the last search ended. False if it is the last leaf. */
  #readEnd(into: PageKey): boolean {
    for (let level = this.#depth - 1; level >= 0; level--) {
      const page = this.#pages[level] as number;
      const child = this.#children[level] as number;
      if (child === this.#inner.countOf(page)) continue;
      this.#inner.read(page, child, into);
      return true;
    }
    return false;
  }

  /**
   * Makes space for a key at `slot` of a leaf. The leaf is split in halves; a leaf that grows at its end keeps most of
   * its keys, because keys that arrive in order would otherwise leave half-empty pages behind. If there is no space for
   * the separator, only pages above are split.
   */
  #splitLeaf(leaf: number, slot: number): void {
    const leaves = this.#leaves;
    const from = splitAt(slot, leaves.countOf(leaf));
    const next = leaves.allocate();
    if (!this.#addSeparator(this.#depth - 1, this.#separatorAt(leaf, from), next)) {
      leaves.release(next);
      return;
    }
    leaves.split(leaf, from, next);
    this.#sums.splitLeaf(leaf, next);
    leaves.setLink(next, leaves.linkOf(leaf));
    leaves.setLink(leaf, next);
  }

  /** The shortest key that is greater than all keys before `slot`, and not greater than the one there. */
  #separatorAt(leaf: number, slot: number): PageKey {
    const before = this.#before;
    const separator = this.#separator;
    this.#leaves.read(leaf, slot - 1, before);
    this.#leaves.read(leaf, slot, separator);
    const common = commonLength(before, separator);
    if (common < separator.length) separator.cut(common + 1);
    return separator;
  }

  /**
   * Adds `next` after the child of this level through which the last search came. Returns false if its page had no
   * space and was split.
   */
  #addSeparator(level: number, separator: PageKey, next: number): boolean {
    const inner = this.#inner;
    // A tail belongs to one page, so the copy needs one of its own.
    separator.tailId = 0;
    if (level < 0) {
      const root = inner.allocate();
      inner.setLink(root, this.#root);
      this.#sums.grew(this.#pagesAt(0), this.#root, root);
      this.#sums.setParent(this.#pagesAt(0), next, root);
      this.#root = root;
      this.#depth++;
      this.#addChild(root, 0, separator, next);
      return true;
    }
    const page = this.#pages[level] as number;
    const child = this.#children[level] as number;
    if (this.#addChild(page, child, separator, next)) {
      this.#sums.setParent(this.#pagesAt(level + 1), next, page);
      return true;
    }
    this.#splitInner(level, page, child);
    return false;
  }

  /** The pages of a level: the leaves are at level #depth. */
  #pagesAt(level: number): Pages {
    return level === this.#depth ? this.#leaves : this.#inner;
  }

  #addChild(page: number, slot: number, separator: PageKey, child: number): boolean {
    const inner = this.#inner;
    if (!inner.add(page, slot, separator)) return false;
    inner.wordsOf(page)[inner.cellAt(page, slot)] = child;
    return true;
  }

  /** Splits an inner page. The separator between the halves moves up. */
  #splitInner(level: number, page: number, child: number): void {
    const inner = this.#inner;
    const below = this.#pagesAt(level + 1);
    const middle = splitAt(child, inner.countOf(page)) - 1;
    const next = inner.allocate();
    inner.read(page, middle, this.#separator);
    if (!this.#addSeparator(level - 1, this.#separator, next)) {
      inner.release(next);
      return;
    }
    inner.setLink(next, childOf(this.#inner, page, middle + 1));
    inner.split(page, middle + 1, next);
    inner.remove(page, middle);
    this.#sums.splitInner(page, next, childrenOf(this.#inner, next), below);
  }

  /** Joins the leaf where the last search ended with a neighbour, if both fit into one page. */
  #joinLeaf(): void {
    const level = this.#depth - 1;
    if (level < 0) return;
    const child = this.#children[level] as number;
    if (this.#joinLeaves(level, child) || this.#joinLeaves(level, child - 1)) this.#joinInner(level);
  }

  #joinLeaves(level: number, child: number): boolean {
    const leaves = this.#leaves;
    const parent = this.#pages[level] as number;
    if (child < 0 || child >= this.#inner.countOf(parent)) return false;
    const left = childOf(this.#inner, parent, child);
    const right = childOf(this.#inner, parent, child + 1);
    if (!leaves.join(left, right)) return false;
    this.#sums.joined(leaves, left, right);
    leaves.setLink(left, leaves.linkOf(right));
    leaves.release(right);
    this.#inner.remove(parent, child);
    return true;
  }

  /** Joins the inner page of this level with a neighbour, if it has become small. */
  #joinInner(level: number): void {
    const inner = this.#inner;
    const page = this.#pages[level] as number;
    if (level === 0) {
      if (inner.countOf(page) > 0) return;
      this.#root = inner.linkOf(page);
      this.#depth--;
      this.#sums.setParent(this.#pagesAt(0), this.#root, 0);
      inner.release(page);
      return;
    }
    if (inner.countOf(page) >= KEYS_SMALL) return;
    const child = this.#children[level - 1] as number;
    if (this.#joinPages(level - 1, child) || this.#joinPages(level - 1, child - 1)) this.#joinInner(level - 1);
  }

  /** Joins a child with the next. The separator between them comes down. */
  #joinPages(level: number, child: number): boolean {
    const inner = this.#inner;
    const parent = this.#pages[level] as number;
    if (child < 0 || child >= inner.countOf(parent)) return false;
    const left = childOf(this.#inner, parent, child);
    const right = childOf(this.#inner, parent, child + 1);
    inner.read(parent, child, this.#separator);
    this.#separator.tailId = 0;
    if (!this.#addChild(right, 0, this.#separator, inner.linkOf(right))) return false;
    if (!inner.join(left, right)) {
      inner.remove(right, 0);
      return false;
    }
    this.#sums.joined(inner, left, right);
    for (const moved of childrenOf(this.#inner, right)) this.#sums.setParent(this.#pagesAt(level + 2), moved, left);
    inner.release(right);
    inner.remove(parent, child);
    return true;
  }
}

/** The first key of the new page, if a page of `count` keys is split to add one at `slot`. */
function splitAt(slot: number, count: number): number {
  const half = count >>> 1;
  return slot === count ? Math.max(half, count - KEYS_SMALL / 2) : half;
}
