/**
 * The index that one process leaves to the next is believed if it is of this store in this very state, and else built
 * again.
 */

import { afterEach, expect, test, vi } from 'vitest';
import { bytesOf, type Prng, SeededPrng, SILENT_LOGGER } from '../../src/base/index.ts';
import type { AppliedState } from '../../src/node/apply/applied-state.ts';
import { SavedIndex } from '../../src/node/apply/saved-index.ts';
import { IndexFile } from '../../src/storage/datadir/index-file.ts';
import { RecordBackend } from '../../src/storage/index.ts';
import { MemoryDisk } from '../support/memory-disk.ts';
import { MemoryTable } from '../support/memory-table.ts';
import { keysAt } from '../support/restored-state.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { UNBATCHED } from '../support/unbatched.ts';

const MEMBER = '/data/member';

afterEach(() => void vi.restoreAllMocks());

/** The parts of a member that outlive its process. */
class Stored {
  disk = new MemoryDisk();
  table = new MemoryTable();
  readonly warnings: string[] = [];
  #applied = 0;

  static async with(...keys: readonly string[]): Promise<Stored> {
    const stored = new Stored();
    await stored.disk.makeDirectory('/data');
    await stored.disk.makeDirectory(MEMBER);
    await stored.life((state) => stored.put(state, ...keys));
    return stored;
  }

  /**
   * One process, from its start to a clean shutdown or a kill. Says whether it took the saved index, and the keys it
   * began with.
   */
  async life(
    work: (state: AppliedState, saved: SavedIndex) => unknown = () => undefined,
    isKilled = false,
  ): Promise<[boolean, string[]]> {
    const backend = await RecordBackend.open(this.table.open(), { ...UNBATCHED, onFailure: () => undefined });
    const logger = { ...SILENT_LOGGER, warn: (message: string) => void this.warnings.push(message) };
    const directory = { backend, indexFile: new IndexFile(this.disk, MEMBER) };
    const saved = new SavedIndex({ directory, clock: new SimulatedClock(), logger });
    const state = await saved.load();
    const keys = keysAt(state.store);
    await work(state, saved);
    if (!isKilled) {
      await backend.checkpoint();
      await saved.stop(state);
    }
    await backend.close();
    return [saved.isTaken, keys];
  }

  losePower(prng: Prng): void {
    this.disk = this.disk.crash(prng);
    this.table = this.table.crash(prng);
  }

