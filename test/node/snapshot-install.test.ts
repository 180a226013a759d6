/** A member's data on LevelDB, while snapshots from other members are received and installed. */

import { createHash } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type Bytes, bytesOf, type Logger, present, SILENT_LOGGER } from '../../src/base/index.ts';
import { RealClock } from '../../src/clock/index.ts';
import type { AppliedState } from '../../src/node/apply/applied-state.ts';
import { SavedIndex } from '../../src/node/apply/saved-index.ts';
import { SnapshotInstall } from '../../src/node/apply/snapshot-install.ts';
import { configurationOf } from '../../src/raft/index.ts';
import { decodeChecked, encodeChecked, noteKey } from '../../src/storage/backend/record-encoding.ts';
import { openLayout } from '../../src/storage/backend/table-layout.ts';
import { type DataDirectory, LevelDatabase, LevelDatabases, NodeDisk } from '../../src/storage/index.ts';
import { chunksOf, given, openSmall } from '../suites/snapshot.suite.ts';
import { openFilesIn } from '../support/open-files.ts';
import { keysAt } from '../support/restored-state.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import { entries, hardState } from '../support/wal-entry.ts';

const clock = new RealClock();
/** Enough that the index is saved for it. */
const MANY = 3000;

let root: string;
beforeEach(async () => {
  root = await makeTemporaryDirectory();
});
afterEach(async () => {
  vi.restoreAllMocks();
  await removeDirectory(root);
});

/** One life of a member's data. */
class Life {
  readonly directory: DataDirectory;
  readonly saved: SavedIndex;
  readonly state: AppliedState;

  private constructor(directory: DataDirectory, saved: SavedIndex, state: AppliedState) {
    this.directory = directory;
    this.saved = saved;
    this.state = state;
  }

  static async begin(name: string, logger: Logger = SILENT_LOGGER): Promise<Life> {
    const directory = await openSmall({ disk: new NodeDisk(), tables: new LevelDatabases(), path: `${root}/${name}` });
    const saved = new SavedIndex({ directory, clock, logger });
    return new Life(directory, saved, await saved.load());
  }

  put(index: number, ...keys: readonly string[]): void {
    for (const key of keys) {
      const value = bytesOf(`value of ${key}`);
      this.state.store.apply({
        kind: 'put',
        key,
        value,
        lease: 0n,
        prevKv: false,
        ignoreValue: false,
        ignoreLease: false,
      });
    }
    this.state.backend.commit({ index, term: 1 });
  }

  keys(): string[] {
    return keysAt(this.state.store).map((line) => line.split(' ')[0] ?? '');
  }

  async end(): Promise<void> {
    await this.saved.stop(this.state);
    await this.state.backend.close();
    await this.directory.wal.close();
  }
}

const many = Array.from({ length: MANY }, (_, i) => `key-${String(i).padStart(5, '0')}`);

async function snapshotOfMany(): Promise<Bytes[]> {
  const sender = await Life.begin('sender');
  sender.put(70, ...many);
  const snapshot = await sender.state.backend.snapshot();
  expect(snapshot.applied).toMatchObject({ index: 70, term: 1 });
  sender.put(71, 'later');
  const chunks = await chunksOf(snapshot);
  await sender.end();
  return chunks;
}

test('long keys are whole in an index that is built from the records', async () => {
  const keys = Array.from({ length: 3000 }, (_, i) =>
    createHash('shake128', { outputLength: 225 }).update(String(i)).digest('base64'),
  );
  const first = await Life.begin('member');
  const put = { kind: 'put', lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false } as const;
  for (const key of keys) first.state.store.apply({ ...put, key, value: bytesOf('v') });
  await first.directory.wal.append(entries(1, 1), hardState(1, 1));
  first.put(1);
  await first.end();
  await first.directory.indexFile.remove();

  const next = await Life.begin('member');
  next.put(1, ...keys);
  expect(next.state.store.keys).toBe(keys.length);
  await next.end();
});

/** Moves the note of the saved index to where builds before 0.2.0 have it. */
async function noteAsEarlier(name: string): Promise<void> {
  const table = await openLayout(await LevelDatabase.open(`${root}/${name}/member/db`));
  const key = noteKey('index');
  const crc = present(decodeChecked(key, present(table.get(key), 'the note')), 'its CRC');
  const batch = table.batch();
  batch.put('note/index', encodeChecked('note/index', crc));
  batch.delete(key);
  await batch.write();
  await table.close();
}

test('an index from before 0.2.0 is rebuilt at a start', async () => {
  const earlier = await Life.begin('earlier');
  await earlier.directory.wal.append(entries(1, 1), hardState(1, 1));
  earlier.put(1, ...many);
  await earlier.end();
  await noteAsEarlier('earlier');
  const sender = await Life.begin('earlier');
  expect([sender.saved.isTaken, sender.keys()]).toEqual([false, many]);
  await sender.end();

  const next = await Life.begin('earlier');
  expect([next.saved.isTaken, next.keys()]).toEqual([true, many]);
  await next.end();
});

/** Receives the chunks as the snapshot of entry `index`. Raft accepts it if `isNeeded`. */
function receive({ directory, saved, state }: Life, chunks: Bytes[], index: number, isNeeded = false): Promise<void> {
  const snapshot = { index, term: 1, configuration: configurationOf(['1', '2']) };
  const install: SnapshotInstall = new SnapshotInstall({
    clock,
    logger: SILENT_LOGGER,
    directory,
    state,
    savedIndex: saved,
    step: () => (isNeeded ? install.install(snapshot) : Promise.resolve()),
    replaced: () => undefined,
    readsEnded: () => Promise.resolve(),
    saved: () => undefined,
  });
  return install.receive({ kind: 'installSnapshot', from: '1', to: '2', term: 1, snapshot }, given(chunks));
}

test('snapshots that cannot be used are removed, and the next one is received', async () => {
  const chunks = await snapshotOfMany();
  const receiver = await Life.begin('receiver');
  await expect(receive(receiver, chunks, 69)).rejects.toThrow('holds the state after entry 70');
  vi.spyOn(SavedIndex.prototype, 'load').mockRejectedValueOnce(new Error('EIO'));
  await expect(receive(receiver, chunks, 70)).rejects.toThrow('EIO');
  await receive(receiver, chunks, 70);
  expect((await readdir(`${root}/receiver/member`)).toSorted()).toEqual(['FORMAT', 'db', 'wal']);
  await receiver.end();
});

test('a snapshot that is not needed leaves no file open', async () => {
  const receiver = await Life.begin('receiver');
  await receive(receiver, await snapshotOfMany(), 70);
  expect(await openFilesIn(`${root}/receiver/member/db-1`)).toEqual([]);
  await receiver.end();
});

test('a snapshot stays if the disk fails after it was named as the store', async () => {
  const chunks = await snapshotOfMany();
  const receiver = await Life.begin('receiver');
  vi.spyOn(NodeDisk.prototype, 'syncDirectory').mockImplementation(async (path) => {
    if ((await readdir(path)).includes('DB')) throw new Error('EIO');
  });
  await expect(receive(receiver, chunks, 70, true)).rejects.toThrow('EIO');
  vi.restoreAllMocks();
  await receiver.end();
  const next = await Life.begin('receiver');
  expect(next.keys()).toEqual(many);
  await next.end();
});
