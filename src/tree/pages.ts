/**
 * Pages of 4 KiB in a few large arrays of numbers: the nodes of the tree of keys (page-tree.ts). The garbage collector
 * sees one array for each megabyte, and does not look inside.
 *
 *     | count, low, .. | head info | head info | ->   free   <- | cell 1 | cell 0 | prefix |
 *          header          slots, in the order of the keys          cells, in any order
 *
 *     prefix   the bytes that all keys of the page begin with, stored once
 *     head     the next four bytes of a key, as a number: nearly always enough to compare two keys
 *     info     where the cell is, and how many bytes the key has after the prefix
 *     cell     the key's numbers (as many for each key), the id of its tail if it is long, the rest of its bytes
 *
 * A cell that is removed leaves a hole. When there is no space between slots and cells, the page is rewritten without
 * holes, and with the longest prefix that its keys share.
 */

import { type Bytes, compareBytes, EMPTY_BYTES } from '../base/index.ts';
import { allocateItem } from './chunk.ts';
import { commonLength, KEY_BYTES_SHORT, PageKey, type Tails } from './page-key.ts';

/** All sizes below are in words of 32 bits. */
const PAGE_BITS = 10;
export const PAGE_WORDS: number = 1 << PAGE_BITS;
const PAGE_BYTES: number = 4 * PAGE_WORDS;
const CHUNK_BITS = 8;
const CHUNK_PAGES = 1 << CHUNK_BITS;
const CHUNK_MASK = CHUNK_PAGES - 1;

// The header's offsets. The tree uses LINK; in a free page it is the next free page. PageSums uses SUMS.
const COUNT = 0;
const LOW = 1;
const LINK = 2;
const PREFIX_LENGTH = 3;
const PREFIX_AT = 4;
const SUMS = 5;
export const SUMS_WORDS = 5;
const SLOTS: number = SUMS + SUMS_WORDS;
const SLOT_WORDS = 2;

const LENGTH_MASK = 0xffff;

/** Where the page begins in its array. */
const baseOf = (page: number): number => (page & CHUNK_MASK) << PAGE_BITS;
/** Words for the bytes of a key that are not in its head. */
const restWords = (length: number): number => (length > 4 ? (length - 1) >>> 2 : 0);
const prefixWords = (length: number): number => (length + 3) >>> 2;

export class Pages {
  readonly #cellWords: number;
  readonly #tails: Tails;
  readonly #words: Uint32Array[] = [];
  readonly #bytes: Bytes[] = [];
  /** Pages that were ever used, and the first free one of them. */
  #count = 0;
  #free = 0;
  #freeCount = 0;
  readonly #key: PageKey = new PageKey();
  readonly #other: PageKey = new PageKey();
  /** A copy of the page that is being rewritten. */
  readonly #old: Uint32Array = new Uint32Array(PAGE_WORDS);
  readonly #oldBytes: Bytes = new Uint8Array(this.#old.buffer);
  /** Whether the last `find` found the key. */
  found = false;

  /** Each key has `cellWords` numbers. */
  constructor(cellWords: number, tails: Tails) {
    this.#cellWords = cellWords;
    this.#tails = tails;
    // Page 0 is never used: 0 means no page.
    this.allocate();
  }

