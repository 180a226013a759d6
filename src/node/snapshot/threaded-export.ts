/**
 * Saves a snapshot for etcd in a thread of its own, which reads LevelDB's files. The event loop only passes the chunks
 * on. Where that is impossible, for instance in a file system without links, LevelDB is read here. That takes several
 * times as long, except for a small store, because the thread takes a while to start.
 */

import { on } from 'node:events';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import { type Bytes, type Logger, RequestError } from '../../base/index.ts';
import {
  BackendFailedError,
  type DurableBackend,
  FILES_RECORDS_MIN,
  SnapshotRejectedError,
  type StateFiles,
} from '../../storage/index.ts';
import { type SavedSnapshot, saveForEtcd } from './etcd-export.ts';

/** Missing where the sources are not compiled, or were packed into one file. */
const PROGRAM: URL = new URL('./etcd-export-thread.js', import.meta.url);
/** A store of fewer records and bytes is read here. */
const THREAD_BYTES_MIN = 1024 * 1024;
/** V8's young generation in the thread. Its other memory is the chunks that wait. */
const YOUNG_GENERATION_MB = 24;

/**
 * Rejects with RequestError noSpace while the disk is so full that changes are missing in the store, tooManyRequests if
 * too many snapshots are open, nameTooLongToSave.
 */
export async function saveFromBackend(backend: DurableBackend, logger: Logger): Promise<SavedSnapshot> {
  const isSmall = backend.totals.count < FILES_RECORDS_MIN && backend.sizeBytes() < THREAD_BYTES_MIN;
  if (!isSmall && PROGRAM.protocol === 'file:' && existsSync(fileURLToPath(PROGRAM))) {
    try {
      const files = await backend.files();
      if (files !== undefined) return await saveInThread(files);
    } catch (error) {
      if (error instanceof SnapshotRejectedError) throw new RequestError('tooManyRequests');
      logger.warn('the snapshot is read through LevelDB, which takes longer', { error });
    }
  }
  try {
    return await saveForEtcd(await backend.snapshot());
  } catch (error) {
    if (error instanceof SnapshotRejectedError) throw new RequestError('tooManyRequests');
    throw error instanceof BackendFailedError && error.isOutOfSpace ? new RequestError('noSpace') : error;
  }
}

/** Owns `files` from here on. Rejects if they cannot be read. */
async function saveInThread(files: StateFiles): Promise<SavedSnapshot> {
  const worker = new Worker(PROGRAM, {
    workerData: files.place,
    execArgv: [],
    resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
  });
  // The thread does not keep the process running.
  worker.unref();
  const close = (): void => {
    const closed = worker.terminate().then(() => files.close());
    // Links that cannot be removed go at the next start.
    closed.catch(() => undefined);
  };
  // Listens from now on, and throws the thread's error.
  const messages = on(worker, 'message', { close: ['exit'] });
  async function* chunks(): AsyncIterable<Bytes> {
    for await (const [chunk] of messages as AsyncIterable<[Bytes]>) {
      yield chunk;
      // The thread uses its memory again. If that were left to the garbage collectors, they would run all the time.
      worker.postMessage(chunk.buffer, [chunk.buffer as ArrayBuffer]);
    }
  }
  try {
    const { value } = (await messages.next()) as IteratorResult<[number], undefined>;
    if (value === undefined) throw new Error('the thread has ended');
    return { bytes: value[0], chunks: chunks(), close };
  } catch (error) {
    close();
    throw error;
  }
}
