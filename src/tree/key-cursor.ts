/** A key in a leaf of the tree of keys (page-tree.ts), as a visitor sees it. */

import type { Key } from '../base/index.ts';
import { PageKey } from './page-key.ts';
import type { PageSums } from './page-sums.ts';
import type { Pages } from './pages.ts';

/** A key in the tree. Its numbers are in `words` from `at` on, until a key is added or removed. */
export interface KeyCursor {
  readonly words: Uint32Array;
  readonly at: number;
  readonly key: Key;
  readKey(into: PageKey): void;
  /** As PageTree.changed. */
  changed(before: number, after: number, revision: number): void;
}

/** The key that is being made into a string. */
const KEY = new PageKey();

/** The cursor of a visit; it moves from key to key. */
export class LeafCursor implements KeyCursor {
  readonly #leaves: Pages;
  readonly #sums: PageSums;
  #leaf = 0;
  #slot = 0;
  words: Uint32Array;
  at = 0;

  constructor(leaves: Pages, sums: PageSums) {
    this.#leaves = leaves;
    this.#sums = sums;
    this.words = leaves.wordsOf(0);
  }

  get key(): Key {
    this.readKey(KEY);
    return KEY.toKey();
  }

  readKey(into: PageKey): void {
    this.#leaves.read(this.#leaf, this.#slot, into);
  }

  changed(before: number, after: number, revision: number): void {
    this.#sums.changed(this.#leaf, before, after, revision);
  }

  move(leaf: number, slot: number): void {
    this.#leaf = leaf;
    this.#slot = slot;
    this.words = this.#leaves.wordsOf(leaf);
    this.at = this.#leaves.cellAt(leaf, slot);
  }
}
