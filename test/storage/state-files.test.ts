/** The state that is read from LevelDB's files is the one that LevelDB returns, however it has merged them. */

import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type Bytes, below, crc32c, present, SeededPrng } from '../../src/base/index.ts';
import { decodeRevisionKey } from '../../src/codec/index.ts';
import { hashFiles } from '../../src/node/maintenance/hash-files.ts';
import { linkTables } from '../../src/storage/backend/level-copy.ts';
import {
  BackendCorruptError,
  FILES_RECORDS_MIN,
  LevelDatabase,
  openStateFiles,
  RecordBackend,
  type StatePosition,
  type StateSnapshot,
  type TakeRecord,
} from '../../src/storage/index.ts';
import type { FilesSnapshot } from '../../src/storage/state-files.ts';
import { openFilesIn } from '../support/open-files.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import { UNGATHERED } from '../support/ungathered.ts';

const SEED = Number(process.env['FILES_SEED'] ?? 20_261_224);

let directory: string;
beforeEach(async () => {
  directory = await makeTemporaryDirectory();
});
afterEach(() => removeDirectory(directory));

const opened = async (): Promise<RecordBackend> =>
  RecordBackend.open(await LevelDatabase.open(`${directory}/db`), {
    ...UNGATHERED,
    onFailure: (error) => {
      throw error;
    },
  });

interface Content {
  readonly records: readonly string[];
  readonly items: readonly string[];
  readonly state: string;
  readonly revision: number;
}

const textOf = (bytes: Bytes | undefined): string => (bytes === undefined ? 'none' : bytes.join());

const textsInto =
  (records: string[]): TakeRecord =>
  (main, sub, tombstone, bytes, from, to) => {
    records.push(`${main}.${sub} ${tombstone} ${to - from} ${crc32c(bytes, 0, from, to)}`);
  };

/** The records once more, most of them as rows for etcd. */
async function rowsOf(snapshot: StateSnapshot): Promise<string[]> {
  const records: string[] = [];
  const text = textsInto(records);
  const each = snapshot.eachRecord(text, (rows, lengths) => {
    for (let i = 0, at = 0; i < lengths.length; i += 2) {
      const value = at + present(lengths[i], 'a length');
      const { main, sub, tombstone } = present(decodeRevisionKey(rows, at, value), 'a revision');
      at = value + present(lengths[i + 1], 'a length');
      text(main, sub, tombstone, rows, value, at);
    }
  });
  for await (const _ of each);
  return records;
}

function recordsFrom(state: FilesSnapshot, from: number): string[] {
  const records: string[] = [];
  for (const _ of state.eachRecordFrom(from, textsInto(records)));
  return records;
}

async function contentOf(snapshot: StateSnapshot): Promise<Content> {
  const records: string[] = [];
  const items: string[] = [];
  let recordBytes = 0;
  const text = textsInto(records);
  const take: TakeRecord = (main, sub, tombstone, bytes, from, to) => {
    recordBytes += to - from;
    text(main, sub, tombstone, bytes, from, to);
  };
  for await (const _ of snapshot.eachRecord(take));
  expect(await rowsOf(snapshot)).toEqual(records);
  expect(snapshot.recordCount).toBe(records.length);
  expect(await snapshot.recordBytesMax()).toBeGreaterThanOrEqual(recordBytes);
  expect(await snapshot.recordBytesMax()).toBeLessThan(1.3 * recordBytes + 10_000);
  for await (const some of snapshot.items('lease'))
    items.push(...some.map(({ name, value }) => `${name} ${textOf(value)}`));
  return { records, items, state: textOf(snapshot.getState('one')), revision: snapshot.mark.currentRevision };
}

/**
 * Puts records, easily compressed ones, others and large ones, and deletes half of the `old` ones. Changes states and
 * items, too.
 */
function change(backend: RecordBackend, random: SeededPrng, old: number[], from: number, count: number): void {
  const noise = Uint8Array.from({ length: 4000 }, () => below(random, 256));
  for (let main = from; main < from + count; main++) {
    const at = below(random, 3000);
    const value = main % 2 === 0 ? noise.subarray(at, at + below(random, 900)) : new Uint8Array(below(random, 900));
    backend.putRecord(main, below(random, 3), main % 5 === 0, value);
    backend.putRecord(main, 3, false, new Uint8Array(main % 1000 === 0 ? 2_000_000 : 0).fill(main));
    old.push(main);
    if (main % 2 === 0) backend.deleteRecord(present(old.splice(below(random, old.length), 1)[0], 'a record'), 3);
    if (main % 10 === 0) backend.putItem('lease', String(below(random, 50)), noise.subarray(0, 5));
    if (main % 25 === 0) backend.deleteItem('lease', String(below(random, 50)));
  }
  backend.putState('one', noise.subarray(0, 10));
  backend.putStoreMark({ currentRevision: from + count - 1, compactRevision: -1, finishedCompactRevision: -1 });
  backend.commit({ index: from, term: 1 });
}

