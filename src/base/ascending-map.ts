/**
 * A map from numbers to values, for numbers that only grow: streams of a connection, proposals of a member.
 *
 *     set 1 a   set 3 b   set 5 c   set 7 d       delete 3      delete 1
 *     keys    1 3 5 7                             1 3 5 7       . . 5 7
 *     values  a b c d                             a - c d       . . c d
 *
 * A Map can do the same, but under constant change it costs more than it seems. It moves into a new table again and
 * again, and each old table refers to the next one. Once the garbage collector has promoted an old table, it keeps all
 * later ones alive, with everything that was in them. Here the two arrays stay. A removed value leaves a hole until
 * there are more holes than values.
 */

import { assert } from './assert.ts';

/** Shorter arrays are not worth compacting. */
const LENGTH_SMALL = 32;

export class AscendingMap<V extends object> {
  readonly #keys: number[] = [];
  readonly #values: (V | undefined)[] = [];
  /** No values before it. */
  #begin = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The value of the smallest key. */
  get oldest(): V | undefined {
    return this.#values[this.#begin];
  }

  get(key: number): V | undefined {
    const at = this.#find(key);
    return at < 0 ? undefined : this.#values[at];
  }

  /** Adds a key that is greater than all before it. */
  set(key: number, value: V): void {
    const length = this.#keys.length;
    assert(length === 0 || key > (this.#keys[length - 1] as number), 'keys of an AscendingMap ascend');
    this.#keys.push(key);
    this.#values.push(value);
    this.#size++;
  }

  /** Removes a key and returns its value, if it was there. */
  delete(key: number): V | undefined {
    const at = this.#find(key);
    const value = at < 0 ? undefined : this.#values[at];
    if (value === undefined) return undefined;
    this.#values[at] = undefined;
    this.#size--;
    while (this.#begin < this.#values.length && this.#values[this.#begin] === undefined) this.#begin++;
    if (this.#keys.length > LENGTH_SMALL && this.#keys.length > 2 * this.#size) this.#closeHoles();
    return value;
  }

  /** All values as of now, in the order of their keys. */
  values(): V[] {
    return this.#values.filter((value) => value !== undefined);
  }

  clear(): void {
    this.#values.fill(undefined);
    this.#size = 0;
    this.#closeHoles();
  }

  /** The index of the key; -1 if it is not there. Callers check that: an array looks -1 up as a name, slowly. */
  #find(key: number): number {
    let low = this.#begin;
    let high = this.#keys.length - 1;
    if (low > high) return -1;
    // Mostly the newest key is wanted, or the oldest.
    if (this.#keys[high] === key) return high;
    if (this.#keys[low] === key) return low;
    while (low <= high) {
      const middle = (low + high) >>> 1;
      const found = this.#keys[middle] as number;
      if (found === key) return middle;
      if (found < key) low = middle + 1;
      else high = middle - 1;
    }
    return -1;
  }

  #closeHoles(): void {
    let to = 0;
    for (let at = this.#begin; at < this.#keys.length; at++) {
      const value = this.#values[at];
      if (value === undefined) continue;
      this.#keys[to] = this.#keys[at] as number;
      this.#values[to++] = value;
    }
    this.#keys.length = to;
    this.#values.length = to;
    this.#begin = 0;
  }
}
