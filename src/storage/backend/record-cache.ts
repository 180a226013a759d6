/**
 * Encoded records in memory: all that are not written yet, and as many others as fit into a budget.
 *
 * A million small Buffers are a million objects for the garbage collector. So values are copied one after the other
 * into slabs of 64 KiB, each a single object, and are found through a table of numbers:
 *
 *     slots (open addressing)      slab 7
 *     [ 0, 7:0, 0, 0, 7:5, ... ]   | main sub length value.. | main sub length value.. | main sub length value.. | free
 *            |____________________/                           \
 *                  |_______________________________________ /
 *
 * A slot has a slab's index and an offset, or 0 if it is empty; the key is in the slab. A value that was handed out is
 * a view of its slab and keeps it in memory as long as it is in use. Slabs are never overwritten.
 *
 * Slabs belong to generations, each with a table of its own. New records go into the youngest one. When that has its
 * part of the budget, the oldest is dropped as a whole, and a new one begins. To drop records one by one would cost as
 * much as to put them. A generation with records that are not on disk yet is not dropped, whatever the budget. The
 * backend's pressure() limits how much that can be.
 */

import { assert, type Bytes } from '../../base/index.ts';
import { RECORD_HEAD_BYTES, writeRecordValue } from './record-encoding.ts';
import { recordHash } from './record-key.ts';

/** The default budget, for slabs and tables together. */
export const CACHE_BYTES: number = 64 * 1024 * 1024;
const SLAB_BYTES = 64 * 1024;
/** A larger record gets a slab of its own, so that little space is wasted at the end of a slab. */
const SHARED_ENTRY_BYTES_MAX = SLAB_BYTES / 8;
/** More would use the budget better, and take longer to search. */
const GENERATIONS = 4;
/** A slot and its tag. */
const SLOT_BYTES = 5;
/**
 * A generation's table has one slot for up to this many bytes of its budget. It grows only if more records wait to be
 * written, and a quarter of it stays free.
 */
const BYTES_PER_SLOT = 64;
const SLOTS_MIN = 16;

/** Before each value: main (8 bytes), sub (4), length (4). Entries begin at multiples of 8. */
const ENTRY_HEAD_BYTES = 16;
/** Stands for the length of a deleted record. */
const DELETED = 0xffff_ffff;

/** A slot: offset in units of 8 bytes (13 bits), and the slab's index in its generation plus one (19 bits). */
const OFFSET_BITS = 13;
const OFFSET_MASK = (1 << OFFSET_BITS) - 1;
const SLABS_MAX = (1 << 19) - 1;

const FREE = 0;
const tagOf = (hash: number): number => (hash >>> 24) | 1;

class Slab {
  readonly bytes: Bytes;
  /** The same as bytes.buffer, which is a call into V8's runtime. */
  readonly memory: ArrayBufferLike;
  readonly doubles: Float64Array;
  readonly words: Uint32Array;
  used = 0;

  constructor(bytes: number) {
    // Not zeroed: nothing behind `used` is ever read.
    this.memory = Buffer.allocUnsafeSlow(bytes).buffer;
    this.bytes = new Uint8Array(this.memory);
    this.doubles = new Float64Array(this.memory);
    this.words = new Uint32Array(this.memory);
  }
}

/** Records that are dropped together. */
class Generation {
  #slots: Uint32Array;
  /** For each slot some bits of its record's hash, or FREE. A search passes most slots without reading their slabs. */
  #tags: Bytes;
  readonly #slabs: Slab[] = [];
  /** The slab that new records go into, if there is one. */
  #shared = -1;
  count = 0;
  bytes = 0;
  /** Where the record begins in its slab that was last found or added. */
  at = 0;
  /** The last batch with records of this generation. It must be written before they are dropped. */
  batch = 0;
  /** The lowest revision here. A search for an older record does not touch the table, which is a CPU cache miss. */
  #mainMin = Number.POSITIVE_INFINITY;

  /** `slots` is a power of two. */
  constructor(slots: number) {
    this.#slots = new Uint32Array(slots);
    this.#tags = new Uint8Array(slots);
  }

  /** Whether the next record needs a larger table. */
  get isFull(): boolean {
    return this.count >= this.#slots.length * 0.75;
  }

