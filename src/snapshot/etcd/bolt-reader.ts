/**
 * Reads a bbolt file: its buckets, and the rows of each in order. Pages are read one by one, so the file may be larger
 * than memory. Everything in it is checked: a file without its hash, or one that was copied during a crash, may contain
 * anything.
 */

import { type Bytes, EMPTY_BYTES, keyOf } from '../../base/index.ts';
import {
  BUCKET_HEAD_BYTES,
  decodeMeta,
  ELEMENT_BYTES,
  IS_BUCKET,
  KIND_BRANCH,
  KIND_LEAF,
  looksLikeMeta,
  type Meta,
  PAGE_BYTES_MAX,
  PAGE_BYTES_MIN,
  PAGE_HEAD_BYTES,
  type PageHead,
  readPageHead,
  readUint64,
} from './bolt-page.ts';

/** Where the file's bytes come from. */
export interface BoltSource {
  readonly bytes: number;
  /** Returns `length` bytes from `at` on. The caller requests only bytes that exist. They must not change. */
  read(at: number, length: number): Bytes;
}

/** The file is corrupt. The message says how. */
export class BoltCorruptError extends Error {
  override readonly name = 'BoltCorruptError';
}

export type BoltRow = readonly [key: Bytes, value: Bytes];

/** The key begins at `key` and the value at `value`, which ends at `end`. */
export type TakeBoltRow = (bytes: Bytes, key: number, value: number, end: number) => void;

/** A higher tree would hold more rows than there are bytes on a disk. */
const HEIGHT_MAX = 32;

/** A part of the file. */
interface BoltPosition {
  readonly at: number;
  readonly length: number;
}

/** A page with those that it continues in; or, if a bucket is small, a leaf within the page that names the bucket. */
interface Page extends BoltPosition {
  readonly head: PageHead;
  /** For error messages. */
  readonly name: string;
}

/** What a page has. */
interface Content {
  readonly bytes: Bytes;
  readonly view: DataView;
}

interface Bucket extends BoltPosition {
  readonly bytes: Bytes;
}

/** Whether a file that begins with `bytes` is a bbolt file, corrupt or not. */
export function isBolt(bytes: Bytes): boolean {
  return looksLikeMeta(bytes);
}

export class BoltReader {
  readonly pageBytes: number;
  /** The size of the file up to its last used page. */
  readonly usedBytes: number;
  readonly #source: BoltSource;
  readonly #meta: Meta;
  /** One bit for each page: whether it was read. A second visit means a loop. */
  readonly #seen: Uint8Array;
  readonly #buckets = new Map<string, Bucket>();

