/**
 * A range at one revision, as a view that is read on demand. Creating it costs nothing, so a member that applies
 * another member's request never reads its results. Reading it passes the KeyValues to a sink one by one, in steps, and
 * keeps none. It reads the same every time, as long as it is pinned.
 *
 * The index has nearly all that a range can be sorted and filtered by, so only the records of the result are read,
 * except for a sort by value. Clients may rely on what etcd does:
 *
 * - `count` is the number of keys in the range, whatever limit and filters say.
 * - A limit without sort order and filters ends the search after one row more than the limit. That row sets `more`.
 *   With an order or a filter the limit is applied last.
 * - So a sort target without an order sorts (ascending) only the rows within the limit and the one too many, and then
 *   drops the last in the new order.
 * - Rows of keys_only have no lease, unless they are sorted by value. (That is 3.7. In 3.4 they always have one.)
 */

import { type Bytes, EMPTY_BYTES, type Key, type KeyRange } from '../base/index.ts';
import { PageKey } from '../tree/index.ts';
import { ALL_OPERATIONS, type KeyEntry } from './key-index.ts';
import { decodeKeyValue, encodeKeyOnly, encodeKeyValue, valueOf } from './key-value.ts';
import type { KeyValueSink, RangeOperation, RangeResult, RangeSummary, RangeView } from './operation.ts';
import type { KeyRevision } from './revision-numbers.ts';
import { type RowPosition, RowSort, type SortSize, sortSize } from './row-sort.ts';
import { RecordScan, type StoreState } from './state.ts';
import { KEYS_PER_STEP, type Steps } from './steps.ts';

/** Counting so many keys takes as long as reading a row. */
const KEYS_COUNTED_PER_ROW = 32;
/** The memory for a sort whose caller names none. */
const SORT_BYTES = 1024 * 1024;

/** The key of the row that is being encoded. */
const ROW_KEY = new PageKey();

const UNLIMITED = Number.POSITIVE_INFINITY;

export class StoredRange implements RangeView {
  readonly kind = 'range';
  readonly revision: number;
  readonly state: StoreState;
  readonly operation: RangeOperation;
  /** It sees the revisions before `main`, and the operations of `main` before `subEnd`. */
  readonly main: number;
  readonly subEnd: number;
  #rowsMax: number | undefined;

  /**
   * `newest` is the newest revision that the read can see. Within a transaction that has written, that is its own, of
   * which the read sees the first `written` operations. Throws RequestError futureRevision, compacted.
   */
  constructor(state: StoreState, operation: RangeOperation, newest: number, written: number = ALL_OPERATIONS) {
    this.revision = newest;
    this.state = state;
    this.operation = operation;
    this.main = state.revisionToRead(operation.revision, newest);
    this.subEnd = this.main === newest ? written : ALL_OPERATIONS;
    if (operation.uncounted !== true) state.counters.ranges++;
  }

  pin(): () => void {
    return this.state.pins.acquire(this.subEnd === ALL_OPERATIONS ? this.main : this.main - 1);
  }

  sortBytes(bytesMax: number): number {
    return this.#sortSize(bytesMax)?.bytes ?? 0;
  }

  read(sink: KeyValueSink, sortBytesMax: number = SORT_BYTES): Steps<RangeSummary> {
    const reading = new RangeReading(this, sink);
    const size = this.#sortSize(sortBytesMax);
    return size === undefined ? reading.inKeyOrder() : reading.sorted(size);
  }

  readKey(): Bytes | undefined {
    const { countOnly, keysOnly, range } = this.operation;
    if (range.end !== undefined || countOnly || keysOnly) return undefined;
    const revision = this.state.index.get(range.key, this.main, this.subEnd);
    return revision !== undefined && passes(this.operation, revision) ? this.state.record(revision) : undefined;
  }