  /** The record's slab, and its offset in `at`; undefined if it is not here. */
  find(hash: number, main: number, sub: number): Slab | undefined {
    if (main < this.#mainMin) return undefined;
    const slot = this.#slotOf(hash, main, sub);
    if (this.#tags[slot] === FREE) return undefined;
    const at = this.#slots[slot] as number;
    this.at = (at & OFFSET_MASK) * 8;
    return this.#slabAt(at);
  }

  /** Allocates a record. Returns its slab, and its offset in `at`. */
  add(hash: number, main: number, sub: number, length: number): Slab {
    if (this.isFull) this.#grow();
    this.#mainMin = Math.min(this.#mainMin, main);
    const entryBytes = entryBytesOf(length);
    const index = this.#slabFor(entryBytes);
    const slab = this.#slabs[index] as Slab;
    const offset = slab.used;
    slab.used += entryBytes;
    slab.doubles[offset / 8] = main;
    slab.words[offset / 4 + 2] = sub;
    slab.words[offset / 4 + 3] = length;
    const slot = this.#slotOf(hash, main, sub);
    if (this.#tags[slot] === FREE) this.count++;
    this.#tags[slot] = tagOf(hash);
    this.#slots[slot] = (index + 1) * (1 << OFFSET_BITS) + offset / 8;
    this.at = offset;
    return slab;
  }

  #slabFor(entryBytes: number): number {
    const isShared = entryBytes <= SHARED_ENTRY_BYTES_MAX;
    const shared = this.#shared < 0 ? undefined : this.#slabs[this.#shared];
    if (isShared && shared !== undefined && shared.used + entryBytes <= shared.bytes.length) return this.#shared;
    const slabBytes = isShared ? SLAB_BYTES : entryBytes;
    assert(this.#slabs.length < SLABS_MAX, 'too many records wait to be written');
    const index = this.#slabs.push(new Slab(slabBytes)) - 1;
    this.bytes += slabBytes;
    if (isShared) this.#shared = index;
    return index;
  }

  /** The record's slot, or the empty one where it belongs. */
  #slotOf(hash: number, main: number, sub: number): number {
    const mask = this.#slots.length - 1;
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const tag = this.#tags[slot];
      if (tag === FREE) return slot;
      if (tag !== tagOf(hash)) continue;
      const at = this.#slots[slot] as number;
      const slab = this.#slabAt(at);
      const unit = at & OFFSET_MASK;
      if (slab.doubles[unit] === main && slab.words[2 * unit + 2] === sub) return slot;
    }
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Uint32Array(old.length * 2);
    this.#tags = new Uint8Array(old.length * 2);
    const mask = this.#slots.length - 1;
    for (const at of old) {
      if (at === 0) continue;
      const slab = this.#slabAt(at);
      const unit = at & OFFSET_MASK;
      const hash = recordHash(slab.doubles[unit] as number, slab.words[2 * unit + 2] as number);
      let slot = hash & mask;
      while (this.#tags[slot] !== FREE) slot = (slot + 1) & mask;
      this.#tags[slot] = tagOf(hash);
      this.#slots[slot] = at;
    }
  }

  #slabAt(slot: number): Slab {
    return this.#slabs[(slot >>> OFFSET_BITS) - 1] as Slab;
  }
}

export class RecordCache {
  readonly #generationBytes: number;
  readonly #slots: number;
  /** The youngest first. */
  readonly #generations: Generation[];
  /** Batches up to this one are written. */
  #writtenBatch = 0;

  /** `slots`: the first size of a table, a power of two. */
  constructor(budgetBytes: number = CACHE_BYTES, slots: number = slotsFor(budgetBytes / GENERATIONS)) {
    this.#generationBytes = budgetBytes / GENERATIONS - slots * SLOT_BYTES;
    this.#slots = slots;
    this.#generations = [new Generation(slots)];
  }

  /** Bytes of all slabs. */
  get bytes(): number {
    return this.#generations.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Records and marks for deleted ones. One that was changed may be counted several times. */
  get count(): number {
    return this.#generations.reduce((sum, { count }) => sum + count, 0);
  }

  /** Stores a record that belongs to `batch`. Returns its stored value, a view. */
  put(main: number, sub: number, tombstone: boolean, keyValue: Bytes, batch: number): Bytes {
    const hash = recordHash(main, sub);
    const length = RECORD_HEAD_BYTES + keyValue.length;
    const generation = this.#youngest(batch);
    const { bytes, memory } = generation.add(hash, main, sub, length);
    const begin = generation.at + ENTRY_HEAD_BYTES;
    writeRecordValue(bytes, begin, hash, tombstone, keyValue);
    return new Uint8Array(memory, begin, length);
  }

  /** Stores a value that was read from the disk. Returns its KeyValue, a view. */
  putRead(main: number, sub: number, value: Bytes): Bytes {
    const generation = this.#youngest(0);
    const { bytes, memory } = generation.add(recordHash(main, sub), main, sub, value.length);
    const begin = generation.at + ENTRY_HEAD_BYTES;
    bytes.set(value, begin);
    return new Uint8Array(memory, begin + RECORD_HEAD_BYTES, value.length - RECORD_HEAD_BYTES);
  }

  /** Marks the record as deleted by `batch`. */
  putDeleted(main: number, sub: number, batch: number): void {
    this.#youngest(batch).add(recordHash(main, sub), main, sub, DELETED);
  }

  /** The record's KeyValue (a view), 'deleted', or undefined if it is not in the cache. */
  get(main: number, sub: number): Bytes | 'deleted' | undefined {
    const hash = recordHash(main, sub);
    for (const generation of this.#generations) {
      const slab = generation.find(hash, main, sub);
      if (slab === undefined) continue;
      const length = slab.words[generation.at / 4 + 3] as number;
      if (length === DELETED) return 'deleted';
      const begin = generation.at + ENTRY_HEAD_BYTES + RECORD_HEAD_BYTES;
      return new Uint8Array(slab.memory, begin, length - RECORD_HEAD_BYTES);
    }
    return undefined;
  }

  /** All batches up to `batch` are in the table. */
  written(batch: number): void {
    this.#writtenBatch = batch;
  }

  /** The generation for a new record of `batch`. Begins the next one if this one has its part of the budget. */
  #youngest(batch: number): Generation {
    let youngest = this.#generations[0] as Generation;
    if (youngest.bytes >= this.#generationBytes || youngest.isFull) {
      const canAdd = this.#generations.length < GENERATIONS;
      const isOldestWritten = (this.#generations.at(-1) as Generation).batch <= this.#writtenBatch;
      if (canAdd || isOldestWritten) {
        if (!canAdd) this.#generations.pop();
        youngest = new Generation(this.#slots);
        this.#generations.unshift(youngest);
      }
    }
    if (batch > youngest.batch) youngest.batch = batch;
    return youngest;
  }
}

function slotsFor(generationBytes: number): number {
  return 2 ** Math.ceil(Math.log2(Math.max(SLOTS_MIN, generationBytes / BYTES_PER_SLOT)));
}

function entryBytesOf(length: number): number {
  return Math.ceil((ENTRY_HEAD_BYTES + (length === DELETED ? 0 : length)) / 8) * 8;
}
