/**
 * The file in which a member keeps the index of its store between two starts: <data-dir>/member/INDEX, or the same name
 * in the directory of a store that came with a snapshot. It saves time only: a start without it builds the index from
 * the records.
 *
 *     length, CRC | "watchraft index 3\n"      length, CRC | block      length, CRC | block      ...
 *
 * Each CRC continues the one before, so a missing or misplaced block is noticed. The store keeps the CRC of the last
 * block. It says where the index ends, and that it belongs to this store. Blocks can be added. A crash may leave
 * blocks after the last one that the store knows of; they are ignored.
 */

import { type Bytes, bytesOf, equalBytes } from '../../base/index.ts';
import { quickCrc32c } from '../../codec/index.ts';
import type { Disk, DiskFile } from '../disk/disk.ts';

const NAME = 'INDEX';
const TITLE = bytesOf('watchraft index 3\n');
const HEAD_BYTES = 8;
/** Bytes that are written or read at once. */
const CHUNK_BYTES = 1024 * 1024;
const SYNC_BYTES = 8 * 1024 * 1024;
/** The largest block: a key with its first revisions. */
const BLOCK_BYTES_MAX = 64 * 1024 * 1024;

/** The file is not as it was written. */
export class IndexFileCorruptError extends Error {
  override readonly name = 'IndexFileCorruptError';
}