  /** Undefined if nothing has to be sorted. */
  #sortSize(bytesMax: number): SortSize | undefined {
    const { countOnly, limit, range, sortOrder, sortTarget } = this.operation;
    if (countOnly || (sortTarget === 'key' && sortOrder !== 'descend')) return undefined;
    this.#rowsMax ??= this.#estimateRows(range);
    return sortSize(Math.min(limit > 0 ? limit : UNLIMITED, this.#rowsMax), sortTarget === 'value', bytesMax);
  }

  /** The keys in the range if they can be counted in one step, otherwise all keys. */
  #estimateRows({ key, end }: KeyRange): number {
    if (end === undefined) return 1;
    const { index } = this.state;
    const counted = index.count(key, end, this.main, KEYS_PER_STEP * KEYS_COUNTED_PER_ROW, this.subEnd);
    return counted.next === undefined ? counted.count : index.size;
  }
}

/** The operation that reads a range as it is, for the previous values of a write. */
export function previousValuesOf(range: KeyRange): RangeOperation {
  return {
    kind: 'range',
    range,
    limit: 0,
    revision: 0,
    sortOrder: 'none',
    sortTarget: 'key',
    serializable: true,
    keysOnly: false,
    countOnly: false,
    uncounted: true,
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
  };
}

/** Reads a view into V8's heap. Only for results that a limit keeps small. */
export function* collectRange(view: RangeView): Steps<RangeResult> {
  const kvs: Bytes[] = [];
  const unpin = view.pin();
  try {
    const { count, more } = yield* view.read((kv) => void kvs.push(new Uint8Array(kv)));
    return { kind: 'range', kvs, more, count, revision: view.revision };
  } finally {
    unpin();
  }
}

/** Gets a key that exists at the revision; `entry` is undefined for a single key. Returns false to end the walk. */
type RowVisitor = (revision: KeyRevision, entry: KeyEntry | undefined) => boolean;

/** One pass over a view. */
class RangeReading {
  readonly #view: StoredRange;
  readonly #operation: RangeOperation;
  readonly #sink: KeyValueSink;
  readonly #scan: RecordScan;
  #rows = 0;
  #bytes = 0;

  constructor(view: StoredRange, sink: KeyValueSink) {
    this.#view = view;
    this.#operation = view.operation;
    this.#sink = sink;
    this.#scan = new RecordScan(view.state);
  }

