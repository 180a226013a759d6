/** Defragmenting gives the space of deleted records back to the file system. */

import { expect, test } from 'vitest';
import { SeededPrng } from '../../src/base/index.ts';
import { MERGE_BYTES_MIN } from '../../src/storage/backend/deleted-space.ts';
import { LevelDatabase, RecordBackend } from '../../src/storage/index.ts';
import { makeTemporaryDirectory, removeDirectory, withTemporaryDirectory } from '../support/temporary-directory.ts';
import { UNBATCHED } from '../support/unbatched.ts';

const VALUE_BYTES = 64 * 1024;
const COUNT = 1200;
const MEANWHILE = 20;
/** All of it lies in LevelDB's memory and its log until it is written out. */
const FEW = 40;

/** Such that cannot be compressed. */
function noise(prng: SeededPrng): Uint8Array {
  const words = new Uint32Array(VALUE_BYTES / 4).map(() => prng.next());
  return new Uint8Array(words.buffer);
}

test('LevelDB: defragmenting frees the deleted data while the store is read and written', async () => {
  const directory = await makeTemporaryDirectory();
  const onFailure = (error: Error): void => {
    throw error;
  };
  try {
    const backend = await RecordBackend.open(await LevelDatabase.open(directory), { ...UNBATCHED, onFailure });
    const prng = new SeededPrng(1);
    const put = async (main: number): Promise<void> => {
      backend.putRecord(main, 0, false, noise(prng));
      backend.putStoreMark({ currentRevision: main, compactRevision: -1, finishedCompactRevision: -1 });
      backend.commit({ index: main, term: 1 });
      await backend.pressure();
    };
    const last = COUNT + 1;
    for (let main = 2; main <= last; main++) await put(main);
    await backend.checkpoint();
    const whole = backend.sizeBytes();
    expect(whole).toBeGreaterThan(COUNT * VALUE_BYTES);

    for (let main = 2; main < last; main++) backend.deleteRecord(main, 0);
    backend.commit({ index: last, term: 1 });
    const defragmented = backend.defragment();
    for (let main = last + 1; main <= last + MEANWHILE; main++) {
      await put(main);
      expect(backend.getRecord(last, 0)).toHaveLength(VALUE_BYTES);
      await new Promise<void>((resolve) => setImmediate(resolve));
    }
    await defragmented;
    expect(backend.sizeBytes()).toBeLessThan(whole / 4);
    await backend.close();
  } finally {
    await removeDirectory(directory);
  }
});

test('LevelDB: small stores can be defragmented, too, and repeatedly', async () => {
  const directory = await makeTemporaryDirectory();
  const onFailure = (error: Error): void => {
    throw error;
  };
  try {
    const backend = await RecordBackend.open(await LevelDatabase.open(directory), { ...UNBATCHED, onFailure });
    const prng = new SeededPrng(1);
    let last = 1;
    for (let round = 0; round < 3; round++) {
      const first = last + 1;
      for (; last < first + FEW; last++) backend.putRecord(last + 1, 0, false, noise(prng));
      backend.commit({ index: last, term: 1 });
      await backend.checkpoint();
      expect(backend.sizeBytes()).toBeGreaterThan(FEW * VALUE_BYTES);
      for (let main = first; main <= last; main++) backend.deleteRecord(main, 0);
      backend.commit({ index: last, term: 1 });
      expect(backend.reclaimableBytes()).toBeGreaterThan((FEW * VALUE_BYTES) / 2);
      await backend.defragment();
      expect(backend.sizeBytes()).toBeLessThan(VALUE_BYTES);
      expect(backend.reclaimableBytes()).toBe(0);
      // JSON leaves out a 0, and scripts subtract this from sizeBytes().
      expect(backend.sizeInUseBytes()).toBeGreaterThan(0);
    }
    await backend.close();
  } finally {
    await removeDirectory(directory);
  }
});

test('LevelDB: a compaction that deletes much frees its space without a defragmentation', async () => {
  await withTemporaryDirectory(async (directory) => {
    const onFailure = (error: Error): void => expect.fail(String(error));
    const backend = await RecordBackend.open(await LevelDatabase.open(directory), { ...UNBATCHED, onFailure });
    const last = 10 + MERGE_BYTES_MIN / VALUE_BYTES;
    const commit = (currentRevision: number, compacted: number): void => {
      backend.putStoreMark({ currentRevision, compactRevision: compacted, finishedCompactRevision: compacted });
      backend.commit({ index: currentRevision + compacted, term: 1 });
    };
    const prng = new SeededPrng(1);
    for (let main = 2; main <= last; main++) {
      backend.putRecord(main, 0, false, noise(prng));
      commit(main, -1);
    }
    await backend.checkpoint();
    expect(backend.sizeBytes()).toBeGreaterThan(MERGE_BYTES_MIN);
    for (let main = 3; main < last; main++) backend.deleteRecord(main, 0);
    commit(last, last);
    await expect.poll(() => backend.reclaimableBytes(), { timeout: 30_000 }).toBeLessThan(VALUE_BYTES);
    expect(backend.sizeBytes()).toBeLessThan(4 * VALUE_BYTES);
    for (const main of [2, last]) expect(backend.getRecord(main, 0)).toHaveLength(VALUE_BYTES);
    await backend.close();
  });
});
