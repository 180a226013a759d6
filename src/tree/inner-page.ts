/**
 * The children of an inner page of the tree of keys (page-tree.ts). Its link is child 0, and each separator has a child
 * as its number.
 */

import type { PageKey } from './page-key.ts';
import type { Pages } from './pages.ts';

export function childOf(inner: Pages, page: number, child: number): number {
  if (child === 0) return inner.linkOf(page);
  return inner.wordsOf(page)[inner.cellAt(page, child - 1)] as number;
}

/** The child below which the key is or would go. */
export function childFor(inner: Pages, page: number, key: PageKey): number {
  const below = inner.find(page, key);
  return inner.found ? below + 1 : below;
}

export function* childrenOf(inner: Pages, page: number): Iterable<number> {
  const count = inner.countOf(page);
  for (let child = 0; child <= count; child++) yield childOf(inner, page, child);
}
