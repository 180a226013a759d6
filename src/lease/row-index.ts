/** Finds the numbers of rows by keys of 64 bits. It is a tree, because a hash table would pause while it grows. */

import { assert, KEY_INFINITY } from '../base/index.ts';
import { IS_ALIVE, PageKey, PageTree } from '../tree/index.ts';
import { keyOfId, pageKeyOf } from './rows.ts';

export const NO_ROW = -1;

const KEY = new PageKey();

export class RowIndex {
  readonly #tree = new PageTree(1, () => IS_ALIVE);

  get size(): number {
    return this.#tree.size;
  }

  /** The memory in use. */
  get bytes(): number {
    return this.#tree.bytes;
  }

  find(key: bigint): number {
    const tree = this.#tree;
    return tree.find(pageKeyOf(KEY, key)) ? (tree.words[tree.at] as number) : NO_ROW;
  }

  add(key: bigint, row: number): void {
    const tree = this.#tree;
    const isNew = tree.add(pageKeyOf(KEY, key));
    assert(isNew, () => `a second row for ${key}`);
    tree.changed(0, IS_ALIVE, 0);
    tree.words[tree.at] = row;
  }

  /** Returns the row that the key had. */
  delete(key: bigint): number {
    const row = this.find(key);
    if (row !== NO_ROW) this.#tree.removeFound();
    return row;
  }

  /** The row of the least key that is not below `key`. Keys are taken as unsigned, here and in `countBelow`. */
  firstFrom(key: bigint): number {
    let row = NO_ROW;
    this.#tree.visit(keyOfId(key), KEY_INFINITY, ({ words, at }) => {
      row = words[at] as number;
      return false;
    });
    return row;
  }

  countBelow(key: bigint): number {
    return this.#tree.countAll('', keyOfId(key));
  }
}
