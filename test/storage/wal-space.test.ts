/** A disk that runs full under the log, and has space again. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { below, SeededPrng } from '../../src/base/index.ts';
import type { WalEntry } from '../../src/codec/index.ts';
import type { DiskFile } from '../../src/storage/disk/disk.ts';
import { Wal, WalWriteError } from '../../src/storage/index.ts';
import { FIRST_BYTES, SPARE_RETRY_MS } from '../../src/storage/wal/wal-segment.ts';
import { MemoryDisk } from '../support/memory-disk.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { entry, indexesOf, METADATA } from '../support/wal-entry.ts';

const SEGMENT_BYTES = 4096;
const SEED = Number(process.env['WAL_SPACE_SEED'] ?? 20_260_103);

const nextTick = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

async function opened(): Promise<{ disk: MemoryDisk; wal: Wal; clock: SimulatedClock; changes: boolean[] }> {
  const disk = new MemoryDisk();
  await disk.makeDirectory('/d');
  const clock = new SimulatedClock();
  const changes: boolean[] = [];
  const onSpaceChange = (isShort: boolean): void => void changes.push(isShort);
  const wal = await Wal.create(disk, '/d', METADATA, { segmentBytes: SEGMENT_BYTES, clock, onSpaceChange });
  return { disk, wal, clock, changes };
}

/** Appends one after the other until the log says that it is short of space. Returns the last index. */
async function appendUntilShort(wal: Wal): Promise<number> {
  let index = wal.lastIndex;
  while (!wal.isShortOfSpace) {
    await wal.append([entry(++index, 1, 100)]);
    await nextTick();
    expect(index, 'it never became short').toBeLessThan(1000);
  }
  return index;
}

/** Never rejects. */
async function append(wal: Wal, entries: readonly WalEntry[]): Promise<string> {
  try {
    await wal.append(entries);
    return 'written';
  } catch (error) {
    return error instanceof WalWriteError ? 'not written' : String(error);
  }
}

test('the log is short of space when a file is half full and there is no space for the next one', async () => {
  const { disk, wal, clock, changes } = await opened();
  disk.setFreeBytes(SEGMENT_BYTES - 1);
  const last = await appendUntilShort(wal);
  expect(changes).toEqual([true]);
  expect(wal.bytesWritten).toBeGreaterThan(SEGMENT_BYTES * 0.4);
  expect(wal.bytesWritten).toBeLessThan(SEGMENT_BYTES * 0.6);
  for (let index = last + 1; index <= last + 5; index++) await wal.append([entry(index, 1, 100)]);

  disk.setFreeBytes(SEGMENT_BYTES);
  clock.advance(SPARE_RETRY_MS - 1);
  await nextTick();
  expect(wal.isShortOfSpace).toBe(true);
  clock.advance(1);
  await nextTick();
  expect(wal.isShortOfSpace).toBe(false);
  expect(changes).toEqual([true, false]);
  for (let index = last + 6; index <= last + 20; index++) await wal.append([entry(index, 1, 100)]);
  await wal.close();
  expect(indexesOf(await Wal.open(disk, '/d'))).toBe(`1..${last + 20}`);
});

/** Counts what is written to files that are created later than the first. */
class CountingDisk extends MemoryDisk {
  #created = 0;
  writtenBytes = 0;

