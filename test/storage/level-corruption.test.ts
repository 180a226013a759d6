/**
 * Real LevelDB files are corrupted, truncated and removed. Either the corruption is found, or the store is in the state
 * after an earlier commit that is not older than the last checkpoint. The log has the rest.
 */

import { copyFile, link, mkdir, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { present } from '../../src/base/index.ts';
import { type LevelLogRest, levelLogRecords } from '../../src/storage/backend/level-log.ts';
import { BackendCorruptError, DataDirectoryError, LevelDatabase, RecordBackend } from '../../src/storage/index.ts';
import { bytes, scanned } from '../suites/backend.suite.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import { UNBATCHED } from '../support/unbatched.ts';

const COMMITS = 1500;
const CHECKPOINT = 1000;
const VALUE_BYTES = 200;
/** A file system writes a file page by page, in any order. */
const PAGE_BYTES = 4096;

let root: string;
let intact: string;

beforeAll(async () => {
  root = await makeTemporaryDirectory();
  intact = `${root}/intact`;
  const backend = await opened(intact);
  for (let index = 1; index <= COMMITS; index++) {
    write(backend, index);
    // Each in a batch of its own, so that any may be the last.
    if (index % 10 === 0) await new Promise<void>((resolve) => setImmediate(resolve));
    if (index === CHECKPOINT) expect(await backend.checkpoint()).toEqual({ index: CHECKPOINT, term: 1 });
  }
  await backend.close();
});

afterAll(() => removeDirectory(root));

async function opened(directory: string): Promise<RecordBackend> {
  return await RecordBackend.open(await LevelDatabase.open(directory), {
    ...UNBATCHED,
    onFailure: (error) => {
      throw error;
    },
  });
}

const valueOf = (index: number, valueBytes: number): string => `value ${index} ${'x'.repeat(valueBytes)}`;

function write(backend: RecordBackend, index: number, valueBytes = VALUE_BYTES): void {
  backend.putRecord(index + 1, 0, false, bytes(valueOf(index, valueBytes)));
  backend.commit({ index, term: 1 });
}

let copies = 0;

async function copy(from = intact): Promise<string> {
  const to = `${root}/copy-${copies++}`;
  await mkdir(to);
  for (const name of await readdir(from)) await copyFile(`${from}/${name}`, `${to}/${name}`);
  return to;
}

/** `corrupt`, or the applied index of a store that is whole as of then. */
async function verdict(directory: string, valueBytes = VALUE_BYTES): Promise<'corrupt' | number> {
  let backend: RecordBackend | undefined;
  let table: LevelDatabase | undefined;
  try {
    table = await LevelDatabase.open(directory);
    backend = await RecordBackend.open(table, { ...UNBATCHED, onFailure: () => undefined });
    const { index } = backend.applied;
    const records = await scanned(backend);
    const expected = Array.from({ length: index }, (_, i) => `${i + 2}.0 ${valueOf(i + 1, valueBytes)}`);
    expect(records.join() === expected.join(), `the records as of commit ${index}`).toBe(true);
    return index;
  } catch (error) {
    if (error instanceof BackendCorruptError) return 'corrupt';
    throw error;
  } finally {
    await (backend ?? table)?.close();
  }
}

async function filesOf(directory: string, ending: string): Promise<readonly string[]> {
  return (await readdir(directory)).filter((name) => name.endsWith(ending)).map((name) => `${directory}/${name}`);
}

async function flip(path: string, at: number, length: number): Promise<void> {
  const content = await readFile(path);
  for (let i = at; i < Math.min(content.length, at + length); i++) content[i] = (content[i] ?? 0) ^ 0xff;
  await writeFile(path, content);
}

test('an intact store opens', async () => {
  expect(await verdict(await copy())).toBe(COMMITS);
});

test('a log file is truncated before 64 changed bytes, and that is reported', async () => {
  const size = (await readFile(present((await filesOf(intact, '.log'))[0], 'a log'))).length;
  expect(size).toBeGreaterThan(50_000);
  for (const part of [0, 0.1, 0.25, 0.5, 0.75, 0.9, 0.999]) {
    const directory = await copy();
    const log = present((await filesOf(directory, '.log'))[0], 'a log');
    const changedAt = Math.floor(size * part);
    await flip(log, changedAt, 64);
    const reported: LevelLogRest[] = [];
    await (await LevelDatabase.open(directory, (rest) => reported.push(rest))).close();
    const [rest] = reported;
    expect(reported).toEqual([{ file: log, offset: rest?.offset, bytes: size - (rest?.offset ?? 0) }]);
    expect(rest?.offset).toBeLessThanOrEqual(changedAt);
    expect(await verdict(directory)).toBeGreaterThanOrEqual(CHECKPOINT);
  }
});

test('a power failure may take any page of a log file', async () => {
  const size = (await readFile(present((await filesOf(intact, '.log'))[0], 'a log'))).length;
  for (let page = 0; page < size / PAGE_BYTES; page++) {
    const directory = await copy();
    const log = present((await filesOf(directory, '.log'))[0], 'a log');
    const content = await readFile(log);
    // The page was written when its first part was there, and not again.
    content.subarray(page * PAGE_BYTES + (page % 2) * 1000, (page + 1) * PAGE_BYTES).fill(0);
    await writeFile(log, content);
    expect(await verdict(directory), `page ${page}`).toBeGreaterThanOrEqual(CHECKPOINT);
    await rm(directory, { recursive: true });
  }
});

test('a power failure may take the end of a log file, and leave the next one', async () => {
  const valueBytes = 100_000;
  const live = `${root}/live`;
  const crashed = `${root}/crashed`;
  const backend = await opened(live);
  write(backend, 1, valueBytes);
  await backend.checkpoint();
  await mkdir(crashed);
  for (const name of ['CURRENT', ...(await readdir(live)).filter((name) => /^MANIFEST|ldb$/.test(name))]) {
    await copyFile(`${live}/${name}`, `${crashed}/${name}`);
  }
  // LevelDB begins a new log, and removes the old one when its rows are in a table. The links keep both.
  const logs = new Set<string>();
  let index = 1;
  for (let after = 0; after < 5; after += logs.size > 1 ? 1 : 0) {
    write(backend, ++index, valueBytes);
    (await backend.snapshot()).close();
    for (const log of await filesOf(live, '.log')) {
      const name = log.slice(live.length);
      if (!logs.has(name)) await link(log, `${crashed}${name}`);
      logs.add(name);
    }
  }
  await backend.close();
  expect(await verdict(await copy(crashed), valueBytes)).toBe(index);

  const [older = ''] = [...logs].sort();
  const size = (await readFile(`${crashed}${older}`)).length;
  for (const lostBytes of [size, 1_000_000, 1]) {
    const directory = await copy(crashed);
    await truncate(`${directory}${older}`, size - lostBytes);
    const found = await verdict(directory, valueBytes);
    expect(found, `${lostBytes} bytes lost`).toBeGreaterThanOrEqual(1);
    expect(found).toBeLessThan(index);
  }
});

test('64 changed bytes of a table are found, unless they have no effect', async () => {
  const tables = await filesOf(intact, '.ldb');
  expect(tables.length).toBeGreaterThan(0);
  for (const table of tables) {
    const size = (await readFile(table)).length;
    let rejected = 0;
    for (let part = 0; part < 24; part++) {
      const directory = await copy();
      await flip(table.replace(intact, directory), Math.floor(((size - 64) * part) / 23), 64);
      const found = await verdict(directory);
      if (found === 'corrupt') rejected++;
      else expect(found, `${table} part ${part}`).toBe(COMMITS);
      await rm(directory, { recursive: true });
    }
    // Some corruption has no effect: in summaries that were replaced, and in the list of filters at the end, which is
    // empty.
    expect(rejected).toBeGreaterThanOrEqual(16);
  }
});

test('a missing file is found, unless it is the log', async () => {
  for (const name of await readdir(intact)) {
    if (name === 'LOCK' || name === 'LOG' || name === 'LOG.old') continue;
    const directory = await copy();
    await rm(`${directory}/${name}`);
    const found = await verdict(directory);
    if (name.endsWith('.log')) expect(found).toBeGreaterThanOrEqual(CHECKPOINT);
    else if (name === 'CURRENT')
      expect(found === 'corrupt' || found === 0, 'then it is empty, and the log is not').toBe(true);
    else expect(found, name).toBe('corrupt');
  }
});

test('a cut log gives the state after some commit', async () => {
  const size = (await readFile(present((await filesOf(intact, '.log'))[0], 'a log'))).length;
  for (let part = 0; part <= 20; part++) {
    const directory = await copy();
    const log = present((await filesOf(directory, '.log'))[0], 'a log');
    await truncate(log, Math.floor((size * part) / 20));
    // Some file systems lengthen the file before they write to it.
    if (part % 2 === 0) await truncate(log, size);
    const index = await verdict(directory);
    expect(index).toBeGreaterThanOrEqual(CHECKPOINT);
    expect(index).toBeLessThanOrEqual(COMMITS);
    await rm(directory, { recursive: true });
  }
});

test('a log is read up to any changed byte', async () => {
  const log = await readFile(present((await filesOf(await copy(), '.log'))[0], 'a log'));
  const { length } = levelLogRecords(log);
  expect(length).toBeGreaterThan(1);
  for (let at = 0; at < 4000; at++) {
    log[at] = (log[at] ?? 0) ^ (1 << (at % 8));
    expect(levelLogRecords(log).length, `byte ${at}`).toBeLessThan(length);
    log[at] = (log[at] ?? 0) ^ (1 << (at % 8));
  }
});

test('a store that is open cannot be opened a second time', async () => {
  const directory = await copy();
  const table = await LevelDatabase.open(directory);
  await expect(LevelDatabase.open(directory)).rejects.toThrow(DataDirectoryError);
  await expect(LevelDatabase.open(directory)).rejects.toThrow('in use by another process');
  // Its log is left alone, even if it ends within a batch at the moment.
  const log = present((await filesOf(directory, '.log'))[0], 'a log');
  await writeFile(log, 'the beginning of a batch');
  await expect(LevelDatabase.open(directory)).rejects.toThrow('in use by another process');
  expect(await readFile(log, 'latin1')).toBe('the beginning of a batch');
  await table.close();
  expect(await verdict(directory)).toBe(COMMITS);
});
