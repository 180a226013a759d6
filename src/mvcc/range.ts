/**
 * Reads one range in slices, at a revision that is chosen when it begins. The store may be written and compacted
 * meanwhile.
 *
 *     walk     goes through the index key by key: counts, filters, and notes where the rows are
 *     fetch    reads the records of the wanted rows in the wanted order; during the walk, if that is the order of keys
 *
 * The index has nearly all that a range can be sorted and filtered by, so only records that go into the answer are
 * read. Only a sort by value reads all of them. Clients may rely on what etcd does:
 *
 * - `count` is the number of keys in the range, whatever limit and filters say.
 * - A limit without sort order and filters ends the gathering after one row more than the limit. That row tells `more`.
 *   With an order or a filter the limit is applied last.
 * - So a sort target without an order sorts (ascending) only the rows within the limit and the one too many, and then
 *   cuts off the last in the new order.
 * - Rows of keys_only come from the index, so they have no lease. Sorted by value they have one, because the record was
 *   read. (That is 3.7. In 3.4 they always have one.)
 */

import { assert, type Bytes, compareBytes, EMPTY_BYTES, type Key, unreachable } from '../base/index.ts';
import { PageKey } from '../tree/index.ts';
import { decodeKeyValue, encodeKeyOnly, encodeKeyValue, valueOf } from './key-value.ts';
import type { RangeOperation, RangeResult } from './operation.ts';
import type { KeyRevision } from './revision-numbers.ts';
import { SlicedSort } from './sliced-sort.ts';
import { KEPT_BYTES_MAX, type StoreState } from './state.ts';

/** Bytes after which a step ends, however many rows are left in it: large values take long to read. */
const STEP_BYTES_MAX = 1024 * 1024;
/** Counting so many keys takes as long as reading a row. */
const KEYS_COUNTED_PER_ROW = 32;

/** The index makes the key as a string only when `key` is read. Most ranges need only the keys in the records. */
interface Keyed {
  readonly key: Key;
  readKey?(into: PageKey): void;
}

/** The key of a row that is being encoded. */
const ROW_KEY = new PageKey();

interface Row extends Keyed {
  readonly revision: KeyRevision;
  /** Read only for a sort by value. It has the key. */
  readonly record: Bytes | undefined;
  readonly value: Bytes;
}

export class RangeReading {
  readonly #state: StoreState;
  readonly #operation: RangeOperation;
  /** The newest revision when the read began, for the header. */
  readonly #newest: number;
  /** The revision read at. */
  readonly #at: number;
  /** Rows are wanted in the order in which the walk finds them, so none are gathered. */
  readonly #isInOrder: boolean;
  /** Rows to gather during the walk; 0 for all. */
  readonly #gatherMax: number;
  /** The next key to look at; undefined when the walk is done. */
  #from: Key | undefined;
  #count = 0;
  readonly #rows: Row[] = [];
  readonly #sort: SlicedSort<Row> | undefined;
  /** How many of #rows have been fetched. */
  #taken = 0;
  #more = false;
  #readBytes = 0;
  readonly #kvs: Bytes[] = [];
  #done = false;
  readonly #unpin: () => void;

  /**
   * `newest` is the newest revision that the read can see: within a transaction that has written, its own. Throws
   * RequestError futureRevision, compacted.
   */
  constructor(state: StoreState, operation: RangeOperation, newest: number) {
    this.#state = state;
    this.#operation = operation;
    this.#newest = newest;
    this.#at = state.revisionToRead(operation.revision, newest);
    this.#isInOrder = operation.sortTarget === 'key' && operation.sortOrder !== 'descend';
    this.#gatherMax =
      operation.limit > 0 && operation.sortOrder === 'none' && !isFiltered(operation) ? operation.limit + 1 : 0;
    this.#from = operation.range.key;
    const wantedMax = operation.limit > 0 ? operation.limit + 1 : Number.POSITIVE_INFINITY;
    this.#sort = operation.sortTarget === 'key' ? undefined : new SlicedSort(comparison(operation), wantedMax);
    this.#unpin = state.pins.acquire(this.#at);
    if (operation.uncounted !== true) state.counters.ranges++;
  }

