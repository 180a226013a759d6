/**
 * Archives in format 1, which every release must open. testdata/format-1 and its encrypted twin were written by the
 * first archiver from etcd 3.4, and are never written again. expected.json has what etcd returned at each revision.
 *
 *     history 1    base at 3, changes 4-5, changes 6-7, base at 7, changes 8-8
 *     history 2    base at 11, changes 12-12                          after a compaction
 */

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity } from 'age-encryption';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { encodeDocument } from '../../src/archive/format/documents.ts';
import { ArchiveFileError, contentOf, NO_CHANGES, openEnvelope, seal } from '../../src/archive/format/envelope.ts';
import { encryptTo } from '../../src/archive/index.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import { command, type Output, restoredState, type StoreState, statusOf } from './archiving.ts';

const TESTDATA = join(import.meta.dirname, 'testdata');
const EXPECTED = JSON.parse(readFileSync(join(TESTDATA, 'expected.json'), 'utf8')) as readonly StoreState[];
const IDENTITY = ['--identity', join(TESTDATA, 'test-key.txt')];
const expectedAt = (revision: number): StoreState | undefined => EXPECTED.find((state) => state.revision === revision);

let directory: string;
let archive: string;

beforeEach(async () => {
  directory = await makeTemporaryDirectory('format-');
  archive = join(directory, 'archive');
  cpSync(join(TESTDATA, 'format-1'), archive, { recursive: true });
});

afterEach(() => removeDirectory(directory));

/** The name of the file that begins at this revision. */
function fileAt(folder: string, revision: number): string {
  return `${folder}/${readdirSync(join(archive, folder)).find((name) => Number.parseInt(name, 10) === revision)}`;
}

function corrupt(name: string): void {
  const bytes = readFileSync(join(archive, name));
  bytes.writeUInt8(bytes.readUInt8(bytes.length >> 1) ^ 1, bytes.length >> 1);
  writeFileSync(join(archive, name), bytes);
}

async function failedRestore(...argv: readonly string[]): Promise<string> {
  const outputs: Output[] = [];
  for (const flag of ['--data-dir', '--to-file']) {
    outputs.push(await command(['snapshot', 'restore', ...argv, flag, join(directory, 'out')]));
  }
  expect(outputs[1]).toEqual(outputs[0]);
  expect(outputs[0]?.code).not.toBe(0);
  expect(readdirSync(directory).filter((name) => name.startsWith('out'))).toEqual([]);
  return outputs[0]?.err ?? '';
}

test.each([
  ['format-1', []],
  ['format-1-encrypted', IDENTITY],
])('%s restores every revision', async (name, flags) => {
  const location = join(TESTDATA, name);
  const { ranges, gaps, problems } = await statusOf(location, '--verify', ...flags);
  expect(ranges.map(({ from, to }) => `${from.revision}-${to.revision}`)).toEqual(['3-8', '11-12']);
  expect({ gaps, problems }).toMatchObject({ gaps: [{ reason: 'compacted' }], problems: [] });
  for (const revision of [3, 4, 5, 6, 7, 8, 11, 12]) {
    expect(await restoredState(directory, [location, `--at-revision=${revision}`, ...flags])).toEqual(
      expectedAt(revision),
    );
  }
  for (const { revision, time } of ranges.flatMap(({ from, to }) => [from, to])) {
    expect(await restoredState(directory, [location, `--at-time=${time}`, ...flags])).toEqual(expectedAt(revision));
  }
});

test('the command in the format page recovers a base with standard tools', async () => {
  const page = readFileSync(join(import.meta.dirname, '../../docs/archive-format.md'), 'utf8');
  const line = /^for part in .*$/m.exec(page)?.[0] ?? '';
  execFileSync('sh', ['-c', line.replace('0041', '0007')], { cwd: archive });
  expect((await command(['snapshot', 'status', join(archive, 'snapshot.db')])).out).toMatch(/^\w+, 7, /);
});

