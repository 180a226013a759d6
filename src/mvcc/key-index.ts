/**
 * Which revisions changed which key, in order, and of what they wrote only its size.
 *
 * The life of a key is a run of generations. A generation begins with the put that creates the key, continues with the
 * puts that change it, and ends with a tombstone, the revision that deleted it. A revision is written main.sub: the
 * transaction and the operation's number in it.
 *
 *     put, put, delete, put           2.0 v1   3.0 v2   4.0 tombstone  |  5.0 v1
 *
 *     get(1)  nothing: not yet there      get(4)  nothing: deleted
 *     get(3)  3.0, created at 2, v2       get(9)  5.0, created at 5, v1
 *
 * Compaction at c forgets what no read at c or later can see: of the revisions up to c only the last is left, and that
 * one only if it is a put, or a tombstone exactly at c, which a watch that starts at c must still receive.
 *
 *     compact(2)  2.0 v1   3.0 v2   4.0 tombstone  |  5.0 v1          get(2) needs 2.0
 *     compact(3)           3.0 v2   4.0 tombstone  |  5.0 v1
 *     compact(4)                    4.0 tombstone  |  5.0 v1          a watch from 4 receives the delete
 *     compact(5)                                      5.0 v1
 *
 * All of it is outside of V8's heap: the keys with their newest revisions in pages (tree/page-tree.ts), the revisions
 * before in chains (revision-chains.ts). A key that was put once costs its own bytes, without those that its neighbours
 * begin with as well, and about fifty.
 */

import { assert, InvariantError, type Key } from '../base/index.ts';
import { HAS_PAST, IS_ALIVE, type KeyCursor, type PageCount, type PageKey, PageTree } from '../tree/index.ts';
import { RevisionChains } from './revision-chains.ts';
import {
  createRevisionAt,
  isPutAt,
  type KeyRevision,
  mainAt,
  olderAt,
  REVISION_NUMBERS,
  revisionAt,
  setOlderAt,
  subAt,
  valueBytesAt,
  versionAt,
  writeRevision,
} from './revision-numbers.ts';

/** The numbers that are read for each revision: main, sub, createRevision, version, bytes of the value. */
export const REVISION_FIELDS = 5;
/** The `subEnd` of a read that sees all operations of its revision. */
export const ALL_OPERATIONS: number = Number.POSITIVE_INFINITY;
/** Revisions of a long history that are passed between two pauses. */
const LINKS_PER_PAUSE = 4096;

/**
 * Looking at a key that has nothing to drop takes this part of the time that dropping a revision and its record does.
 */
const LOOK_COST = 1 / 16;

/**
 * Called for each revision that is dropped. `deleted` is given with a tombstone after which nothing is left of what was
 * before it.
 */
export type DropVisitor = (main: number, sub: number, deleted?: Pick<KeyCursor, 'key'>) => void;

export class KeyIndex {
  readonly #tree = new PageTree(REVISION_NUMBERS, traitsAt);
  readonly #chains = new RevisionChains();
  /** Keys whose tombstone is at the compact revision: the next compaction forgets them. */
  #leaving = 0;
  #leavingAt = -1;

  /** Keys that exist. */
  get alive(): number {
    return this.#tree.alive;
  }

  /** Keys with at least one revision: also deleted ones, until they are compacted. */
  get size(): number {
    return this.#tree.size;
  }

  /** The memory in use, without that of keys which the next compaction forgets. */
  get bytes(): number {
    const leaving = this.#leaving / Math.max(1, this.size);
    return this.#tree.bytes * (1 - leaving) + this.#chains.bytes;
  }

  /** The part of `bytes` that is in V8's heap. */
  get heapBytes(): number {
    return this.#tree.heapBytes;
  }

  /** Whether the key exists. */
  has(key: Key): boolean {
    return this.#tree.find(key) && isPutAt(this.#tree.words, this.#tree.at);
  }

  /**
   * The put that a read at `revision` sees; undefined if the key is not there then. With `subEnd` the read sees only
   * the operations of `revision` before that one.
   */
  get(key: Key, revision: number, subEnd: number = ALL_OPERATIONS): KeyRevision | undefined {
    return this.#tree.find(key) ? read(this.#chains, this.#tree.words, this.#tree.at, revision, subEnd) : undefined;
  }

