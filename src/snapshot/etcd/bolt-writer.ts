/**
 * Writes a bbolt file from sorted rows, in one pass from page 2 on. Memory use does not grow with the number of rows:
 *
 *     leaf 2, leaf 63, leaf 124, …, branch 7202, leaf 7203, …         a branch is written when it is full
 *     free pages                                                     if fewer pages were needed than reserved
 *     root leaf                                                      the buckets' names and root pages
 *
 * Pages 0 and 1 have the root page and the number of pages, which are known last. To send them first, count the pages
 * with a first writer. It need not get all rows: reserve() takes their number and size.
 *
 * A leaf spans many pages, so little of them stays empty, whatever the size of the rows. bbolt divides it when it
 * changes a row.
 */

import { assert, type Bytes, bytesOf, copyBytes, EMPTY_BYTES } from '../../base/index.ts';
import {
  BUCKET_HEAD_BYTES,
  ELEMENT_BYTES,
  encodeMetaPages,
  IS_BUCKET,
  KEY_BYTES_MAX,
  KIND_BRANCH,
  KIND_LEAF,
  PAGE_BYTES,
  PAGE_HEAD_BYTES,
  writePageHead,
  writeUint64,
} from './bolt-page.ts';

/** Pages are returned in chunks of this size, or of one larger leaf. */
const CHUNK_BYTES: number = 256 * PAGE_BYTES;
/** A leaf ends with the row that makes it this long. Most often four of them fill a chunk then. */
const LEAF_BYTES: number = 60 * PAGE_BYTES;

/** A written page and its first key. */
interface Child {
  readonly key: Bytes;
  readonly page: number;
}

/** The pages at one height above the leaves that still need a branch above them. */
interface Level {
  readonly children: Child[];
  bytes: number;
  /**
   * How many children fill the page. It is written once the next page has two children as well: etcd fails at a branch
   * with one child.
   */
  full: number | undefined;
}

interface Bucket {
  readonly name: string;
  readonly root: number;
}

export class BoltWriter {
  #chunk: Bytes = new Uint8Array(CHUNK_BYTES);
  #view: DataView = new DataView(this.#chunk.buffer);
  #used = 0;
  #chunks: Bytes[] = [];
  #nextPage = 2;

  readonly #spare: Bytes[];
  readonly #isCounting: boolean;
  readonly #pages: number | undefined;
  readonly #buckets: Bucket[] = [];
  #name: string | undefined;
  /** The leaf that is being filled: its first key, the lengths of each row's key and value, and all rows end to end. */
  #firstKey: Bytes = EMPTY_BYTES;
  #rows = 0;
  readonly #lengths: number[] = [];
  #data: Bytes = new Uint8Array(PAGE_BYTES);
  #dataBytes = 0;
  #levels: Level[] = [];

  /**
   * `counting`: nothing is written. Otherwise the size of the file, if it was counted. `spare` has the memory of chunks
   * that are not needed any more, and may get more of it at any time.
   */
  constructor(bytes?: 'counting' | number, spare: Bytes[] = []) {
    this.#spare = spare;
    this.#isCounting = bytes === 'counting';
    this.#pages = typeof bytes === 'number' ? bytes / PAGE_BYTES : undefined;
  }

  /** Begins a bucket: the following rows belong to it. Buckets may come in any order. */
  beginBucket(name: string): void {
    this.#endBucket();
    this.#name = name;
  }

