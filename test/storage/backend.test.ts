import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { below, present, SeededPrng } from '../../src/base/index.ts';
import { encodeChecked, SUMMARY_KEY } from '../../src/storage/backend/record-encoding.ts';
import { recordKey } from '../../src/storage/backend/record-key.ts';
import { storedKey } from '../../src/storage/backend/table-layout.ts';
import {
  BATCH_BYTES_ENOUGH,
  BATCH_INTERVAL_MS,
  BATCH_SOON_MS,
  BackendCorruptError,
  BackendFailedError,
  DataDirectoryError,
  DISK_FULL_RETRY_MS,
  LevelDatabase,
  RecordBackend,
} from '../../src/storage/index.ts';
import { backendSuite, bytes, scanned, text } from '../suites/backend.suite.ts';
import { MemoryTable } from '../support/memory-table.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import { UNBATCHED } from '../support/unbatched.ts';

const onFailure = (error: Error): void => {
  throw error;
};

const nextTick = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

backendSuite('LevelDB', async () => {
  const directory = await makeTemporaryDirectory();
  return {
    open: async (options) =>
      RecordBackend.open(await LevelDatabase.open(directory), { ...UNBATCHED, onFailure, ...options }),
    dispose: () => removeDirectory(directory),
  };
});

backendSuite('memory', async () => {
  const table = new MemoryTable();
  return {
    open: (options) => RecordBackend.open(table, { ...UNBATCHED, onFailure, ...options }),
    dispose: async () => undefined,
  };
});

const SEED = Number(process.env['BACKEND_SEED'] ?? 20_260_102);

test('batches that wait behind a write are written together', async () => {
  const table = new MemoryTable();
  const commits: number[] = [];
  const backend = await RecordBackend.open(table, {
    ...UNBATCHED,
    onFailure,
    onCommit: (seconds) => commits.push(seconds),
  });
  const release = table.holdWrites();
  for (let main = 2; main < 102; main++) {
    backend.putRecord(main, 0, false, bytes('v'));
    backend.commit({ index: main, term: 1 });
  }
  expect(table.keys()).toEqual([]);
  release();
  await backend.checkpoint();
  expect(commits).toHaveLength(2);
  expect(table.keys()).toHaveLength(101);
  await backend.close();
});

test('scans and large values evict nothing from the cache', async () => {
  const table = new MemoryTable();
  const options = { ...UNBATCHED, onFailure, cacheBytes: 256 * 1024 };
  const first = await RecordBackend.open(table, options);
  first.putRecord(2, 0, false, bytes('in use'));
  for (let main = 3; main < 20; main++) first.putRecord(main, 0, false, new Uint8Array(64 * 1024));
  for (let main = 20; main < 500; main++) first.putRecord(main, 0, false, new Uint8Array(1000));
  first.commit({ index: 1, term: 1 });
  await first.checkpoint();
  const backend = await RecordBackend.open(table, options);
  const inUse = (): string | undefined => text(backend.getRecord(2, 0));
  expect(inUse()).toBe('in use');
  table.tamper(recordKey(2, 0), undefined);
  for (let main = 20; main < 500; main++) expect(backend.getRecord(main, 0, true)).toHaveLength(1000);
  for (let main = 3; main < 20; main++) expect(backend.getRecord(main, 0)).toHaveLength(64 * 1024);
  expect(inUse()).toBe('in use');
  for (let main = 20; main < 500; main++) expect(backend.getRecord(main, 0)).toHaveLength(1000);
  expect(inUse()).toBeUndefined();
  await first.close();
  await backend.close();
});

test('an open batch is written only after it is committed', async () => {
  const table = new MemoryTable();
  const backend = await RecordBackend.open(table, { ...UNBATCHED, onFailure });
  const release = table.holdWrites();
  backend.putRecord(2, 0, false, bytes('a'));
  backend.commit({ index: 1, term: 1 });
  backend.putRecord(3, 0, false, bytes('b'));
  release();
  for (let tick = 0; tick < 5; tick++) await new Promise<void>((resolve) => setImmediate(resolve));
  expect(table.keys()).toEqual([storedKey(SUMMARY_KEY), recordKey(2, 0)]);
  backend.commit({ index: 2, term: 1 });
  await backend.checkpoint();
  expect(table.keys()).toHaveLength(3);
  await backend.close();
});

