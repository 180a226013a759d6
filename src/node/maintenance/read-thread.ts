/** The program of the worker thread that runs one read job (long-read.ts). */

import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { type Bytes, type ErrorCode, present, RequestError } from '../../base/index.ts';
import { BackendCorruptError, type SnapshotContents, StateSnapshot, sharedScanner } from '../../storage/index.ts';
import { type JobName, READ_JOBS, type ReadJobs } from './read-jobs.ts';

export interface ThreadJob<N extends JobName = JobName> {
  readonly name: N;
  readonly input: ReadJobs[N]['input'];
  readonly path: string;
  readonly contents: SnapshotContents;
  /** For sharedScanner. */
  readonly port: MessagePort;
}

/** An error loses its class between threads. So the two that callers tell apart have messages of their own. */
export type FromThread =
  | { readonly kind: 'output'; readonly value: unknown }
  | { readonly kind: 'end' }
  | { readonly kind: 'corrupt'; readonly reason: string }
  | { readonly kind: 'rejected'; readonly code: ErrorCode };

export type ToThread = { readonly kind: 'consumed'; readonly memory?: ArrayBuffer } | { readonly kind: 'stop' };

/** Results that were sent and are not consumed yet. Each has about a megabyte at most. */
const OUTPUTS_IN_FLIGHT_MAX = 6;

async function run<N extends JobName>(job: ThreadJob<N>, parent: MessagePort): Promise<void> {
  const snapshot = new StateSnapshot(sharedScanner(job.path, job.port), job.contents);
  const send = (message: FromThread, transfer: ArrayBuffer[] = []): void => parent.postMessage(message, transfer);
  const spare: Bytes[] = [];
  let inFlight = 0;
  let wake = (): void => undefined;
  const received = (): Promise<void> =>
    new Promise((resolve) => {
      wake = resolve;
    });
  parent.on('message', (message: ToThread) => {
    inFlight--;
    if (message.kind === 'stop') snapshot.close();
    else if (message.memory !== undefined && spare.length < OUTPUTS_IN_FLIGHT_MAX) {
      spare.push(new Uint8Array(message.memory));
    }
    wake();
  });
  try {
    for await (const value of READ_JOBS[job.name](snapshot, job.input, spare)) {
      send({ kind: 'output', value }, value instanceof Uint8Array ? [value.buffer as ArrayBuffer] : []);
      if (++inFlight >= OUTPUTS_IN_FLIGHT_MAX) await received();
      snapshot.closed.throwIfAborted();
    }
    send({ kind: 'end' });
  } catch (error) {
    if (error instanceof BackendCorruptError) send({ kind: 'corrupt', reason: error.reason });
    else if (error instanceof RequestError) send({ kind: 'rejected', code: error.code });
    else throw error;
  }
  job.port.close();
  parent.close();
}

await run(workerData as ThreadJob, present(parentPort ?? undefined, 'the port of a worker thread'));
