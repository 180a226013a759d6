import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { DataVolume } from '../../src/server/bootstrap/data-volume.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';

const FIRST = '0000000000000000-0000000000000000.wal';
const SECOND = '0000000000000001-0000000000000009.wal';

let top = '';
beforeEach(async () => {
  top = await makeTemporaryDirectory('volume-');
});
afterEach(() => removeDirectory(top));

async function create(...paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    await mkdir(dirname(`${top}/${path}`), { recursive: true });
    await writeFile(`${top}/${path}`, '');
  }
}

const volumeWith = (wal?: string): DataVolume =>
  new DataVolume({ dataDirectory: `${top}/data`, walDirectory: wal && `${top}/${wal}` });

test('each move gets a directory of its own, and leaves a trace', async () => {
  const volume = volumeWith();
  expect([await volume.hasLog(), await volume.hasHadData(), await volume.setAside()]).toEqual([
    false,
    false,
    undefined,
  ]);
  for (const number of [1, 2]) {
    await create('data/member/FORMAT', `data/member/wal/${FIRST}`);
    expect(await volume.hasLog()).toBe(true);
    expect(await volume.setAside()).toBe(`${top}/data/lost-${number}`);
    expect([await volume.hasLog(), await volume.hasHadData()]).toEqual([false, true]);
    expect(await readdir(`${top}/data/lost-${number}/wal`)).toEqual([FIRST]);
  }
});

test.each([
  ['a kill before the store was created', 'watchraft 2', [], false],
  ['a store whose files are gone', 'watchraft 2', ['data/member/DB'], true],
  ['an unfinished restore', 'watchraft 2, a snapshot is being restored', [], true],
])('whether a directory without a log has had data: %s', async (_, format, paths, expected) => {
  await create('data/member/FORMAT', ...paths);
  await writeFile(`${top}/data/member/FORMAT`, `${format}\n`);
  // The second call finds the empty store that the first has created.
  expect([await volumeWith().hasHadData(), await volumeWith().hasHadData()]).toEqual([expected, expected]);
});

test("another program's directory stays where it is", async () => {
  await create('data/member/snap/db');
  expect(await volumeWith().setAside()).toBeUndefined();
});

test.each([
  ['all of it', ['data/member/FORMAT', `wal/${FIRST}`, `wal/${SECOND}`]],
  ['after a kill before the first file', ['data/lost-1.moving/FORMAT', `wal/${FIRST}`, `wal/${SECOND}`]],
  ['after a kill between two files', ['data/lost-1.moving/FORMAT', `wal/lost-1/${SECOND}`, `wal/${FIRST}`]],
])('a log in --wal-dir is moved: %s', async (_, paths) => {
  await create(...paths);
  const volume = volumeWith('wal');
  if (await volume.hasLog()) await volume.setAside();
  expect(await volume.hasLog()).toBe(false);
  expect(await readdir(`${top}/data`)).toEqual(['lost-1']);
  expect(await readdir(`${top}/wal/lost-1`)).toEqual([FIRST, SECOND]);
});
