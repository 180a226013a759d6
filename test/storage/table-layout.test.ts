/** The layout must be invisible: a table without it is its twin. And LevelDB must not rewrite appended records. */

import { execFileSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Bytes, below, bytesOf, keyOf, SeededPrng } from '../../src/base/index.ts';
import { decodeKeyValue } from '../../src/mvcc/index.ts';
import { ReplicaDirectory } from '../../src/replica/copy/directory.ts';
import type { OrderedTable } from '../../src/storage/backend/ordered-table.ts';
import { encodeSummary, SUMMARY_KEY } from '../../src/storage/backend/record-encoding.ts';
import { recordKey } from '../../src/storage/backend/record-key.ts';
import { openLayout } from '../../src/storage/backend/table-layout.ts';
import { EMPTY_SUMMARY } from '../../src/storage/backend/table-summary.ts';
import { LevelDatabase, LevelDatabases, NodeDisk, RecordBackend } from '../../src/storage/index.ts';
import { MemoryLogger } from '../support/memory-logger.ts';
import { MemoryTable } from '../support/memory-table.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { UNBATCHED } from '../support/unbatched.ts';

type Write = readonly [key: string, value: Bytes | undefined];

const OPTIONS = { ...UNBATCHED, onFailure: (error: Error) => expect.fail(String(error)) };

const summaryAt = (currentRevision: number, index: number): Write => [
  SUMMARY_KEY,
  encodeSummary({ ...EMPTY_SUMMARY, applied: { index, term: 1 }, mark: { ...EMPTY_SUMMARY.mark, currentRevision } }),
];
const record = (main: number, sub = 0): Write => [recordKey(main, sub), bytesOf(`\0record ${main} ${sub}`)];

async function write(table: OrderedTable, writes: readonly Write[]): Promise<void> {
  const batch = table.batch();
  for (const [key, value] of writes) {
    if (value === undefined) batch.delete(key);
    else batch.put(key, value);
  }
  await batch.write();
}

/** Every row by scan and by get, and the summary. */
async function contentOf(table: OrderedTable): Promise<readonly string[]> {
  const text = (value: Bytes | undefined): string => (value === undefined ? 'none' : keyOf(value));
  const lines = [text(table.get(SUMMARY_KEY))];
  for await (const rows of table.scan('', SUMMARY_KEY)) {
    for (const [key, value] of rows) lines.push(`${key} ${text(value)} ${text(table.get(key))}`);
  }
  return lines;
}

/** Batches as members and replicas write them. Most only append. */
function* batches(random: SeededPrng): Iterable<readonly Write[]> {
  let revision = 1;
  for (let index = 1; index <= 30; index++) {
    const writes: Write[] = [];
    const kind = below(random, 12);
    if (kind === 0)
      writes.push([`state/${below(random, 3)}`, below(random, 3) === 0 ? undefined : bytesOf(`${index}`)]);
    if (kind === 1) writes.push([recordKey(revision - below(random, revision), 0), undefined]);
    // A replica of a prefix lacks some revisions.
    if (kind === 2) revision += 2;
    if (kind === 3) {
      // A large revision is written in several batches, and only the last has a summary.
      yield [record(++revision), record(revision, 1)];
      writes.push(record(revision, 2));
    }
    for (let count = below(random, 5); count > 0; count--) {
      writes.push(record(++revision));
      if (below(random, 4) === 0) writes.push(record(revision, 1));
    }
    yield [...writes, summaryAt(revision, index)];
  }
}

test('after every batch, also when it is reopened, it reads like a table without the layout', async () => {
  await fc.assert(
    fc.asyncProperty(fc.nat(), async (seed) => {
      const random = new SeededPrng(seed);
      const [stored, twin] = [new MemoryTable(), new MemoryTable()];
      let table = await openLayout(stored);
      for (const writes of batches(random)) {
        await write(table, writes);
        await write(twin, writes);
        if (below(random, 5) === 0) table = await openLayout(stored);
        expect(await contentOf(table)).toEqual(await contentOf(twin));
      }
    }),
    { numRuns: 60 },
  );
});

test('a migration that is interrupted after any batch is completed by the next start', async () => {
  const leases = Array.from({ length: 350 }, (_, id): Write => [`state/lease/${id}`, bytesOf(`lease ${id}`)]);
  const rows: Write[] = [record(2), record(3), ...leases, ['store-note/index', bytesOf('note')], summaryAt(3, 9)];
  const twin = new MemoryTable();
  await write(twin, rows);
  const moved = new Set<number>();
  for (let seed = 0; seed < 40; seed++) {
    let stored = new MemoryTable();
    await write(stored, rows);
    await stored.flush();
    const migration = Promise.allSettled([openLayout(stored)]);
    for (let tick = 0; tick < seed * seed; tick++) await Promise.resolve();
    stored = stored.crash(new SeededPrng(seed));
    await migration;
    moved.add(stored.keys().filter((key) => key.startsWith('a')).length);
    expect(await contentOf(await openLayout(stored)), `seed ${seed}`).toEqual(await contentOf(twin));
    expect(stored.keys().at(-1)).toBe(recordKey(3, 0));
  }
  // Crashes came before the first batch, and between several later ones.
  expect(moved).toContain(0);
  expect([...moved].filter((count) => count > 0 && count < 352).length).toBeGreaterThan(3);
  expect(moved).toContain(352);
});

test('LevelDB merges no files while records are appended', async () => {
  await withTemporaryDirectory(async (path) => {
    const backend = await RecordBackend.open(await LevelDatabase.open(path), OPTIONS);
    backend.putState('membership', bytesOf('members'));
    backend.commit({ index: 1, term: 1 });
    await backend.checkpoint();
    for (let main = 2; main <= 200; main++) {
      backend.putRecord(main, 0, false, bytesOf(`value ${main}`));
      backend.putStoreMark({ ...EMPTY_SUMMARY.mark, currentRevision: main });
      backend.commit({ index: main, term: 1 });
      // Each checkpoint makes a table file.
      if (main % 10 === 0) await backend.checkpoint();
    }
    await backend.close();
    const log = await readFile(`${path}/LOG`, 'utf8');
    expect(log.match(/Level-0 table #\d+: [1-9]\d* bytes/g)?.length).toBeGreaterThanOrEqual(20);
    expect(log).not.toContain('Compacting');
    const again = await RecordBackend.open(await LevelDatabase.open(path), OPTIONS);
    expect([again.applied.index, again.totals.count]).toEqual([200, 199]);
    await again.close();
  });
});

test('the copy of a killed replica of 0.2.0 opens whole', async () => {
  await withTemporaryDirectory(async (path) => {
    execFileSync('tar', ['-xzf', `${import.meta.dirname}/testdata/replica-0.2.0.tar.gz`, '-C', path]);
    const options = { disk: new NodeDisk(), tables: new LevelDatabases(), path, backend: OPTIONS };
    for (let start = 0; start < 2; start++) {
      const directory = await ReplicaDirectory.open({ ...options, logger: new MemoryLogger() });
      const copy = await directory.find(() => true);
      const values = Array.from({ length: 30 }, (_, at) => copy?.backend.getRecord(at + 2, 0));
      expect(values.map((value) => value && keyOf(decodeKeyValue(value).value))).toEqual(
        values.map((_, at) => `value ${at}`),
      );
      expect(copy?.backend.mark.currentRevision).toBe(31);
      await copy?.backend.close();
      expect(await readFile(`${path}/replica/FORMAT`, 'utf8')).toBe('watchraft replica 2\n');
    }
  });
});
