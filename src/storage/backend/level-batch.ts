/**
 * A batch that can still be written after the database was closed and reopened. It keeps its rows, and puts them into a
 * batch of the new database.
 *
 * LevelDB's own batch gets the rows some dozens at a time. A single write then does not wait for code that has left the
 * processor's caches.
 */

import type { Bytes } from '../../base/index.ts';
import type { Level } from './level.ts';
import type { TableBatch } from './ordered-table.ts';

/** A piece of a batch ends at so many rows, or bytes. */
const PIECE_ROWS = 128;
const CHUNK_BYTES = 128 * 1024;
/** Pieces put into a new batch in one turn of the event loop. */
const PIECES_A_TURN = 16;

/** `_put` and `_del` are what classic-level implements: put and del without options, hooks and encodings. */
type LevelsBatch = ReturnType<Level['batch']> & {
  _put(key: string, value: Bytes): void;
  _del(key: string): void;
};

export interface LevelBatchOptions {
  /** The database to write to; undefined while there is none. */
  readonly level: () => Level | undefined;
  readonly write: (batch: { readonly bytes: number; write(): Promise<void> }) => Promise<void>;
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
    return this.#keys.length === PIECE_ROWS || this.bytes >= CHUNK_BYTES;
  }

  add(key: string, buffer: ArrayBufferLike | undefined, offset: number, length: number): void {
    this.#keys.push(key);
    this.#buffers.push(buffer);
    this.#offsets.push(offset);
    this.#lengths.push(length);
    this.bytes += key.length + length;
  }

  /** The first row takes the public way, which checks that the batch is open, and notes that it is not empty. */
  putInto(batch: LevelsBatch): void {
    for (let at = 0; at < this.#keys.length; at++) {
      const key = this.#keys[at] as string;
      const buffer = this.#buffers[at];
      if (buffer === undefined) {
        if (at === 0) batch.del(key);
        else batch._del(key);
      } else {
        const value = new Uint8Array(buffer, this.#offsets[at], this.#lengths[at]);
        if (at === 0) batch.put(key, value);
        else batch._put(key, value);
      }
    }
  }
}

export class LevelBatch implements TableBatch {
  readonly #options: LevelBatchOptions;
  /** LevelDB's own batch, and the database it belongs to. */
  #batch: LevelsBatch | undefined;
  readonly #level: Level | undefined;
  /** The pieces that LevelDB's batch has got, their size, and the piece that takes the next row. */
  readonly #pieces: Rows[] = [];
  #bytes = 0;
  #open = new Rows();

  constructor(options: LevelBatchOptions) {
    this.#options = options;
    this.#level = options.level();
    this.#batch = this.#level?.batch() as LevelsBatch | undefined;
  }

  put(key: string, value: Bytes): void {
    this.#open.add(key, value.buffer, value.byteOffset, value.length);
    if (this.#open.isFull) this.#closePiece();
  }

  delete(key: string): void {
    this.#open.add(key, undefined, 0, 0);
    if (this.#open.isFull) this.#closePiece();
  }

  write(): Promise<void> {
    return this.#options.write({ bytes: this.#bytes + this.#open.bytes, write: () => this.#write() });
  }

  async #write(): Promise<void> {
    if (this.#open.bytes > 0) this.#closePiece();
    const batch = this.#usable ?? (await this.#rebuilt());
    // LevelDB takes a batch only once, even if it fails.
    this.#batch = undefined;
    await batch.write();
  }

  #closePiece(): void {
    const piece = this.#open;
    this.#open = new Rows();
    this.#pieces.push(piece);
    this.#bytes += piece.bytes;
    const batch = this.#usable;
    if (batch !== undefined) piece.putInto(batch);
  }

  get #usable(): LevelsBatch | undefined {
    return this.#level === this.#options.level() ? this.#batch : undefined;
  }

  async #rebuilt(): Promise<LevelsBatch> {
    const level = this.#options.level();
    if (level === undefined) throw new Error('there is no database to write to');
    const batch = level.batch() as LevelsBatch;
    for (const [at, piece] of this.#pieces.entries()) {
      if (at > 0 && at % PIECES_A_TURN === 0) await new Promise((resolve) => setImmediate(resolve));
      piece.putInto(batch);
    }
    return batch;
  }
}
