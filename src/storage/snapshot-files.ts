/**
 * A snapshot of the applied state as LevelDB's own files, for a member that reads the same format. It takes a fraction
 * of the time that rows take (snapshot-encoding.ts), because neither side looks at the records.
 *
 *     first chunk     "watchraft files 1\n"
 *     next chunks     1 length of the file's name, name, the next bytes of the file
 *
 * First comes the saved index, if there is one, then the database. The transport says whether
 * all of it has arrived as it was sent. The records are checked like those that a start finds.
 */

import { type Bytes, bytesOf, equalBytes, keyOf } from '../base/index.ts';
import { type Applied, type DurableBackend, SnapshotCorruptError } from './backend/backend.ts';
import type { IndexFile } from './datadir/index-file.ts';
import type { Disk, DiskFile } from './disk/disk.ts';
import { STATE_CHUNK_BYTES_MAX } from './snapshot-encoding.ts';
import { openStateFiles } from './state-files.ts';

const TITLE: Bytes = bytesOf('watchraft files 1\n');
const NAME = /^(?:INDEX|CURRENT|MANIFEST-\d{6,16}|\d{6,16}\.ldb)$/;
/** Files that are being synced. With the one that is written, this bounds the open ones. */
const SYNCING_MAX = 8;

export interface PackedState {
  readonly applied: Applied;
  /** Each at most STATE_CHUNK_BYTES_MAX. They can be read once. */
  readonly chunks: AsyncIterable<Bytes>;
  close(): void;
}

/**
 * The state as of the last commit or a later one. Undefined if the store has no files. Rejects like
 * DurableBackend.files, or if they cannot be read.
 */
export async function packState(
  disk: Disk,
  backend: DurableBackend,
  index: IndexFile,
): Promise<PackedState | undefined> {
  const files = await backend.files();
  if (files === undefined) return undefined;
  const close = (): void => void files.close().catch(() => undefined);
  try {
    const state = openStateFiles(files.place);
    const { applied } = state;
    state.close();
    const { path } = files.place;
    const paths = (await disk.list(path)).map((name) => `${path}/${name}`);
    return { applied, chunks: packed(disk, (await index.exists()) ? [index.path, ...paths] : paths), close };
  } catch (error) {
    close();
    throw error;
  }
}

async function* packed(disk: Disk, paths: readonly string[]): AsyncIterable<Bytes> {
  yield TITLE;
  for (const path of paths) {
    const name = bytesOf(path.slice(path.lastIndexOf('/') + 1));
    const file = await disk.open(path);
    try {
      let next = chunkAt(file, name, 0);
      for (let position = 0, isOver = false; !isOver; ) {
        const chunk = await next;
        position += chunk.length - 1 - name.length;
        isOver = chunk.length < STATE_CHUNK_BYTES_MAX;
        if (!isOver) {
          // While this one is being sent.
          next = chunkAt(file, name, position);
          next.catch(() => undefined);
        }
        yield chunk;
      }
    } finally {
      await file.close();
    }
  }
}

async function chunkAt(file: DiskFile, name: Bytes, position: number): Promise<Bytes> {
  const chunk = new Uint8Array(STATE_CHUNK_BYTES_MAX);
  const dataAt = 1 + name.length;
  chunk[0] = name.length;
  chunk.set(name, 1);
  return chunk.subarray(0, dataAt + (await file.read(chunk.subarray(dataAt), position)));
}

/** Whether a snapshot that begins with this chunk consists of files. */
export function isPacked(first: Bytes): boolean {
  return equalBytes(first, TITLE);
}

/**
 * Writes the files into an empty directory. Resolves when they are durable, but not yet their names; to the seconds
 * that this took after the last chunk. `chunks` are those after the first one. Rejects with SnapshotCorruptError, or
 * with an error of `chunks` or of the disk.
 */
export async function unpackState(chunks: AsyncIterable<Bytes>, disk: Disk, directory: string): Promise<number> {
  const syncing: Promise<void>[] = [];
  let name = '';
  let file: DiskFile | undefined;
  let position = 0;
  const end = (): void => {
    if (file === undefined) return;
    const done = syncedAndClosed(file);
    // Its error is thrown below, where it is awaited.
    done.catch(() => undefined);
    syncing.push(done);
    file = undefined;
  };
  try {
    for await (const chunk of chunks) {
      const dataAt = 1 + (chunk[0] ?? 0);
      const next = keyOf(chunk.subarray(1, dataAt));
      if (!NAME.test(next)) throw new SnapshotCorruptError('it has something else than files');
      if (next !== name) {
        end();
        await syncing.at(-SYNCING_MAX);
        name = next;
        file = await disk.create(`${directory}/${name}`);
        position = 0;
      }
      file?.write(chunk.subarray(dataAt), position);
      position += chunk.length - dataAt;
    }
    end();
    const begun = performance.now();
    await Promise.all(syncing);
    return (performance.now() - begun) / 1000;
  } finally {
    end();
    await Promise.allSettled(syncing);
  }
}

async function syncedAndClosed(file: DiskFile): Promise<void> {
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}
