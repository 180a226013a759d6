/** Sorted keys outside of V8's heap: a B+tree in large arrays of numbers. Start at page-tree.ts. */

export * from './chunk.ts';
export type { KeyCursor } from './key-cursor.ts';
export type { PageCount } from './page-count.ts';
export { commonLength, KEY_BYTES_SHORT, PageKey } from './page-key.ts';
export { HAS_PAST, IS_ALIVE } from './page-sums.ts';
export { PageTree } from './page-tree.ts';
