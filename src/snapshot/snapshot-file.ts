/**
 * Reads a saved snapshot: finds out its format by its content, and checks that it is as it was saved.
 *
 *     [ an etcd database, or our own format ......... ][ SHA-256, 32 bytes ]
 *       whole pages of 512 bytes                         of everything before it
 *
 * The file is read in chunks, because it may be larger than memory. A gzip file, and the copy in a replica's directory,
 * are first written into a file without a name, which the system removes when the process ends.
 */

import { once } from 'node:events';
import { existsSync, readSync, rmSync } from 'node:fs';
import { type FileHandle, mkdtemp, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { Worker } from 'node:worker_threads';
import { createGunzip } from 'node:zlib';
import { type Bytes, bytesOf, equalBytes, messageOf } from '../base/index.ts';
import { SnapshotCorruptError } from '../storage/index.ts';
import { BoltCorruptError, BoltReader, type BoltSource, isBolt } from './etcd/bolt-reader.ts';
import { NoEtcdSnapshotError } from './etcd/etcd-import.ts';

const PAGE_BYTES = 512;
const HASH_BYTES = 32;
const CHUNK_BYTES = 256 * 1024;
/** A page that follows the last one read at this distance is the beginning of a larger chunk. */
const NEAR_BYTES = 64 * 1024;

/** The program of the thread that reads the file for its hash, as text: it works wherever this file is installed. */
const HASHER = `
const { createHash } = require('node:crypto');
const { readSync } = require('node:fs');
const { parentPort, workerData: { fd, bytes } } = require('node:worker_threads');
const hash = createHash('sha256');
const chunk = Buffer.alloc(${CHUNK_BYTES});
for (let at = 0; at < bytes; ) {
  const read = readSync(fd, chunk, 0, Math.min(chunk.length, bytes - at), at);
  if (read === 0) break;
  hash.update(chunk.subarray(0, read));
  at += read;
}
parentPort.postMessage(hash.digest('hex'));
`;

/** The copy in a replica's data directory, as the chunks of an etcd snapshot. */
export type ReplicaCopy = (path: string) => AsyncIterable<Bytes>;

/** A snapshot that `build` writes into an empty temporary file. `name` is for messages. */
interface BuiltSnapshot {
  readonly name: string;
  readonly build: (file: FileHandle) => Promise<void>;
}

/** Opens the file for `read`, and closes it. Errors about its content name the file. */
export async function withSnapshotFile<T>(
  source: string | BuiltSnapshot,
  replicaCopy: ReplicaCopy,
  read: (file: SnapshotFile) => Promise<T>,
): Promise<T> {
  const path = typeof source === 'string' ? source : source.name;
  const file = await (typeof source === 'string' ? SnapshotFile.open(path, replicaCopy) : SnapshotFile.built(source));
  try {
    return await read(file);
  } catch (error) {
    const isAboutContent = [BoltCorruptError, NoEtcdSnapshotError, SnapshotCorruptError].some(
      (kind) => error instanceof kind,
    );
    throw isAboutContent ? new Error(`${path}: ${(error as Error).message}`, { cause: error }) : error;
  } finally {
    await file.close();
  }
}

export class SnapshotFile {
  /** Without the hash. */
  readonly bytes: number;
  readonly format: 'etcd' | 'watchraft';
  readonly hasHash: boolean;
  /** Whether it was made of a replica's copy, which has no users. */
  readonly isReplica: boolean;
  readonly #path: string;
  readonly #handle: FileHandle;

  private constructor(path: string, handle: FileHandle, size: number, isReplica: boolean) {
    this.isReplica = isReplica;
    this.#path = path;
    this.#handle = handle;
    this.hasHash = size % PAGE_BYTES === HASH_BYTES;
    this.bytes = this.hasHash ? size - HASH_BYTES : size;
    this.format = formatOf(path, this.#source());
  }

  /** Rejects if there is no such file, or if it is no snapshot. To be closed. */
  static async open(path: string, replicaCopy: ReplicaCopy): Promise<SnapshotFile> {
    let handle = await open(path);
    try {
      const isReplica = existsSync(join(path, 'replica', 'FORMAT'));
      if (isReplica) handle = await replaced(handle, (file) => writeAll(file, replicaCopy(path)));
      if ((await handle.stat()).isDirectory()) throw new Error(`${path} is a directory. ${whatToDoWith(path)}`);
      const { bytesRead, buffer } = await handle.read(Buffer.alloc(GZIP.length), 0, GZIP.length, 0);
      if (bytesRead === GZIP.length && equalBytes(buffer, GZIP)) handle = await unpacked(path, handle);
      return new SnapshotFile(path, handle, (await handle.stat()).size, isReplica);
    } catch (error) {
      await handle.close();
      throw error;
    }
  }

  /** To be closed. */
  static async built({ name, build }: BuiltSnapshot): Promise<SnapshotFile> {
    const handle = await unnamedFile(build);
    return new SnapshotFile(name, handle, (await handle.stat()).size, false);
  }

  close(): Promise<void> {
    return this.#handle.close();
  }

  /** The chunks of a snapshot in our own format. */
  async *chunks(): AsyncIterable<Bytes> {
    for (let at = 0; at < this.bytes; at += CHUNK_BYTES) yield this.#source().read(at, CHUNK_BYTES);
  }

  /** The database of a snapshot in etcd's format. Throws BoltCorruptError. */
  database(): BoltReader {
    return new BoltReader(this.#source());
  }

  /**
   * Throws if the hash is missing. Resolves when the whole file was read by another thread, and rejects if the hash is
   * another. The file may be read meanwhile, and must not be closed.
   */
  checkHash(): Promise<void> {
    // If it is cut, that says more than that the hash is wrong.
    if (this.format === 'etcd') this.database();
    if (!this.hasHash) {
      throw new Error(
        `snapshot missing hash but --skip-hash-check=false: ${this.#path} is cut, or a database that was copied and not saved`,
      );
    }
    return this.#compareHash();
  }

  async #compareHash(): Promise<void> {
    const { fd } = this.#handle;
    const hasher = new Worker(HASHER, { eval: true, workerData: { fd, bytes: this.bytes }, execArgv: [] });
    const [found] = (await once(hasher, 'message')) as [string];
    const expected = Buffer.alloc(HASH_BYTES);
    await this.#handle.read(expected, 0, HASH_BYTES, this.bytes);
    if (found === expected.toString('hex')) return;
    throw new Error(
      `${this.#path} has changed since it was saved: expected sha256 ${expected.toString('hex')}, got ${found}`,
    );
  }

  #source(): BoltSource {
    return boltSourceOf(this.#handle.fd, this.bytes, this.#path);
  }
}

/** The first `bytes` of an open file. `path` is for error messages. */
export function boltSourceOf(fd: number, bytes: number, path: string): BoltSource {
  /** The last bytes read, and their offset in the file. */
  let chunk = Buffer.alloc(0);
  let chunkAt = 0;
  return {
    bytes,
    read: (at, length) => {
      const end = chunkAt + chunk.length;
      if (at < chunkAt || at + length > end) {
        // Most files are read from their beginning to their end.
        const isNext = at >= chunkAt && at - end < NEAR_BYTES;
        chunk = Buffer.allocUnsafeSlow(Math.min(isNext ? Math.max(length, CHUNK_BYTES) : length, bytes - at));
        chunkAt = at;
        for (let read = 0; read < chunk.length; ) {
          const more = readSync(fd, chunk, read, chunk.length - read, at + read);
          if (more === 0) throw new Error(`${path} has become shorter while it was read`);
          read += more;
        }
      }
      return new Uint8Array(chunk.buffer, at - chunkAt, Math.min(length, bytes - at));
    },
  };
}

function whatToDoWith(directory: string): string {
  return existsSync(join(directory, 'member', 'FORMAT'))
    ? "It has a member's data: start that member with --force-new-cluster, and it goes on alone with all that it has"
    : 'The database of an etcd is the file member/snap/db in its data directory';
}

const GZIP = Uint8Array.of(0x1f, 0x8b);

/** How files begin that a snapshot may have been packed into. */
const PACKED: readonly (readonly [name: string, beginning: Bytes])[] = [
  ['zstd', Uint8Array.of(0x28, 0xb5, 0x2f, 0xfd)],
  ['xz', Uint8Array.of(0xfd, 0x37, 0x7a, 0x58, 0x5a)],
  ['bzip2', bytesOf('BZh')],
  ['lz4', Uint8Array.of(0x04, 0x22, 0x4d, 0x18)],
  ['zip', bytesOf('PK\x03\x04')],
];

const OURS = bytesOf('watchraft snapshot ');
/** Enough to recognize a file: the first two pages of a database, one of which may be corrupt. */
const BEGINNING_BYTES = 2 * 4096;

function formatOf(path: string, source: BoltSource): SnapshotFile['format'] {
  if (source.bytes === 0) throw new Error(`${path} is empty`);
  const beginning = source.read(0, BEGINNING_BYTES);
  const begins = (bytes: Bytes): boolean => equalBytes(beginning.subarray(0, bytes.length), bytes);
  if (begins(OURS)) return 'watchraft';
  if (isBolt(beginning) || isBolt(beginning.subarray(BEGINNING_BYTES / 2))) return 'etcd';
  const packed = PACKED.find(([, bytes]) => begins(bytes));
  if (packed !== undefined) throw new Error(`${path} is packed with ${packed[0]}: unpack it first`);
  throw new Error(`${path} is no snapshot of etcd or watchraft, or its beginning is damaged`);
}

/** The content of a gzip file. Closes `packed`. */
function unpacked(path: string, packed: FileHandle): Promise<FileHandle> {
  return replaced(packed, async (file) => {
    try {
      await pipeline(
        packed.createReadStream({ start: 0, autoClose: false }),
        createGunzip(),
        (chunks: AsyncIterable<Buffer>) => writeAll(file, chunks),
      );
    } catch (cause) {
      const text = messageOf(cause);
      throw new Error(`${path} is packed with gzip and cannot be unpacked in ${tmpdir()}: ${text}`, { cause });
    }
  });
}

export async function writeAll(file: FileHandle, chunks: AsyncIterable<Bytes>): Promise<void> {
  for await (const chunk of chunks) await file.writeFile(chunk);
}

/** A temporary file without a name, written by `fill`. The system removes it when it is closed or the process ends. */
export async function unnamedFile(fill: (file: FileHandle) => Promise<void>): Promise<FileHandle> {
  const directory = await mkdtemp(join(tmpdir(), 'watchraft-'));
  const file = await open(join(directory, 'snapshot'), 'wx+').finally(() =>
    rmSync(directory, { recursive: true, force: true }),
  );
  try {
    await fill(file);
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** An unnamed file, written by `fill`. Closes `given` if that succeeds. */
async function replaced(given: FileHandle, fill: (file: FileHandle) => Promise<void>): Promise<FileHandle> {
  const file = await unnamedFile(fill);
  await given.close();
  return file;
}
