/**
 * Deadlines of numbered items, the earliest first: a binary heap that knows the slot of each item, so that its
 * deadline can be moved and removed.
 *
 *              1                 slots   1 4 2 9 5
 *          4       2             the children of i are 2i+1 and 2i+2
 *        9   5
 *
 * A renewed lease moves down its branch, and a revoked one leaves the heap.
 */

import { Rows } from './rows.ts';

// The columns of a slot.
const AT = 0;
const ITEM = 1;

export class DeadlineHeap {
  readonly #heap = new Rows(2);
  /** For each item its slot plus one; 0 if it has no deadline. */
  readonly #slots = new Rows(1);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The earliest deadline; infinite if there is none. */
  get firstAt(): number {
    return this.#size === 0 ? Number.POSITIVE_INFINITY : this.#heap.get(0, AT);
  }

  /** The item with the earliest deadline. There must be one. */
  get first(): number {
    return this.#heap.get(0, ITEM);
  }

  /** Adds a deadline, or moves it if it is there. Items are numbered from 0 on, with few gaps. */
  set(item: number, at: number): void {
    this.#slots.reach(item);
    let slot = this.#slots.get(item, 0) - 1;
    if (slot < 0) {
      slot = this.#size++;
      this.#heap.reach(slot);
    }
    this.#settle(slot, item, at);
  }

  /** Removes a deadline if it is there. */
  delete(item: number): void {
    const slot = item < this.#slots.length ? this.#slots.get(item, 0) - 1 : -1;
    if (slot < 0) return;
    this.#slots.set(item, 0, 0);
    const last = --this.#size;
    if (last !== slot) this.#settle(slot, this.#heap.get(last, ITEM), this.#heap.get(last, AT));
  }

  /** Puts a deadline where it belongs, above or below this empty slot. */
  #settle(empty: number, item: number, at: number): void {
    const heap = this.#heap;
    let slot = empty;
    while (slot > 0 && heap.get((slot - 1) >> 1, AT) > at) slot = this.#move((slot - 1) >> 1, slot);
    for (let left = 2 * slot + 1; left < this.#size; left = 2 * slot + 1) {
      const child = left + 1 < this.#size && heap.get(left + 1, AT) < heap.get(left, AT) ? left + 1 : left;
      if (heap.get(child, AT) >= at) break;
      slot = this.#move(child, slot);
    }
    this.#put(slot, item, at);
  }

  /** Returns the slot that has become empty. */
  #move(from: number, to: number): number {
    this.#put(to, this.#heap.get(from, ITEM), this.#heap.get(from, AT));
    return from;
  }

  #put(slot: number, item: number, at: number): void {
    this.#heap.set(slot, AT, at);
    this.#heap.set(slot, ITEM, item);
    this.#slots.set(item, 0, slot + 1);
  }
}