test('with too much unwritten data pressure() waits until half of it is written', async () => {
  const table = new MemoryTable();
  const backend = await RecordBackend.open(table, { ...UNBATCHED, onFailure });
  const release = table.holdWrites();
  const value = new Uint8Array(1_000_000);
  let main = 2;
  for (; backend.pressure() === undefined; main++) {
    backend.putRecord(main, 0, false, value);
    backend.commit({ index: main, term: 1 });
  }
  expect(main).toBeGreaterThan(15);
  expect(main).toBeLessThan(22);
  let relieved = false;
  const waiting = (async () => {
    await backend.pressure();
    relieved = true;
  })();
  await new Promise<void>((resolve) => setImmediate(resolve));
  expect(relieved).toBe(false);
  release();
  await waiting;
  expect(backend.pressure()).toBeUndefined();
  for (let at = 2; at < main; at++) expect(backend.getRecord(at, 0)).toHaveLength(value.length);
  await backend.close();
});

test('a failed batch ends the backend: the owner is notified once, and later calls fail', async () => {
  const table = new MemoryTable();
  const failures: Error[] = [];
  const backend = await RecordBackend.open(table, { ...UNBATCHED, onFailure: (error) => failures.push(error) });
  table.failWrites(new Error('no space left'));
  backend.putRecord(2, 0, false, bytes('a'));
  backend.commit({ index: 1, term: 1 });
  await expect(backend.checkpoint()).rejects.toThrow('no space left');
  expect(failures).toHaveLength(1);
  expect(failures[0]).toBeInstanceOf(BackendFailedError);
  expect(() => backend.putRecord(3, 0, false, bytes('b'))).toThrow(BackendFailedError);
  expect(() => backend.commit({ index: 2, term: 1 })).toThrow(BackendFailedError);
  await expect(backend.pressure()).rejects.toThrow(BackendFailedError);
  // Its records can still be read.
  expect(text(backend.getRecord(2, 0))).toBe('a');
  await backend.close();
  expect(failures).toHaveLength(1);
});

test('a failure says whether the disk is only full', () => {
  const level = Object.assign(new Error('IO error: /d/db/000003.log: No space left on device'), {
    code: 'LEVEL_IO_ERROR',
  });
  const disk = Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' });
  expect(new BackendFailedError(level).isOutOfSpace).toBe(true);
  expect(new BackendFailedError(disk).isOutOfSpace).toBe(true);
  expect(new BackendFailedError(new Error('IO error: /d/db/000003.log: Input/output error')).isOutOfSpace).toBe(false);
  expect(new BackendFailedError('it is closed').isOutOfSpace).toBe(false);
});

test('after a crash the backend has the state after some commit, not older than the last checkpoint', async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(fc.nat({ max: 9 }), { minLength: 1, maxLength: 60 }), fc.nat(), async (steps, seed) => {
      const random = new SeededPrng(seed);
      let table = new MemoryTable();
      // Failures of an earlier process are ignored.
      let backend = await RecordBackend.open(table, { ...UNBATCHED, onFailure: () => undefined });
      /** The content after each commit, by applied index. */
      let states = [['']];
      let records = new Map<string, string>();
      let main = 2;
      let durable = 0;
      const state = (): string[] => [...records.values()].sort();
      states[0] = state();
      for (const step of steps) {
        if (step < 6) {
          for (let sub = 0; sub <= below(random, 3); sub++) {
            const key = `${String(main).padStart(6, '0')}.${sub}`;
            backend.putRecord(main, sub, false, bytes(`v${main}`));
            records.set(key, `${key.replace(/^0+/, '')} v${main}`);
          }
          main++;
          if (records.size > 0 && below(random, 3) === 0) {
            const key = present([...records.keys()][below(random, records.size)], 'a key');
            const [at, sub] = key.split('.').map(Number);
            backend.deleteRecord(present(at, 'main'), present(sub, 'sub'));
            records.delete(key);
          }
          backend.commit({ index: states.length, term: 1 });
          states.push(state());
        } else if (step < 8) {
          for (let tick = 0; tick < below(random, 4); tick++) await Promise.resolve();
        } else if (step === 8) {
          durable = (await backend.checkpoint()).index;
        } else {
          table = table.crash(random);
          backend = await RecordBackend.open(table, { ...UNBATCHED, onFailure: () => undefined });
          const { index } = backend.applied;
          expect(index).toBeGreaterThanOrEqual(durable);
          expect((await scanned(backend)).sort()).toEqual(states[index]);
          states = states.slice(0, index + 1);
          records = new Map(
            present(states[index], 'a state').map((each) => [`${each.split(' ')[0]}`.padStart(8, '0'), each]),
          );
        }
      }
    }),
    { seed: SEED, numRuns: 300 },
  );
});

