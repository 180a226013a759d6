import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gunzipSync } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createLogger, type LogRotation } from '../../src/ops/index.ts';
import { keptName, LogFile } from '../../src/ops/log-file.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';

const ROTATION: LogRotation = { bytesMax: 1000, daysMax: 0, filesMax: 0, isCompressed: false, isLocalTime: false };
const HOUR_MS = 3_600_000;
const LINES = 40;

/** Logs a line an hour. Resolves to the names of the files, the newest last, when `isDone` holds of them. */
async function logged(
  directory: string,
  rotation: Partial<LogRotation>,
  isDone: (names: readonly string[]) => boolean = () => true,
): Promise<string[]> {
  let now = Date.UTC(2026, 0, 1);
  const wall = (): number => now;
  const path = join(directory, 'etcd.log');
  const logger = createLogger({
    level: 'info',
    format: 'json',
    outputs: [path],
    rotation: { ...ROTATION, ...rotation },
    wall,
  });
  for (let line = 0; line < LINES; line++) {
    logger.info(`line ${line}.`);
    now += HOUR_MS;
  }
  logger.close();
  for (;;) {
    const names = readdirSync(directory).sort();
    if (isDone(names)) return names;
    await sleep(10);
  }
}

const linesOf = (text: string): number[] => Array.from(text.matchAll(/line (\d+)\./g), ([, line]) => Number(line));
const ALL = Array.from({ length: LINES }, (_, line) => line);

test('a full log file is renamed by its time, and no line is lost', async () => {
  await withTemporaryDirectory(async (directory) => {
    const names = await logged(directory, {});
    expect(names.length).toBeGreaterThan(3);
    expect(names[0]).toMatch(/^etcd-2026-01-01T\d\d-00-00\.000\.log$/);
    const texts = names.map((name) => readFileSync(join(directory, name), 'utf8'));
    expect(texts.flatMap(linesOf)).toEqual(ALL);
    for (const text of texts) expect(text.length).toBeLessThanOrEqual(ROTATION.bytesMax);
  });
});

test('old files are removed by number and age', async () => {
  await withTemporaryDirectory(async (directory) => {
    expect(await logged(directory, { filesMax: 2 })).toHaveLength(3);
  });
  await withTemporaryDirectory(async (directory) => {
    const [oldest = ''] = await logged(directory, { daysMax: 1 });
    expect(oldest > 'etcd-2026-01-01T08').toBe(true);
  });
});

test('old files can be compressed', async () => {
  await withTemporaryDirectory(async (directory) => {
    const isDone = (names: readonly string[]): boolean =>
      names.every((name) => name === 'etcd.log' || name.endsWith('.gz'));
    const names = await logged(directory, { isCompressed: true }, isDone);
    const texts = names.map((name) => {
      const bytes = readFileSync(join(directory, name));
      return (name.endsWith('.gz') ? gunzipSync(bytes) : bytes).toString();
    });
    expect(texts.flatMap(linesOf)).toEqual(ALL);
  });
});

test('a full file that somebody has removed is followed by a new one', async () => {
  await withTemporaryDirectory(async (directory) => {
    const file = new LogFile(
      join(directory, 'etcd.log'),
      ROTATION,
      () => 0,
      (error) => expect.unreachable(String(error)),
    );
    expect([file.rotateIfFull(600), file.rotateIfFull(600)]).toEqual([false, true]);
  });
});

test('an old file that cannot be removed is reported, and does not stop the rotation', async () => {
  const stderr = vi.spyOn(console, 'error').mockReturnValue();
  onTestFinished(() => stderr.mockRestore());
  await withTemporaryDirectory(async (directory) => {
    mkdirSync(join(directory, 'etcd-2020-01-01T00-00-00.000.log'));
    const names = await logged(directory, { filesMax: 1 });
    expect(names).toHaveLength(3);
    expect(names).toContain('etcd.log');
    expect(stderr).toHaveBeenCalledWith(expect.stringMatching(/^cannot clean up after rotating the log .*etcd-2020/));
  });
});

test('a file that cannot be compressed is reported, and stays as it is', async () => {
  await withTemporaryDirectory(async (directory) => {
    const path = join(directory, 'etcd.log');
    const kept = keptName(path, 0, false);
    writeFileSync(path, 'old');
    mkdirSync(`${kept}.tmp`);
    const error = await new Promise((resolve) => {
      new LogFile(path, { ...ROTATION, isCompressed: true }, () => 0, resolve).rotateIfFull(ROTATION.bytesMax);
    });
    expect(error).toMatchObject({ code: 'EISDIR' });
    expect(readFileSync(kept, 'utf8')).toBe('old');
  });
});

test('old files of a log with another extension stay', async () => {
  await withTemporaryDirectory(async (directory) => {
    const [other, own] = ['etcd-2020-01-01T00-00-00.000.n2', 'etcd-2020-01-01T00-00-00.000.log.gz'];
    for (const name of [other, own]) writeFileSync(join(directory, name), '');
    expect((await logged(directory, { filesMax: 1 })).filter((name) => name.includes('2020'))).toEqual([other]);
  });
});
