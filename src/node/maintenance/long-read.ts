/**
 * Runs a read job (read-jobs.ts) on a snapshot. The job and what it reads are the same everywhere; only the thread
 * differs. A large read gets a worker thread, which opens the same LevelDB database. A small one runs here, a chunk at
 * a time, because it ends before a thread would have started. The choice is made beforehand, and there is no fallback
 * after an error.
 */

import { on } from 'node:events';
import { existsSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { type Bytes, RequestError } from '../../base/index.ts';
import {
  BackendCorruptError,
  type SnapshotContents,
  type StateSnapshot,
  type TableShare,
  type TakeRecord,
} from '../../storage/index.ts';
import { type JobName, READ_JOBS, type ReadJobs, unpackRecords } from './read-jobs.ts';
import type { FromThread, ThreadJob, ToThread } from './read-thread.ts';

/** The build puts it beside this module. It is missing where the sources run uncompiled or packed into one file. */
const PROGRAM = new URL('./read-thread.js', import.meta.url);
/** A read of fewer records and bytes is small. */
const THREAD_RECORDS_MIN = 20_000;
const THREAD_BYTES_MIN = 8 * 1024 * 1024;
/** Chunks of up to a thousand leases and other states. A job encodes them without a pause. */
const THREAD_STATE_CHUNKS_MIN = 3;
/** V8's young generation in the thread. */
const YOUNG_GENERATION_MB = 24;

export interface LongReadOptions {
  /** About how many records the job reads; by default all. */
  readonly records?: number;
  /** Memory of the input that is moved to the thread instead of copied. */
  readonly transfer?: readonly ArrayBuffer[];
  /** The caller keeps resulting bytes. Otherwise they are valid until it requests the next result. */
  readonly keepsBytes?: boolean;
}

/** Throws as the job does. Closing the snapshot ends the job, with an error. */
export function longRead<N extends JobName>(
  snapshot: StateSnapshot,
  name: N,
  input: ReadJobs[N]['input'],
  options: LongReadOptions = {},
): AsyncIterable<ReadJobs[N]['output']> {
  const { share } = snapshot;
  if (share === undefined || !isLarge(snapshot.contents, options.records) || !hasProgram())
    return READ_JOBS[name](snapshot, input, []);
  return inThread(snapshot, share, { name, input }, options);
}

/** Passes records to `take`, and yields after each chunk. Checks each, but does not notice a missing one. */
export async function* readRecords(
  snapshot: StateSnapshot,
  range: ReadJobs['records']['input'],
  take: TakeRecord,
  options?: LongReadOptions,
): AsyncIterable<void> {
  for await (const packed of longRead(snapshot, 'records', range, options)) {
    unpackRecords(packed, take);
    yield;
  }
}

function isLarge({ summary, states }: SnapshotContents, records = summary.count): boolean {
  const bytes = (summary.bytes * records) / Math.max(1, summary.count);
  return records >= THREAD_RECORDS_MIN || bytes >= THREAD_BYTES_MIN || states.length >= THREAD_STATE_CHUNKS_MIN;
}

let isInstalled: boolean | undefined;

function hasProgram(): boolean {
  if (isInstalled !== undefined) return isInstalled;
  isInstalled = PROGRAM.protocol === 'file:' && existsSync(PROGRAM);
  if (!isInstalled)
    process.emitWarning(`${PROGRAM.href} is missing, so long reads of the store run on the main thread`);
  return isInstalled;
}

async function* inThread<N extends JobName>(
  snapshot: StateSnapshot,
  share: () => TableShare,
  job: Pick<ThreadJob<N>, 'name' | 'input'>,
  { transfer = [], keepsBytes = false }: LongReadOptions,
): AsyncIterable<ReadJobs[N]['output']> {
  const { closed, contents, path } = snapshot;
  closed.throwIfAborted();
  const table = share();
  const worker = startWorker({ ...job, path, contents, port: table.port }, table, transfer);
  const send = (message: ToThread, memory: ArrayBuffer[] = []): void => worker.postMessage(message, memory);
  // Not terminate(): the thread must finish its chunk and close the database.
  const stop = (): void => send({ kind: 'stop' });
  closed.addEventListener('abort', stop);
  try {
    for await (const [message] of on(worker, 'message', { close: ['exit'] }) as AsyncIterable<[FromThread]>) {
      closed.throwIfAborted();
      if (message.kind === 'end') return;
      if (message.kind === 'corrupt') throw new BackendCorruptError(path, message.reason);
      if (message.kind === 'rejected') throw new RequestError(message.code);
      yield message.value as ReadJobs[N]['output'];
      // The thread reuses the memory. Left to the garbage collector, it would cause one full collection after another.
      const memory = keepsBytes ? undefined : ((message.value as Partial<Bytes> | undefined)?.buffer as ArrayBuffer);
      if (memory === undefined) send({ kind: 'consumed' });
      else send({ kind: 'consumed', memory }, [memory]);
    }
    throw new Error('the thread that reads the store has exited');
  } finally {
    closed.removeEventListener('abort', stop);
    stop();
  }
}

/** Closes `table` when the thread has exited, or could not be started. */
function startWorker(workerData: ThreadJob, table: TableShare, transfer: readonly ArrayBuffer[]): Worker {
  try {
    const worker = new Worker(PROGRAM, {
      workerData,
      transferList: [table.port, ...transfer],
      execArgv: [],
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
    });
    // inThread throws the error while it reads. A thread that was stopped ends with one, which nobody waits for.
    worker.on('error', () => undefined);
    return worker.once('exit', () => table.close());
  } catch (error) {
    table.close();
    throw error;
  }
}
