/** The program of the thread that makes an etcd snapshot (threaded-export.ts). It ends when all has been taken. */

import { once } from 'node:events';
import { parentPort, workerData } from 'node:worker_threads';
import type { Bytes } from '../../base/index.ts';
import { openStateFiles, type StatePosition } from '../../storage/index.ts';
import { saveForEtcd } from './etcd-export.ts';

/** Chunks that were sent to the main thread and are not taken yet. */
const CHUNKS_WAITING_MAX = 6;

if (parentPort === null) throw new Error('this is the program of a thread');
const port = parentPort;
let waiting = 0;
/** Memory of chunks that were taken. */
const spare: Bytes[] = [];
port.on('message', (memory: ArrayBuffer) => {
  waiting--;
  spare.push(new Uint8Array(memory));
});

const { bytes, chunks } = await saveForEtcd(openStateFiles(workerData as StatePosition), spare);
port.postMessage(bytes);
for await (const chunk of chunks) {
  port.postMessage(chunk, [chunk.buffer as ArrayBuffer]);
  waiting++;
  if (waiting >= CHUNKS_WAITING_MAX) await once(port, 'message');
}
port.close();