async function filled(): Promise<MemoryTable> {
  const table = new MemoryTable();
  const backend = await RecordBackend.open(table, { ...UNBATCHED, onFailure });
  for (let main = 2; main < 12; main++) backend.putRecord(main, 0, main === 5, bytes(`value ${main}`));
  backend.putState('alarms', bytes('none'));
  backend.commit({ index: 3, term: 1 });
  await backend.close();
  return table;
}

async function scanOf(table: MemoryTable): Promise<string[]> {
  return scanned(await RecordBackend.open(table, { ...UNBATCHED, onFailure: () => undefined }));
}

test('any changed bit of a record or of the summary is found at the start', async () => {
  for (const key of (await filled()).keys()) {
    const length = present((await filled()).get(key), key).length;
    for (let at = 0; at < length; at++) {
      const table = await filled();
      const value = present(table.get(key), key);
      value[at] = (value[at] ?? 0) ^ (1 << (at % 8));
      table.tamper(key, value);
      if (key.startsWith(storedKey('state/'))) {
        const backend = await RecordBackend.open(table, { ...UNBATCHED, onFailure: () => undefined });
        expect(() => backend.getState('alarms')).toThrow(BackendCorruptError);
      } else await expect(scanOf(table), `${key} at ${at}`).rejects.toThrow(BackendCorruptError);
    }
  }
});

test('a missing, misplaced or reappeared record is found at the start', async () => {
  const records = (await filled()).keys().filter((key) => key.startsWith('r'));
  for (const key of records) {
    const missing = await filled();
    missing.tamper(key, undefined);
    await expect(scanOf(missing), key).rejects.toThrow('it should hold 10 records, but there are 9');
    for (const other of records) {
      if (other === key) continue;
      const swapped = await filled();
      swapped.tamper(key, swapped.get(other));
      await expect(scanOf(swapped), `${key} ${other}`).rejects.toThrow('not as it was written');
    }
  }

  const table = new MemoryTable();
  const backend = await RecordBackend.open(table, { ...UNBATCHED, onFailure });
  backend.putRecord(2, 0, false, bytes('a'));
  backend.putRecord(3, 0, false, bytes('b'));
  backend.commit({ index: 1, term: 1 });
  await backend.checkpoint();
  const deleted = table.get('r0000000000000200000000');
  backend.deleteRecord(2, 0);
  backend.commit({ index: 2, term: 1 });
  await backend.close();
  expect(await scanOf(table)).toEqual(['3.0 b']);
  table.tamper('r0000000000000200000000', deleted);
  await expect(scanOf(table)).rejects.toThrow('it should hold 1 records, but there are 2');
  table.tamper('r0000000000000300000000', undefined);
  await expect(scanOf(table)).rejects.toThrow('long deleted, have come back');
});

test("another spelling of a record's key is found", async () => {
  const table = await filled();
  const value = table.get('r0000000000000a00000000');
  table.tamper('r0000000000000a00000000', undefined);
  table.tamper('r0000000000000A00000000', value);
  await expect(scanOf(table)).rejects.toThrow('not as it was written');
});

test('a corrupt record that is read later ends the backend', async () => {
  const table = await filled();
  const failures: Error[] = [];
  const backend = await RecordBackend.open(table, { ...UNBATCHED, onFailure: (error) => failures.push(error) });
  const value = present(table.get('r0000000000000300000000'), 'the record');
  value[7] = (value[7] ?? 0) ^ 1;
  table.tamper('r0000000000000300000000', value);
  expect(() => backend.getRecord(3, 0)).toThrow(BackendCorruptError);
  expect(failures).toHaveLength(1);
  expect(() => backend.commit({ index: 9, term: 1 })).toThrow(BackendCorruptError);
});

test('any changed bit of a record that carries the summary is found at the start', async () => {
  const appended = async (): Promise<MemoryTable> => {
    const table = new MemoryTable();
    const backend = await RecordBackend.open(table, { ...UNBATCHED, onFailure });
    for (const main of [2, 3]) {
      backend.putRecord(main, 0, false, bytes('value'));
      backend.putStoreMark({ currentRevision: main, compactRevision: -1, finishedCompactRevision: -1 });
      backend.commit({ index: main, term: 1 });
      await backend.checkpoint();
    }
    await backend.close();
    return table;
  };
  const key = recordKey(3, 0);
  const stored = present((await appended()).get(key), key);
  expect(stored.length).toBeGreaterThan(80);
  for (let bit = 0; bit < 8 * stored.length; bit++) {
    const table = await appended();
    table.tamper(
      key,
      stored.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit % 8)) : byte)),
    );
    await expect(scanOf(table), `bit ${bit}`).rejects.toThrow(BackendCorruptError);
  }
});

