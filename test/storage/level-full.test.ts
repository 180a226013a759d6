/** LevelDB on a file system that runs full, and has free space again. */

import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { expect, test } from 'vitest';
import { type Bytes, below, equalBytes, SeededPrng } from '../../src/base/index.ts';
import { BATCH_INTERVAL_MS, DISK_FULL_RETRY_MS, LevelDatabase, RecordBackend } from '../../src/storage/index.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { SmallFileSystem } from '../support/small-file-system.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { hasMounts } from '../support/tools.ts';

const MiB = 1024 * 1024;
const VALUE_BYTES = 4000;
const MAIN_MAX = 8000;

const tick = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Bytes that can hardly be compressed. */
const noise = Uint8Array.from(
  { length: 2 * VALUE_BYTES },
  (
    (prng) => () =>
      below(prng, 256)
  )(new SeededPrng(1)),
);

/** Another one for each record. */
function valueOf(main: number): Uint8Array {
  const value = noise.slice(main % VALUE_BYTES, (main % VALUE_BYTES) + VALUE_BYTES);
  for (let at = 0; at < VALUE_BYTES; at += 2) value[at] = (value[at] ?? 0) ^ Math.imul(main, at + 1);
  return value;
}

const isSame = (value: Bytes | undefined, main: number): boolean =>
  value !== undefined && equalBytes(value, valueOf(main));

test.skipIf(!hasMounts()).each([
  ['with no space for a record of the log', 1.5 * MiB],
  ['with space for a log, and none for what is written out of it', 12 * MiB],
])('%s: all can be read all the while, nothing is lost, and writes resume', async (_, freeBytes) => {
  const files = await SmallFileSystem.mount(64 * MiB);
  const path = `${files.path}/db`;
  const clock = new SimulatedClock();
  const random = new SeededPrng(20_260_111);
  const reported: boolean[] = [];
  const open = async (): Promise<RecordBackend> =>
    RecordBackend.open(await LevelDatabase.open(path), {
      onFailure: (error) => expect.unreachable(error.message),
      onSpaceChange: (isFull) => void reported.push(isFull),
      cacheBytes: MiB,
      clock,
    });
  try {
    const backend = await open();
    let main = 1;
    const put = async (): Promise<number> => {
      main++;
      backend.putRecord(main, 0, false, valueOf(main));
      backend.commit({ index: main, term: 1 });
      if (main % 20 === 0) clock.advance(BATCH_INTERVAL_MS);
      await tick();
      return main;
    };
    const readSome = (): void => {
      for (let count = 0; count < 5; count++) {
        const at = 2 + below(random, main - 1);
        if (!isSame(backend.getRecord(at, 0), at)) expect.unreachable(`record ${at} is not as it was written`);
      }
    };
    while ((await put()) < 1000);
    await backend.checkpoint();
    await files.leaveFree(freeBytes);
    while ((await put()) < MAIN_MAX && reported.length === 0);
    expect(reported).toEqual([true]);
    for (let more = 0; more < 100; more++) {
      await put();
      readSome();
    }
    // In vain as yet.
    clock.advance(DISK_FULL_RETRY_MS);
    for (let ticks = 0; ticks < 200; ticks++) {
      await tick();
      readSome();
    }
    expect(reported).toEqual([true]);

    await files.free();
    while (reported.length < 2) {
      clock.advance(DISK_FULL_RETRY_MS);
      await tick();
      readSome();
    }
    for (let more = 0; more < 100; more++) await put();
    expect((await backend.checkpoint()).index).toBe(main);
    expect(reported).toEqual([true, false]);
    await backend.close();

    const again = await open();
    expect(again.applied.index).toBe(main);
    let last = 1;
    const snapshot = await again.records();
    const records = snapshot.scanRecords((found, _sub, _tombstone, bytes, from, to) => {
      expect(found).toBe(++last);
      expect(isSame(bytes.subarray(from, to), last)).toBe(true);
    });
    for await (const _ of records);
    expect(last).toBe(main);
    await again.close();
  } finally {
    await files.unmount();
  }
});

test('a store that its owner reopens cannot be taken by another process', async () => {
  await withTemporaryDirectory(async (directory) => {
    const path = join(directory, 'db');
    await (await LevelDatabase.open(path)).close();
    // The owner reads this meanwhile.
    const copy = new ClassicLevel(join(path, 'reading'));
    await copy.open();
    await expect(LevelDatabase.open(path)).rejects.toThrow('it is in use by another process');
    await copy.close();
    await (await LevelDatabase.open(path)).close();
  });
});