  *inKeyOrder(): Steps<RangeSummary> {
    const { countOnly, keysOnly, range, uncounted } = this.#operation;
    if (countOnly) return { rows: this.#rows, count: yield* this.#count(range.key), more: false };
    let count = 0;
    const next = yield* this.#walk((revision, entry) => {
      const isWanted = passes(this.#operation, revision);
      if (isWanted && this.#isFull) return false;
      count++;
      if (isWanted) this.#emit(keysOnly ? this.#keyOnly(revision, entry) : this.#scan.record(revision));
      return true;
    });
    if (next === undefined) return { rows: this.#rows, count, more: false };
    return { rows: this.#rows, count: count + (uncounted === true ? 1 : yield* this.#count(next)), more: true, next };
  }

  *sorted(size: SortSize): Steps<RangeSummary> {
    const scan = this.#scan;
    const sign = this.#operation.sortOrder === 'descend' ? -1 : 1;
    const sort = new RowSort(size, sign, (position) => valueOf(scan.record(position)));
    const count = yield* this.#count(this.#operation.range.key);
    for (; ; sort.nextPass()) {
      yield* this.#offerAll(sort);
      while (sort.sortOne()) if (scan.countKey()) yield;
      for (let index = 0; index < sort.length; index++) {
        if (this.#isFull) return { rows: this.#rows, count, more: true };
        this.#emit(this.#sortedRow(sort.at(index)));
        if (scan.countKey()) yield;
      }
      if (!sort.hasMore || this.#isFull) return { rows: this.#rows, count, more: sort.hasMore };
    }
  }

  *#offerAll(sort: RowSort): Steps<void> {
    const operation = this.#operation;
    const { limit, sortOrder, sortTarget } = operation;
    const offersMax = limit > 0 && sortOrder === 'none' && !isFiltered(operation) ? limit + 1 : UNLIMITED;
    let offers = 0;
    yield* this.#walk((revision) => {
      if (offers === offersMax) return false;
      if (!passes(operation, revision)) return true;
      if (sortTarget === 'value') sort.offer(revision, 0, valueOf(this.#scan.record(revision)));
      else sort.offer(revision, sortTarget === 'key' ? offers : revision[RANKS[sortTarget]]);
      offers++;
      return true;
    });
  }

  /** Visits the keys of the range in order. Returns the key at which the visitor has ended the walk, if it has. */
  *#walk(visit: RowVisitor): Steps<Key | undefined> {
    const { main, state, subEnd } = this.#view;
    const { key, end } = this.#operation.range;
    if (end === undefined) {
      const revision = state.index.get(key, main, subEnd);
      return revision === undefined || visit(revision, undefined) ? undefined : key;
    }
    for (let from = key; ; yield) {
      let next: Key | undefined;
      let isEnded = false;
      state.index.visit(from, end, (entry) => {
        if (!this.#scan.countKey()) {
          const revision = entry.get(main, subEnd);
          if (revision === undefined || visit(revision, entry)) return true;
          isEnded = true;
        }
        next = entry.key;
        return false;
      });
      if (next === undefined || isEnded) return next;
      from = next;
    }
  }

  /** Counts the keys from `key` to the end of the range. */
  *#count(key: Key): Steps<number> {
    const { main, state, subEnd } = this.#view;
    const { end } = this.#operation.range;
    if (end === undefined) return state.index.get(key, main, subEnd) === undefined ? 0 : 1;
    for (let from = key, count = 0; ; yield) {
      const counted = state.index.count(from, end, main, KEYS_PER_STEP * KEYS_COUNTED_PER_ROW, subEnd);
      count += counted.count;
      if (counted.next === undefined) return count;
      from = counted.next;
    }
  }

  get #isFull(): boolean {
    const { bytesMax = UNLIMITED, limit } = this.#operation;
    return (limit > 0 && this.#rows >= limit) || this.#bytes >= bytesMax;
  }

  #emit(kv: Bytes): void {
    this.#rows++;
    this.#bytes += kv.length;
    this.#sink(kv);
  }

  #keyOnly(revision: KeyRevision, entry: KeyEntry | undefined): Bytes {
    if (entry === undefined) ROW_KEY.set(this.#operation.range.key);
    else entry.readKey(ROW_KEY);
    this.#scan.countBytes(ROW_KEY.tail.length);
    return encodeKeyOnly(ROW_KEY, revision);
  }

  /** A sort keeps no keys, so keys_only needs the record, too. */
  #sortedRow(position: RowPosition): Bytes {
    const { keysOnly, sortTarget } = this.#operation;
    const record = this.#scan.record(position);
    if (!keysOnly) return record;
    const kv = decodeKeyValue(record);
    return encodeKeyValue({ ...kv, value: EMPTY_BYTES, lease: sortTarget === 'value' ? kv.lease : 0n });
  }
}

const RANKS = { version: 'version', create: 'createRevision', mod: 'main' } as const;

function isFiltered(operation: RangeOperation): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = operation;
  return minModRevision !== 0 || maxModRevision !== 0 || minCreateRevision !== 0 || maxCreateRevision !== 0;
}

function passes(operation: RangeOperation, { main, createRevision }: KeyRevision): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = operation;
  return (
    (minModRevision === 0 || main >= minModRevision) &&
    (maxModRevision === 0 || main <= maxModRevision) &&
    (minCreateRevision === 0 || createRevision >= minCreateRevision) &&
    (maxCreateRevision === 0 || createRevision <= maxCreateRevision)
  );
}