  /** Throws BoltCorruptError. */
  constructor(source: BoltSource) {
    this.#source = source;
    const meta = newestMeta(source);
    if (meta === undefined) throw new BoltCorruptError('neither of its two first pages is as it was written');
    this.#meta = meta;
    this.pageBytes = meta.pageBytes;
    this.usedBytes = meta.highWater * meta.pageBytes;
    if (this.usedBytes > source.bytes) {
      throw new BoltCorruptError(`it is cut: ${source.bytes} bytes are there of ${this.usedBytes}`);
    }
    this.#seen = new Uint8Array(Math.ceil(meta.highWater / 8));
    const order = new KeyOrder();
    for (const page of this.#leavesBelow(this.#page(meta.root))) {
      this.#take(page, IS_BUCKET, order, (bytes, key, value, end) => {
        const bucket = { bytes: bytes.subarray(value, end), at: page.at + value, length: end - value };
        this.#buckets.set(keyOf(bytes.subarray(key, value)), bucket);
      });
    }
  }

  /** The same file, to read a bucket once more. */
  again(): BoltReader {
    return new BoltReader(this.#source);
  }

  has(bucket: string): boolean {
    return this.#buckets.has(bucket);
  }

  names(): readonly string[] {
    return [...this.#buckets.keys()];
  }

  /** The rows of a bucket, none if it does not exist. Can be read once. Throws BoltCorruptError. */
  *rows(bucket: string): Iterable<BoltRow> {
    let rows: BoltRow[] = [];
    const take: TakeBoltRow = (bytes, key, value, end) => {
      rows.push([bytes.subarray(key, value), bytes.subarray(value, end)]);
    };
    for (const _ of this.eachRow(bucket, take)) {
      yield* rows;
      rows = [];
    }
  }

  /** The same without an object for each row: passes them to `take`, and yields after each leaf. */
  *eachRow(bucket: string, take: TakeBoltRow): Iterable<void> {
    const order = new KeyOrder();
    for (const page of this.#leaves(bucket)) {
      this.#take(page, 0, order, take);
      yield;
    }
  }

  #leaves(name: string): Iterable<Page> {
    const bucket = this.#buckets.get(name);
    if (bucket === undefined) return [];
    if (bucket.length < BUCKET_HEAD_BYTES) throw new BoltCorruptError(`bucket "${name}" has no beginning`);
    const root = readUint64(viewOf(bucket.bytes), 0);
    if (root !== 0) return this.#leavesBelow(this.#page(root));
    if (bucket.length < BUCKET_HEAD_BYTES + PAGE_HEAD_BYTES) throw new BoltCorruptError(`bucket "${name}" is cut`);
    const head = readPageHead(viewOf(bucket.bytes), BUCKET_HEAD_BYTES);
    const [at, length] = [bucket.at + BUCKET_HEAD_BYTES, bucket.length - BUCKET_HEAD_BYTES];
    return [{ at, length, head, name: `bucket "${name}"` }];
  }

  *#leavesBelow(page: Page, depth = 0): Iterable<Page> {
    const { head, name } = page;
    if (head.kind === KIND_LEAF) yield page;
    else if (head.kind !== KIND_BRANCH) throw new BoltCorruptError(`${name} holds no rows`);
    else if (depth === HEIGHT_MAX) throw new BoltCorruptError(`${name} lies too deep`);
    else for (const number of this.#childrenOf(page)) yield* this.#leavesBelow(this.#page(number), depth + 1);
  }

  #childrenOf(branch: Page): readonly number[] {
    const { view } = this.#contentOf(branch);
    return Array.from({ length: branch.head.count }, (_, i) =>
      readUint64(view, PAGE_HEAD_BYTES + i * ELEMENT_BYTES + 8),
    );
  }

  /** Checks the number and the length of a page, not what is in it. */
  #page(number: number): Page {
    const { highWater } = this.#meta;
    const name = `page ${number}`;
    if (number < 2 || number >= highWater) throw new BoltCorruptError(`${name} is not one of its ${highWater} pages`);
    const at = number * this.pageBytes;
    const head = readPageHead(viewOf(this.#source.read(at, this.pageBytes)), 0);
    const { overflow, number: own } = head;
    if (own !== number) throw new BoltCorruptError(`${name} is not as it was written`);
    if (number + overflow >= highWater) throw new BoltCorruptError(`${name} goes on behind the end`);
    for (let part = number; part <= number + overflow; part++) {
      const bit = 1 << (part % 8);
      if (((this.#seen[part >>> 3] as number) & bit) !== 0) throw new BoltCorruptError(`page ${part} is used twice`);
      this.#seen[part >>> 3] = (this.#seen[part >>> 3] as number) | bit;
    }
    return { at, length: (1 + overflow) * this.pageBytes, head, name };
  }

  #contentOf({ at, length, head, name }: Page): Content {
    const bytes = this.#source.read(at, length);
    if (PAGE_HEAD_BYTES + head.count * ELEMENT_BYTES > length) throw new BoltCorruptError(`${name} is too full`);
    return { bytes, view: viewOf(bytes) };
  }

  /** Gives each row of a leaf to `take`. */
  #take(page: Page, flags: number, order: KeyOrder, take: TakeBoltRow): void {
    const { head, name } = page;
    const { bytes, view } = this.#contentOf(page);
    // Rows that overlap could be far longer together than the file.
    let rowsEnd = PAGE_HEAD_BYTES + head.count * ELEMENT_BYTES;
    for (let i = 0; i < head.count; i++) {
      const element = PAGE_HEAD_BYTES + i * ELEMENT_BYTES;
      const key = element + view.getUint32(element + 4, true);
      const value = key + view.getUint32(element + 8, true);
      const end = value + view.getUint32(element + 12, true);
      if (end > bytes.length) throw new BoltCorruptError(`a row of ${name} goes on behind its end`);
      if (key < rowsEnd) throw new BoltCorruptError(`a row of ${name} is not where it should be`);
      rowsEnd = end;
      if (view.getUint32(element, true) !== flags) throw new BoltCorruptError(`a row of ${name} is of another kind`);
      if (!order.isNext(bytes, key, value)) throw new BoltCorruptError(`a key of ${name} is out of order`);
      take(bytes, key, value, end);
    }
  }
}

function newestMeta(source: BoltSource): Meta | undefined {
  const at = (offset: number): Meta | undefined => {
    const length = Math.min(PAGE_BYTES_MIN, source.bytes - offset);
    return length > 0 ? decodeMeta(source.read(offset, length)) : undefined;
  };
  const first = at(0);
  if (first !== undefined) {
    const second = at(first.pageBytes);
    return second !== undefined && second.transaction > first.transaction ? second : first;
  }
  // Where the second one is, only the first would say.
  for (let pageBytes = PAGE_BYTES_MIN; pageBytes <= PAGE_BYTES_MAX; pageBytes *= 2) {
    const second = at(pageBytes);
    if (second?.pageBytes === pageBytes) return second;
  }
  return undefined;
}

/** Compares each key with the one before. */
class KeyOrder {
  #bytes: Bytes = EMPTY_BYTES;
  #from = 0;
  #to = 0;

  /** Whether this key is greater than the last one. */
  isNext(bytes: Bytes, from: number, to: number): boolean {
    const last = this.#bytes;
    const lastBytes = this.#to - this.#from;
    let same = 0;
    while (same < lastBytes && from + same < to && last[this.#from + same] === bytes[from + same]) same++;
    const isGreater = same === lastBytes || (last[this.#from + same] as number) < (bytes[from + same] as number);
    const isNext = from + same < to && isGreater;
    this.#bytes = bytes;
    this.#from = from;
    this.#to = to;
    return isNext;
  }
}

function viewOf(bytes: Bytes): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
