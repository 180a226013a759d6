import { getEventListeners } from 'node:events';
import { readdir } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { bytesOf, type Key } from '../../src/base/index.ts';
import { type HashReading, Store } from '../../src/mvcc/index.ts';
import { hashInThread } from '../../src/node/maintenance/threaded-hash.ts';
import { Reader } from '../../src/node/read/reader.ts';
import { Slices } from '../../src/node/turn.ts';
import { LevelDatabase, RecordBackend } from '../../src/storage/index.ts';
import { leasesOf } from '../support/lease-book.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { UNGATHERED } from '../support/ungathered.ts';

/** A thread runs only what is compiled. */
const PROGRAM = new URL('../../dist/bundle/store-hash-thread.js', import.meta.url);
const KEYS = 40_000;

function put(store: Store, key: Key): void {
  const options = { lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };
  store.apply({ kind: 'put', key, value: bytesOf(`value of ${key}`), ...options });
}

function collected(store: Store, revision: number): HashReading {
  const reading = store.hashKv(revision);
  while (reading.stage === 'collect') reading.step(1);
  return reading;
}

test('the files give the same hash, to another thread and to this one', async () => {
  await withTemporaryDirectory(async (directory) => {
    const onFailure = (error: Error): never => {
      throw error;
    };
    const backend = await RecordBackend.open(await LevelDatabase.open(`${directory}/db`), { ...UNGATHERED, onFailure });
    const store = new Store(backend, leasesOf());
    for (let i = 0; i < KEYS; i++) put(store, `key-${i}`);
    for (let i = 0; i < KEYS; i += 3) put(store, `key-${i}`);
    store.apply({ kind: 'deleteRange', range: { key: 'key-1', end: 'key-2' }, prevKv: false });
    const job = store.compact(store.currentRevision - 5000);
    while (!job.step(1000));
    backend.commit({ index: 1, term: 1 });
    const hashAt = (revision: number, signal: AbortSignal): Promise<number | undefined> =>
      hashInThread(backend, collected(store, revision).counted, new Slices(new SimulatedClock()), signal, PROGRAM);

    const never = (): Promise<never> => Promise.reject(new Error('a hash needs no other member'));
    const reader = new Reader({
      responseBytesMax: 0,
      clock: new SimulatedClock(),
      log: { readIndex: never },
      applier: { reached: never },
      state: { store, backend },
      observe: () => undefined,
    });

    for (const revision of [0, store.currentRevision - 2000]) {
      const reading = collected(store, revision);
      while (!reading.step(1000));
      const { signal } = new AbortController();
      expect(await hashAt(revision, signal)).toBe(reading.result().hash);
      expect(getEventListeners(signal, 'abort')).toEqual([]);
      expect(await reader.hashKv(revision)).toEqual(reading.result());
    }
    await expect(hashAt(0, AbortSignal.timeout(1))).rejects.toThrow('timeout');
    expect(await readdir(`${directory}/db/reading`).catch(() => [])).toEqual([]);
    await backend.close();
  });
});
