import { expect, test } from 'vitest';
import { SeededPrng } from '../../src/base/index.ts';
import { type DiskFile, NodeDisk, Wal, WalFailedError, WalWriteError } from '../../src/storage/index.ts';
import { walSuite } from '../suites/wal.suite.ts';
import { MemoryDisk } from '../support/memory-disk.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import { entries, entry, hardState, indexesOf, METADATA } from '../support/wal-entry.ts';

const OPTIONS = { segmentBytes: 4096 };

async function memoryDisk(): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  await disk.makeDirectory('/d');
  return disk;
}

walSuite('NodeDisk', async () => {
  const directory = await makeTemporaryDirectory();
  return { disk: new NodeDisk(), directory, dispose: () => removeDirectory(directory) };
});

walSuite('MemoryDisk', async () => ({ disk: await memoryDisk(), directory: '/d', dispose: async () => undefined }));

test('an append is acknowledged after its sync', async () => {
  const disk = await memoryDisk();
  const wal = await Wal.create(disk, '/d', METADATA, OPTIONS);
  const release = disk.holdSyncs();
  let done = 0;
  const first = wal.append([entry(1)]).then(() => done++);
  const second = new Promise<void>((resolve) => setImmediate(resolve))
    .then(() => wal.append([entry(2)]))
    .then(() => done++);
  for (let tick = 0; tick < 5; tick++) await new Promise<void>((resolve) => setImmediate(resolve));
  expect(done).toBe(0);
  expect(wal.lastIndex).toBe(0);
  release();
  await Promise.all([first, second]);
  expect(wal.lastIndex).toBe(2);
  await wal.close();
});

test.each([0, 1, 8, 100, 150])(
  'a write that fails after %d bytes is undone, and the log stays usable',
  async (written) => {
    const disk = await memoryDisk();
    const wal = await Wal.create(disk, '/d', METADATA, OPTIONS);
    await wal.append(entries(1, 3), hardState(1, 2));
    const before = disk.bytesOf('/d/0000000000000000-0000000000000000.wal').slice();
    disk.failNextWrite(written);
    await expect(wal.append(entries(4, 9))).rejects.toThrow(WalWriteError);
    expect(disk.bytesOf('/d/0000000000000000-0000000000000000.wal')).toEqual(before);
    expect(wal.lastIndex).toBe(3);
    await wal.append(entries(4, 5, 2));
    await wal.close();
    const found = await Wal.open(disk, '/d', OPTIONS);
    expect(indexesOf(found)).toBe('1..3 4@2..5@2');
    expect(found.cut).toBeUndefined();
  },
);

test('the zeros at the end of a large file are not loaded, and change nothing', async () => {
  const disk = await memoryDisk();
  const options = { segmentBytes: 4 * 1024 * 1024 };
  const path = '/d/0000000000000000-0000000000000000.wal';
  const wal = await Wal.create(disk, '/d', METADATA, options);
  // Up to 1.2 MB, so that the last record ends within a chunk.
  for (let index = 1; index <= 12; index++) await wal.append([entry(index, 1, 100_000)], hardState(1, index));
  await wal.close();
  const found = await Wal.open(disk, '/d', options);
  expect(indexesOf(found)).toBe('1..12');
  await found.wal.append([entry(13)]);
  await found.wal.close();
  const { length } = disk.bytesOf(path);
  expect(length).toBe(options.segmentBytes);
  expect(indexesOf(await Wal.open(disk, '/d', options))).toBe('1..13');
});

test('a log begins in a small file, and continues in a larger one, also after a start', async () => {
  const disk = await memoryDisk();
  const wal = await Wal.create(disk, '/d', METADATA);
  await wal.append([entry(1, 1, 1_000_000)]);
  await wal.close();
  const found = await Wal.open(disk, '/d');
  for (let index = 2; index <= 5; index++) await found.wal.append([entry(index, 1, 1_000_000)]);
  await found.wal.close();
  const names = (await disk.list('/d')).filter((name) => name.endsWith('.wal'));
  expect(names.map((name) => disk.bytesOf(`/d/${name}`).length / 1024 / 1024)).toEqual([4, 16]);
});

test('appends that wait behind a failed write fail with it', async () => {
  const disk = await memoryDisk();
  let groups = 0;
  const reach = (name: string): undefined => {
    if (name === 'raftBeforeSave' && ++groups === 2) disk.failNextWrite(10);
  };
  const wal = await Wal.create(disk, '/d', METADATA, { ...OPTIONS, failpoints: { hit: () => undefined, reach } });
  const release = disk.holdSyncs();
  const first = wal.append([entry(1)]);
  await new Promise<void>((resolve) => setImmediate(resolve));
  const second = wal.append([entry(2)]);
  release();
  // By now the second is being written; the third waits for it.
  const third = first.then(() => wal.append([entry(3)]));
  await expect(second).rejects.toThrow(WalWriteError);
  await expect(third).rejects.toThrow(WalWriteError);
  await wal.append([entry(2, 2)]);
  await wal.close();
  expect(indexesOf(await Wal.open(disk, '/d', OPTIONS))).toBe('1..1 2@2..2@2');
});

test('a synced group succeeds even if its confirmation cannot be written', async () => {
  const disk = await memoryDisk();
  const wal = await Wal.create(disk, '/d', METADATA, { ...OPTIONS, onSync: () => disk.failNextWrite(10) });
  await wal.append([entry(1)]);
  await wal.append([entry(2)]);
  expect(indexesOf(await Wal.open(disk.kill(), '/d', OPTIONS))).toBe('1..2');
});