describe('an error names the nearest points, and nothing is created', () => {
  test.each([
    ['--at-revision=2', /before the oldest point. Nearest that can be restored: revision 3 \([^)]*\)\n/],
    ['--at-revision=10', /in a gap. Nearest that can be restored: revision 8 \(.*\) and revision 11 \(/],
    ['--at-time=2200-01-01', /after the last restorable point. Nearest that can be restored: revision 12 \(/],
  ])('%s', async (flag, message) => expect(await failedRestore(archive, flag)).toMatch(message));

  test('for a corrupt file', async () => {
    const name = fileAt('000001/changes', 4);
    corrupt(name);
    const error = await failedRestore(archive, '--at-revision=6');
    expect(error).toContain(`${name} is corrupt: its checksum does not match`);
    expect(error).toMatch(/restored: revision 3 \(.*\) and revision 7 \(/);
    expect((await command(['archive', 'status', archive])).code).toBe(0);
    const verified = await command(['archive', 'status', archive, '--verify']);
    expect(verified).toMatchObject({ code: 1, out: expect.stringContaining(`problem     ${name} is corrupt`) });
  });

  test('if the newest file is missing', async () => {
    rmSync(join(archive, fileAt('000002/changes', 12)));
    expect(await failedRestore(archive)).toMatch(/the newest point, revision 12, cannot be restored.*: revision 11 \(/);
    const status = await command(['archive', 'status', archive]);
    expect(status).toMatchObject({ code: 1, out: expect.stringContaining('until the end: files are missing') });
  });
});

test('an earlier base stands in for a corrupt one, with a warning', async () => {
  corrupt(fileAt('000001/base', 7));
  const path = join(directory, 'point.db');
  const { out, err } = await command(['snapshot', 'restore', archive, '--at-revision=8', '--to-file', path]);
  expect(err).toMatch(/^Warning: .* is corrupt: .*; other files restore this point\n$/);
  expect(out).toContain('Users and roles are those of the base snapshot at revision 3 (');
  expect(await restoredState(directory, [archive, '--at-revision=8'])).toEqual(expectedAt(8));
  expect((await command(['snapshot', 'restore', archive, '--to-file', path])).err).toContain('point.db exists');
  const below = await command(['snapshot', 'restore', archive, '--to-file', join(directory, 'no/point.db')]);
  expect(below.err).toContain(`there is no directory ${join(directory, 'no')}`);
});

test('every changed byte, every truncation and a wrong name are noticed', () => {
  const name = fileAt('000001/changes', 4);
  const file = readFileSync(join(archive, name));
  for (const [at, byte] of file.entries()) {
    expect(() => openEnvelope(name, Buffer.from(file).fill(byte ^ 1, at, at + 1))).toThrow(ArchiveFileError);
    expect(() => openEnvelope(name, file.subarray(0, at))).toThrow(ArchiveFileError);
  }
  expect(() => openEnvelope(fileAt('000001/changes', 6), file)).toThrow(`it is a copy of ${name}`);
});

test.each([0, 0.5, 1])('a large file of which %d is random shrinks to about that, and reads back', async (share) => {
  const bytes = 1024 * 1024;
  const content = Buffer.concat([randomBytes(share * bytes), Buffer.alloc((1 - share) * bytes)]);
  const file = await seal({ name: 'f', fingerprint: NO_CHANGES }, content, undefined);
  expect(file.length / bytes).toBeCloseTo(share, 1);
  expect((await contentOf(openEnvelope('f', file), undefined)).equals(content)).toBe(true);
});

test('a corrupt heartbeat does not prevent a restore, and a later format does', async () => {
  corrupt('archiver.json');
  expect(await restoredState(directory, [archive])).toEqual(expectedAt(12));
  expect((await statusOf(archive)).problems).toEqual([expect.stringContaining('archiver.json is corrupt')]);
  writeFileSync(join(archive, 'archive.json'), encodeDocument({ format: 2, clusterId: '1', encrypted: false }));
  expect(await failedRestore(archive)).toContain('has archive format 2, which needs a later version');
});

test('a missing or wrong key is named, and no message quotes a secret key', async () => {
  const encrypted = join(TESTDATA, 'format-1-encrypted');
  const [other, keyFile] = [await generateIdentity(), join(directory, 'key.txt')];
  expect(await failedRestore(encrypted)).toContain('give the age key file with --identity');
  expect(await failedRestore(encrypted, '--identity', keyFile)).toContain('--identity: ENOENT');
  expect(await failedRestore(encrypted, '--identity', other)).toBe(
    'Error: --identity is the path of a key file, not the key\n',
  );
  writeFileSync(keyFile, other);
  expect(await failedRestore(encrypted, '--identity', keyFile)).toContain('cannot be decrypted with the keys in');
  writeFileSync(keyFile, other.slice(0, -1));
  expect(await failedRestore(encrypted, '--identity', keyFile)).toBe(
    'Error: --identity: key 1 of the file is incomplete or mistyped\n',
  );
  await expect(encryptTo([other])).rejects.toThrow(/^--recipient is a secret key. Give its public key/);
  await expect(encryptTo(['age1typo'])).rejects.toThrow('key 1 is not an age public key');
});

test('progress is shown at a terminal only', async () => {
  const verify = ['archive', 'status', archive, '--verify'];
  expect((await command(verify)).err).toBe('');
  expect((await command(verify, { isTerminal: true })).err).toContain('verifying: 100%');
});
