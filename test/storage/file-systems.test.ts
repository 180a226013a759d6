/** File systems and platforms that lack something: hard links, or the fsync of a directory. */

import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { afterEach, expect, test, vi } from 'vitest';
import { isOutOfSpace, LevelDatabase, NodeDisk } from '../../src/storage/index.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

test.each(['EPERM', 'ENOTSUP'])('a store is reopened although link() fails with %s', async (code) => {
  const link = vi.spyOn(fs.promises, 'link').mockRejectedValue(Object.assign(new Error(code), { code }));
  syncBuiltinESMExports();
  await withTemporaryDirectory(async (path) => {
    const table = await LevelDatabase.open(path);
    const put = async (key: string): Promise<void> => {
      const batch = table.batch();
      batch.put(key, randomBytes(1000));
      await batch.write();
    };
    await put('in a table file');
    await table.flush();
    await put('in the log');

    let isReopened = false;
    const reopening = table.reopen().finally(() => {
      isReopened = true;
    });
    const readAll = async (): Promise<void> => {
      expect([table.get('in a table file')?.length, table.get('in the log')?.length]).toEqual([1000, 1000]);
      await new Promise((resolve) => setImmediate(resolve));
      if (!isReopened) await readAll();
    };
    await Promise.all([reopening, readAll()]);
    await put('later');
    expect(link).toHaveBeenCalled();
    expect(fs.existsSync(`${path}/reading`)).toBe(false);
    await table.close();
  });
});

test('without hard links and without space for a copy, the store stays readable and is tried again', async () => {
  vi.spyOn(fs.promises, 'link').mockRejectedValue(Object.assign(new Error('EPERM'), { code: 'EPERM' }));
  await withTemporaryDirectory(async (path) => {
    const table = await LevelDatabase.open(path);
    const batch = table.batch();
    batch.put('key', randomBytes(1000));
    await batch.write();
    await table.flush();
    vi.spyOn(fs.promises, 'stat').mockResolvedValueOnce({ size: 2 ** 60 } as fs.Stats);
    syncBuiltinESMExports();
    const error = await table.reopen().catch((reason: unknown) => reason);
    expect([isOutOfSpace(error), String(error)]).toEqual([true, expect.stringContaining('without hard links')]);
    expect(table.get('key')).toHaveLength(1000);
    await table.reopen();
    await table.close();
  });
});

test('on Windows no directory is synced, and elsewhere an error of that is reported', async () => {
  const disk = new NodeDisk();
  await withTemporaryDirectory(async (path) => {
    await expect(disk.syncDirectory(`${path}/missing`)).rejects.toThrow('ENOENT');
    vi.spyOn(process, 'platform', 'get').mockReturnValue('win32');
    await expect(disk.syncDirectory(`${path}/missing`)).resolves.toBeUndefined();
  });
});