test('a full disk does not stop the current file; without space for the next one appends wait', async () => {
  const disk = await memoryDisk();
  const wal = await Wal.create(disk, '/d', METADATA, OPTIONS);
  disk.setFreeBytes(1000);
  let acknowledged = 0;
  const appends = Array.from({ length: 50 }, async (_, at) => {
    for (let tick = 0; tick < at; tick++) await new Promise<void>((resolve) => setImmediate(resolve));
    await wal.append([entry(at + 1, 1, 100)]);
    acknowledged++;
  });
  for (let tick = 0; tick < 100; tick++) await new Promise<void>((resolve) => setImmediate(resolve));
  expect(acknowledged).toBeGreaterThan(15);
  expect(acknowledged).toBeLessThan(30);
  expect(wal.lastIndex).toBe(acknowledged);
  expect((await disk.list('/d')).length, 'no half-made file is left').toBe(1);

  disk.setFreeBytes(1_000_000);
  await wal.append([entry(51)]);
  await Promise.all(appends);
  await wal.close();
  const found = await Wal.open(disk, '/d', OPTIONS);
  expect(indexesOf(found)).toBe('1..51');
});

test('a log of steady size needs no new space', async () => {
  const disk = await memoryDisk();
  const wal = await Wal.create(disk, '/d', METADATA, OPTIONS);
  let index = 0;
  const round = async (): Promise<void> => {
    for (let i = 0; i < 20; i++) await wal.append([entry(++index, 1, 100)]);
    await wal.markSnapshot({ index, term: 1, confState: new Uint8Array(0) });
    await wal.release(index);
  };
  for (let i = 0; i < 3; i++) await round();
  disk.setFreeBytes(0);
  for (let i = 0; i < 20; i++) await round();
  expect(index).toBe(460);
  await wal.close();
});

test('a log of steady size writes each entry once', async () => {
  let writtenBytes = 0;
  const counted = (file: DiskFile): DiskFile => ({
    ...file,
    write: (bytes, position) => {
      writtenBytes += bytes.length;
      file.write(bytes, position);
    },
  });
  const disk = new (class extends MemoryDisk {
    override create = async (path: string): Promise<DiskFile> => counted(await super.create(path));
    override open = async (path: string): Promise<DiskFile> => counted(await super.open(path));
  })();
  await disk.makeDirectory('/d');
  const wal = await Wal.create(disk, '/d', METADATA, { segmentBytes: 200_000 });
  for (let index = 1; index <= 1100; index++) {
    if (index === 101) writtenBytes = 0;
    await wal.append([entry(index, 1, 10_000)]);
    // Releases drift against the ends of the segments.
    if (index % 17 !== 0) continue;
    await wal.markSnapshot({ index, term: 1, confState: new Uint8Array(0) });
    await wal.release(index);
  }
  expect(writtenBytes / (1000 * 10_000)).toBeLessThan(1.1);
  await wal.close();
  expect(indexesOf(await Wal.open(disk, '/d'))).toBe('1089..1100');
});

test('after a failed sync the log accepts nothing, and no sync is repeated', async () => {
  const disk = await memoryDisk();
  const wal = await Wal.create(disk, '/d', METADATA, OPTIONS);
  await wal.append(entries(1, 3));
  const syncsBefore = disk.syncCount;
  disk.failNextSync();
  const failing = wal.append([entry(4)]);
  await expect(failing).rejects.toThrow(WalFailedError);
  await expect(wal.append([entry(5)])).rejects.toThrow(WalFailedError);
  await expect(wal.markSnapshot({ index: 3, term: 1, confState: new Uint8Array(0) })).rejects.toThrow(WalFailedError);
  await wal.close();
  expect(disk.syncCount).toBe(syncsBefore + 1);
});

test('the entries found at the start are made durable first', async () => {
  for (let seed = 0; seed < 50; seed++) {
    let disk = await memoryDisk();
    const killed = await Wal.create(disk, '/d', METADATA, OPTIONS);
    // Written, but the process is killed before the sync comes to an end: the kernel has it, the platter may not.
    const release = disk.holdSyncs();
    void killed.append(entries(1, 3)).catch(() => undefined);
    await new Promise((resolve) => setImmediate(resolve));
    disk = disk.kill();
    release();
    expect(indexesOf(await Wal.open(disk, '/d', OPTIONS))).toBe('1..3');
    disk = disk.crash(new SeededPrng(seed));
    expect(indexesOf(await Wal.open(disk, '/d', OPTIONS))).toBe('1..3');
  }
});

test('failpoints surround the write and its sync; one that fails ends the log', async () => {
  const disk = await memoryDisk();
  const seen: string[] = [];
  let fail = false;
  const wal = await Wal.create(disk, '/d', METADATA, {
    ...OPTIONS,
    onWrite: () => seen.push('write'),
    onSync: () => seen.push('sync'),
    failpoints: {
      hit: () => undefined,
      reach: (name) => {
        seen.push(name);
        return name === 'walBeforeSync' && fail ? Promise.resolve('the disk is gone') : undefined;
      },
    },
  });
  await wal.append([entry(1)]);
  expect(seen).toEqual(['raftBeforeSave', 'write', 'walBeforeSync', 'sync', 'walAfterSync', 'raftAfterSave']);
  fail = true;
  await expect(wal.append([entry(2)])).rejects.toThrow('the disk is gone');
  await expect(wal.append([entry(2)])).rejects.toThrow(WalFailedError);
});

test('spare files of an earlier process are removed', async () => {
  const disk = await memoryDisk();
  const wal = await Wal.create(disk, '/d', METADATA, OPTIONS);
  await wal.close();
  await (await disk.create('/d/spare-7.tmp')).close();
  await Wal.open(disk, '/d', OPTIONS);
  expect(await disk.list('/d')).toEqual(['0000000000000000-0000000000000000.wal']);
});
