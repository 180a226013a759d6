/**
 * Chooses the range and the limit of each page of a full copy.
 *
 * etcd counts all keys of a range for every page, whatever the limit, and blocks writes meanwhile. Paging through one
 * open range would cost it time quadratic in the number of keys. So a page's range ends with the keys that share a
 * prefix with its first key. The prefix grows while ranges hold many pages, and shrinks while they are nearly empty:
 *
 *     [/k/0016, end)       1,000,000 keys: too many
 *     [/k/0032, /k/01)     a few pages
 *     [/k/01, /k/02)       ...
 */

import { type Key, type KeyRange, prefixEnd } from '../../base/index.ts';
import type { UpstreamRange } from '../upstream/messages.ts';

/** The size that a page grows to, roughly. A put may have to wait for a page, which takes etcd about 2 ms. */
const PAGE_BYTES = 128 * 1024;
const FIRST_LIMIT = 16;
const LIMIT_MAX = 500;
/** A range with more keys than this is narrowed. Counting them costs etcd less than the page. */
const COUNTED_MAX = 4000;

export class PageCursor {
  limit: number = FIRST_LIMIT;
  #from: Key;
  readonly #end: Key;
  /** The length of the prefix of `from` that the keys of the next range share. */
  #depth = 0;
  /** How much the prefix shrinks next. It doubles while ranges are empty, because keys may share a long prefix. */
  #step = 1;

  constructor(from: Key, end: Key) {
    this.#from = from;
    this.#end = end;
  }

  get isDone(): boolean {
    return this.#from >= this.#end;
  }

  get range(): KeyRange & { readonly end: Key } {
    const end = prefixEnd(this.#from.slice(0, this.#depth));
    return { key: this.#from, end: end < this.#end ? end : this.#end };
  }

  /** Moves past the response to `range` and `limit`. */
  advance({ kvs, more, count }: Omit<UpstreamRange, 'header'>): void {
    const [first, last] = [kvs[0], kvs.at(-1)];
    if (!more || first === undefined || last === undefined) {
      this.#from = this.range.end;
      this.#depth = Math.min(this.#depth, this.#from.length);
      if (count < this.limit / 16) this.#depth = Math.max(0, this.#depth - this.#step);
      this.#step = count === 0 ? 2 * this.#step : 1;
      return;
    }
    this.#from = `${last.key}\0`;
    this.#step = 1;
    if (count > COUNTED_MAX) this.#depth = Math.max(this.#depth + 1, sharedLength(first.key, last.key));
    const bytes = kvs.reduce((total, { key, value }) => total + key.length + value.length, 1);
    this.limit = Math.max(1, Math.min(2 * kvs.length, Math.floor((PAGE_BYTES * kvs.length) / bytes), LIMIT_MAX));
  }
}

function sharedLength(a: Key, b: Key): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return length;
}
