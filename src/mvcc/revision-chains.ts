/**
 * The revisions of each key before its newest: chains in a few large arrays of numbers.
 *
 *     key  9.0 --> 7.0 --> 6.0 --> 4.0 --> 2.0         each links to the one before
 *                    \________________/                and to one further back, past all that are lower than itself
 *
 * The second link makes a long chain quick to search: a key that was put a million times is read at any revision in
 * some dozens of steps. The height of a revision is derived from its number, so that half of them are higher than the
 * lowest, a quarter higher than the next, and so on (Pugh, "Skip Lists", 1990, with two links instead of many).
 *
 * Compaction removes revisions at the far end. Links that lead there stay as they are, and are not followed: each has
 * the revision that it leads to, and nothing reads at a compacted revision.
 */

import { allocateItem } from '../tree/index.ts';
import { mainAt, olderAt, REVISION_NUMBERS, setOlderAt, subAt } from './revision-numbers.ts';

/** After the numbers of the revision: the second link, and the main of the revision that it leads to. */
const WAY = REVISION_NUMBERS;
const WAY_MAIN = WAY + 1;
const LINK_WORDS = WAY + 3;
const CHUNK_BITS = 15;
const CHUNK_LINKS = 1 << CHUNK_BITS;
const CHUNK_MASK = CHUNK_LINKS - 1;

export class RevisionChains {
  readonly #chunks: Uint32Array[] = [];
  /** Links that were ever used (link 0 means none), and the first free one. Free links are a chain, too. */
  #count = 1;
  #free = 0;
  #freeCount = 0;
  /** Revisions up to this one may have been removed. */
  #compacted = 0;

  /** The memory of the links that are in use. */
  get bytes(): number {
    return 4 * (this.#count - this.#freeCount) * LINK_WORDS;
  }

  wordsOf(link: number): Uint32Array {
    return this.#chunks[link >>> CHUNK_BITS] as Uint32Array;
  }

  atOf(link: number): number {
    return (link & CHUNK_MASK) * LINK_WORDS;
  }

  /** Copies the newest revision of a key, which is about to be replaced, to the head of its chain. Returns the link. */
  push(words: Uint32Array, at: number): number {
    const link = this.#allocate();
    const to = this.wordsOf(link);
    const toAt = this.atOf(link);
    for (let i = 0; i < REVISION_NUMBERS; i++) to[toAt + i] = words[at + i] as number;
    const height = heightOf(words, at);
    let way = olderAt(words, at);
    while (way !== 0 && heightOf(this.wordsOf(way), this.atOf(way)) <= height) {
      way = this.#wayMain(way) > this.#compacted ? this.#way(way) : 0;
    }
    const main = way === 0 ? 0 : mainAt(this.wordsOf(way), this.atOf(way));
    to[toAt + WAY] = way;
    to[toAt + WAY_MAIN] = main;
    to[toAt + WAY_MAIN + 1] = Math.floor(main / 0x1_0000_0000);
    return link;
  }

  /**
   * The last link of the chain whose main is greater than `revision`, 0 if there is none. A read at `revision` sees the
   * one after it.
   */
  lastAbove(first: number, revision: number): number {
    let last = 0;
    for (let link = first; link !== 0 && mainAt(this.wordsOf(link), this.atOf(link)) > revision; ) {
      last = link;
      link = this.#wayMain(link) > Math.max(revision, this.#compacted) ? this.#way(link) : this.after(link);
    }
    return last;
  }

  after(link: number): number {
    return olderAt(this.wordsOf(link), this.atOf(link));
  }

  /**
   * Removes the revisions that come after the one at `words`, `at`: at most `max`, calling `drop` for each. Returns how
   * many. From then on nothing may read at a revision below `compacted`.
   */
  cut(
    words: Uint32Array,
    at: number,
    compacted: number,
    max: number,
    drop: (main: number, sub: number) => void,
  ): number {
    this.#compacted = Math.max(this.#compacted, compacted);
    let count = 0;
    for (; count < max; count++) {
      const link = olderAt(words, at);
      if (link === 0) break;
      drop(mainAt(this.wordsOf(link), this.atOf(link)), subAt(this.wordsOf(link), this.atOf(link)));
      setOlderAt(words, at, this.after(link));
      this.#release(link);
    }
    return count;
  }

  #way(link: number): number {
    return this.wordsOf(link)[this.atOf(link) + WAY] as number;
  }

  #wayMain(link: number): number {
    const words = this.wordsOf(link);
    const at = this.atOf(link) + WAY_MAIN;
    return (words[at] as number) + (words[at + 1] as number) * 0x1_0000_0000;
  }

  #allocate(): number {
    const link = this.#free;
    if (link !== 0) {
      this.#free = this.after(link);
      this.#freeCount--;
      return link;
    }
    allocateItem(this.#chunks, this.#count, LINK_WORDS, CHUNK_LINKS);
    return this.#count++;
  }

  #release(link: number): void {
    setOlderAt(this.wordsOf(link), this.atOf(link), this.#free);
    this.#free = link;
    this.#freeCount++;
  }
}

/** 0 for half of all revisions, 1 for a quarter, and so on. */
function heightOf(words: Uint32Array, at: number): number {
  return Math.clz32(Math.imul(mainAt(words, at) + subAt(words, at), 0x9e37_79b1));
}
