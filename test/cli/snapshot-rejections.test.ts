/**
 * Files that are no snapshot, or not any more: one line says what is wrong, and nothing of a data directory is left.
 */

import { existsSync, readdirSync } from 'node:fs';
import { type FileHandle, mkdir, open, readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SILENT_LOGGER } from '../../src/base/index.ts';
import { restoreFile } from '../../src/cli/snapshot/snapshot-restore.ts';
import { snapshotStatus } from '../../src/cli/snapshot/snapshot-status.ts';
import { AppliedState } from '../../src/node/apply/applied-state.ts';
import { SnapshotFile } from '../../src/snapshot/snapshot-file.ts';
import { LevelDatabases, NodeDisk } from '../../src/storage/index.ts';
import { keysAt, restored, withSample } from '../support/restored-state.ts';

const SAMPLES = [
  ['etcd', new URL('../storage/testdata/etcd/history.db.gz', import.meta.url)],
  ['watchraft', new URL('../storage/testdata/format-1.snapshot.gz', import.meta.url)],
] as const;

function changed(file: Buffer, at: number): Buffer {
  const copy = Buffer.from(file);
  copy[at] = (copy[at] ?? 0) ^ 4;
  return copy;
}

const REJECTED: readonly (readonly [what: string, of: (file: Buffer) => Buffer, message: RegExp])[] = [
  ['empty', () => Buffer.alloc(0), /^\S+ is empty$/],
  ['cut', (file) => file.subarray(0, file.length - 700), /sample\.db.* cut/],
  ['cut so that it seems to have a hash', (file) => file.subarray(0, 1024 + 32), /cut|changed since it was saved/],
  ['without its hash', (file) => file.subarray(0, file.length - 32), /snapshot missing hash/],
  ['changed by a bit', (file) => changed(file, file.length - 900), /changed since it was saved: expected sha256/],
  ['a text', () => Buffer.from('apiVersion: v1\n'), /is no snapshot of etcd or watchraft/],
  ['packed with zstd', () => Buffer.from('28b52ffd2400', 'hex'), /packed with zstd: unpack it first/],
  ['packed and cut', (file) => gzipSync(file).subarray(0, 700), /packed with gzip and cannot be unpacked/],
];

test.each(SAMPLES)('%s: a changed file is rejected with one line', async (_, sample) => {
  await withSample(sample, async (file, directory) => {
    const whole = await readFile(file);
    for (const [what, of, message] of REJECTED) {
      await writeFile(file, of(whole));
      const request = { file, server: [`--data-dir=${directory}`], bump: 0, checksHash: true, logger: SILENT_LOGGER };
      await expect(restoreFile(request), what).rejects.toThrow(message);
      expect(existsSync(directory), what).toBe(false);
      if (what !== 'without its hash') await expect(snapshotStatus(file, 'simple'), what).rejects.toThrow('sample.db');
    }
  });
});

test.each(SAMPLES)(
  '%s: corruption is found without the hash, too, and leaves no directory behind',
  async (_, sample) => {
    await withSample(sample, async (file, directory) => {
      const whole = await readFile(file);
      // In the middle of what the newest revisions have left.
      await writeFile(file, changed(whole, Math.floor(whole.length * 0.6)).fill(0x5a, 1200, 1210));
      await mkdir(directory);
      const server = [`--data-dir=${directory}`, `--wal-dir=${directory}-wal`];
      const request = { file, server, bump: 0, checksHash: false, logger: SILENT_LOGGER };
      await expect(restoreFile(request)).rejects.toThrow(/damaged|not as it was written|out of order|missing/);
      expect(await readdir(directory)).toEqual([]);
      expect(await readdir(dirname(directory))).not.toContain('restored-wal');
    });
  },
);

test('a file that gzip has packed is read as it is', async () => {
  await withSample(SAMPLES[0][1], async (file, directory) => {
    const packed = join(dirname(file), 'packed.gz');
    await writeFile(packed, gzipSync(await readFile(file)));
    expect(await snapshotStatus(packed, 'simple')).toBe(await snapshotStatus(file, 'simple'));
    await restored(packed, directory, ({ store }) => expect(keysAt(store)).toHaveLength(27));
  });
});

