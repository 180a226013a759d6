/**
 * A cache for results that are wanted many times in a short while, and cheap to make once more. When it is full, it
 * forgets everything. So a lookup need not update a list, as it must in an LRU cache.
 */

export class Recent<K, V> {
  readonly #entriesMax: number;
  readonly #bytesMax: number;
  #values = new Map<K, V>();
  #bytes = 0;
  // Most lookups are for the same key as the one before.
  #lastKey: K | undefined = undefined;
  #lastValue: V | undefined = undefined;

  constructor(entriesMax: number, bytesMax: number) {
    this.#entriesMax = entriesMax;
    this.#bytesMax = bytesMax;
  }

  get(key: K): V | undefined {
    if (key !== this.#lastKey) {
      this.#lastKey = key;
      this.#lastValue = this.#values.get(key);
    }
    return this.#lastValue;
  }

  /** `bytes`: the memory that the key and the value keep alive. */
  set(key: K, value: V, bytes: number): void {
    if (this.#values.size === this.#entriesMax || this.#bytes + bytes > this.#bytesMax) {
      // clear() would link the old table to the new one, and both would survive a young collection.
      this.#values = new Map();
      this.#bytes = 0;
    }
    this.#values.set(key, value);
    this.#bytes += bytes;
    this.#lastKey = key;
    this.#lastValue = value;
  }
}
