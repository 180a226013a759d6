/** HashKV while a snapshot replaces the store, and when the store cannot be read. */

import { expect, test, vi } from 'vitest';
import { bytesOf } from '../../src/base/index.ts';
import { Store } from '../../src/mvcc/index.ts';
import type { StoreParts } from '../../src/node/apply/replaceable-store.ts';
import { StoreHash } from '../../src/node/maintenance/store-hash.ts';
import { Reader } from '../../src/node/read/reader.ts';
import { LevelDatabase, RecordBackend, recordKey } from '../../src/storage/index.ts';
import { leasesOf } from '../support/lease-book.ts';
import { MemoryTable } from '../support/memory-table.ts';
import { SteppedClock } from '../support/stepped-clock.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { UNBATCHED } from '../support/unbatched.ts';

/** Always the same history, compacted at this revision. */
async function compactedAt(path: string, revision: number): Promise<StoreParts> {
  const backend = await RecordBackend.open(await LevelDatabase.open(path), {
    ...UNBATCHED,
    onFailure: () => undefined,
  });
  const store = new Store(backend, leasesOf());
  const put = { value: bytesOf('v'), lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };
  for (let i = 0; i < 3000; i++) store.apply({ kind: 'put', key: `key-${i % 1000}`, ...put });
  const job = store.compact(revision);
  while (!job.step(1000));
  backend.commit({ index: 1, term: 1 });
  return { store, backend };
}

/** Every slice is over at once. */
class BusyClock extends SteppedClock {
  #looks = 0;

  override now(): number {
    return super.now() + this.#looks++;
  }
}

test('it is of the store that it began with, which stays open for it', async () => {
  await withTemporaryDirectory(async (directory) => {
    const old = await compactedAt(`${directory}/old`, 2);
    const next = await compactedAt(`${directory}/next`, 2000);
    const state = { ...old };
    const never = (): Promise<never> => Promise.reject(new Error('a hash needs no other member'));
    const others = { log: { readIndex: never }, applier: { reached: never }, observe: () => undefined };
    const reader = new Reader({ responseBytesMax: 0, ...others, clock: new BusyClock(), state });
    const expected = await reader.hashKv(0);
    const hash = reader.hashKv(0);
    const { open } = reader;
    Object.assign(state, next);
    expect(await hash).toEqual(expected);
    expect([open, reader.open]).toEqual([1, 0]);
    await Promise.all([old.backend.close(), next.backend.close()]);
  });
});

test('an error of the read is the error of the hash, and a missing record fails the store', async () => {
  const table = new MemoryTable();
  const onFailure = vi.fn();
  const backend = await RecordBackend.open(table, { ...UNBATCHED, onFailure });
  const store = new Store(backend, leasesOf());
  const put = { value: bytesOf('v'), lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };
  for (const key of ['a', 'b', 'c']) store.apply({ kind: 'put', key, ...put });
  store.compact(3);
  backend.commit({ index: 1, term: 1 });
  const hash = new StoreHash(new SteppedClock(), { store, backend }, new AbortController().signal);

  vi.spyOn(table, 'scan').mockImplementationOnce(() => {
    throw new Error('input/output error');
  });
  await expect(hash.at(0)).rejects.toThrow('input/output error');
  expect([backend.isPinned, onFailure.mock.calls]).toEqual([false, []]);

  table.tamper(recordKey(2, 0), undefined);
  await expect(hash.at(0)).rejects.toThrow('record 2.0 is missing');
  expect(onFailure).toHaveBeenCalledOnce();
});