test('a store without a summary, and one of another format, are rejected', async () => {
  const bare = await filled();
  bare.tamper(storedKey(SUMMARY_KEY), undefined);
  await expect(RecordBackend.open(bare, { ...UNBATCHED, onFailure })).rejects.toThrow(BackendCorruptError);

  const other = await filled();
  const numbers = new Uint8Array(new Float64Array([2, 0, 0]).buffer);
  other.tamper(storedKey(SUMMARY_KEY), encodeChecked('summary', numbers));
  await expect(RecordBackend.open(other, { ...UNBATCHED, onFailure })).rejects.toThrow(DataDirectoryError);
});

test('commits are collected until they are due, large enough, or waited for', async () => {
  const clock = new SimulatedClock();
  const table = new MemoryTable();
  const backend = await RecordBackend.open(table, { onFailure: () => expect.unreachable(), clock });
  let written = 0;
  const commit = async (main: number, bytes = 10): Promise<number> => {
    backend.putRecord(main, 0, false, new Uint8Array(bytes));
    backend.commit({ index: main, term: 1 });
    await new Promise((resolve) => setImmediate(resolve));
    written = table.get(recordKey(main, 0)) === undefined ? written : main;
    return written;
  };
  expect([await commit(2), await commit(3)]).toEqual([0, 0]);
  clock.advance(BATCH_SOON_MS);
  expect(await commit(4), 'a new batch, and a longer while').toBe(0);
  expect(table.get(recordKey(3, 0)), 'after a pause').toBeDefined();
  clock.advance(BATCH_INTERVAL_MS - BATCH_SOON_MS);
  expect(await commit(5)).toBe(0);
  expect(table.get(recordKey(4, 0)), 'not before the interval is over').toBeUndefined();
  clock.advance(BATCH_SOON_MS);
  expect(await commit(6)).toBe(0);
  expect(table.get(recordKey(5, 0)), 'at its end').toBeDefined();
  expect(await commit(7, BATCH_BYTES_ENOUGH), 'enough').toBe(7);
  expect(await commit(8)).toBe(7);
  expect((await backend.checkpoint()).index, 'waited for').toBe(8);
  expect(table.get(recordKey(8, 0))).toBeDefined();
  expect(await commit(9)).toBe(7);
  await backend.close();
  expect(table.get(recordKey(9, 0)), 'nothing committed is left behind').toBeDefined();
});

const NO_SPACE = Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' });

test('with a full disk reads and writes continue in memory, and reach the disk when there is space', async () => {
  const clock = new SimulatedClock();
  const table = new MemoryTable();
  const notified: boolean[] = [];
  const backend = await RecordBackend.open(table, {
    onFailure,
    onSpaceChange: (isFull) => void notified.push(isFull),
    clock,
  });
  const put = (main: number): void => {
    backend.putRecord(main, 0, false, bytes(`v${main}`));
    backend.commit({ index: main, term: 1 });
  };
  put(2);
  await backend.checkpoint();
  put(3);
  table.failWrites(NO_SPACE);
  await expect(backend.checkpoint()).rejects.toThrow('no space left');
  expect(notified).toEqual([true]);
  await expect(backend.snapshot(), 'nobody knows how long it would take').rejects.toThrow(BackendFailedError);
  for (let main = 4; main < 10; main++) put(main);
  for (const main of [2, 3, 9]) expect(text(backend.getRecord(main, 0))).toBe(`v${main}`);

  clock.advance(DISK_FULL_RETRY_MS);
  await nextTick();
  expect(notified).toEqual([true]);
  table.failWrites(undefined);
  await nextTick();
  expect(table.get(recordKey(3, 0)), 'it is not looked all the time').toBeUndefined();
  clock.advance(DISK_FULL_RETRY_MS);
  await nextTick();
  expect(notified).toEqual([true, false]);
  expect((await backend.checkpoint()).index).toBe(9);
  await backend.close();
  expect(await scanOf(table)).toEqual([2, 3, 4, 5, 6, 7, 8, 9].map((main) => `${main}.0 v${main}`));
});

