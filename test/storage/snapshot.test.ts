import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { below, present, SeededPrng } from '../../src/base/index.ts';
import { SNAPSHOT_CHUNK_BYTES_MAX } from '../../src/peer/index.ts';
import { encodePeerSnapshot, fromPeerSnapshot } from '../../src/snapshot/index.ts';
import { STATE_CHUNK_BYTES_MAX } from '../../src/snapshot/peer/peer-writer.ts';
import { storedKey } from '../../src/storage/backend/table-layout.ts';
import {
  BackendCorruptError,
  type DataDirectory,
  DISK_FULL_RETRY_MS,
  LevelDatabases,
  NodeDisk,
  openDataDirectory,
  SNAPSHOTS_STAGED_MAX,
  type StagedSnapshot,
  type Tables,
  WalCorruptError,
} from '../../src/storage/index.ts';
import { scanned } from '../suites/backend.suite.ts';
import {
  CONFIGURATION,
  chunksOf,
  closeAll,
  fill,
  filled,
  given,
  openSmall,
  snapshotSuite,
} from '../suites/snapshot.suite.ts';
import { MemoryDisk } from '../support/memory-disk.ts';
import { MemoryTables } from '../support/memory-tables.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import { UNBATCHED } from '../support/unbatched.ts';
import { entries, hardState, METADATA } from '../support/wal-entry.ts';

const SEED = Number(process.env['SNAPSHOT_SEED'] ?? 20_260_104);
const RUNS = Number(process.env['SNAPSHOT_RUNS'] ?? 60);

snapshotSuite('LevelDB', async () => {
  const path = await makeTemporaryDirectory();
  return { disk: new NodeDisk(), tables: new LevelDatabases(), path, dispose: () => removeDirectory(path) };
});

snapshotSuite('memory', async () => ({
  disk: new MemoryDisk(),
  tables: new MemoryTables(),
  path: '/data',
  dispose: async () => undefined,
}));

test("a chunk is not larger than the transport's limit", () => {
  expect(STATE_CHUNK_BYTES_MAX).toBeLessThanOrEqual(SNAPSHOT_CHUNK_BYTES_MAX);
});

/** A snapshot of records 2..`to` after entry `index`. */
async function snapshotOf(to: number, index: number, term: number): Promise<Uint8Array[]> {
  const sender = await openSmall({ disk: new MemoryDisk(), tables: new MemoryTables(), path: '/sender' });
  fill(sender.backend, 2, to, index, term);
  const chunks = await chunksOf(await sender.backend.snapshot());
  await closeAll(sender);
  return chunks;
}

test('a changed or truncated snapshot is rejected', async () => {
  const [whole] = await snapshotOf(5, 3, 1);
  const directory = await openSmall({ disk: new MemoryDisk(), tables: new MemoryTables(), path: '/data' });
  for (let at = 0; at < present(whole, 'a chunk').length; at++) {
    const corrupt = present(whole, 'a chunk').slice();
    corrupt[at] = (corrupt[at] ?? 0) ^ (1 << (at % 8));
    await expect(directory.stage(fromPeerSnapshot(given([corrupt]))), `byte ${at}`).rejects.toThrow('damaged');
    await expect(directory.stage(fromPeerSnapshot(given([corrupt.subarray(0, at)]))), `until ${at}`).rejects.toThrow(
      'damaged',
    );
  }
  await closeAll(directory);
});

test("corruption on the sender's disk fails the snapshot", async () => {
  const directory = await openSmall({ disk: new MemoryDisk(), tables: new MemoryTables(), path: '/data' });
  const record = 'r0000000000000300000000';
  for (const [key, value] of [
    [record, new Uint8Array(20)],
    [record, undefined],
    [`state/${CONFIGURATION}`, new Uint8Array(20)],
    ['r00000000000003', new Uint8Array(20)],
  ] as const) {
    const tables = new MemoryTables();
    const sender = await openSmall({ disk: new MemoryDisk(), tables, path: '/sender' }, () => undefined);
    fill(sender.backend, 2, 5, 4);
    await sender.backend.checkpoint();
    present(tables.at('/sender/member/db'), 'the table').tamper(storedKey(key), value);
    const send = async () => directory.stage(fromPeerSnapshot(encodePeerSnapshot(await sender.backend.snapshot())));
    await expect(send(), key).rejects.toThrow(
      value === undefined ? 'it should hold 4 records, but there are 3' : `"${key}" is not as it was written`,
    );
    await closeAll(sender);
  }
  await closeAll(directory);
});

