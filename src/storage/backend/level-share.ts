/**
 * Lets a worker thread scan a LevelDB database that the main thread has open (classic-level's `multithreading`).
 *
 *     worker                              main thread
 *     'lock'                   ------->   waits for the batches in flight (table-lock.ts)
 *                              <-------   the database's location, or null if it is closed
 *     open, read a chunk, close
 *     'unlock'                 ------->   batches continue
 *
 * The worker has the database open only while it holds the lock. So the main thread can close it, or reopen it after a
 * full disk, whenever it has the lock itself. Opening a database that is open already only counts a reference.
 */

import { once } from 'node:events';
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import { type Level, levelAt, readChunk } from './level.ts';
import { type Row, type RowScanner, scanInChunks, type TableShare } from './ordered-table.ts';
import { laidOutScanner } from './table-layout.ts';
import type { TableLock } from './table-lock.ts';

/** The main thread's end. `location` gives the path of the open database, or null. */
export function shareLevel(lock: TableLock, location: () => string | null): TableShare {
  const { port1: own, port2: port } = new MessageChannel();
  let held: Promise<() => void> | undefined;
  const unlock = (): void => {
    void held?.then((release) => release());
    held = undefined;
  };
  own.on('message', (request: 'lock' | 'unlock') => {
    unlock();
    if (request === 'unlock') return;
    held = lock.read();
    void held.then(() => own.postMessage(location(), []));
  });
  return {
    port,
    close: () => {
      own.removeAllListeners('message');
      own.close();
      unlock();
    },
  };
}

/** The worker's end, for one scan at a time. `path` is for error messages. */
export function sharedScanner(path: string, port: MessagePort): RowScanner {
  let level: Level | undefined;
  const read = async (from: string, to: string): Promise<readonly Row[]> => {
    port.postMessage('lock', []);
    const [location] = (await once(port, 'message')) as [string | null];
    try {
      if (location === null) throw new Error('the store has been closed');
      if (level?.location !== location) level = levelAt(location, false);
      await level.open();
      return await readChunk(level, path, from, to);
    } finally {
      await level?.close();
      port.postMessage('unlock', []);
    }
  };
  return laidOutScanner({ path, scan: (from, to) => scanInChunks(from, (next) => read(next, to)) });
}
