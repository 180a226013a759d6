/**
 * A row of numbers for each of many leases. A million leases as objects would fill V8's heap, and its collections would
 * block the event loop.
 */

import { NO_ROW, RowIndex } from './row-index.ts';
import { Rows } from './rows.ts';

const NUMBER_BYTES = 8;

export class LeaseRows {
  readonly #index = new RowIndex();
  readonly #rows: Rows;
  /** The last column has the id. In a free row it has the next free row. */
  readonly #idColumn: number;
  #free = NO_ROW;

  constructor(columns: number) {
    this.#rows = new Rows(columns + 1);
    this.#idColumn = columns;
  }

  get size(): number {
    return this.#index.size;
  }

  /** The memory in use. */
  get bytes(): number {
    return this.#index.bytes + this.size * (this.#idColumn + 1) * NUMBER_BYTES;
  }

  /** The lease's row, or NO_ROW. It stays the same until the lease is deleted. */
  find(id: bigint): number {
    return this.#index.find(id);
  }

  /** Returns the row of a lease that has none yet. The caller must set all of its columns. */
  add(id: bigint): number {
    let row = this.#free;
    if (row === NO_ROW) {
      row = this.#rows.length;
      this.#rows.reach(row);
    } else this.#free = this.#rows.get(row, this.#idColumn);
    this.#rows.setId(row, this.#idColumn, id);
    this.#index.add(id, row);
    return row;
  }

  /** Returns the row that the lease had, or NO_ROW. Its columns can be read until the next lease is added. */
  delete(id: bigint): number {
    const row = this.#index.delete(id);
    if (row === NO_ROW) return row;
    this.#rows.set(row, this.#idColumn, this.#free);
    this.#free = row;
    return row;
  }

  idOf(row: number): bigint {
    return this.#rows.getId(row, this.#idColumn);
  }

  get(row: number, column: number): number {
    return this.#rows.get(row, column);
  }

  set(row: number, column: number, value: number): void {
    this.#rows.set(row, column, value);
  }
}
