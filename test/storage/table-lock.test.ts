/** No write meets a LevelDB snapshot, so google/leveldb#320 cannot bring back an old version of a row. */

import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { type Bytes, bytesOf } from '../../src/base/index.ts';
import { levelAt } from '../../src/storage/backend/level.ts';
import { TableLock } from '../../src/storage/backend/table-lock.ts';
import { LevelDatabase, sharedScanner } from '../../src/storage/index.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';

/** LevelDB ends a file after the row that takes it beyond 2 MiB. */
const LARGE = randomBytes(2_200_000).fill(0, 0, 1);
/** Keys of records, which the table's layout stores unchanged. */
const [j, k, z] = ['r1', 'r2', 'r3'];

async function opened(): Promise<LevelDatabase> {
  const directory = await makeTemporaryDirectory();
  const table = await LevelDatabase.open(directory);
  onTestFinished(async () => {
    await table.close();
    await removeDirectory(directory);
  });
  return table;
}

async function flushed(table: LevelDatabase, rows: Readonly<Record<string, Bytes>>): Promise<void> {
  const batch = table.batch();
  for (const [key, value] of Object.entries(rows)) batch.put(key, value);
  await batch.write();
  // No file has this key, so LevelDB only writes out what is in memory.
  await compact(table, '~');
}

/** Moves the files that have this key down, as far as any file has it. */
async function compact({ path }: LevelDatabase, key: string): Promise<void> {
  const level = levelAt(path, false);
  await level.open();
  await level.compactRange(key, key);
  await level.close();
}

/** Begins a read and stops in the middle of it. Resolves with the function that ends it. */
type SlowRead = (table: LevelDatabase) => Promise<() => Promise<unknown>>;

/**
 * Overwrites k during a read, and returns its value after two compactions.
 *
 *     level 1    | j, k new |  | k old, z |     the first keeps both versions, if a snapshot needs the old one
 *     level 2    | j |                | z |     the second moves the file with j down, and the new version with it
 */
async function overwrittenDuring(read: SlowRead): Promise<Bytes | undefined> {
  const table = await opened();
  await flushed(table, { [j]: bytesOf('1') });
  await flushed(table, { [z]: bytesOf('1') });
  await flushed(table, { [j]: bytesOf('2'), [k]: bytesOf('old'), [z]: bytesOf('2') });
  const end = await read(table);
  await flushed(table, { [j]: bytesOf('3'), [k]: LARGE });
  await compact(table, k);
  await end();
  await compact(table, j);
  return table.get(k);
}

test('the bundled LevelDB has the bug: an iterator that stays open brings an old value back', async () => {
  const value = await overwrittenDuring(async ({ path }) => {
    const level = levelAt(path, false);
    await level.open();
    await level.iterator().next();
    return () => level.close();
  });
  expect(value?.length).toBe('old'.length);
});

test('a scan that stays open does not', async () => {
  const value = await overwrittenDuring(async (table) => {
    const chunks = table.scan('r', 's')[Symbol.asyncIterator]();
    await chunks.next();
    return async () => await chunks.return?.();
  });
  expect(value?.length).toBe(LARGE.length);
});

test('nor does the scan of another thread', async () => {
  const value = await overwrittenDuring(async (table) => {
    const share = table.share();
    const chunks = sharedScanner(table.path, share.port).scan('r', 's')[Symbol.asyncIterator]();
    expect((await chunks.next()).value).toHaveLength(3);
    return async () => {
      await chunks.return?.();
      share.close();
    };
  });
  expect(value?.length).toBe(LARGE.length);
});

test('a write waits for the chunk that another thread reads, or until that thread is gone', async () => {
  const table = await opened();
  const share = table.share();
  const granted = new Promise((resolve) => share.port.once('message', resolve));
  share.port.postMessage('lock', []);
  expect(await granted).toBe(table.path);
  const writing = flushed(table, { [k]: bytesOf('v') });
  // This takes longer than the write would.
  await flushed(await opened(), { [k]: LARGE });
  expect(table.get(k)).toBeUndefined();
  share.close();
  await writing;
  expect(table.get(k)).toBeDefined();
});

test("another thread's scan continues after a reopen, and fails when the table is closed", async () => {
  const table = await opened();
  await flushed(table, Object.fromEntries(['r1', 'r2', 'r3', 'r4', 'r5', 'r6'].map((key) => [key, LARGE])));
  const share = table.share();
  onTestFinished(() => share.close());
  const keys: string[] = [];
  const scan = async (): Promise<void> => {
    for await (const rows of sharedScanner(table.path, share.port).scan('r', 's')) {
      keys.push(...rows.map(([key]) => key));
      if (keys.length === 1) await table.reopen();
      if (keys.length === 4) await table.close();
    }
  };
  await expect(scan()).rejects.toThrow('closed');
  expect(keys.slice(0, 4)).toEqual(['r1', 'r2', 'r3', 'r4']);
});

test('reads share the lock, and nobody overtakes a write that waits', async () => {
  const lock = new TableLock();
  const order: string[] = [];
  const [first, second] = await Promise.all([lock.read(), lock.read()]);
  const write = lock.write(() => Promise.reject(new Error(`write ${order.push('write')} fails`)));
  const later = lock.read().then(() => order.push('later read'));
  first();
  await new Promise((resolve) => setImmediate(resolve));
  expect(order).toEqual([]);
  second();
  await expect(write).rejects.toThrow('fails');
  await later;
  expect(order).toEqual(['write', 'later read']);
});