  /** Deletes the key, and compacts until no trace of it is left. */
  remove(state: AppliedState, saved: SavedIndex, key: string): void {
    const { backend, store } = state;
    store.apply({ kind: 'deleteRange', range: { key, end: undefined }, prevKv: false });
    this.put(state, 'other');
    const job = store.compact(store.currentRevision);
    for (let isDone = false; !isDone; ) {
      isDone = job.step(1);
      saved.compacted(state, job.deletions);
      backend.commit({ index: this.#applied, term: 1 });
    }
  }

  put(state: AppliedState, ...keys: readonly string[]): void {
    for (const key of keys) {
      const value = bytesOf(`value of ${key}`);
      state.store.apply({ kind: 'put', key, value, lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false });
      state.backend.commit({ index: ++this.#applied, term: 1 });
    }
  }
}

test('a saved index is used with the records after it, also after a kill', async () => {
  const stored = await Stored.with('a', 'b');
  const [isTaken, keys] = await stored.life((state) => stored.put(state, 'c'), true);
  expect(isTaken).toBe(true);
  expect(keys).toHaveLength(2);
  const [isTakenAgain, keysThen] = await stored.life((state) => stored.put(state, 'd'));
  expect(isTakenAgain).toBe(true);
  expect(keysThen.map((key) => key[0])).toEqual(['a', 'b', 'c']);
  expect((await stored.life())[1]).toHaveLength(4);
  expect(stored.warnings).toEqual([]);
});

test('a saved index has the deletes that were compacted later', async () => {
  const stored = await Stored.with('a', 'b');
  await stored.life((state, saved) => stored.remove(state, saved, 'a'), true);
  const [isTaken, keys] = await stored.life((state, saved) => stored.remove(state, saved, 'b'), true);
  expect(isTaken).toBe(true);
  expect(keys.map((key) => key[0])).toEqual(['b', 'o']);
  expect((await stored.life())[1].map((key) => key[0])).toEqual(['o']);
  expect(stored.warnings).toEqual([]);
});

/** Puts so many keys, and gives the member time to save the index. */
async function grow(stored: Stored, state: AppliedState, saved: SavedIndex, count: number): Promise<void> {
  stored.put(state, ...Array.from({ length: count }, (_, i) => `key-${i}`));
  await state.backend.checkpoint();
  saved.checkpointed(state);
  for (let tick = 0; tick < 20; tick++) await new Promise((resolve) => void setImmediate(resolve));
}

test('a serving member saves the index after a checkpoint, if enough has changed', async () => {
  const stored = await Stored.with('a');
  await stored.disk.remove(`${MEMBER}/INDEX`);
  const hasSaved = async (count: number): Promise<boolean> => {
    await stored.life((state, saved) => grow(stored, state, saved, count), true);
    return (await stored.disk.list(MEMBER)).includes('INDEX');
  };
  expect(await hasSaved(9000)).toBe(false);
  expect(await hasSaved(11_000)).toBe(true);
  expect((await stored.life())[0]).toBe(true);
  expect(stored.warnings).toEqual([]);
});

test('an index that a serving member has saved is used after a power failure', async () => {
  const prng = new SeededPrng(20_261_224);
  for (let round = 1; round <= 8; round++) {
    const stored = await Stored.with('a', 'b');
    await stored.life((state, saved) => grow(stored, state, saved, 11_000), true);
    stored.losePower(prng);
    const [isTaken, keys] = await stored.life(async (state, saved) => {
      stored.remove(state, saved, 'a');
      await saved.sync();
      await state.backend.checkpoint();
    }, true);
    expect([isTaken, keys.length], `round ${round}`).toEqual([true, 11_002]);
    stored.losePower(prng);
    const [isTakenAgain, keysThen] = await stored.life();
    expect([isTakenAgain, keysThen.length], `round ${round}, with a compaction`).toEqual([true, 11_002]);
    expect(stored.warnings).toEqual([]);
  }
});

test('the index of another store is not used, even if only one key differs', async () => {
  const stored = await Stored.with('a', 'b');
  const other = await Stored.with('a', 'c');
  const [to, from] = [await stored.disk.open(`${MEMBER}/INDEX`), await other.disk.open(`${MEMBER}/INDEX`)];
  const bytes = new Uint8Array(await from.sizeBytes());
  await from.read(bytes, 0);
  to.write(bytes, 0);
  const [isTaken, keys] = await stored.life();
  expect(isTaken).toBe(false);
  expect(keys.map((key) => key[0])).toEqual(['a', 'b']);
  expect(stored.warnings).toEqual(['the saved index cannot be used: building it from the records']);
});

function failOnce(method: 'add' | 'read'): void {
  vi.spyOn(IndexFile.prototype, method).mockImplementationOnce(() => {
    throw new Error('EIO: i/o error');
  });
}

/** Amid a compaction, the totals do not show that an index has too many keys. */
function beginCompaction(stored: Stored, state: AppliedState): void {
  stored.put(state, 'other');
  state.store.compact(state.store.currentRevision);
  stored.put(state, 'other');
}

test.each(['add', 'read'] as const)('an index that lacks a delete after a failed %s is not used', async (method) => {
  const stored = await Stored.with('a', 'b');
  failOnce(method);
  await stored.life((state, saved) => {
    stored.remove(state, saved, 'a');
    beginCompaction(stored, state);
  }, true);
  const [isTaken, keys] = await stored.life();
  expect([isTaken, keys.map((key) => key[0])]).toEqual([false, ['b', 'o']]);
});

test.each([false, true])('a save is noted only with all deletes since it began (one fails: %s)', async (fails) => {
  const stored = await Stored.with('a', 'b', 'c');
  await stored.life(async (state, saved) => {
    stored.put(state, ...Array.from({ length: 10_100 }, () => 'c'));
    const putNote = vi.spyOn(state.backend, 'putNote');
    // All blocks are written by then.
    vi.spyOn(stored.disk, 'syncDirectory').mockImplementationOnce(async () => {
      stored.remove(state, saved, 'a');
      stored.remove(state, saved, 'b');
      beginCompaction(stored, state);
      putNote.mockClear();
      if (fails) failOnce('add');
    });
    const checkpoint = vi.spyOn(state.backend, 'checkpoint');
    saved.checkpointed(state);
    await vi.waitFor(() => expect(checkpoint).toHaveResolved());
    // A crash could come between two notes.
    expect(putNote).toHaveBeenCalledOnce();
  }, true);
  const [isTaken, keys] = await stored.life();
  expect([isTaken, keys.map((key) => key[0])]).toEqual([!fails, ['c', 'o']]);
});