export class IndexFile {
  readonly #disk: Disk;
  readonly #directory: string;
  /** Set after the file was written, or read to its end: then blocks can be added. */
  #open: FrameWriter | undefined;

  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
  }

  get path(): string {
    return `${this.#directory}/${NAME}`;
  }

  async exists(): Promise<boolean> {
    return (await this.#disk.list(this.#directory)).includes(NAME);
  }

  /**
   * The blocks up to the one with this CRC; none if there is no file. Throws IndexFileCorruptError, at the end if no
   * block has this CRC. So the blocks must not be trusted before the end.
   */
  async *read(lastCrc: number): AsyncIterable<Bytes> {
    if (!(await this.exists())) return;
    const file = await this.#disk.open(this.path);
    const reader = new FrameReader(file);
    try {
      if (!equalBytes(await reader.next(), TITLE)) throw new IndexFileCorruptError('it is of another format');
      while (reader.crc !== lastCrc) yield await reader.next();
      await this.close();
      this.#open = new FrameWriter(file, reader.readBytes, reader.crc);
    } finally {
      if (this.#open?.file !== file) await file.close();
    }
  }

  /**
   * Replaces the file, durably, and returns the last CRC. A crash leaves the old file or the new one. The file is
   * synced while it grows; otherwise the log would wait for all of it at its next sync.
   */
  async write(blocks: AsyncIterable<Bytes>): Promise<number> {
    const temporary = `${this.#directory}/${NAME}.tmp`;
    await this.#remove(`${NAME}.tmp`);
    const file = await this.#disk.create(temporary);
    const writer = new FrameWriter(file);
    try {
      writer.add(TITLE);
      let synced = 0;
      for await (const block of blocks) {
        if (block.length > 0) writer.add(block);
        if (writer.writtenBytes - synced < SYNC_BYTES) continue;
        synced = writer.writtenBytes;
        await writer.sync();
      }
      writer.flush();
      await writer.sync();
      await this.#disk.rename(temporary, this.path);
      await this.#disk.syncDirectory(this.#directory);
    } catch (error) {
      await Promise.allSettled([file.close(), this.#remove(`${NAME}.tmp`)]);
      throw error;
    }
    await this.close();
    this.#open = writer;
    return writer.crc;
  }

  /** Adds a block. Returns its CRC, or undefined if the file was neither read nor written. */
  add(block: Bytes): number | undefined {
    this.#open?.add(block);
    this.#open?.flush();
    return this.#open?.crc;
  }

  /** Makes the blocks durable that were added. */
  async sync(): Promise<void> {
    if (this.#open?.isSynced === false) await this.#open.sync();
  }

  /** Closes the file. Nothing can be added after that. */
  async close(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    await open?.file.close();
  }

  async remove(): Promise<void> {
    await this.close();
    await this.#remove(NAME);
  }

  async #remove(name: string): Promise<void> {
    if ((await this.#disk.list(this.#directory)).includes(name)) await this.#disk.remove(`${this.#directory}/${name}`);
  }
}

class FrameWriter {
  readonly file: DiskFile;
  #chunk = new Uint8Array(0);
  #used = 0;
  #position: number;
  crc: number;
  isSynced = true;

  /** Continues at `position`, after a frame with this CRC. */
  constructor(file: DiskFile, position = 0, crc = 0) {
    this.file = file;
    this.#position = position;
    this.crc = crc;
  }

  get writtenBytes(): number {
    return this.#position;
  }

  add(payload: Bytes): void {
    if (this.#chunk.length === 0) this.#chunk = new Uint8Array(CHUNK_BYTES);
    if (this.#used + HEAD_BYTES + payload.length > CHUNK_BYTES) this.flush();
    this.crc = quickCrc32c(payload, this.crc);
    const head = new DataView(this.#chunk.buffer, this.#used, HEAD_BYTES);
    head.setUint32(0, payload.length, true);
    head.setUint32(4, this.crc, true);
    this.#used += HEAD_BYTES;
    if (this.#used + payload.length > CHUNK_BYTES) {
      this.flush();
      this.file.write(payload, this.#position);
      this.#position += payload.length;
    } else {
      this.#chunk.set(payload, this.#used);
      this.#used += payload.length;
    }
  }

  async sync(): Promise<void> {
    this.isSynced = true;
    await this.file.sync();
  }

  /** Writes the collected frames. */
  flush(): void {
    this.isSynced = false;
    this.file.write(this.#chunk.subarray(0, this.#used), this.#position);
    this.#position += this.#used;
    this.#used = 0;
  }
}

class FrameReader {
  readonly #file: DiskFile;
  #chunk: Bytes = new Uint8Array(CHUNK_BYTES);
  #from = 0;
  #to = 0;
  #position = 0;
  crc = 0;

  constructor(file: DiskFile) {
    this.#file = file;
  }

  /** Bytes of the frames that `next` has returned. */
  get readBytes(): number {
    return this.#position - (this.#to - this.#from);
  }

  /** The next payload, a view that is valid until the next call. */
  async next(): Promise<Bytes> {
    if (this.#to - this.#from < HEAD_BYTES) await this.#fill(HEAD_BYTES);
    const head = new DataView(this.#chunk.buffer, this.#from, HEAD_BYTES);
    const length = head.getUint32(0, true);
    const crc = head.getUint32(4, true);
    if (length > BLOCK_BYTES_MAX) throw new IndexFileCorruptError('a block is too long');
    if (this.#to - this.#from < HEAD_BYTES + length) await this.#fill(HEAD_BYTES + length);
    const payload = this.#chunk.subarray(this.#from + HEAD_BYTES, this.#from + HEAD_BYTES + length);
    this.crc = quickCrc32c(payload, this.crc);
    if (this.crc !== crc) throw new IndexFileCorruptError('a block is not as it was written');
    this.#from += HEAD_BYTES + length;
    return payload;
  }

  /** Reads until `bytes` bytes are available. */
  async #fill(bytes: number): Promise<void> {
    const rest = this.#chunk.subarray(this.#from, this.#to);
    const chunk = bytes > this.#chunk.length ? new Uint8Array(bytes) : this.#chunk;
    chunk.set(rest);
    this.#chunk = chunk;
    this.#from = 0;
    this.#to = rest.length;
    const read = await this.#file.read(chunk.subarray(this.#to), this.#position);
    this.#position += read;
    this.#to += read;
    if (this.#to < bytes) throw new IndexFileCorruptError('its end is missing');
  }
}
