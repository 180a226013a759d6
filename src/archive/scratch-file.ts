/** An open file for a snapshot, which may be larger than memory. It is written in order and then read. */

import { createHash } from 'node:crypto';
import { writeSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { setImmediate as nextTick } from 'node:timers/promises';
import { type Bytes, messageOf } from '../base/index.ts';
import { type BoltSource, boltSourceOf, unnamedFile } from '../snapshot/index.ts';

const HASH_CHUNK_BYTES: number = 1024 * 1024;

export class ScratchFile {
  bytes = 0;
  readonly #handle: FileHandle;
  readonly #name: string;

  /** The file must be empty. `name` is for messages. */
  constructor(handle: FileHandle, name: string = `a temporary file in ${tmpdir()} (TMPDIR)`) {
    this.#handle = handle;
    this.#name = name;
  }

  /** The system removes it when it is closed, or when the process is killed. */
  static async unnamed(): Promise<ScratchFile> {
    return new ScratchFile(await unnamedFile(() => Promise.resolve()));
  }

  async clear(): Promise<void> {
    await this.#handle.truncate();
    this.bytes = 0;
  }

  /** Appends, unless an offset is given. It is synchronous, so a stream that feeds it needs no queue. */
  write(chunk: Bytes, offset: number = this.bytes): void {
    try {
      for (let done = 0; done < chunk.length; ) {
        done += writeSync(this.#handle.fd, chunk, done, chunk.length - done, offset + done);
      }
    } catch (cause) {
      throw new Error(`cannot write ${this.#name}: ${messageOf(cause)}`, { cause });
    }
    this.bytes = Math.max(this.bytes, offset + chunk.length);
  }

  /** Reads what has been written so far. A read beyond the end returns fewer bytes. */
  source(): BoltSource {
    return boltSourceOf(this.#handle.fd, this.bytes, this.#name);
  }

  /** The SHA-256 of the first `length` bytes. */
  async sha256(length: number): Promise<Bytes> {
    const hash = createHash('sha256');
    const source = this.source();
    for (let offset = 0; offset < length; offset += HASH_CHUNK_BYTES) {
      hash.update(source.read(offset, Math.min(HASH_CHUNK_BYTES, length - offset)));
      await nextTick();
    }
    return hash.digest();
  }

  close(): Promise<void> {
    return this.#handle.close();
  }
}
