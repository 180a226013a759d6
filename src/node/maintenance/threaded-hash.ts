/**
 * Hashes a store in a thread of its own, which reads LevelDB's files. That takes a third of the time of reading through
 * LevelDB, and leaves the event loop to others.
 */

import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import type { HashedRecords } from '../../mvcc/index.ts';
import type { DurableBackend } from '../../storage/index.ts';
import type { Slices } from '../turn.ts';
import type { FilesToHash } from './hash-files.ts';

/** Missing where the sources are not compiled, or were packed into one file. */
const PROGRAM: URL = new URL('./store-hash-thread.js', import.meta.url);
/** V8's young generation in the thread. */
const YOUNG_GENERATION_MB = 16;

/**
 * Undefined if a thread is impossible. Rejects if it could not read the files, or if `signal` has ended it. The records
 * must not be compacted meanwhile.
 */
export async function hashInThread(
  backend: DurableBackend,
  { revision, compactRevision, kept }: HashedRecords,
  slices: Slices,
  signal: AbortSignal,
  program: URL = PROGRAM,
): Promise<number | undefined> {
  if (program.protocol !== 'file:' || !existsSync(fileURLToPath(program))) return undefined;
  const files = await backend.files(true);
  if (files === undefined) return undefined;
  const workerData: FilesToHash = { place: files.place, revision, compactRevision };
  const resourceLimits = { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB };
  const worker = new Worker(program, { workerData, execArgv: [], resourceLimits });
  // The thread does not keep the process running.
  worker.unref();
  const answer = new Promise<number>((resolve, reject) => {
    worker.once('message', resolve);
    worker.once('error', reject);
    worker.once('exit', () => reject(new Error('the thread has ended')));
    const abort = (): void => reject(signal.reason as Error);
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort, { once: true });
    worker.once('exit', () => signal.removeEventListener('abort', abort));
  });
  try {
    const [hash] = await Promise.all([answer, sendPlaces(worker, kept, slices)]);
    return hash;
  } finally {
    await worker.terminate();
    await files.close();
  }
}

async function sendPlaces(worker: Worker, kept: HashedRecords['kept'], slices: Slices): Promise<void> {
  for (const places of kept) {
    worker.postMessage(places, []);
    await slices.next();
  }
  worker.postMessage('end', []);
}