test(`they have what LevelDB returns, also while it merges them (seed ${SEED})`, async () => {
  const random = new SeededPrng(SEED);
  const backend = await opened();
  const old: number[] = [];
  for (let round = 0; round < 8; round++) {
    const from = 2 + round * 2000;
    change(backend, random, old, from, 1990);
    const snapshot = await backend.snapshot();
    const expected = await contentOf(snapshot);
    snapshot.close();
    const files = await backend.files();
    const state = openStateFiles(files?.place ?? expect.unreachable());
    // From here on LevelDB replaces its files, sometimes all of them.
    if (round % 4 === 3) await backend.defragment();
    else change(backend, random, old, from + 1990, 10);
    expect(await contentOf(state)).toEqual(expected);
    expect(recordsFrom(state, from)).toEqual(expected.records.filter((text) => Number.parseInt(text, 10) >= from));
    state.close();
    await files?.close();
    expect(await readdir(`${directory}/db/reading`).catch(() => [])).toEqual([]);
  }
  await backend.close();
});

test(`of 300 changed bytes each is noticed, or changes nothing that is read (seed ${SEED})`, async () => {
  const random = new SeededPrng(SEED);
  const backend = await opened();
  change(backend, random, [], 2, 900);
  await backend.files().then((files) => files?.close());
  await backend.close();
  const place = { path: `${directory}/db`, appliedIndex: 2 };
  const read = async (): Promise<Content> => {
    const state = openStateFiles(place);
    try {
      return await contentOf(state);
    } finally {
      state.close();
    }
  };
  const expected = await read();
  const [table = ''] = (await readdir(place.path)).filter((name) => name.endsWith('.ldb'));
  const whole = await readFile(`${place.path}/${table}`);
  let noticed = 0;
  for (let i = 0; i < 300; i++) {
    const changed = Buffer.from(whole);
    // Every third one near the end, where the places of the blocks are.
    const at = i % 3 === 0 ? whole.length - 1 - below(random, 400) : below(random, whole.length);
    changed[at] = (changed[at] as number) ^ (1 << below(random, 8));
    await writeFile(`${place.path}/${table}`, changed);
    const found = await read().catch((error: unknown) => error);
    if (found instanceof BackendCorruptError) noticed++;
    else expect(found, `byte ${at} of ${whole.length}`).toEqual(expected);
  }
  expect(noticed).toBeGreaterThan(200);
});

test('a table file that is missing is damage, and is not waited for', async () => {
  const backend = await opened();
  change(backend, new SeededPrng(SEED), [], 2, 100);
  await backend.files().then((files) => files?.close());
  await backend.close();
  const path = `${directory}/db`;
  const [table = ''] = (await readdir(path)).filter((name) => name.endsWith('.ldb'));
  await rm(`${path}/${table}`);
  await expect(linkTables(path, `${directory}/copy`)).rejects.toThrow(BackendCorruptError);
});

const hashAt = (place: StatePosition, revision: number): Promise<number> =>
  hashFiles({ place, revision, compactRevision: -1 }, [], () => undefined);

test.each<[string, (place: StatePosition, backend: RecordBackend) => unknown]>([
  ['a hash', (place) => hashAt(place, 50)],
  ['a refused hash', (place) => expect(hashAt(place, 500)).rejects.toThrow('nothing of revision')],
  ['a refused opening', (place) => expect(() => openStateFiles({ ...place, appliedIndex: 9 })).toThrow('go up to')],
  [
    'reading all records',
    async (_place, backend) => {
      for await (const _ of backend.eachRecord(() => undefined, 0, FILES_RECORDS_MIN));
    },
  ],
])('%s leaves no file open', async (_, read) => {
  const backend = await opened();
  change(backend, new SeededPrng(SEED), [], 2, 100);
  const files = present(await backend.files(), 'files');
  await read(files.place, backend);
  await files.close();
  await backend.close();
  expect(await openFilesIn(directory)).toEqual([]);
});

test.each([
  ['many', 20_000, 20],
  ['large', 20, 1_100_000],
])('reading pauses while it passes %s deleted records', async (_name, count, bytes) => {
  const backend = await opened();
  for (let main = 2; main < 2 + count; main++) backend.putRecord(main, 0, false, new Uint8Array(bytes));
  backend.commit({ index: 1, term: 1 });
  await backend.files().then((files) => files?.close());
  // It keeps LevelDB from dropping the rows.
  const held = await backend.snapshot();
  for (let main = 2; main < 2 + count; main++) backend.deleteRecord(main, 0);
  backend.commit({ index: 2, term: 1 });
  const files = present(await backend.files(), 'files');
  const state = openStateFiles(files.place);
  const pauses = [...state.eachRecordFrom(2, () => expect.unreachable())].length;
  state.close();
  held.close();
  await files.close();
  await backend.close();
  expect(pauses).toBeGreaterThanOrEqual(20);
});

test('the event loop gets rows in small steps, however well they are compressed', async () => {
  const backend = await opened();
  for (let main = 2; main < 40_000; main++) backend.putRecord(main, 0, false, new Uint8Array(60));
  backend.commit({ index: 1, term: 1 });
  const files = present(await backend.files(), 'files');
  const state = openStateFiles(files.place);
  const counts: number[] = [];
  for await (const _ of state.eachRecord(
    () => undefined,
    (_rows, { length }) => void counts.push(length),
  ));
  state.close();
  await files.close();
  await backend.close();
  expect(counts.length).toBeGreaterThan(0);
  expect(Math.max(...counts)).toBeLessThan(3000);
});