test('what was committed while the disk was full is written amid an entry that is applied in steps', async () => {
  const clock = new SimulatedClock();
  const table = new MemoryTable();
  const backend = await RecordBackend.open(table, { onFailure, clock });
  const put = (main: number): void => backend.putRecord(main, 0, false, bytes(`v${main}`));
  table.failWrites(NO_SPACE);
  for (const main of [2, 3]) {
    put(main);
    backend.commit({ index: main, term: 1 });
    await expect(backend.checkpoint()).rejects.toThrow('no space left');
  }
  backend.apart();
  put(4);
  table.failWrites(undefined);
  clock.advance(DISK_FULL_RETRY_MS);
  await nextTick();
  expect((await backend.checkpoint()).index).toBe(3);
  put(5);
  expect(await scanOf(table)).toEqual(['2.0 v2', '3.0 v3']);
  backend.commit({ index: 4, term: 1 });
  await backend.close();
  expect(await scanOf(table)).toEqual([2, 3, 4, 5].map((main) => `${main}.0 v${main}`));
});

test.each(['committed', 'abandoned'])('the records of a long entry are written as they come (%s)', async (end) => {
  const table = new MemoryTable();
  const backend = await RecordBackend.open(table, { ...UNBATCHED, onFailure });
  const markAt = (currentRevision: number) => ({ currentRevision, compactRevision: -1, finishedCompactRevision: -1 });
  backend.putRecord(2, 0, false, bytes('before'));
  backend.putStoreMark(markAt(2));
  backend.commit({ index: 1, term: 1 });
  backend.apart();
  for (let sub = 0; sub < 100; sub++) {
    backend.putRecord(3, sub, true, new Uint8Array(64 * 1024));
    await backend.pressure();
  }
  expect(table.keys().length).toBeGreaterThan(60);
  if (end === 'committed') {
    backend.putStoreMark(markAt(3));
    backend.commit({ index: 2, term: 1 });
  }
  await backend.close();
  const reopened = await RecordBackend.open(table.open(), { ...UNBATCHED, onFailure });
  const records = table.keys().length - 1;
  expect([reopened.applied.index, reopened.totals.count, records]).toEqual(
    end === 'committed' ? [2, 101, 101] : [1, 1, 1],
  );
  await reopened.close();
});

test('many unwritten deletes hold a compaction back, and puts do not', async () => {
  const table = new MemoryTable();
  const backend = await RecordBackend.open(table, { ...UNBATCHED, onFailure });
  const release = table.holdWrites();
  for (let sub = 0; sub < 40_000; sub++) backend.putRecord(2, sub, true, bytes('k'));
  expect(backend.isBacklogged).toBe(false);
  for (let sub = 0; sub < 40_000; sub++) backend.deleteRecord(2, sub);
  backend.commit({ index: 1, term: 1 });
  expect(backend.isBacklogged).toBe(true);
  release();
  await backend.checkpoint();
  expect(backend.isBacklogged).toBe(false);
  await backend.close();
});

test('closing does not wait for a full disk, because the log has the data', async () => {
  const clock = new SimulatedClock();
  const table = new MemoryTable();
  const backend = await RecordBackend.open(table, { onFailure, clock });
  table.failWrites(NO_SPACE);
  backend.putRecord(2, 0, false, bytes('a'));
  backend.commit({ index: 1, term: 1 });
  await expect(backend.checkpoint()).rejects.toThrow('no space left');
  await backend.close();
  expect(clock.nextAt(), 'no timer is left').toBeUndefined();
  expect(await scanOf(table)).toEqual([]);
});

test('a store that has lost a batch while the disk was full ends the backend', async () => {
  const clock = new SimulatedClock();
  const table = new MemoryTable();
  const failures: Error[] = [];
  const backend = await RecordBackend.open(table, { onFailure: (error) => failures.push(error), clock });
  backend.putRecord(2, 0, false, bytes('a'));
  backend.commit({ index: 1, term: 1 });
  await backend.checkpoint();
  const before = table.get(storedKey(SUMMARY_KEY));
  backend.putRecord(3, 0, false, bytes('b'));
  backend.commit({ index: 2, term: 1 });
  await backend.checkpoint();
  table.failWrites(NO_SPACE);
  backend.putRecord(4, 0, false, bytes('c'));
  backend.commit({ index: 3, term: 1 });
  await expect(backend.checkpoint()).rejects.toThrow('no space left');
  table.tamper(storedKey(SUMMARY_KEY), before);
  table.failWrites(undefined);
  clock.advance(DISK_FULL_RETRY_MS);
  await nextTick();
  expect(failures.map(({ name }) => name)).toEqual(['BackendCorruptError']);
  await backend.close();
});
