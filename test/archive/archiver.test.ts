/** The archiver in trouble: rivals, other clusters, restored clusters, a target that is down, and kills. */

import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { ServerProcess } from '../../cluster/process/index.ts';
import { HEARTBEAT_NAME } from '../../src/archive/format/file-name.ts';
import { FILE_BYTES, QUEUED_FILES_MAX } from '../../src/archive/write/history-writer.ts';
import { type Client, connect, put } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { watchraft } from '../support/servers.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import { type ArchivingOptions, archiving, command, restoredState, stateOfCluster, statusOf } from './archiving.ts';

const PROGRAM = resolve(import.meta.dirname, '../../dist/cli/main.js');

describe('an archiver', () => {
  let port: number;
  let directory: string;
  let archive: string;
  let server: ServerProcess;
  let client: Client;

  beforeEach(async () => {
    port = takePorts(3);
    directory = await makeTemporaryDirectory('archiver-');
    archive = join(directory, 'archive');
    server = await watchraft.start(port, join(directory, 'data'));
    client = connect({ endpoints: [`127.0.0.1:${port}`], deadlineMs: 60_000 });
  });

  afterEach(async () => {
    client.close();
    await server.kill('SIGKILL');
    await removeDirectory(directory);
  });

  const start = (options?: ArchivingOptions): ReturnType<typeof archiving> =>
    archiving(`127.0.0.1:${port}`, archive, options);
  const archiveOnce = async (...flags: readonly string[]): Promise<void> => {
    await using archiver = await start({ flags });
    await archiver.caughtUp();
  };
  const restartOn = async (dataDir: string, flags: readonly string[] = []): Promise<void> => {
    await server.kill('SIGTERM');
    server = await watchraft.start(port, join(directory, dataDir), { flags });
  };
  const expectCurrent = async (): Promise<void> =>
    expect(await restoredState(directory, [archive])).toEqual(await stateOfCluster(client));
  const rangesOf = async (): Promise<number[][]> =>
    (await statusOf(archive)).ranges.map(({ from, to }) => [from.revision, to.revision]);

  test('rejects a second archiver, another cluster, a target with other files, and a file', async () => {
    const first = await start({ flags: ['--flush-interval=1s'] });
    await expect.poll(() => first.archiver.baseTime).toBeDefined();
    expect((await (await start()).ended)?.message).toMatch(/^another archiver, on host .*, writes to /);
    await first.stop();
    expect(await first.ended).toBeUndefined();
    const other = await archiving(`127.0.0.1:${port}`, directory);
    expect((await other.ended)?.message).toContain('is neither empty nor an archive');
    const file = join(archive, 'archive.json');
    for (const to of [file, join(file, 'below')]) {
      const { message } = (await (await archiving(`127.0.0.1:${port}`, to)).ended) ?? {};
      expect(message).toBe(`an archive is a directory, but ${to} is a file or lies below one`);
    }
    await restartOn('other', ['--initial-cluster-token=other']);
    expect((await (await start()).ended)?.message).toMatch(/is the archive of cluster \w+, and --upstream is cluster /);
  });

  test('stops when it finds that another one took over while it was paused', async () => {
    let resume = (): void => undefined;
    let pause: Promise<void> | undefined;
    let isHeartbeatPaused = false;
    const beforePut = async (name: string): Promise<void> => {
      isHeartbeatPaused ||= pause !== undefined && name === HEARTBEAT_NAME;
      await pause;
    };
    await using paused = await start({ beforePut });
    await paused.caughtUp();
    pause = new Promise((done) => void (resume = done));
    // A heartbeat that is still in flight would show the successor a live owner.
    await expect.poll(() => isHeartbeatPaused).toBe(true);
    await client.put('a', '1');
    await using successor = await start();
    await client.put('a', '2');
    await successor.caughtUp();
    resume();
    expect((await Promise.race([paused.ended, successor.ended]))?.message).toContain('another archiver');
    await Promise.all([paused.stop(), successor.stop()]);
    await expectCurrent();
  });

  test('begins a new history when the cluster was restored, even if it has reached the same revision', async () => {
    await client.put('a', 'before the backup');
    await server.kill('SIGTERM');
    cpSync(join(directory, 'data'), join(directory, 'backup'), { recursive: true });
    server = await watchraft.start(port, join(directory, 'data'));
    await archiveOnce();
    await client.put('a', 'lost');
    const lost = await stateOfCluster(client);
    await archiveOnce();
    await restartOn('backup');
    await client.put('a', 'kept');
    await using archiver = await start();
    await archiver.caughtUp();
    await expectCurrent();
    const ambiguous = await command(['snapshot', 'restore', archive, '--at-revision=3', `--to-file=${archive}.db`]);
    expect(ambiguous.err).toMatch(/has revision 3 more than once. Add --history 1 \(.*\) or --history 2 \(/);
    expect(await restoredState(directory, [archive, '--at-revision=3', '--history=1'])).toEqual(lost);

    await restartOn('empty');
    await archiver.caughtUp();
    await archiver.stop();
    expect((await statusOf(archive)).gaps).toMatchObject([{ reason: 'restored' }, { reason: 'restored' }]);
    expect(await rangesOf()).toEqual([
      [2, 3],
      [3, 3],
      [1, 1],
    ]);
  });

  test('records a gap after a compaction or beyond --max-catch-up, but not for a compaction at its own revision', async () => {
    await client.put('a', '2');
    await archiveOnce();
    await client.del('a');
    await archiveOnce();
    await client.compact(3, { physical: true });
    await archiveOnce();
    for (const value of ['4', '5']) await client.put('a', value);
    await client.compact(5);
    await archiveOnce();
    for (const value of ['6', '7', '8']) await client.put('a', value);
    await archiveOnce('--max-catch-up=2');
    expect(await rangesOf()).toEqual([
      [2, 3],
      [5, 5],
      [8, 8],
    ]);
    expect((await statusOf(archive)).gaps).toMatchObject([{ reason: 'compacted' }, { reason: 'behind' }]);
  });

  test('does not count the revisions made during its first base as being behind', async () => {
    const beforePut = async (name: string): Promise<void> => {
      if (name === '000001/history.json') for (const value of ['2', '3', '4']) await client.put('a', value);
    };
    await using archiver = await start({ flags: ['--max-catch-up=1'], beforePut });
    await expect.poll(() => archiver.archiver.end?.revision).toBe(4);
    expect(await rangesOf()).toEqual([[1, 4]]);
  });

  test('reads no further while the target is down, and loses nothing', async () => {
    let isFull = false;
    const beforePut = (): Promise<void> => (isFull ? Promise.reject(new Error('ENOSPC')) : Promise.resolve());
    await using archiver = await start({ beforePut });
    await archiver.caughtUp();
    isFull = true;
    const value = randomBytes(FILE_BYTES / 4);
    const puts = 4 * (QUEUED_FILES_MAX + 3);
    for (let n = 0; n < puts; n++) await client.put('large', value);
    const errors = archiver.archiver.errors.target;
    await expect.poll(() => archiver.archiver.errors.target).toBeGreaterThan(errors + 5);
    expect(archiver.archiver.end?.revision).toBe(1);
    const recoveredAt = Date.now();
    isFull = false;
    await archiver.caughtUp();
    await archiver.stop();
    await expectCurrent();
    // A revision has the time at which it was read, so this counts those that were in memory during the outage.
    const { out } = await command([
      'snapshot',
      'restore',
      archive,
      `--at-time=@${recoveredAt / 1000}`,
      `--to-file=${archive}.db`,
    ]);
    expect(Number(/revision (\d+)/.exec(out)?.[1]) - 1).toBeLessThanOrEqual(4 * QUEUED_FILES_MAX);
    expect(await rangesOf()).toEqual([[1, puts + 1]]);
  });

  test('removes expired files, and repairs an archive that has lost one', async () => {
    for (const value of ['2', '3', '4']) {
      await client.put('a', value);
      await archiveOnce();
    }
    const changes = join(archive, '000001/changes');
    rmSync(join(changes, readdirSync(changes).sort()[0] ?? ''));
    writeFileSync(join(changes, 'killed.1234.unfinished'), '');
    await archiveOnce();
    expect(await rangesOf()).toEqual([
      [2, 2],
      [4, 4],
    ]);
    // Files expire at the start and then hourly, so the newest base must be old enough by the start.
    const now = Date.now();
    await expect.poll(() => Date.now()).toBeGreaterThan(now + 10);
    await using archiver = await start({ flags: ['--retention=10ms'] });
    await expect.poll(() => readdirSync(changes)).toEqual([]);
    await archiver.stop();
    expect(await statusOf(archive, '--verify')).toMatchObject({ bases: 1, gaps: [], problems: [] });
    await expectCurrent();
  });

  test('keeps a revision whole that comes in fragments, and gives a default TTL to a lease that it never saw', async () => {
    await archiveOnce();
    const { id } = await client.leaseGrant(1000);
    for (let from = 0; from < 300; from += 100) {
      const keys = Array.from({ length: 100 }, (_, n) => `${from + n}`.padEnd(8000, 'k'));
      await client.txn({ success: keys.map((key) => put(key, '', { lease: id })) });
    }
    await client.leaseRevoke(id);
    await archiveOnce();
    await expectCurrent();
    const { keys, leases } = await restoredState(directory, [archive, '--at-revision=4']);
    expect({ keys: keys.length, leases }).toEqual({ keys: 300, leases: [`${id} ttl 60`] });
  });

  test('needs root where auth is on, and restores the users of the base', async () => {
    for (const name of ['root', 'reader']) await client.auth.userAdd(name, `the-password-of-${name}`);
    await client.auth.roleAdd('root');
    await client.auth.userGrantRole('root', 'root');
    await client.auth.enable();
    const reader = await start({ flags: ['--upstream-user=reader:the-password-of-reader'] });
    expect((await reader.ended)?.message).toMatch(/needs the role root|permission denied/);
    await archiveOnce('--upstream-user=root:the-password-of-root');
    const restored = join(directory, 'restored');
    mkdirSync(restored);
    const { out } = await command(['snapshot', 'restore', archive, '--data-dir', restored]);
    expect(out).toContain('Users and roles are those of the base snapshot at revision 1 (');
    await restartOn('restored');
    await using root = connect({
      endpoints: [`127.0.0.1:${port}`],
      credentials: { name: 'root', password: 'the-password-of-root' },
    });
    expect(await root.auth.users()).toEqual(['reader', 'root']);
    await expect(client.get('a')).rejects.toThrow('user name is empty');
  });

  test('as a process serves metrics and probes, resumes after SIGKILL, and stores the rest at SIGTERM', async () => {
    const url = `http://127.0.0.1:${port + 2}`;
    const get = (path: string): Promise<string> => fetch(url + path).then((response) => response.text(), String);
    const run = (interval: string): ChildProcess =>
      spawn(process.execPath, [PROGRAM, 'archive', `--upstream=127.0.0.1:${port}`, `--listen-metrics-urls=${url}`], {
        env: { WATCHRAFT_TO: archive, WATCHRAFT_FLUSH_INTERVAL: interval },
        stdio: 'ignore',
      });
    let child = run('50ms');
    try {
      await expect.poll(() => get('/readyz')).toBe('ok\n');
      await client.put('a', '2');
      await expect.poll(() => get('/metrics')).toContain('\nwatchraft_archive_revision 2\n');
      child.kill('SIGKILL');
      await once(child, 'exit');
      await client.put('a', '3');
      child = run('1h');
      await expect.poll(() => get('/metrics')).toContain('\nwatchraft_archive_seen_revision 3\n');
      expect(await rangesOf()).toEqual([[1, 2]]);
      child.kill('SIGTERM');
      expect(await once(child, 'exit')).toEqual([0, null]);
    } finally {
      child.kill('SIGKILL');
    }
    expect(await rangesOf()).toEqual([[1, 3]]);
    expect((await command(['archive', 'status', archive])).out).toMatch(/^archiver +stopped, last seen on /m);
  });
});

test.each([
  [['--to=x'], '--upstream is required'],
  [['--upstream=127.0.0.1:1'], '--to is required'],
  [
    ['--upstream=127.0.0.1:1', '--to=x', '--retention=7'],
    '--retention: "7" is not a duration of 10ms or more, like 7d',
  ],
  [['--upstream=127.0.0.1:1', '--to=x', '--retention=1M'], '--retention: "1M" is not a duration'],
  [['--upstream=127.0.0.1:1', '--to=x', '--recipient='], '--recipient is empty'],
  [['--upstream=127.0.0.1:1', '--to=x', '--prefix=a'], 'unknown flag --prefix'],
])('%j is rejected', async (argv, message) => {
  expect(await command(['archive', ...argv])).toEqual({ code: 2, out: '', err: expect.stringContaining(message) });
});