  override async create(path: string): Promise<DiskFile> {
    const file = await super.create(path);
    if (this.#created++ === 0) return file;
    return {
      ...file,
      write: (bytes, position) => {
        this.writtenBytes += bytes.length;
        file.write(bytes, position);
      },
    };
  }
}

test('a log that finds no space for a file leaves the store what there is', async () => {
  const disk = new CountingDisk();
  await disk.makeDirectory('/d');
  const wal = await Wal.create(disk, '/d', METADATA, { segmentBytes: SEGMENT_BYTES, clock: new SimulatedClock() });
  disk.setFreeBytes(SEGMENT_BYTES - 1);
  await appendUntilShort(wal);
  expect(disk.writtenBytes).toBe(0);
  await wal.close();
});

test('a young log on a full disk has most of its small file left for pending writes', async () => {
  const disk = new MemoryDisk();
  await disk.makeDirectory('/d');
  const wal = await Wal.create(disk, '/d', METADATA, { clock: new SimulatedClock() });
  disk.setFreeBytes(0);
  const large = (index: number): WalEntry => ({ ...entry(index), data: new Uint8Array(100_000) });
  let index = 0;
  while (!wal.isShortOfSpace) {
    await wal.append([large(++index)]);
    await nextTick();
  }
  expect(index * 100_000).toBeLessThan(FIRST_BYTES / 4);
  const rest = Array.from({ length: 30 }, (_, at) => large(index + 1 + at));
  await wal.append(rest);
  await wal.close();
  expect(indexesOf(await Wal.open(disk, '/d'))).toBe(`1..${index + 30}`);
});

test('pending appends wait for space', async () => {
  const { disk, wal, clock } = await opened();
  disk.setFreeBytes(0);
  const under = Array.from({ length: 100 }, () => undefined).map(async (_, at) => {
    await wal.append([{ ...entry(at + 1), data: new Uint8Array(1000) }]);
    return at + 1;
  });
  // One event-loop iteration's calls are one group, larger than a file. It goes into the first, or waits for one of its
  // own.
  await nextTick();
  disk.setFreeBytes(1_000_000);
  for (let i = 0; i < 3; i++) {
    clock.advance(SPARE_RETRY_MS);
    await nextTick();
  }
  expect(await Promise.all(under)).toHaveLength(100);
  await wal.close();
});

test('entries that are larger than the small file after a snapshot wait for space, too', async () => {
  const disk = new MemoryDisk();
  await disk.makeDirectory('/d');
  const clock = new SimulatedClock();
  const wal = await Wal.create(disk, '/d', METADATA, { segmentBytes: 2 * FIRST_BYTES, clock });
  await wal.resetTo({ index: 7, term: 1, confState: new Uint8Array(0) });
  await nextTick();
  disk.setFreeBytes(0);
  const appended = wal.append([{ ...entry(8), data: new Uint8Array(FIRST_BYTES) }]);
  await nextTick();
  disk.setFreeBytes(2 * FIRST_BYTES);
  clock.advance(SPARE_RETRY_MS);
  await appended;
  await wal.close();
  expect(indexesOf(await Wal.open(disk, '/d'))).toBe('8..8');
});

test('a release frees space', async () => {
  const { disk, wal, changes } = await opened();
  for (let index = 1; index <= 40; index++) await wal.append([entry(index, 1, 100)]);
  disk.setFreeBytes(0);
  const last = await appendUntilShort(wal);
  await wal.markSnapshot({ index: last, term: 1, confState: new Uint8Array(0) });
  await wal.release(last);
  await nextTick();
  expect(wal.isShortOfSpace).toBe(false);
  expect(changes.at(-1)).toBe(false);
  for (let index = last + 1; index <= last + 30; index++) await wal.append([entry(index, 1, 100)]);
  await wal.close();
});

test('closing does not wait for space; the waiting appends fail definitely', async () => {
  const { disk, wal, clock } = await opened();
  disk.setFreeBytes(0);
  const results: string[] = [];
  for (let index = 1; index <= 60; index++) {
    void append(wal, [entry(index, 1, 100)]).then((result) => results.push(result));
    if (index % 5 === 0) for (let tick = 0; tick < 3; tick++) await Promise.resolve();
  }
  await nextTick();
  expect(results.length).toBeLessThan(60);
  await wal.close();
  await nextTick();
  const written = results.filter((each) => each === 'written').length;
  expect(new Set(results)).toEqual(new Set(['written', 'not written']));
  expect(results).toHaveLength(60);
  expect(clock.nextAt(), 'no timer is left').toBeUndefined();
  expect(indexesOf(await Wal.open(disk, '/d'))).toBe(`1..${written}`);
});

test('a log whose file is more than half full prepares the next one when it is opened', async () => {
  const { disk, wal } = await opened();
  disk.setFreeBytes(0);
  for (let index = 1; index <= 15; index++) await wal.append([entry(index, 1, 100)]);
  await wal.close();
  const { wal: again } = await Wal.open(disk, '/d', { segmentBytes: SEGMENT_BYTES });
  await nextTick();
  expect(again.isShortOfSpace).toBe(true);
  await again.close();
});

test('with a full disk no append fails', async () => {
  let shortAtAll = 0;
  let waited = 0;
  await fc.assert(
    fc.asyncProperty(fc.nat(), async (seed) => {
      const random = new SeededPrng(seed);
      const { disk, wal, clock } = await opened();
      const failures: string[] = [];
      let index = 0;
      let open = 0;
      for (let step = 0; step < 150; step++) {
        const kind = below(random, 20);
        if (kind === 0) disk.setFreeBytes(below(random, 3) === 0 ? 1_000_000 : below(random, SEGMENT_BYTES + 10));
        else if (kind === 1) clock.advance(below(random, SPARE_RETRY_MS));
        else if (kind === 2) await nextTick();
        else if (wal.isShortOfSpace) shortAtAll++;
        else {
          const count = 1 + below(random, 3);
          const entries = Array.from({ length: count }, () => entry(++index, 1, below(random, 300)));
          open++;
          void append(wal, entries).then((result) => (result === 'written' ? open-- : failures.push(result)));
        }
        const ticks = below(random, 3) === 0 ? below(random, 30) : 0;
        for (let tick = 0; tick < ticks; tick++) await Promise.resolve();
      }
      await nextTick();
      if (open > 0) waited++;
      disk.setFreeBytes(1_000_000);
      for (let i = 0; i < 5; i++) {
        clock.advance(SPARE_RETRY_MS);
        await nextTick();
      }
      expect(failures).toEqual([]);
      expect(open).toBe(0);
      await wal.close();
      expect(indexesOf(await Wal.open(disk, '/d'))).toBe(`1..${index}`);
    }),
    { seed: SEED, numRuns: 200 },
  );
  expect(shortAtAll, 'the disk was full often enough').toBeGreaterThan(1000);
  expect(waited, 'and some had to wait').toBeGreaterThan(5);
});