  /**
   * Adds a put at main.sub, which must be later than all revisions of the key. Returns it with its version and create
   * revision.
   */
  put(key: Key, main: number, sub: number, valueBytes = 0): KeyRevision {
    const isNew = this.#tree.add(key);
    const { words, at } = this.#tree;
    const version = versionAt(words, at) + 1;
    const createRevision = version === 1 ? main : createRevisionAt(words, at);
    this.#write(isNew, main, sub, createRevision, version, valueBytes);
    return { main, sub, createRevision, version };
  }

  /** Adds a delete at main.sub if the key exists, and returns the put that it ends. */
  delete(key: Key, main: number, sub: number): KeyRevision | undefined {
    const replaced = this.get(key, main);
    if (replaced !== undefined) this.#write(false, main, sub, 0, 0, 0);
    return replaced;
  }

  /**
   * Adds a revision as it was recorded; a version of 0 is a tombstone. `put` and `delete` work these numbers out.
   */
  append(key: Key, main: number, sub: number, createRevision: number, version: number, valueBytes = 0): void {
    this.#write(this.#tree.add(key), main, sub, createRevision, version, valueBytes);
  }

  /** Adds a tombstone, unless the key has a later revision. Returns whether it did. */
  bury(key: Key, main: number, sub: number): boolean {
    const isNew = this.#tree.add(key);
    const { words, at } = this.#tree;
    const newest = mainAt(words, at);
    if (!isNew && (newest > main || (newest === main && subAt(words, at) >= sub))) return false;
    this.#write(isNew, main, sub, 0, 0, 0);
    return true;
  }

