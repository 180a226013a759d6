/**
 * Many small items of one size in a few large arrays of numbers. Capacity is added an array at a time, and no item ever
 * moves. Only the first array grows by doubling, so that a small index stays small.
 */

/** Items in the first array before it is doubled. */
const CHUNK_PART = 64;

/**
 * Allocates space for item number `item`, of `itemWords` numbers; `chunkItems` items go into one array. All items
 * before it must have theirs.
 */
export function allocateItem(chunks: Uint32Array[], item: number, itemWords: number, chunkItems: number): void {
  const words = itemWords * chunkItems;
  const [first] = chunks;
  if (first === undefined) {
    chunks.push(new Uint32Array(words / CHUNK_PART));
  } else if (item * itemWords === first.length && first.length < words) {
    chunks[0] = new Uint32Array(2 * first.length);
    chunks[0].set(first);
  } else if (item === chunks.length * chunkItems) {
    chunks.push(new Uint32Array(words));
  }
}