  /** Reads about `rowsMax` more rows. Returns whether the result is there. */
  step(rowsMax: number): boolean {
    if (this.#done) return true;
    const left = this.#from === undefined ? rowsMax : this.#walk(this.#from, rowsMax);
    if (this.#from === undefined) this.#done = this.#operation.countOnly || this.#isInOrder || this.#fetch(left);
    if (this.#done) this.close();
    return this.#done;
  }

  /** The result, after `step` has returned true. */
  result(): RangeResult {
    const { countOnly } = this.#operation;
    assert(this.#done, 'a range that has not been read to its end');
    return {
      kind: 'range',
      kvs: countOnly ? [] : this.#kvs,
      more: this.#more,
      count: this.#count,
      revision: this.#newest,
    };
  }

  /** Releases the revision. Needed only if the read is given up before its end; otherwise harmless. */
  close(): void {
    this.#unpin();
  }

  /** Returns how many of `rowsMax` are left. */
  #walk(from: Key, rowsMax: number): number {
    const { end } = this.#operation.range;
    this.#from = undefined;
    if (end === undefined) {
      const revision = this.#state.index.get(from, this.#at);
      if (revision !== undefined) this.#look({ key: from }, revision);
      return rowsMax - 1;
    }
    const { index } = this.#state;
    let left = rowsMax;
    let bytes = 0;
    if (this.#hasRows) this.#from = from;
    else
      index.visit(from, end, (entry) => {
        if (left <= 0 || bytes >= STEP_BYTES_MAX) {
          this.#from = entry.key;
          return false;
        }
        left--;
        const revision = entry.get(this.#at);
        if (revision === undefined) return true;
        bytes += this.#look(entry, revision);
        if (!this.#hasRows) return true;
        if (this.#operation.uncounted !== true) this.#from = `${entry.key}\0`;
        return false;
      });
    if (this.#from === undefined || left <= 0 || !this.#hasRows) return left;
    const counted = index.count(this.#from, end, this.#at, left * KEYS_COUNTED_PER_ROW);
    this.#count += counted.count;
    this.#from = counted.next;
    return Math.max(0, Math.floor(counted.left / KEYS_COUNTED_PER_ROW));
  }

  /** Whether all wanted rows have been found: the keys that are left are only counted. */
  get #hasRows(): boolean {
    if (this.#operation.countOnly) return true;
    return this.#isInOrder ? this.#more : this.#gatherMax > 0 && this.#gathered === this.#gatherMax;
  }

  get #gathered(): number {
    return this.#sort === undefined ? this.#rows.length : this.#sort.length;
  }

  /** Counts, filters and notes one key that exists at the revision. Returns the bytes that were read for it. */
  #look(keyed: Keyed, revision: KeyRevision): number {
    this.#count++;
    if (this.#operation.countOnly || !passes(this.#operation, revision)) return 0;
    if (this.#isInOrder) return this.#take(keyed, revision);
    if (this.#operation.sortTarget === 'value') {
      const record = this.#record(revision);
      this.#sort?.add({ key: '', revision, record, value: valueOf(record) });
      return record.length;
    }
    const row = { key: this.#operation.keysOnly ? keyed.key : '', revision, record: undefined, value: EMPTY_BYTES };
    if (this.#sort === undefined) this.#rows.push(row);
    else this.#sort.add(row);
    return 0;
  }

  /** Returns whether all wanted rows have been fetched. */
  #fetch(rowsMax: number): boolean {
    const { limit } = this.#operation;
    let bytes = 0;
    for (let left = rowsMax; left > 0 && bytes < STEP_BYTES_MAX; left--) {
      if (limit > 0 && this.#kvs.length === limit) {
        this.#more = this.#next() !== undefined;
        return true;
      }
      const row = this.#next();
      if (row === undefined) return true;
      bytes += this.#add(this.#keyValue(row, row.revision, row.record));
    }
    return false;
  }

  #next(): Row | undefined {
    if (this.#sort !== undefined) return this.#sort.next();
    const at = this.#taken++;
    return this.#rows[this.#operation.sortOrder === 'descend' ? this.#rows.length - 1 - at : at];
  }

  /** Fetches a row during the walk. Returns the bytes that were read for it. */
  #take(keyed: Keyed, revision: KeyRevision): number {
    const { limit } = this.#operation;
    this.#more = limit > 0 && this.#kvs.length === limit;
    return this.#more ? 0 : this.#add(this.#keyValue(keyed, revision));
  }

  /** Adds a pair to the answer. Returns its bytes. */
  #add(kv: Bytes): number {
    this.#kvs.push(kv);
    return kv.length;
  }

  #record(revision: KeyRevision): Bytes {
    const record = this.#state.record(revision, this.#readBytes > KEPT_BYTES_MAX);
    this.#readBytes += record.length;
    return record;
  }

  /** A row's pair as the answer has it. */
  #keyValue(keyed: Keyed, revision: KeyRevision, record?: Bytes): Bytes {
    if (!this.#operation.keysOnly) return record ?? this.#record(revision);
    if (record !== undefined) return encodeKeyValue({ ...decodeKeyValue(record), value: EMPTY_BYTES });
    if (keyed.readKey === undefined) ROW_KEY.set(keyed.key);
    else keyed.readKey(ROW_KEY);
    return encodeKeyOnly(ROW_KEY, revision);
  }
}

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

/** The order of rows for a sort by anything but the key. Rows that compare equal stay in the order of their keys. */
function comparison({ sortTarget, sortOrder }: RangeOperation): (a: Row, b: Row) => number {
  const sign = sortOrder === 'descend' ? -1 : 1;
  switch (sortTarget) {
    case 'key':
      return () => 0;
    case 'version':
      return (a, b) => sign * (a.revision.version - b.revision.version);
    case 'create':
      return (a, b) => sign * (a.revision.createRevision - b.revision.createRevision);
    case 'mod':
      return (a, b) => sign * (a.revision.main - b.revision.main);
    case 'value':
      return (a, b) => sign * compareBytes(a.value, b.value);
    default:
      return unreachable(sortTarget);
  }
}
