/**
 * Sorts the rows of a range in a fixed amount of memory, outside of V8's heap, in small steps.
 *
 * It keeps the least rows that it is offered, in a binary max-heap, and heapsorts them. If more rows are wanted than it
 * can hold, the caller offers all rows again, and it keeps the least ones after the last that it returned:
 *
 *     capacity 3, rows 5 1 4 2 6 3 7        pass 1: 1 2 3        pass 2: 4 5 6        pass 3: 7
 *
 * A row is the position of a record. Rows are ordered by a number or by their value, then by the order of the offers,
 * so the sort is stable. Of a value only a prefix is kept; the records are read again if two prefixes are equal.
 */

import { type Bytes, compareBytes, EMPTY_BYTES } from '../base/index.ts';
import type { KeyRevision } from './revision-numbers.ts';

export type RowPosition = Pick<KeyRevision, 'main' | 'sub'>;

/** Rank and main (8 bytes each), and sub, ordinal, the value's length and the heap's entry (4 each). */
const ROW_BYTES = 32;
const PREFIX_BYTES_MIN = 48;
const PREFIX_BYTES_MAX = 4096;
/** Beside the heap: the row that is offered, and the last row of the pass before. */
const EXTRA_SLOTS = 2;

export interface SortSize {
  readonly capacity: number;
  /** 0 unless it sorts by value. */
  readonly prefixBytes: number;
  readonly bytes: number;
}

/** The size of a sort for about `rows` rows, within `bytesMax`. It has at least one row. */
export function sortSize(rows: number, isByValue: boolean, bytesMax: number): SortSize {
  const fitting = Math.floor(bytesMax / (rows + EXTRA_SLOTS)) - ROW_BYTES;
  const prefixBytes = isByValue ? Math.min(Math.max(fitting, PREFIX_BYTES_MIN), PREFIX_BYTES_MAX) : 0;
  const capacity = Math.max(1, Math.min(rows, Math.floor(bytesMax / (ROW_BYTES + prefixBytes)) - EXTRA_SLOTS));
  return { capacity, prefixBytes, bytes: (capacity + EXTRA_SLOTS) * (ROW_BYTES + prefixBytes) };
}

export class RowSort {
  readonly #size: SortSize;
  readonly #sign: 1 | -1;
  readonly #valueAt: (position: RowPosition) => Bytes;
  // The columns of the rows, by slot.
  readonly #ranks: Float64Array;
  readonly #mains: Float64Array;
  readonly #subs: Uint32Array;
  readonly #ordinals: Uint32Array;
  readonly #lengths: Uint32Array;
  readonly #prefixes: Bytes;
  /** A permutation of all slots: first the heap, then sorted or unused rows, and at the end the two extra slots. */
  readonly #slots: Uint32Array;
  #heapLength = 0;
  #offered = 0;
  #hasFloor = false;
  /** The rows that this pass has kept. */
  length = 0;
  /** Whether this pass has dropped a row that belongs to a later one. */
  hasMore = false;

  /** `sign` is -1 for descending order. `valueAt` reads a whole value, which is valid until its next call. */
  constructor(size: SortSize, sign: 1 | -1, valueAt: (position: RowPosition) => Bytes) {
    const slots = size.capacity + EXTRA_SLOTS;
    this.#size = size;
    this.#sign = sign;
    this.#valueAt = valueAt;
    this.#ranks = new Float64Array(slots);
    this.#mains = new Float64Array(slots);
    this.#subs = new Uint32Array(slots);
    this.#ordinals = new Uint32Array(slots);
    this.#lengths = new Uint32Array(slots);
    this.#prefixes = new Uint8Array(slots * size.prefixBytes);
    // An entry holds its slot XOR its own index, so zeros are the identity and nothing has to fill the array.
    this.#slots = new Uint32Array(slots);
  }

  /** Offers the next row. Every pass must offer the same rows in the same order. */
  offer({ main, sub }: RowPosition, rank: number, value: Bytes = EMPTY_BYTES): void {
    const { capacity, prefixBytes } = this.#size;
    const slot = this.#slotAt(capacity);
    this.#ranks[slot] = rank;
    this.#mains[slot] = main;
    this.#subs[slot] = sub;
    this.#ordinals[slot] = this.#offered++;
    if (prefixBytes > 0) {
      this.#lengths[slot] = value.length;
      this.#prefixes.set(value.subarray(0, prefixBytes), slot * prefixBytes);
    }
    if (this.#hasFloor && this.#compare(capacity, capacity + 1) <= 0) return;
    if (this.length < capacity) {
      this.#swap(capacity, this.length);
      this.#siftUp(this.length);
      this.#heapLength = ++this.length;
      return;
    }
    this.hasMore = true;
    if (this.#compare(capacity, 0) > 0) return;
    this.#swap(capacity, 0);
    this.#siftDown();
  }

  /** After the last offer: moves one row to its final index. Returns false when all are sorted. */
  sortOne(): boolean {
    if (this.#heapLength <= 1) return false;
    this.#swap(0, --this.#heapLength);
    this.#siftDown();
    return true;
  }

  /** The row at this index of the sorted order. */
  at(index: number): RowPosition {
    const slot = this.#slotAt(index);
    return { main: this.#mains[slot] as number, sub: this.#subs[slot] as number };
  }

  /** Begins a pass for the rows after those of this one, which must be sorted. */
  nextPass(): void {
    this.#swap(this.length - 1, this.#size.capacity + 1);
    this.#hasFloor = true;
    this.#offered = 0;
    this.#heapLength = 0;
    this.length = 0;
    this.hasMore = false;
  }

  #slotAt(index: number): number {
    return (this.#slots[index] as number) ^ index;
  }

  #swap(a: number, b: number): void {
    const slot = this.#slotAt(a);
    this.#slots[a] = this.#slotAt(b) ^ a;
    this.#slots[b] = slot ^ b;
  }

  #siftUp(from: number): void {
    for (let at = from; at > 0 && this.#compare(at, (at - 1) >> 1) > 0; at = (at - 1) >> 1)
      this.#swap(at, (at - 1) >> 1);
  }

  #siftDown(): void {
    for (let at = 0, child = 1; child < this.#heapLength; at = child, child = 2 * at + 1) {
      if (child + 1 < this.#heapLength && this.#compare(child + 1, child) > 0) child++;
      if (this.#compare(child, at) < 0) return;
      this.#swap(child, at);
    }
  }

  /** Compares the rows at two indexes. */
  #compare(indexA: number, indexB: number): number {
    const a = this.#slotAt(indexA);
    const b = this.#slotAt(indexB);
    const order =
      this.#size.prefixBytes === 0
        ? (this.#ranks[a] as number) - (this.#ranks[b] as number)
        : this.#compareValues(indexA, indexB);
    return this.#sign * order || (this.#ordinals[a] as number) - (this.#ordinals[b] as number);
  }

  #compareValues(indexA: number, indexB: number): number {
    const { prefixBytes } = this.#size;
    const prefixes = this.#prefixes;
    const a = this.#slotAt(indexA);
    const b = this.#slotAt(indexB);
    const shorter = Math.min(this.#lengths[a] as number, this.#lengths[b] as number);
    for (let i = 0; i < shorter && i < prefixBytes; i++) {
      const order = (prefixes[a * prefixBytes + i] as number) - (prefixes[b * prefixBytes + i] as number);
      if (order !== 0) return order;
    }
    if (shorter <= prefixBytes) return (this.#lengths[a] as number) - (this.#lengths[b] as number);
    return compareBytes(new Uint8Array(this.#valueAt(this.at(indexA))), this.#valueAt(this.at(indexB)));
  }
}
