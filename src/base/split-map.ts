/**
 * A map of very many keys. One Map grows and shrinks by moving all its entries, and a million of them block
 * the event loop for a tenth of a second. So only the first few thousand are in one Map. The others are in many small
 * ones, and a hash of the key chooses which.
 */

import type { Key } from './key.ts';

const FIRST_MAX = 8192;
const PARTS = 1024;

export class SplitMap<K, V> {
  readonly #hashOf: (key: K) => number;
  readonly #first = new Map<K, V>();
  /** Each is made when its first key comes. */
  #parts: (Map<K, V> | undefined)[] | undefined;
  /** The entries in them. */
  #others = 0;

  /** `hashOf` gives a whole number. It should spread the keys: those with the same lowest ten bits share one map. */
  constructor(hashOf: (key: K) => number) {
    this.#hashOf = hashOf;
  }

  get size(): number {
    return this.#first.size + this.#others;
  }

  get(key: K): V | undefined {
    return this.#first.get(key) ?? this.#partOf(key)?.get(key);
  }

  set(key: K, value: V): void {
    if (this.#first.has(key) || (this.#others === 0 && this.#first.size < FIRST_MAX)) {
      this.#first.set(key, value);
      return;
    }
    this.#parts ??= Array.from({ length: PARTS }, () => undefined);
    const part = (this.#parts[this.#hashOf(key) & (PARTS - 1)] ??= new Map());
    const before = part.size;
    part.set(key, value);
    this.#others += part.size - before;
  }

  delete(key: K): boolean {
    if (this.#first.delete(key)) return true;
    const isThere = this.#partOf(key)?.delete(key) === true;
    if (isThere) this.#others--;
    return isThere;
  }

  /** In no order. Entries may come and go during the loop. */
  *values(): IterableIterator<V> {
    yield* this.#first.values();
    for (const part of this.#parts ?? []) if (part !== undefined) yield* part.values();
  }

  #partOf(key: K): Map<K, V> | undefined {
    return this.#others === 0 ? undefined : this.#parts?.[this.#hashOf(key) & (PARTS - 1)];
  }
}

/** The hash of up to 64 characters, taken from all over the key. */
export function hashOfKey(key: Key): number {
  const step = (key.length >>> 6) + 1;
  let hash = key.length;
  for (let at = key.length - 1; at >= 0; at -= step) hash = Math.imul(hash, 31) + key.charCodeAt(at);
  return Math.imul(hash, 0x9e37_79b1) >>> 16;
}