test('snapshots are received although the remains of earlier ones cannot be removed', async () => {
  const tables = new MemoryTables();
  const busy: Tables = {
    list: (directory) => tables.list(directory),
    open: (path) => tables.open(path),
    remove: () => Promise.reject(new Error('the directory is not empty')),
  };
  const directory = await openSmall({ disk: new MemoryDisk(), tables: busy, path: '/data' });
  for (let count = 0; count < SNAPSHOTS_STAGED_MAX; count++) {
    await expect(directory.stage(fromPeerSnapshot(given([])))).rejects.toThrow('it ends too soon');
  }
  const staged = await directory.stage(fromPeerSnapshot(given(await snapshotOf(9, 5, 1))));
  await staged.backend.close();
  await closeAll(directory);
});

test('a full disk is reported for the store in use only', async () => {
  const tables = new MemoryTables();
  const clock = new SimulatedClock();
  const reported: boolean[] = [];
  const directory = await openDataDirectory({
    disk: new MemoryDisk(),
    tables,
    path: '/data',
    metadata: METADATA,
    wal: { segmentBytes: 4096 },
    backend: {
      ...UNBATCHED,
      clock,
      onFailure: (error) => expect.unreachable(error.message),
      onSpaceChange: (isFull) => void reported.push(isFull),
    },
  });
  const full = Object.assign(new Error('no room'), { code: 'ENOSPC' });
  present(tables.at('/data/member/db'), 'the store').failWrites(full);
  fill(directory.backend, 2, 3, 2);
  await expect(directory.backend.checkpoint()).rejects.toThrow('no room');
  expect(reported).toEqual([true]);

  const staged = await directory.stage(fromPeerSnapshot(given(await snapshotOf(9, 5, 1))));
  await staged.activate();
  expect(reported).toEqual([true, false]);
  // The old store is still tried again.
  clock.advance(DISK_FULL_RETRY_MS);
  await directory.backend.close();
  expect(reported).toEqual([true, false]);
  await staged.backend.close();
  await directory.wal.close();
});

test('a corrupt or missing name of the store in use is an error', async () => {
  const disk = new MemoryDisk();
  const tables = new MemoryTables();
  const directory = await openSmall({ disk, tables, path: '/data' });
  const staged = await directory.stage(fromPeerSnapshot(given(await snapshotOf(9, 5, 1))));
  await staged.activate();
  await directory.wal.resetTo({ index: 5, term: 1, confState: new Uint8Array(0) });
  await closeAll(directory);
  await directory.removeReplaced();
  await staged.backend.close();

  const { length } = disk.bytesOf('/data/member/DB');
  for (let at = 0; at < length; at++) {
    const copy = disk.copy();
    const file = copy.bytesOf('/data/member/DB');
    file[at] = (file[at] ?? 0) ^ 1;
    await expect(openSmall({ disk: copy, tables, path: '/data' }), `byte ${at}`).rejects.toThrow(BackendCorruptError);
  }
  const without = disk.copy();
  await without.remove('/data/member/DB');
  await expect(openSmall({ disk: without, tables, path: '/data' })).rejects.toThrow('it is missing; there is db-1');
  await tables.remove('/data/member/db-1');
  await expect(openSmall({ disk, tables, path: '/data' })).rejects.toThrow('it is missing; there is nothing');
});

test('a store that is ahead of its log without a snapshot is rejected', async () => {
  const disk = new MemoryDisk();
  const tables = new MemoryTables();
  const before = await openSmall({ disk, tables, path: '/data' });
  const staged = await before.stage(fromPeerSnapshot(given(await snapshotOf(9, 5, 1))));
  await staged.activate();
  await before.wal.append(entries(1, 3), hardState(1, 3));
  await closeAll(before);
  fill(staged.backend, 10, 11, 7);
  await staged.backend.close();
  await expect(openSmall({ disk, tables, path: '/data' })).rejects.toThrow(WalCorruptError);
});

/** Its process is killed as it makes the new name of the store in use durable. */
class KilledAmidSwitch extends MemoryDisk {
  isArmed = false;

  override syncDirectory(directory: string): Promise<void> {
    return this.isArmed ? Promise.reject(new Error('killed')) : super.syncDirectory(directory);
  }
}

test('a store is removed only after the name of the new one is durable', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const disk = new KilledAmidSwitch();
    const tables = new MemoryTables();
    const before = await openSmall({ disk, tables, path: '/data' });
    const staged = await before.stage(fromPeerSnapshot(given(await snapshotOf(9, 5, 1))));
    disk.isArmed = true;
    await expect(staged.activate()).rejects.toThrow('killed');
    const restarted = disk.kill();
    await openSmall({ disk: restarted, tables, path: '/data' });
    const random = new SeededPrng(seed);
    const after = { disk: restarted.crash(random), tables: tables.crash(random), path: '/data' };
    const { backend } = await openSmall(after, () => undefined);
    expect(backend.applied, `seed ${seed}`).toEqual({ index: 5, term: 1 });
  }
});

