/** The program of the thread that hashes a store (threaded-hash.ts). */

import { parentPort, workerData } from 'node:worker_threads';
import type { PositionBatch } from '../../mvcc/index.ts';
import { type FilesToHash, hashFiles } from './hash-files.ts';

if (parentPort === null) throw new Error('this is the program of a thread');
const port = parentPort;
/** Places of records that count come after the start, and 'end' after the last. */
const kept: PositionBatch[] = [];
await new Promise<void>((resolve) => {
  port.on('message', (message: PositionBatch | 'end') => {
    if (message === 'end') resolve();
    else kept.push(message);
  });
});
port.postMessage(await hashFiles(workerData as FilesToHash, kept, () => undefined));
port.close();