test('a database that was copied is restored without a hash check', async () => {
  await withSample(SAMPLES[0][1], async (file, directory) => {
    // etcd makes its file larger before it needs the space.
    await writeFile(file, Buffer.concat([(await readFile(file)).subarray(0, -32), Buffer.alloc(65_536)]));
    await restored(file, directory, ({ store }) => expect(keysAt(store)).toHaveLength(27), { checksHash: false });
  });
});

test('a directory is rejected with what to do with it', async () => {
  await withSample(SAMPLES[0][1], async (_, directory) => {
    await mkdir(join(directory, 'member'), { recursive: true });
    await expect(snapshotStatus(directory, 'simple')).rejects.toThrow('is a directory. The database of an etcd is');
    await writeFile(join(directory, 'member', 'FORMAT'), 'watchraft 1\n');
    await expect(snapshotStatus(directory, 'simple')).rejects.toThrow('start that member with --force-new-cluster');
  });
});

function restore(file: string, directory: string, bump = 0): Promise<void> {
  onTestFinished(() => void vi.restoreAllMocks());
  return restoreFile({ file, server: [`--data-dir=${directory}`], bump, checksHash: true, logger: SILENT_LOGGER });
}

test('a member that has started while the file was unpacked keeps its data', async () => {
  await withSample(SAMPLES[0][1], async (file, directory) => {
    vi.spyOn(SnapshotFile, 'open').mockImplementationOnce(async (path, replicaCopy) => {
      await mkdir(join(directory, 'member/wal'), { recursive: true });
      return await SnapshotFile.open(path, replicaCopy);
    });
    const rejection = await restore(file, directory).catch(String);
    expect(await readdir(join(directory, 'member'))).toEqual(['wal']);
    expect(rejection).toContain('not empty');
  });
});

test('of two restores into one directory, one is rejected and leaves the other alone', async () => {
  await withSample(SAMPLES[0][1], async (file, directory) => {
    const ends = await Promise.allSettled([restore(file, directory), restore(file, directory)]);
    expect(ends.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    expect(await readFile(join(directory, 'member/FORMAT'), 'utf8')).toBe('watchraft 2\n');
  });
});

test('a restore that fails late closes its stores', async () => {
  await withSample(SAMPLES[0][1], async (file, directory) => {
    const opened = vi.spyOn(LevelDatabases.prototype, 'open');
    vi.spyOn(AppliedState, 'load').mockRejectedValueOnce(new Error('no memory'));
    await expect(restore(file, directory, 1)).rejects.toThrow('no memory');
    expect(opened).toHaveBeenCalledTimes(2);
    for (const { value } of opened.mock.settledResults) expect(() => value.get('a')).toThrow('not open');
  });
});

test('the directory is never marked as restored if the hash is wrong', async () => {
  await withSample(SAMPLES[0][1], async (file, directory) => {
    const whole = await readFile(file);
    await writeFile(file, changed(whole, whole.length - 1));
    const renamed = vi.spyOn(NodeDisk.prototype, 'rename');
    await expect(restore(file, directory)).rejects.toThrow('has changed since it was saved');
    // The first FORMAT says that a restore is in flight.
    expect(renamed.mock.calls.filter(([, to]) => to.endsWith('/FORMAT'))).toHaveLength(1);
  });
});

test('a new volume counts as empty, and keeps its lost+found', async () => {
  await withSample(SAMPLES[0][1], async (file, directory) => {
    await mkdir(join(directory, 'lost+found'), { recursive: true });
    await writeFile(`${file}.cut`, (await readFile(file)).subarray(0, -32));
    await expect(restore(`${file}.cut`, directory)).rejects.toThrow('missing hash');
    expect(await readdir(directory)).toEqual(['lost+found']);
    await restored(file, directory, ({ store }) => expect(keysAt(store)).toHaveLength(27));
  });
});

test('a file has no name while it is unpacked, so an interrupted command leaves no copy', async () => {
  await withSample(SAMPLES[0][1], async (file, directory) => {
    await writeFile(file, gzipSync(await readFile(file)));
    await mkdir(directory);
    vi.stubEnv('TMPDIR', directory);
    onTestFinished(() => void vi.unstubAllEnvs());
    await using handle = await open(file);
    let names: string[] | undefined;
    vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'writeFile').mockImplementationOnce(() => {
      names = readdirSync(directory);
      throw new Error('interrupted');
    });
    await expect(restore(file, `${directory}-data`)).rejects.toThrow('cannot be unpacked');
    expect(names).toEqual([]);
  });
});