/** By the index of their last entry, which is its term as well. */
const snapshots = new Map<number, Promise<Uint8Array[]>>();

function snapshotAt(index: number): Promise<Uint8Array[]> {
  const snapshot = snapshots.get(index) ?? snapshotOf(index, index, index);
  snapshots.set(index, snapshot);
  return snapshot;
}

/** A member that applies its log and installs snapshots. Beside it is what must hold after a crash. */
class Life {
  disk = new MemoryDisk();
  tables = new MemoryTables();
  readonly random: SeededPrng;
  directory: DataDirectory | undefined;
  /** The applied index, and the records 2..index that go with it, below which nothing may fall. */
  durable = 0;
  newest = 0;
  aheads = 0;

  constructor(random: SeededPrng) {
    this.random = random;
  }

  /** The work of a member from one start to its end. Rejects when the power fails. */
  async run(steps: number): Promise<void> {
    let backend = present(this.directory, 'an open directory').backend;
    const { wal } = present(this.directory, 'an open directory');
    for (let step = 0; step < steps; step++) {
      const kind = below(this.random, 5);
      if (kind === 0) {
        const staged = await this.#stage();
        if (below(this.random, 4) === 0) {
          await staged.discard();
          continue;
        }
        await staged.activate();
        const { index, term } = staged.backend.applied;
        this.durable = index;
        this.newest = index;
        await wal.resetTo({ index, term, confState: present(staged.backend.getState(CONFIGURATION), CONFIGURATION) });
        await backend.close();
        backend = staged.backend;
        await present(this.directory, 'an open directory').removeReplaced();
      } else if (kind === 1) {
        const { index } = await backend.checkpoint();
        this.durable = Math.max(this.durable, index);
      } else {
        const index = wal.lastIndex + 1;
        await wal.append(entries(index, index, index), hardState(index, index));
        // Entries that were in the log and not in the store come first.
        fill(backend, this.newest + 1 + (this.newest === 0 ? 1 : 0), index, index, index);
        this.newest = index;
      }
    }
  }

  async #stage(): Promise<StagedSnapshot> {
    // All entries in the log are committed, and Raft installs no snapshot below them.
    const index = present(this.directory, 'an open directory').wal.lastIndex + 1 + below(this.random, 10);
    return present(this.directory, 'an open directory').stage(fromPeerSnapshot(given(await snapshotAt(index))));
  }

  async crash(): Promise<void> {
    this.disk = this.disk.crash(this.random);
    this.tables = this.tables.crash(this.random);
    await this.open();
  }

  async open(): Promise<void> {
    // Failures of an earlier process are ignored.
    this.directory = await openSmall({ disk: this.disk, tables: this.tables, path: '/data' }, () => undefined);
    const { backend, wal, installedAhead } = this.directory;
    const { index, term } = backend.applied;
    expect(index).toBeGreaterThanOrEqual(this.durable);
    expect(await scanned(backend)).toEqual(index < 2 ? [] : filled(2, index));
    if (installedAhead) {
      this.aheads++;
      expect(index).toBe(this.directory.backend.applied.index);
      await wal.resetTo({ index, term, confState: present(backend.getState(CONFIGURATION), CONFIGURATION) });
    }
    expect(wal.lastIndex).toBeGreaterThanOrEqual(index);
    this.durable = 0;
    this.newest = index;
    const stores = (await this.tables.list('/data/member')).filter((name) => name.startsWith('db'));
    expect(stores).toHaveLength(1);
  }
}

test('a crash at any moment leaves the old store or the snapshot, and a log that fits', async () => {
  let aheads = 0;
  await fc.assert(
    fc.asyncProperty(fc.nat(), async (seed) => {
      const life = new Life(new SeededPrng(seed));
      await life.open();
      for (let lives = 0; lives < 4; lives++) {
        let failure: unknown;
        const running = life.run(12).catch((error: unknown) => {
          failure = error;
        });
        const ticks = below(life.random, 500);
        for (let tick = 0; tick < ticks; tick++) await Promise.resolve();
        expect(failure, 'nothing fails while there is power').toBeUndefined();
        await life.crash();
        await running;
      }
      aheads += life.aheads;
    }),
    { seed: SEED, numRuns: RUNS },
  );
  expect(aheads, 'crashes between the switch and the log').toBeGreaterThan(3);
});
