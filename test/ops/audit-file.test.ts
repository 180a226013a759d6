import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { RealClock } from '../../src/clock/index.ts';
import { AUDIT_BYTES_QUEUED_MAX, AuditFile } from '../../src/ops/audit-file.ts';
import { MemoryLogger } from '../support/memory-logger.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';

const ROTATION = { bytesMax: 2 ** 30, daysMax: 0, filesMax: 0, isCompressed: false, isLocalTime: false };

function open(path: string, logger = new MemoryLogger(), rotation = ROTATION): Promise<AuditFile> {
  const real = new RealClock();
  // Kept files are named by the millisecond.
  let wall = real.wall();
  const clock = { now: () => real.now(), wall: () => wall++, after: real.after.bind(real) };
  return AuditFile.open({ path, rotation, clock, logger });
}

test('writes by itself, for its owner only, and the rest when it is closed', () =>
  withTemporaryDirectory(async (directory) => {
    const path = join(directory, 'audit.log');
    const file = await open(path);
    file.write((buffer) => buffer.text('one\n'));
    await expect.poll(() => readFileSync(path, 'utf8'), { timeout: 20_000 }).toBe('one\n');
    file.write((buffer) => buffer.text('two\n'));
    await file.close();
    expect(readFileSync(path, 'utf8')).toBe('one\ntwo\n');
    expect(statSync(path).mode & 0o777).toBe(0o600);
  }));

test('ends a line that was cut', () =>
  withTemporaryDirectory(async (directory) => {
    const path = join(directory, 'audit.log');
    writeFileSync(path, '{"time":');
    const file = await open(path);
    file.write((buffer) => buffer.text('next\n'));
    await file.close();
    expect(readFileSync(path, 'utf8')).toBe('{"time":\nnext\n');
  }));

test('rotates between lines, and keeps as many files as configured', () =>
  withTemporaryDirectory(async (directory) => {
    const file = await open(join(directory, 'audit.log'), undefined, { ...ROTATION, bytesMax: 5, filesMax: 2 });
    for (let line = 0; line < 10; line++) {
      file.write((buffer) => buffer.text(`${line}\n`));
      await file.flush();
    }
    await file.close();
    const contents = readdirSync(directory).map((name) => readFileSync(join(directory, name), 'utf8'));
    expect(contents.sort()).toEqual(['4\n5\n', '6\n7\n', '8\n9\n']);
  }));

test('drops and counts what comes faster than the disk takes it, and continues', () =>
  withTemporaryDirectory(async (directory) => {
    const logger = new MemoryLogger();
    const path = join(directory, 'audit.log');
    const file = await open(path, logger);
    const line = `${'x'.repeat(AUDIT_BYTES_QUEUED_MAX / 16 - 1)}\n`;
    for (let i = 0; i < 19; i++) file.write((buffer) => buffer.text(line));
    await file.flush();
    file.write((buffer) => buffer.text('later\n'));
    await file.close();
    expect(file.dropped).toBe(3);
    expect(readFileSync(path, 'latin1') === `${line.repeat(16)}later\n`).toBe(true);
    expect(logger.entries.map(({ fields }) => fields['total'])).toEqual([1, 3]);
  }));

test('drops and counts what a full disk rejects', async () => {
  const logger = new MemoryLogger();
  const file = await open('/dev/full', logger);
  file.write((buffer) => buffer.text('one\n'));
  file.write((buffer) => buffer.text('two\n'));
  await file.close();
  expect(file.dropped).toBe(2);
  expect(logger.entries).toMatchObject([{ fields: { lines: 2, error: expect.stringContaining('ENOSPC') } }]);
});

test('a file that cannot be opened is an error that names the flag', () =>
  withTemporaryDirectory(async (directory) => {
    await expect(open(join(directory, 'missing/audit.log'))).rejects.toThrow(/^--audit-log: ENOENT/);
  }));