  /** The memory of the pages that are in use. */
  get bytes(): number {
    return (this.#count - this.#freeCount) * PAGE_BYTES;
  }

  /** Returns an empty page. */
  allocate(): number {
    let page = this.#free;
    if (page !== 0) {
      this.#free = this.linkOf(page);
      this.#freeCount--;
    } else {
      page = this.#count++;
      allocateItem(this.#words, page, PAGE_WORDS, CHUNK_PAGES);
      const chunk = page >>> CHUNK_BITS;
      const words = this.#words[chunk] as Uint32Array;
      if (this.#bytes[chunk]?.length !== words.byteLength) this.#bytes[chunk] = new Uint8Array(words.buffer);
    }
    this.#begin(page, this.#key, 0);
    this.setLink(page, 0);
    const sumsAt = this.sumsAt(page);
    this.wordsOf(page).fill(0, sumsAt, sumsAt + SUMS_WORDS);
    return page;
  }

  release(page: number): void {
    this.setLink(page, this.#free);
    this.#free = page;
    this.#freeCount++;
  }

  countOf(page: number): number {
    return this.wordsOf(page)[baseOf(page) + COUNT] as number;
  }

  linkOf(page: number): number {
    return this.wordsOf(page)[baseOf(page) + LINK] as number;
  }

  setLink(page: number, link: number): void {
    this.wordsOf(page)[baseOf(page) + LINK] = link;
  }

  /** The array with the numbers of the page's keys, which begin at `cellAt`. */
  wordsOf(page: number): Uint32Array {
    return this.#words[page >>> CHUNK_BITS] as Uint32Array;
  }

  /** Where SUMS_WORDS numbers begin that the page keeps for PageSums; 0 in an empty page. */
  sumsAt(page: number): number {
    return baseOf(page) + SUMS;
  }

  /** Valid until a key is added to the page. */
  cellAt(page: number, slot: number): number {
    const base = baseOf(page);
    return base + ((this.wordsOf(page)[base + SLOTS + SLOT_WORDS * slot + 1] as number) >>> 16);
  }

  /**
   * The key's slot if it is in the page (then `found` is true), else the slot where it would go: how many keys are
   * less.
   */
  find(page: number, key: PageKey): number {
    const words = this.wordsOf(page);
    const base = baseOf(page);
    const prefixLength = words[base + PREFIX_LENGTH] as number;
    let low = 0;
    let high = words[base + COUNT] as number;
    this.found = false;
    if (prefixLength > 0) {
      const order = this.#compareToPrefix(page, key);
      if (order !== 0) return order < 0 ? 0 : high;
    }
    const head = key.headAt(prefixLength);
    while (low < high) {
      const middle = (low + high) >>> 1;
      const slotAt = base + SLOTS + SLOT_WORDS * middle;
      const other = words[slotAt] as number;
      const order = head === other ? this.#compareRest(page, words[slotAt + 1] as number, key) : head - other;
      if (order === 0) {
        this.found = true;
        return middle;
      }
      if (order > 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /**
   * Adds a key behind all others, of which there must be one. Returns false, and changes nothing, if it does not belong
   * there, or the page would have to be rewritten for it. Then `add` may still have space.
   */
  append(page: number, key: PageKey): boolean {
    const words = this.wordsOf(page);
    const base = baseOf(page);
    const prefixLength = words[base + PREFIX_LENGTH] as number;
    if (prefixLength > 0 && this.#compareToPrefix(page, key) !== 0) return false;
    const count = words[base + COUNT] as number;
    const slotAt = base + SLOTS + SLOT_WORDS * count;
    const head = key.headAt(prefixLength);
    const last = words[slotAt - SLOT_WORDS] as number;
    if (head < last || (head === last && this.#compareRest(page, words[slotAt - 1] as number, key) <= 0)) return false;
    const at = (words[base + LOW] as number) - this.#cellWordsOf(key.length, prefixLength);
    if (slotAt - base + SLOT_WORDS > at) return false;
    words[base + LOW] = at;
    words[base + COUNT] = count + 1;
    this.#write(page, slotAt, at, key);
    return true;
  }

  /** Adds a key at its slot, with all numbers 0. Returns false, and changes nothing, if there is no space. */
  add(page: number, slot: number, key: PageKey): boolean {
    const words = this.wordsOf(page);
    const base = baseOf(page);
    const count = words[base + COUNT] as number;
    let prefixLength = words[base + PREFIX_LENGTH] as number;
    let need = SLOT_WORDS + this.#cellWordsOf(key.length, prefixLength);
    const hasPrefix = prefixLength === 0 || this.#compareToPrefix(page, key) === 0;
    if (!hasPrefix || SLOTS + SLOT_WORDS * count + need > (words[base + LOW] as number)) {
      prefixLength = this.#commonWith(page, key);
      need = SLOT_WORDS + this.#cellWordsOf(key.length, prefixLength);
      if (this.#wordsWith(page, prefixLength) + need > PAGE_WORDS) return false;
      this.#rewrite(page, prefixLength, key);
    }
    const at = (words[base + LOW] as number) - need + SLOT_WORDS;
    const slotAt = base + SLOTS + SLOT_WORDS * slot;
    for (let i = base + SLOTS + SLOT_WORDS * count - 1; i >= slotAt; i--) words[i + SLOT_WORDS] = words[i] as number;
    words[base + LOW] = at;
    words[base + COUNT] = count + 1;
    this.#write(page, slotAt, at, key);
    return true;
  }

  remove(page: number, slot: number): void {
    const words = this.wordsOf(page);
    const base = baseOf(page);
    const slotAt = base + SLOTS + SLOT_WORDS * slot;
    const info = words[slotAt + 1] as number;
    if ((info & LENGTH_MASK) + (words[base + PREFIX_LENGTH] as number) === KEY_BYTES_SHORT) {
      this.#tails.delete(words[base + (info >>> 16) + this.#cellWords] as number);
    }
    const count = (words[base + COUNT] as number) - 1;
    const end = base + SLOTS + SLOT_WORDS * count;
    words.copyWithin(slotAt, slotAt + SLOT_WORDS, end + SLOT_WORDS);
    words[base + COUNT] = count;
  }

  read(page: number, slot: number, into: PageKey): void {
    this.#readFrom(this.wordsOf(page), this.#bytesOf(page), baseOf(page), slot, into);
  }

  /**
   * Moves the keys from slot `from` on into an empty page. They may share more bytes than this page's prefix, but keys
   * that follow in order soon would not: the page would have to be rewritten for them.
   */
  split(page: number, from: number, to: number): void {
    const words = this.wordsOf(page);
    const base = baseOf(page);
    this.read(page, from, this.#key);
    this.#begin(to, this.#key, words[base + PREFIX_LENGTH] as number);
    this.#move(page, from, to);
    words[base + COUNT] = from;
  }

  /** Moves all keys of `next`, which are greater, to the end of `page`. Returns false if there is no space for them. */
  join(page: number, next: number): boolean {
    const nextCount = this.countOf(next);
    if (nextCount === 0) return true;
    this.read(next, nextCount - 1, this.#other);
    const prefixLength = this.#commonWith(page, this.#other);
    const words = this.#wordsWith(page, prefixLength) + this.#wordsWith(next, prefixLength) - SLOTS;
    if (words > PAGE_WORDS) return false;
    this.#rewrite(page, prefixLength, this.#other);
    this.#move(next, 0, page);
    return true;
  }

  /** Copies keys and their numbers, from slot `from` on, to the end of another page. There must be space. */
  #move(page: number, from: number, to: number): void {
    const key = this.#key;
    const words = this.wordsOf(page);
    const toWords = this.wordsOf(to);
    const count = this.countOf(page);
    for (let slot = from; slot < count; slot++) {
      this.read(page, slot, key);
      const toSlot = this.countOf(to);
      this.add(to, toSlot, key);
      const cell = this.cellAt(page, slot);
      const toCell = this.cellAt(to, toSlot);
      for (let i = 0; i < this.#cellWords; i++) toWords[toCell + i] = words[cell + i] as number;
    }
  }

  /** Empties the page, and makes the first bytes of this key its prefix. */
  #begin(page: number, key: PageKey, prefixLength: number): void {
    const words = this.wordsOf(page);
    const base = baseOf(page);
    const at = PAGE_WORDS - prefixWords(prefixLength);
    words[base + COUNT] = 0;
    words[base + LOW] = at;
    words[base + PREFIX_LENGTH] = prefixLength;
    words[base + PREFIX_AT] = at;
    const bytes = this.#bytesOf(page);
    const byteAt = 4 * (base + at);
    for (let i = 0; i < prefixLength; i++) bytes[byteAt + i] = key.bytes[i] as number;
  }

  /** Rewrites the page without holes, with the first bytes of `like` as its prefix. There must be space. */
  #rewrite(page: number, prefixLength: number, like: PageKey): void {
    const words = this.wordsOf(page);
    const base = baseOf(page);
    const count = words[base + COUNT] as number;
    const old = this.#old;
    old.set(words.subarray(base, base + PAGE_WORDS));
    this.#begin(page, like, prefixLength);
    const key = this.#key;
    for (let slot = 0; slot < count; slot++) {
      this.#readFrom(old, this.#oldBytes, 0, slot, key);
      const at = (words[base + LOW] as number) - this.#cellWordsOf(key.length, prefixLength);
      words[base + LOW] = at;
      this.#write(page, base + SLOTS + SLOT_WORDS * slot, at, key);
      const from = (old[SLOTS + SLOT_WORDS * slot + 1] as number) >>> 16;
      for (let i = 0; i < this.#cellWords; i++) words[base + at + i] = old[from + i] as number;
    }
    words[base + COUNT] = count;
  }

  #write(page: number, slotAt: number, at: number, key: PageKey): void {
    const words = this.wordsOf(page);
    const base = baseOf(page);
    const prefixLength = words[base + PREFIX_LENGTH] as number;
    const length = key.length - prefixLength;
    words[slotAt] = key.headAt(prefixLength);
    words[slotAt + 1] = (at << 16) | length;
    let cell = base + at;
    for (let i = 0; i < this.#cellWords; i++) words[cell++] = 0;
    if (key.length === KEY_BYTES_SHORT) {
      if (key.tailId === 0) key.tailId = this.#tails.add(key.tail);
      words[cell++] = key.tailId;
    }
    const bytes = this.#bytesOf(page);
    const byteAt = 4 * cell - 4;
    for (let i = 4; i < length; i++) bytes[byteAt + i] = key.bytes[prefixLength + i] as number;
  }

  #readFrom(words: Uint32Array, bytes: Bytes, base: number, slot: number, into: PageKey): void {
    const prefixLength = words[base + PREFIX_LENGTH] as number;
    const prefixAt = 4 * (base + (words[base + PREFIX_AT] as number));
    const slotAt = base + SLOTS + SLOT_WORDS * slot;
    const info = words[slotAt + 1] as number;
    const length = info & LENGTH_MASK;
    const to = into.bytes;
    for (let i = 0; i < prefixLength; i++) to[i] = bytes[prefixAt + i] as number;
    into.setHeadAt(prefixLength, words[slotAt] as number);
    let cell = base + (info >>> 16) + this.#cellWords;
    into.end(prefixLength + length);
    into.tailId = 0;
    into.tail = EMPTY_BYTES;
    if (into.length === KEY_BYTES_SHORT) {
      into.tailId = words[cell++] as number;
      into.tail = this.#tails.get(into.tailId);
    }
    const restAt = 4 * cell - 4;
    for (let i = 4; i < length; i++) to[prefixLength + i] = bytes[restAt + i] as number;
  }

  /** Compares a key with the page's prefix: 0 if it begins with it. */
  #compareToPrefix(page: number, key: PageKey): number {
    const words = this.wordsOf(page);
    const base = baseOf(page);
    const prefixLength = words[base + PREFIX_LENGTH] as number;
    const bytes = this.#bytesOf(page);
    const at = 4 * (base + (words[base + PREFIX_AT] as number));
    const end = Math.min(prefixLength, key.length);
    for (let i = 0; i < end; i++) {
      const order = (key.bytes[i] as number) - (bytes[at + i] as number);
      if (order !== 0) return order;
    }
    return end < prefixLength ? -1 : 0;
  }

  /** Compares two keys whose prefix and head are the same. */
  #compareRest(page: number, info: number, key: PageKey): number {
    const words = this.wordsOf(page);
    const base = baseOf(page);
    const prefixLength = words[base + PREFIX_LENGTH] as number;
    const length = info & LENGTH_MASK;
    const isLong = length + prefixLength === KEY_BYTES_SHORT;
    const cell = base + (info >>> 16) + this.#cellWords;
    const end = Math.min(length, key.length - prefixLength);
    if (end > 4) {
      const bytes = this.#bytesOf(page);
      const at = 4 * (cell + (isLong ? 1 : 0)) - 4;
      for (let i = 4; i < end; i++) {
        const order = (key.bytes[prefixLength + i] as number) - (bytes[at + i] as number);
        if (order !== 0) return order;
      }
    }
    if (key.length !== prefixLength + length || !isLong) return key.length - prefixLength - length;
    return compareBytes(key.tail, this.#tails.get(words[cell] as number));
  }

  /**
   * The number of bytes that all keys of the page and this one begin with. The keys are in order, so comparing with the
   * first and the last is enough.
   */
  #commonWith(page: number, key: PageKey): number {
    const count = this.countOf(page);
    if (count === 0) return 0;
    this.read(page, 0, this.#key);
    const common = commonLength(this.#key, key);
    this.read(page, count - 1, this.#key);
    return Math.min(common, commonLength(this.#key, key));
  }

  /** Words that the page would need with a prefix of this length. */
  #wordsWith(page: number, prefixLength: number): number {
    const words = this.wordsOf(page);
    const base = baseOf(page);
    const end = base + SLOTS + SLOT_WORDS * (words[base + COUNT] as number);
    const before = words[base + PREFIX_LENGTH] as number;
    let sum = SLOTS + prefixWords(prefixLength);
    for (let at = base + SLOTS + 1; at < end; at += SLOT_WORDS) {
      sum += SLOT_WORDS + this.#cellWordsOf(before + ((words[at] as number) & LENGTH_MASK), prefixLength);
    }
    return sum;
  }

  #cellWordsOf(keyLength: number, prefixLength: number): number {
    return this.#cellWords + (keyLength === KEY_BYTES_SHORT ? 1 : 0) + restWords(keyLength - prefixLength);
  }

  #bytesOf(page: number): Bytes {
    return this.#bytes[page >>> CHUNK_BITS] as Bytes;
  }
}

/**
 * A child of an inner page. The page's link is child 0, and each separator has a child
 * as its number.
 */
export function childOf(inner: Pages, page: number, child: number): number {
  if (child === 0) return inner.linkOf(page);
  return inner.wordsOf(page)[inner.cellAt(page, child - 1)] as number;
}

/** The child below which the key is or would go. */
export function childFor(inner: Pages, page: number, key: PageKey): number {
  const below = inner.find(page, key);
  return inner.found ? below + 1 : below;
}

export function* childrenOf(inner: Pages, page: number): Iterable<number> {
  const count = inner.countOf(page);
  for (let child = 0; child <= count; child++) yield childOf(inner, page, child);
}
