/** LevelDB's twin in memory. A crash takes any number of the newest batches that were not flushed. */

import { type Bytes, below, type Prng } from '../../src/base/index.ts';
import {
  type OrderedTable,
  type Row,
  scanInChunks,
  type TableBatch,
  type TableView,
} from '../../src/storage/backend/ordered-table.ts';
import { TableLock } from '../../src/storage/backend/table-lock.ts';

/** Small, so that even the stores of the simulation are written between the chunks of a scan. */
const CHUNK_ROWS = 16;

type Write = readonly [key: string, value: Bytes | undefined];

function apply(rows: Map<string, Bytes>, writes: readonly Write[]): void {
  for (const [key, value] of writes) {
    if (value === undefined) rows.delete(key);
    else rows.set(key, value);
  }
}

export class MemoryTable implements OrderedTable {
  readonly path = 'memory';
  #rows = new Map<string, Bytes>();
  #durable = new Map<string, Bytes>();
  #unflushed: (readonly Write[])[] = [];
  #hasCrashed = false;
  #writeFailure: Error | undefined;
  /** The first failure since the table was opened. */
  #failure: Error | undefined;
  readonly #lock = new TableLock();
  /** The keys in order; undefined after a change. */
  #sorted: readonly string[] | undefined;
  #gate: Promise<void> | undefined;
  #isClosed = false;

  // ---- What a test does to it ----

  /** The power goes: this table takes no more batches. Returns the table as the next life finds it. */
  crash(prng: Prng): MemoryTable {
    this.#hasCrashed = true;
    const next = new MemoryTable();
    const kept = below(prng, this.#unflushed.length + 1);
    for (const writes of this.#unflushed.slice(0, kept)) apply(this.#durable, writes);
    next.#durable = new Map(this.#durable);
    next.#rows = new Map(this.#durable);
    return next;
  }

  /** Every batch and flush from now on fails with this; or does so no more, once the table has been reopened. */
  failWrites(error: Error | undefined): void {
    this.#writeFailure = error;
  }

  /** Batches wait until the returned function is called. */
  holdWrites(): () => void {
    let open: (() => void) | undefined;
    this.#gate = new Promise((resolve) => {
      open = resolve;
    });
    return () => {
      this.#gate = undefined;
      open?.();
    };
  }

  get isOpen(): boolean {
    return !this.#isClosed;
  }

  keys(): readonly string[] {
    this.#sorted ??= [...this.#rows.keys()].sort();
    return this.#sorted;
  }

  /** Corrupts a row behind the backend's back. */
  tamper(key: string, value: Bytes | undefined): void {
    this.#sorted = undefined;
    apply(this.#rows, [[key, value]]);
    apply(this.#durable, [[key, value]]);
  }

  /** Opens it again, for those who do without MemoryTables. */
  open(): this {
    this.#isClosed = false;
    return this;
  }

  // ---- The port ----

  get(key: string): Bytes | undefined {
    return this.#rows.get(key)?.slice();
  }

  batch(): TableBatch {
    const writes: Write[] = [];
    return {
      put: (key, value) => void writes.push([key, new Uint8Array(value)]),
      delete: (key) => void writes.push([key, undefined]),
      write: async () => {
        await (this.#gate ?? Promise.resolve());
        await this.#lock.write(async () => {
          this.#checkWritable();
          this.#sorted = undefined;
          apply(this.#rows, writes);
          this.#unflushed.push(writes);
        });
      },
    };
  }

  scan(from: string, to: string): AsyncIterable<readonly Row[]> {
    return scanInChunks(from, async (next) => {
      const release = await this.#lock.read();
      release();
      return this.#chunk(next, to);
    });
  }

  async view(): Promise<TableView> {
    return {
      path: this.path,
      close: await this.#lock.read(),
      get: (key) => this.get(key),
      scan: (from, to) => scanInChunks(from, async (next) => this.#chunk(next, to)),
    };
  }

  #chunk(from: string, to: string): readonly Row[] {
    const keys = this.keys();
    const first = keys.findIndex((key) => key >= from);
    const chunk = first < 0 ? [] : keys.slice(first, first + CHUNK_ROWS).filter((key) => key < to);
    return chunk.map((key) => [key, this.get(key) as Bytes]);
  }

  async flush(): Promise<void> {
    const count = this.#unflushed.length;
    await Promise.resolve();
    this.#checkWritable();
    for (const writes of this.#unflushed.splice(0, count)) apply(this.#durable, writes);
  }

  async compact(): Promise<void> {
    await Promise.resolve();
  }

  async reopen(): Promise<void> {
    await Promise.resolve();
    if (this.#writeFailure !== undefined) throw this.#writeFailure;
    this.#failure = undefined;
  }

  #checkWritable(): void {
    if (this.#isClosed) throw new Error('the table is closed');
    this.#failure ??= this.#writeFailure;
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#hasCrashed) throw new Error('the table has crashed');
  }

  sizeBytes(): number {
    let bytes = 0;
    for (const [key, value] of this.#rows) bytes += key.length + value.length;
    return bytes;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.resolve();
  }
}