  /** Keys must ascend, byte by byte. The value is between `from` and `to`. The bytes are copied. */
  row(key: Bytes, value: Bytes, from = 0, to: number = value.length): void {
    assert(key.length > 0 && key.length <= KEY_BYTES_MAX, 'a key has the length that bbolt allows');
    if (this.#rows === 0) this.#firstKey = new Uint8Array(key);
    if (!this.#isCounting) {
      this.#ensureCapacity(this.#dataBytes + key.length + to - from);
      copyBytes(key, 0, key.length, this.#data, this.#dataBytes);
      copyBytes(value, from, to, this.#data, this.#dataBytes + key.length);
    }
    this.#countRow(key.length, to - from);
    if (this.#leafBytes >= LEAF_BYTES) this.#endLeaf();
  }

  /**
   * When counting: reserves pages for rows that are not given, with keys as long as this one and so many bytes in all
   * their values together. They have the bucket for themselves.
   */
  reserve(key: Bytes, rows: number, valueBytes: number): void {
    const bytes = rows * (ELEMENT_BYTES + key.length) + valueBytes;
    const leaves = Math.floor(bytes / (LEAF_BYTES - PAGE_HEAD_BYTES)) + 1;
    // Each leaf has a header, and its last page may be nearly empty.
    this.#nextPage += Math.ceil((bytes + leaves * (PAGE_HEAD_BYTES + PAGE_BYTES)) / PAGE_BYTES);
    for (let leaf = 0; leaf < leaves; leaf++) this.#addChild(0, { key, page: 0 });
  }

  /** The pages written since the last call. */
  finished(): readonly Bytes[] {
    const chunks = this.#chunks;
    this.#chunks = [];
    return chunks;
  }

  /** Ends the file. Returns the remaining pages, which can be read once, and pages 0 and 1. */
  end(): { readonly pages: Iterable<Bytes>; readonly head: Bytes; readonly bytes: number } {
    this.#endBucket();
    const pages = this.#pages ?? this.#nextPage + 1;
    assert(this.#nextPage < pages, 'there are as many pages as were reserved');
    const root = pages - 1;
    return {
      pages: this.#isCounting ? [] : this.#lastPages(root),
      head: encodeMetaPages({ pageBytes: PAGE_BYTES, root, highWater: pages }),
      bytes: pages * PAGE_BYTES,
    };
  }

  *#lastPages(root: number): Iterable<Bytes> {
    this.#endChunk(0);
    yield* this.finished();
    for (let free = root - this.#nextPage; free > 0; free -= CHUNK_BYTES / PAGE_BYTES) {
      yield new Uint8Array(Math.min(CHUNK_BYTES, free * PAGE_BYTES));
    }
    this.#nextPage = root;
    const entries = this.#buckets.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    for (const entry of entries) {
      const value = new Uint8Array(BUCKET_HEAD_BYTES);
      writeUint64(new DataView(value.buffer), 0, entry.root);
      this.row(bytesOf(entry.name), value);
    }
    assert(this.#leafBytes <= PAGE_BYTES, 'the names of the buckets fit into a page');
    this.#writeLeaf(IS_BUCKET);
    this.#endChunk(0);
    yield* this.finished();
  }

  #countRow(keyBytes: number, valueBytes: number): void {
    this.#lengths[2 * this.#rows] = keyBytes;
    this.#lengths[2 * this.#rows + 1] = valueBytes;
    this.#rows++;
    this.#dataBytes += keyBytes + valueBytes;
  }

  #ensureCapacity(end: number): void {
    if (end > this.#data.length) this.#data = grown(this.#data, 2 * end);
  }

  get #leafBytes(): number {
    return PAGE_HEAD_BYTES + this.#rows * ELEMENT_BYTES + this.#dataBytes;
  }

  #endBucket(): void {
    if (this.#name === undefined) return;
    if (this.#rows > 0 || this.#levels.length === 0) this.#endLeaf();
    this.#buckets.push({ name: this.#name, root: this.#endLevels() });
    this.#name = undefined;
    this.#levels = [];
  }

  #endLeaf(): void {
    // An empty bucket is an empty leaf, which is the root and has no branch above it. So its key does not matter.
    const key = this.#firstKey;
    this.#addChild(0, { key, page: this.#writeLeaf(0) });
  }

  /** Returns the number of the page. */
  #writeLeaf(flags: number): number {
    const number = this.#nextPage;
    const at = this.#beginPage(KIND_LEAF, this.#rows, this.#leafBytes);
    if (!this.#isCounting) this.#fillLeaf(at + PAGE_HEAD_BYTES, flags);
    this.#rows = 0;
    this.#dataBytes = 0;
    return number;
  }

  #fillLeaf(at: number, flags: number): void {
    const view = this.#view;
    const length = this.#rows;
    let element = at;
    let data = element + length * ELEMENT_BYTES;
    this.#chunk.set(this.#data.subarray(0, this.#dataBytes), data);
    for (let i = 0; i < length; i++) {
      const keyBytes = this.#lengths[2 * i] as number;
      const valueBytes = this.#lengths[2 * i + 1] as number;
      view.setUint32(element, flags, true);
      view.setUint32(element + 4, data - element, true);
      view.setUint32(element + 8, keyBytes, true);
      view.setUint32(element + 12, valueBytes, true);
      data += keyBytes + valueBytes;
      element += ELEMENT_BYTES;
    }
  }

  #addChild(height: number, child: Child): void {
    const level = (this.#levels[height] ??= { children: [], bytes: PAGE_HEAD_BYTES, full: undefined });
    const bytes = ELEMENT_BYTES + child.key.length;
    level.children.push(child);
    level.bytes += bytes;
    const { length } = level.children;
    if (level.full === undefined && level.bytes > PAGE_BYTES && length > 2) level.full = length - 1;
    if (level.full !== undefined && length - level.full >= 2) this.#endBranch(height, level.full);
  }

  /** Writes the first `count` children of a level as a branch, which becomes a child of the level above. */
  #endBranch(height: number, count: number): void {
    const level = this.#levels[height] as Level;
    const children = level.children.splice(0, count);
    const page = this.#writeBranch(children);
    level.full = undefined;
    level.bytes = level.children.reduce((sum, { key }) => sum + ELEMENT_BYTES + key.length, PAGE_HEAD_BYTES);
    this.#addChild(height + 1, { key: (children[0] as Child).key, page });
  }

