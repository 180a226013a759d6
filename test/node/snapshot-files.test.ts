/** A snapshot that consists of the store's files brings the saved index with it, and the next start has both. */

import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type Bytes, bytesOf, keyOf, type Logger, present, SILENT_LOGGER } from '../../src/base/index.ts';
import { RealClock } from '../../src/clock/index.ts';
import type { AppliedState } from '../../src/node/apply/applied-state.ts';
import { SavedIndex } from '../../src/node/apply/saved-index.ts';
import { SnapshotInstall } from '../../src/node/snapshot/snapshot-install.ts';
import { takeSnapshot } from '../../src/node/snapshot/take-snapshot.ts';
import { configurationOf } from '../../src/raft/index.ts';
import { decodeChecked, encodeChecked, noteKey } from '../../src/storage/backend/record-encoding.ts';
import { recordKey } from '../../src/storage/backend/record-key.ts';
import {
  type DataDirectory,
  FILES_RECORDS_MIN,
  LevelDatabase,
  LevelDatabases,
  NodeDisk,
  SnapshotCorruptError,
} from '../../src/storage/index.ts';
import { filesInManifest } from '../../src/storage/level-manifest.ts';
import { chunksOf, given, openSmall } from '../suites/snapshot.suite.ts';
import { MemoryLogger } from '../support/memory-logger.ts';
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
    return keysAt(this.state.store).map((pair) => pair.split(' ')[0] ?? '');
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
  const { position, snapshot } = await takeSnapshot(
    { state: sender.state, savedIndex: sender.saved, logger: SILENT_LOGGER },
    true,
  );
  expect(position).toMatchObject({ index: 70, term: 1 });
  sender.put(71, 'later');
  const chunks = await chunksOf(snapshot);
  snapshot.close();
  await sender.end();
  return chunks;
}

test('the index comes with it, also for the next start', async () => {
  const logger = new MemoryLogger();
  const receiver = await Life.begin('receiver', logger);
  receiver.put(3, 'old');
  const staged = await receiver.directory.stageSnapshot(given(await snapshotOfMany()));
  expect(staged.backend.applied).toMatchObject({ index: 70, term: 1 });
  const loaded = receiver.saved.beside(staged);
  const state = await loaded.load();
  expect(loaded.isTaken).toBe(true);
  await staged.activate();
  await receiver.directory.wal.resetTo({ index: 70, term: 1, confState: Uint8Array.of() });
  const old = receiver.state.replace(state);
  receiver.saved.replaced(loaded);
  await old.close();
  await receiver.directory.removeReplaced();
  await receiver.directory.wal.append(entries(71, 71), hardState(1, 71));
  receiver.put(71, 'new');
  expect(receiver.keys()).toEqual([...many, 'new']);
  await receiver.end();

  const next = await Life.begin('receiver', logger);
  expect(next.saved.isTaken).toBe(true);
  expect(next.keys()).toEqual([...many, 'new']);
  expect(await readdir(`${root}/receiver/member`)).not.toContain('INDEX');
  await next.end();
  expect(logger.entries).toEqual([]);
});

test('two members that need a snapshot at the same time share one save of the index', async () => {
  const logger = new MemoryLogger();
  const sender = await Life.begin('sender', logger);
  sender.put(70, ...many);
  const take = () => takeSnapshot({ state: sender.state, savedIndex: sender.saved, logger }, true);
  for (const { snapshot } of await Promise.all([take(), take()])) {
    expect((await chunksOf(snapshot)).some((chunk) => keyOf(chunk.subarray(1, 6)) === 'INDEX')).toBe(true);
    snapshot.close();
  }
  await sender.end();
  expect(logger.entries).toEqual([]);
});

test('files that are no part of a store are rejected, and nothing is left', async () => {
  const [title, ...files] = await snapshotOfMany();
  const receiver = await Life.begin('receiver');
  const file = (name: string): Bytes => bytesOf(`${String.fromCharCode(name.length)}${name}content`);
  for (const bad of [file('../FORMAT'), file('LOCK'), file('000001.log'), bytesOf('\u00ff'), Uint8Array.of()]) {
    const chunks = given([title ?? expect.unreachable(), ...files, bad]);
    await expect(receiver.directory.stageSnapshot(chunks)).rejects.toThrow(SnapshotCorruptError);
  }
  await expect(
    receiver.directory.stageSnapshot(given([title ?? expect.unreachable(), file('CURRENT')])),
  ).rejects.toThrow();
  expect((await readdir(`${root}/receiver/member`)).toSorted()).toEqual(['FORMAT', 'db', 'wal']);
  await receiver.end();
});

test('long keys are whole in an index that is built from the files', async () => {
  const keys = Array.from({ length: FILES_RECORDS_MIN }, (_, i) =>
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

/** Moves the note of the saved index to where earlier builds have it. */
async function noteAsEarlier(name: string): Promise<void> {
  const table = await LevelDatabase.open(`${root}/${name}/member/db`);
  const key = noteKey('index');
  const crc = present(decodeChecked(key, present(table.get(key), 'the note')), 'its CRC');
  const batch = table.batch();
  batch.put('note/index', encodeChecked('note/index', crc));
  batch.delete(key);
  await batch.write();
  await table.close();
}

test('the index of an earlier build is built anew, from a snapshot and at a start', async () => {
  const earlier = await Life.begin('earlier');
  await earlier.directory.wal.append(entries(1, 1), hardState(1, 1));
  earlier.put(1, ...many);
  await earlier.end();
  await noteAsEarlier('earlier');
  const sender = await Life.begin('earlier');
  // Not by SavedIndex.pack, which would save the index anew.
  const packed = present(await sender.directory.pack(sender.state.backend, sender.directory.indexFile), 'files');

  const receiver = await Life.begin('receiver');
  const staged = await receiver.directory.stageSnapshot(packed.chunks);
  packed.close();
  const loaded = receiver.saved.beside(staged);
  expect(keysAt((await loaded.load()).store)).toEqual(keysAt(sender.state.store));
  expect(loaded.isTaken).toBe(false);
  await staged.discard();
  await receiver.end();
  expect([sender.saved.isTaken, sender.keys()]).toEqual([false, many]);
  await sender.end();

  const next = await Life.begin('earlier');
  expect([next.saved.isTaken, next.keys()]).toEqual([true, many]);
  await next.end();
});

test('saving the index makes no file of LevelDB that spans earlier records', async () => {
  const life = await Life.begin('member');
  life.put(1, ...many);
  await life.state.backend.checkpoint();
  (await life.saved.pack(life.state))?.close();
  expect(life.state.backend.getNote('index')).toBeDefined();
  await life.end();
  const path = `${root}/member/member/db`;
  const manifest = await readFile(`${path}/${(await readFile(`${path}/CURRENT`, 'latin1')).trim()}`);
  const files = present(filesInManifest(manifest), 'the files');
  expect(files.filter(({ first }) => first <= recordKey(MANY, 0))).toHaveLength(1);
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
