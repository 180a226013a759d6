/**
 * Every start checks all records: before it serves, or meanwhile if it has a saved index. Compacted records that have
 * come back are deleted. Anything else is corruption.
 */

import { describe, expect, test, vi } from 'vitest';
import { type Bytes, bytesOf, SILENT_LOGGER } from '../../src/base/index.ts';
import type { AppliedState } from '../../src/node/apply/applied-state.ts';
import { SavedIndex } from '../../src/node/apply/saved-index.ts';
import { IndexFile } from '../../src/storage/datadir/index-file.ts';
import { RecordBackend, recordKey } from '../../src/storage/index.ts';
import { MemoryDisk } from '../support/memory-disk.ts';
import { MemoryTable } from '../support/memory-table.ts';
import { keysAt } from '../support/restored-state.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { UNBATCHED } from '../support/unbatched.ts';

const MEMBER = '/member';
const REPAIRED = 'repaired the store: deleted compacted records that had come back';

/** The revisions of records that the compaction removes. */
const OVERWRITTEN = [2, 3];
const DELETED = [5, 6];
const TOMBSTONE = 7;
const CREATED_AGAIN = 9;
const LIVE = 4;

/** A member's store and saved index, which outlive its process. */
class Stored {
  readonly table = new MemoryTable();
  readonly disk = new MemoryDisk();
  /** Every row that was ever written. */
  readonly #rows = new Map<string, Bytes | undefined>();
  keys: string[] = [];

  static async compacted(hasIndex: boolean): Promise<Stored> {
    const stored = new Stored();
    await stored.disk.makeDirectory(MEMBER);
    const { saved, state } = await stored.#start([]);
    const { backend, store } = state;
    for (const change of ['a', 'a', 'a', 'b', 'c', '-b', '-c', 'd', '-d', 'e', 'd']) write(state, change);
    await backend.checkpoint();
    for (const key of stored.table.keys()) stored.#rows.set(key, stored.table.get(key));
    const job = store.compact(store.currentRevision - 1);
    while (!job.step(100));
    backend.commit({ index: 1, term: 1 });
    stored.keys = keysAt(store);
    await saved.stop(state);
    if (!hasIndex) await stored.disk.remove(`${MEMBER}/INDEX`);
    await backend.close();
    return stored;
  }

  bringBack(...revisions: readonly number[]): void {
    for (const main of revisions) this.table.tamper(recordKey(main, 0), this.#rows.get(recordKey(main, 0)));
  }

  /** Starts, and waits for the check of all records. Rejects with the corruption that was found. */
  async check(): Promise<{ keys: string[]; warnings: string[] }> {
    const warnings: string[] = [];
    const { clock, logger, saved, state } = await this.#start(warnings);
    let corruption: Error | undefined;
    saved.check((error) => {
      corruption = error;
    });
    const isOver = (): boolean => !saved.isTaken || corruption !== undefined || logger.debug.mock.calls.length > 0;
    while (!isOver()) {
      clock.advance(1000);
      await new Promise((resolve) => setImmediate(resolve));
    }
    const keys = corruption === undefined ? keysAt(state.store) : [];
    await state.backend.close();
    if (corruption !== undefined) throw corruption;
    return { keys, warnings };
  }

  async #start(warnings: string[]) {
    const backend = await RecordBackend.open(this.table.open(), { ...UNBATCHED, onFailure: () => undefined });
    const logger = { ...SILENT_LOGGER, debug: vi.fn(), warn: (message: string) => void warnings.push(message) };
    const clock = new SimulatedClock();
    const saved = new SavedIndex({
      directory: { backend, indexFile: new IndexFile(this.disk, MEMBER) },
      clock,
      logger,
    });
    return { clock, logger, saved, state: await saved.load() };
  }
}

/** 'a' puts the key, '-a' deletes it. */
function write({ backend, store }: AppliedState, change: string): void {
  const options = { lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };
  if (change.startsWith('-')) {
    store.apply({ kind: 'deleteRange', range: { key: change.slice(1), end: undefined }, prevKv: false });
  } else store.apply({ kind: 'put', key: change, value: bytesOf('v'), ...options });
  backend.commit({ index: 1, term: 1 });
}

describe.each([true, false])('with a saved index: %s', (hasIndex) => {
  test.each([
    ['an overwritten value', [2]],
    ['a deleted key', [5]],
    ['a tombstone', [TOMBSTONE]],
    ['a key that was deleted and created again', [CREATED_AGAIN]],
    ['all of these', [...OVERWRITTEN, 5, TOMBSTONE, 6, CREATED_AGAIN]],
  ])('%s came back: the store is repaired, once', async (_, revisions) => {
    const stored = await Stored.compacted(hasIndex);
    const rows = stored.table.keys();
    stored.bringBack(...revisions);
    expect(await stored.check()).toEqual({ keys: stored.keys, warnings: [REPAIRED] });
    expect(stored.table.keys()).toEqual(rows);
    expect(await stored.check()).toEqual({ keys: stored.keys, warnings: [] });
  });

  test('a changed record is corruption', async () => {
    const stored = await Stored.compacted(hasIndex);
    stored.table.tamper(recordKey(LIVE, 0), new Uint8Array(20));
    await expect(stored.check()).rejects.toThrow(`record "${recordKey(LIVE, 0)}" is not as it was written`);
  });

  test.each([
    [[], 'it should hold 3 records, but there are 2'],
    [[2], 'some records are missing'],
    [[...OVERWRITTEN, 5], 'it should hold 3 records, but there are 5'],
  ])('a missing record is corruption, also beside the strays %j: nothing is deleted', async (revisions, message) => {
    const stored = await Stored.compacted(hasIndex);
    stored.bringBack(...revisions);
    stored.table.tamper(recordKey(LIVE, 0), undefined);
    const rows = stored.table.keys();
    await expect(stored.check()).rejects.toThrow(message);
    expect(stored.table.keys()).toEqual(rows);
  });
});

test.each([true, false])(
  'two deleted keys that came back are distinguished from live ones by the index: %s',
  async (hasIndex) => {
    const stored = await Stored.compacted(hasIndex);
    stored.bringBack(...DELETED);
    const expected = hasIndex ? { keys: stored.keys, warnings: [REPAIRED] } : expect.stringContaining('there are 5');
    expect(await stored.check().catch(String)).toEqual(expected);
  },
);
