import { chmod, mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { present, SeededPrng } from '../../src/base/index.ts';
import {
  BackendCorruptError,
  type DataDirectory,
  DataDirectoryError,
  LevelDatabases,
  NodeDisk,
  openDataDirectory,
  WalCorruptError,
} from '../../src/storage/index.ts';
import { bytes } from '../suites/backend.suite.ts';
import { MemoryDisk } from '../support/memory-disk.ts';
import { MemoryTables } from '../support/memory-tables.ts';
import { SmallFileSystem } from '../support/small-file-system.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { hasMounts } from '../support/tools.ts';
import { UNBATCHED } from '../support/unbatched.ts';
import { entries, entry, indexesOf, METADATA } from '../support/wal-entry.ts';

const MiB = 1024 * 1024;
const WAL = { segmentBytes: 8192 };
const onFailure = (error: Error): void => {
  throw error;
};

function open(path: string, walPath?: string): Promise<DataDirectory> {
  return openDataDirectory({
    disk: new NodeDisk(),
    path,
    walPath,
    metadata: METADATA,
    wal: WAL,
    tables: new LevelDatabases(),
    backend: { ...UNBATCHED, onFailure },
  });
}

async function close({ wal, backend }: DataDirectory): Promise<void> {
  await wal.close();
  await backend.close();
}

/** Entries 1..6 logged, 1..4 applied, the log marked after 2. */
async function used(path: string): Promise<void> {
  const data = await open(path);
  await data.wal.append(entries(1, 6));
  for (let index = 1; index <= 4; index++) {
    data.backend.putRecord(index + 1, 0, false, bytes(`${index}`));
    data.backend.commit({ index, term: 1 });
  }
  await data.backend.checkpoint();
  await data.wal.markSnapshot({ index: 2, term: 1, confState: new Uint8Array(0) });
  await close(data);
}

test('a restore that was killed leaves no directory in which a member would begin with nothing', async () => {
  const disk = new MemoryDisk();
  const options = {
    path: '/data',
    metadata: METADATA,
    wal: WAL,
    tables: new MemoryTables(),
    backend: { ...UNBATCHED, onFailure },
  };
  await openDataDirectory({ ...options, disk, isForRestore: true });
  await expect(openDataDirectory({ ...options, disk: disk.kill() })).rejects.toThrow(/restore .* not come to its end/);
  const other = new MemoryDisk();
  const directory = await openDataDirectory({ ...options, disk: other, isForRestore: true });
  await directory.restored();
  await close(await openDataDirectory({ ...options, disk: other.kill() }));
});

test.skipIf(!hasMounts())(
  'on a full disk it is opened if removing the leftovers of a killed process frees space',
  async () => {
    const files = await SmallFileSystem.mount(64 * MiB);
    try {
      const path = `${files.path}/data`;
      await used(path);
      for (const left of ['db/reading/000005.log', 'db-1/000005.ldb', 'wal/spare-0.tmp']) {
        const file = `${path}/member/${left}`;
        await mkdir(dirname(file), { recursive: true });
        await writeFile(file, Buffer.alloc(MiB));
        await files.leaveFree(0);
        const data = await open(path);
        expect(data.backend.applied.index).toBe(4);
        await close(data);
        await expect(stat(file)).rejects.toThrow('ENOENT');
        await files.free();
      }
    } finally {
      await files.unmount();
    }
  },
);

test('it is created for its owner only, and found again', async () => {
  await withTemporaryDirectory(async (root) => {
    const path = `${root}/a/default.etcd`;
    const data = await open(path);
    expect(data.entries).toEqual([]);
    expect(data.metadata).toEqual(METADATA);
    await close(data);
    expect((await readdir(`${path}/member`)).sort()).toEqual(['FORMAT', 'db', 'wal']);
    for (const made of [path, `${path}/member`, `${path}/member/wal`, `${path}/member/db`]) {
      expect((await stat(made)).mode & 0o777, made).toBe(0o700);
    }
    await used(path);
    const again = await open(path);
    expect(indexesOf(again)).toBe('3..6');
    expect(again.backend.applied).toEqual({ index: 4, term: 1 });
    await close(again);
  });
});

test('a separate log directory belongs to one data directory', async () => {
  await withTemporaryDirectory(async (root) => {
    const [first, second, wal] = [`${root}/n1`, `${root}/n2`, `${root}/wal`];
    const both = await Promise.allSettled([open(first, wal), open(second, wal)]);
    const [opened, ...others] = both.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
    expect(others).toEqual([]);
    const data = present(opened, 'one of the two');
    await data.wal.append([entry(1)]);
    await close(data);

    const [owner, other] = both[0]?.status === 'fulfilled' ? [first, second] : [second, first];
    await expect(open(other, wal)).rejects.toThrow(`the log here belongs to ${owner}`);
    const again = await open(owner, wal);
    expect(indexesOf(again)).toBe('1..1');
    await close(again);

    await rename(owner, `${root}/moved`);
    await expect(open(`${root}/moved`, wal)).rejects.toThrow('remove this file');
    await rm(`${wal}/OWNER`);
    await close(await open(`${root}/moved`, wal));
  });
});

test('two processes cannot open it at the same time', async () => {
  await withTemporaryDirectory(async (path) => {
    const data = await open(path);
    await expect(open(path)).rejects.toThrow(DataDirectoryError);
    await expect(open(path)).rejects.toThrow('in use by another process');
    await data.wal.append([entry(1)]);
    await close(data);
    await close(await open(path));
  });
});

test("other programs' files are not touched", async () => {
  await withTemporaryDirectory(async (path) => {
    await mkdir(`${path}/member/snap`, { recursive: true });
    await mkdir(`${path}/member/wal`);
    await expect(open(path)).rejects.toThrow(DataDirectoryError);
    await expect(open(path)).rejects.toThrow(`snapshot restore ${path}/member/snap/db --skip-hash-check`);
    expect((await readdir(`${path}/member`)).sort()).toEqual(['snap', 'wal']);
    await rm(`${path}/member/snap`, { recursive: true });
    await expect(open(path)).rejects.toThrow('it holds wal, but not of this program');
  });
  await withTemporaryDirectory(async (path) => {
    await used(path);
    await writeFile(`${path}/member/FORMAT`, 'watchraft 3\n');
    await expect(open(path)).rejects.toThrow('another version');
  });
});

test('a directory of format 1 is marked as format 2, but not while another process uses it', async () => {
  await withTemporaryDirectory(async (path) => {
    const format = `${path}/member/FORMAT`;
    const running = await open(path);
    await writeFile(format, 'watchraft 1\n');
    await expect(open(path)).rejects.toThrow('in use');
    expect(await readFile(format, 'utf8')).toBe('watchraft 1\n');
    await close(running);
    await close(await open(path));
    expect(await readFile(format, 'utf8')).toBe('watchraft 2\n');
  });
});

test('an unwritable directory is named', async () => {
  await withTemporaryDirectory(async (path) => {
    await writeFile(`${path}/file`, '');
    await expect(open(`${path}/file`)).rejects.toThrow(DataDirectoryError);
    await expect(open(`${path}/file/below`)).rejects.toThrow(DataDirectoryError);
    // root may write everywhere, so there is nothing to test.
    if (process.getuid?.() === 0) return;
    await mkdir(`${path}/locked`);
    await chmod(`${path}/locked`, 0o500);
    await expect(open(`${path}/locked/data`)).rejects.toThrow(DataDirectoryError);
  });
});

test('a log and a store that do not fit are rejected', async () => {
  await withTemporaryDirectory(async (root) => {
    await used(`${root}/a`);
    await rename(`${root}/a/member/wal`, `${root}/wal`);
    await expect(open(`${root}/a`)).rejects.toThrow('there is no log, but the store holds entry 4');
    await expect(open(`${root}/a`)).rejects.toThrow(WalCorruptError);

    // A log that ends before the store.
    const short = await open(`${root}/b`);
    await short.wal.append(entries(1, 3));
    await close(short);
    await rm(`${root}/a/member/wal`, { recursive: true });
    await rename(`${root}/b/member/wal`, `${root}/a/member/wal`);
    await expect(open(`${root}/a`)).rejects.toThrow('it ends with entry 3, but the store holds entry 4');

    // A store that is older than where the log begins.
    await rm(`${root}/a/member/wal`, { recursive: true });
    await rename(`${root}/wal`, `${root}/a/member/wal`);
    await close(await open(`${root}/a`));
    await rm(`${root}/a/member/db`, { recursive: true });
    await expect(open(`${root}/a`)).rejects.toThrow(BackendCorruptError);
    await expect(open(`${root}/a`)).rejects.toThrow('it ends with entry 0, but the log begins after entry 2');
  });
});

test('a kill or a crash during its creation leaves a directory that can be created again', async () => {
  for (let seed = 0; seed < 100; seed++) {
    const random = new SeededPrng(seed);
    let disk = new MemoryDisk();
    let tables = new MemoryTables();
    const openMemory = (): Promise<DataDirectory> =>
      openDataDirectory({
        disk,
        path: '/data',
        walPath: seed % 2 === 0 ? undefined : '/log',
        metadata: METADATA,
        wal: WAL,
        tables,
        backend: { ...UNBATCHED, onFailure: () => undefined },
      });
    const crash = (): void => {
      disk = disk.crash(random);
      tables = tables.crash(random);
    };
    for (let ends = 0; ends < 3; ends++) {
      const opening = openMemory().catch(() => undefined);
      for (let ticks = random.next() % 60; ticks > 0; ticks--) await Promise.resolve();
      if (random.next() % 2 === 0) disk = disk.kill();
      else crash();
      await opening;
    }
    const data = await openMemory();
    await data.wal.append([entry(1)]);
    crash();
    expect(indexesOf(await openMemory()), `seed ${seed}`).toBe('1..1');
  }
});