  /** Writes the remaining branches of each height. Returns the number of the root page. */
  #endLevels(): number {
    for (let height = 0; ; height++) {
      const { children, full } = this.#levels[height] as Level;
      const [only] = children;
      if (children.length === 1 && only !== undefined && this.#levels.length === height + 1) return only.page;
      // The last page has only one child: it takes another one from the page before, if that has more than two.
      if (full !== undefined && full > 2) this.#endBranch(height, full - 1);
      this.#endBranch(height, children.length);
    }
  }

  #writeBranch(children: readonly Child[]): number {
    const number = this.#nextPage;
    const bytes = children.reduce((sum, { key }) => sum + ELEMENT_BYTES + key.length, PAGE_HEAD_BYTES);
    let element = this.#beginPage(KIND_BRANCH, children.length, bytes) + PAGE_HEAD_BYTES;
    if (this.#isCounting) return number;
    let data = element + children.length * ELEMENT_BYTES;
    for (const { key, page } of children) {
      this.#view.setUint32(element, data - element, true);
      this.#view.setUint32(element + 4, key.length, true);
      writeUint64(this.#view, element + 8, page);
      this.#chunk.set(key, data);
      data += key.length;
      element += ELEMENT_BYTES;
    }
    return number;
  }

  /** Reserves a page of this size and writes its header. Returns its offset in the chunk. */
  #beginPage(kind: number, count: number, bytes: number): number {
    const pages = Math.ceil(bytes / PAGE_BYTES);
    const number = this.#nextPage;
    this.#nextPage += pages;
    if (this.#isCounting) return 0;
    if (this.#used + pages * PAGE_BYTES > this.#chunk.length) this.#endChunk(pages * PAGE_BYTES);
    const at = this.#used;
    this.#used += pages * PAGE_BYTES;
    this.#chunk.fill(0, at + bytes, this.#used);
    writePageHead(this.#view, at, { number, kind, count, overflow: pages - 1 });
    return at;
  }

  #endChunk(bytesNext: number): void {
    if (this.#used > 0) this.#chunks.push(this.#chunk.subarray(0, this.#used));
    const length = Math.max(CHUNK_BYTES, bytesNext);
    const spare = this.#spare.pop();
    this.#chunk = spare?.length === length ? spare : new Uint8Array(length);
    this.#view = new DataView(this.#chunk.buffer);
    this.#used = 0;
  }
}

function grown(bytes: Bytes, length: number): Bytes {
  const more = new Uint8Array(length);
  more.set(bytes);
  return more;
}
