/** Binary search, so that a list of very many names or permissions is sorted only once. */

/** The index of the first item for which `compare` is not negative. */
export function lowerBound<T>(sorted: readonly T[], compare: (item: T) => number): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compare(sorted[middle] as T) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
