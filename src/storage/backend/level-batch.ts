/**
 * A batch that can still be written after the database was closed and reopened. It keeps its rows, and puts them into a
 * batch of the new database.
 *
 * LevelDB's own batch gets the rows in chunks, which keeps that work off the path of a single write.
 */

import type { Bytes } from '../../base/index.ts';
import type { Level } from './level.ts';
import type { TableBatch } from './ordered-table.ts';

/** A chunk of a batch ends at so many rows, or bytes. */
const CHUNK_ROWS = 128;
const CHUNK_BYTES = 128 * 1024;
/** Chunks put into a new batch in one event-loop iteration. */
const CHUNKS_PER_TICK = 16;

type LevelsBatch = ReturnType<Level['batch']>;

export interface LevelBatchOptions {
  /** The database to write to; undefined while there is none. */
  readonly level: () => Level | undefined;
  readonly write: (batch: {
    readonly bytes: number;
    readonly greatestKey: string;
    write(): Promise<void>;
  }) => Promise<void>;
}

/**
 * Rows in the order they came: key, and where the value is; a deletion has no buffer. No object for a row: those
 * that live until the batch is written are most of what the garbage collector has to copy.
 */
class Rows {
  readonly #keys: string[] = [];
  readonly #buffers: (ArrayBufferLike | undefined)[] = [];
  readonly #offsets: number[] = [];
  readonly #lengths: number[] = [];
  bytes = 0;

  get isFull(): boolean {
    return this.#keys.length === CHUNK_ROWS || this.bytes >= CHUNK_BYTES;
  }

  add(key: string, buffer: ArrayBufferLike | undefined, offset: number, length: number): void {
    this.#keys.push(key);
    this.#buffers.push(buffer);
    this.#offsets.push(offset);
    this.#lengths.push(length);
    this.bytes += key.length + length;
  }

  putInto(batch: LevelsBatch): void {
    for (let at = 0; at < this.#keys.length; at++) {
      const key = this.#keys[at] as string;
      const buffer = this.#buffers[at];
      if (buffer === undefined) batch.del(key);
      else batch.put(key, new Uint8Array(buffer, this.#offsets[at], this.#lengths[at]));
    }
  }
}

export class LevelBatch implements TableBatch {
  readonly #options: LevelBatchOptions;
  /** LevelDB's own batch, and the database it belongs to. */
  #batch: LevelsBatch | undefined;
  readonly #level: Level | undefined;
  /** The chunks that LevelDB's batch has got, their size, and the chunk that takes the next row. */
  readonly #chunks: Rows[] = [];
  #bytes = 0;
  #open = new Rows();
  #greatestKey = '';

  constructor(options: LevelBatchOptions) {
    this.#options = options;
    this.#level = options.level();
    this.#batch = this.#level?.batch();
  }

  put(key: string, value: Bytes): void {
    if (key > this.#greatestKey) this.#greatestKey = key;
    this.#open.add(key, value.buffer, value.byteOffset, value.length);
    if (this.#open.isFull) this.#closeChunk();
  }

  delete(key: string): void {
    this.#open.add(key, undefined, 0, 0);
    if (this.#open.isFull) this.#closeChunk();
  }

  write(): Promise<void> {
    const bytes = this.#bytes + this.#open.bytes;
    return this.#options.write({ bytes, greatestKey: this.#greatestKey, write: () => this.#write() });
  }

  async #write(): Promise<void> {
    if (this.#open.bytes > 0) this.#closeChunk();
    const batch = this.#usable ?? (await this.#rebuilt());
    // LevelDB takes a batch only once, even if it fails.
    this.#batch = undefined;
    await batch.write();
  }

  #closeChunk(): void {
    const chunk = this.#open;
    this.#open = new Rows();
    this.#chunks.push(chunk);
    this.#bytes += chunk.bytes;
    const batch = this.#usable;
    if (batch !== undefined) chunk.putInto(batch);
  }

  get #usable(): LevelsBatch | undefined {
    return this.#level === this.#options.level() ? this.#batch : undefined;
  }

  async #rebuilt(): Promise<LevelsBatch> {
    const level = this.#options.level();
    if (level === undefined) throw new Error('there is no database to write to');
    const batch = level.batch();
    for (const [at, chunk] of this.#chunks.entries()) {
      if (at > 0 && at % CHUNKS_PER_TICK === 0) await new Promise((resolve) => setImmediate(resolve));
      chunk.putInto(batch);
    }
    return batch;
  }
}