  /** Like `append`, for a start, which adds all revisions in order. */
  restore(
    key: Key | PageKey,
    main: number,
    sub: number,
    createRevision: number,
    version: number,
    valueBytes: number,
  ): void {
    this.#write(this.#tree.add(key), main, sub, createRevision, version, valueBytes);
    if (version > 0) return;
    // A compaction removes the tombstones before its revision. So the first tombstone found is at that revision, if any
    // is.
    if (this.#leavingAt < 0) this.#leavingAt = main;
    if (this.#leavingAt === main) this.#leaving++;
  }

  /** To be called when all revisions have been added. */
  restored(finishedCompactRevision: number): void {
    if (this.#leavingAt !== finishedCompactRevision) this.#leaving = 0;
    this.#leavingAt = finishedCompactRevision;
  }

  /**
   * Shows `visitor` the keys with from <= key < end in ascending order, until it returns false. No key may be added or
   * forgotten meanwhile. To continue after `key` later: visit from `key + '\0'`, the least key greater than it.
   */
  visit(from: Key, end: Key, visitor: (entry: KeyEntry) => boolean): void {
    const entry = new KeyEntry(this.#chains);
    this.#tree.visit(from, end, (cursor) => {
      entry.cursor = cursor;
      return visitor(entry);
    });
  }

  /**
   * Counts the keys with from <= key < end that a read at `revision` sees. Looks at keys that have changed since, at
   * their neighbours, and at about `max` in all.
   */
  count(from: Key, end: Key, revision: number, max: number, subEnd: number = ALL_OPERATIONS): PageCount {
    const chains = this.#chains;
    const whole = subEnd === ALL_OPERATIONS ? revision : revision - 1;
    return this.#tree.count(from, end, whole, max, (words, at) =>
      mainAt(words, at) <= whole ? isPutAt(words, at) : read(chains, words, at, revision, subEnd) !== undefined,
    );
  }

  /**
   * All revisions of a key, as KeyEntry.readRevisions gives them, `partMax` at a time: the oldest part first, and
   * newest first within a part. The first parts are empty: they are pauses on the way to the oldest revision. Later
   * revisions are left out. Nothing may be compacted before it ends.
   */
  *history(key: Key, partMax: number): Generator<Float64Array, void, undefined> {
    const chains = this.#chains;
    if (!this.#tree.find(key)) return;
    const newest = new Float64Array(REVISION_FIELDS);
    readNumbers(this.#tree.words, this.#tree.at, newest, 0);
    // The chain leads from new to old. So it notes where each part begins, and walks each part again.
    const starts: number[] = [];
    let count = 0;
    for (let link = olderAt(this.#tree.words, this.#tree.at); link !== 0; link = chains.after(link)) {
      if (count % partMax === 0) starts.push(link);
      if (++count % LINKS_PER_PAUSE === 0) yield new Float64Array(0);
    }
    for (let link = starts.pop(); link !== undefined; link = starts.pop()) {
      const numbers = new Float64Array(REVISION_FIELDS * Math.min(partMax, count - starts.length * partMax));
      for (let at = 0; at < numbers.length; at += REVISION_FIELDS, link = chains.after(link)) {
        readNumbers(chains.wordsOf(link), chains.atOf(link), numbers, at);
      }
      yield numbers;
    }
    yield newest;
  }

  /**
   * Forgets what a compaction at `revision` makes unreachable, from the key `from` on, calling `drop` for each. Drops
   * about `max` revisions, or fewer if it has looked at many keys: a key with a long history takes several calls.
   * Returns where to continue, undefined at the end.
   */
  compact(from: Key, revision: number, max: number, drop: DropVisitor): Key | undefined {
    let left = max;
    let next: Key | undefined;
    if (from === '') {
      this.#leaving = 0;
      this.#leavingAt = revision;
    }
    this.#tree.sweep(from, (cursor) => {
      if (left <= 0) {
        next = cursor.key;
        return 'stop';
      }
      const dropsMax = Math.ceil(left);
      const dropped = compact(this.#chains, cursor, revision, dropsMax, drop);
      left -= Math.max(dropped, LOOK_COST);
      if (mainAt(cursor.words, cursor.at) === 0) return 'remove';
      // The limit was reached, so there may be more of this key.
      if (dropped < dropsMax) {
        if (mainAt(cursor.words, cursor.at) === revision && !isPutAt(cursor.words, cursor.at)) this.#leaving++;
        return 'keep';
      }
      next = cursor.key;
      return 'stop';
    });
    return next;
  }

  /** Checks that every key is in the right page. For tests. */
  check(): void {
    this.#tree.check();
  }

  #write(isNew: boolean, main: number, sub: number, createRevision: number, version: number, valueBytes: number): void {
    const { words, at } = this.#tree;
    const before = isNew ? 0 : traitsAt(words, at);
    if (!isNew) {
      if (!isPutAt(words, at) && mainAt(words, at) === this.#leavingAt) this.#leaving--;
      replace(this.#chains, words, at, main, sub);
    }
    writeRevision(words, at, main, sub, createRevision, version, valueBytes);
    this.#tree.changed(before, traitsAt(words, at), main);
  }
}

/** A key that is being visited. Valid until the visitor returns. */
export class KeyEntry {
  readonly #chains: RevisionChains;
  cursor: KeyCursor | undefined = undefined;

  constructor(chains: RevisionChains) {
    this.#chains = chains;
  }

  get key(): Key {
    return this.#at().key;
  }

  readKey(into: PageKey): void {
    this.#at().readKey(into);
  }

  /**
   * Reads all revisions into `into`, newest first, tombstones included: REVISION_FIELDS for each.
   * Returns how many numbers that are; 0 if there is no space for all. KeyIndex.history reads such a key in parts.
   */
  readRevisions(into: Float64Array): number {
    const chains = this.#chains;
    const { words, at } = this.#at();
    readNumbers(words, at, into, 0);
    let length = REVISION_FIELDS;
    for (let link = olderAt(words, at); link !== 0; link = chains.after(link)) {
      if (length === into.length) return 0;
      readNumbers(chains.wordsOf(link), chains.atOf(link), into, length);
      length += REVISION_FIELDS;
    }
    return length;
  }

  /** As KeyIndex.get. */
  get(revision: number, subEnd: number = ALL_OPERATIONS): KeyRevision | undefined {
    const { words, at } = this.#at();
    return read(this.#chains, words, at, revision, subEnd);
  }

  /** Adds a delete at main.sub, which must be later than all revisions of the key. The key must exist. */
  tombstone(main: number, sub: number): void {
    const cursor = this.#at();
    const { words, at } = cursor;
    assert(isPutAt(words, at), () => `a tombstone at ${main}.${sub} for a key that is not there`);
    const before = traitsAt(words, at);
    replace(this.#chains, words, at, main, sub);
    writeRevision(words, at, main, sub, 0, 0, 0);
    cursor.changed(before, traitsAt(words, at), main);
  }

  #at(): KeyCursor {
    return this.cursor as KeyCursor;
  }
}

/** A compaction can remove something of each key that has a past, now or later, and of no other. */
function traitsAt(words: Uint32Array, at: number): number {
  if (!isPutAt(words, at)) return HAS_PAST;
  return olderAt(words, at) === 0 ? IS_ALIVE : IS_ALIVE + HAS_PAST;
}

/**
 * Drops at most `dropsMax` revisions of a key and returns how many. Fewer than `dropsMax` mean that nothing is left to
 * drop. If all revisions went, the key's main is 0.
 */
function compact(
  chains: RevisionChains,
  cursor: KeyCursor,
  revision: number,
  dropsMax: number,
  drop: DropVisitor,
): number {
  const { words, at } = cursor;
  // The newest revision up to `revision` is the last that can go. It goes last, or a crash in between could bring a
  // deleted key back.
  let [lastWords, lastAt] = [words, at];
  let [nextWords, nextAt] = [words, at];
  const isNewestLater = mainAt(words, at) > revision;
  if (isNewestLater) {
    const above = chains.lastAbove(olderAt(words, at), revision);
    if (above !== 0) [nextWords, nextAt] = [chains.wordsOf(above), chains.atOf(above)];
    const last = olderAt(nextWords, nextAt);
    if (last === 0) return 0;
    [lastWords, lastAt] = [chains.wordsOf(last), chains.atOf(last)];
  }
  const dropped = chains.cut(lastWords, lastAt, revision, dropsMax, drop);
  if (dropped === dropsMax || isPutAt(lastWords, lastAt) || mainAt(lastWords, lastAt) === revision) return dropped;
  const dropTombstone = (main: number, sub: number): void => drop(main, sub, cursor);
  if (isNewestLater) return dropped + chains.cut(nextWords, nextAt, revision, 1, dropTombstone);
  dropTombstone(mainAt(words, at), subAt(words, at));
  writeRevision(words, at, 0, 0, 0, 0, 0);
  return dropped + 1;
}

function readNumbers(words: Uint32Array, at: number, into: Float64Array, to: number): void {
  into[to] = mainAt(words, at);
  into[to + 1] = subAt(words, at);
  into[to + 2] = createRevisionAt(words, at);
  into[to + 3] = versionAt(words, at);
  into[to + 4] = valueBytesAt(words, at);
}

function read(
  chains: RevisionChains,
  words: Uint32Array,
  at: number,
  revision: number,
  subEnd: number,
): KeyRevision | undefined {
  if (isSeen(words, at, revision, subEnd)) return revisionAt(words, at);
  const first = olderAt(words, at);
  if (first === 0) return undefined;
  const above = chains.lastAbove(first, revision);
  let link = above === 0 ? first : chains.after(above);
  while (link !== 0 && !isSeen(chains.wordsOf(link), chains.atOf(link), revision, subEnd)) link = chains.after(link);
  return link === 0 ? undefined : revisionAt(chains.wordsOf(link), chains.atOf(link));
}

function isSeen(words: Uint32Array, at: number, revision: number, subEnd: number): boolean {
  const main = mainAt(words, at);
  return main < revision || (main === revision && subAt(words, at) < subEnd);
}

/** Moves the newest revision into the chain, before the new one is written over it. */
function replace(chains: RevisionChains, words: Uint32Array, at: number, main: number, sub: number): void {
  const newest = mainAt(words, at);
  if (main < newest || (main === newest && sub <= subAt(words, at))) {
    throw new InvariantError(`revision ${main}.${sub} cannot follow ${newest}.${subAt(words, at)}`);
  }
  setOlderAt(words, at, chains.push(words, at));
}
