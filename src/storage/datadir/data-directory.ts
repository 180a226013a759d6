/**
 * Opens what a member keeps on disk.
 *
 *     <data-dir>/member/FORMAT    "watchraft 2": the owner and the format
 *     <data-dir>/member/db/       the store (LevelDB); or db-<n>, see store-directory.ts
 *     <data-dir>/member/wal/      the write-ahead log
 *
 * The store is opened first. LevelDB locks its directory with fcntl, and the kernel releases that lock when the process
 * ends, however it ends. So two processes never share a data directory, and a dead process never blocks the next start.
 *
 * Then the log is compared with the store. An entry is applied after it was synced, and the log is marked after the
 * store is durable. So after any crash
 *
 *     snapshot mark of the log <= applied index of the store <= last index of the log
 *
 * must hold. If it does not, files were removed or came from elsewhere. There is one exception: a crash after a
 * snapshot replaced the store and before the log was reset. Then the log is behind, or has other entries at the same
 * indexes, which were never committed. It must restart after the snapshot: `installedAhead`.
 */

import type { WalMetadata } from '../../codec/index.ts';
import {
  BackendCorruptError,
  type BackendOptions,
  DataDirectoryError,
  type DurableBackend,
} from '../backend/backend.ts';
import type { Tables } from '../backend/ordered-table.ts';
import type { FillStore } from '../backend/record-sink.ts';
import { type Disk, isOutOfSpace } from '../disk/disk.ts';
import { type RecoveredWal, Wal, type WalOptions } from '../wal/wal.ts';
import { WalCorruptError } from '../wal/wal-error.ts';
import { claimWal } from '../wal/wal-owner.ts';
import { EMPTY_HARD_STATE, EMPTY_SNAPSHOT_MARK, hasWal } from '../wal/wal-reader.ts';
import { removeSpares } from '../wal/wal-segment.ts';
import { claimDirectory, restored, upgradeFormat, writable } from './claim-directory.ts';
import { IndexFile } from './index-file.ts';
import { type StagedSnapshot, StoreDirectory } from './store-directory.ts';

/** The name in FORMAT. */
export const MEMBER_OWNER = 'watchraft';

export interface DataDirectoryOptions {
  readonly disk: Disk;
  /** --data-dir. Created if it is missing. */
  readonly path: string;
  /** --wal-dir, for a log outside of the data directory. Created if it is missing. */
  readonly walPath?: string | undefined;
  /** For a new log. An existing one keeps its own. */
  readonly metadata: WalMetadata;
  readonly wal?: WalOptions;
  /** Must not open a table that another process has open. */
  readonly tables: Tables;
  readonly backend: BackendOptions;
  /** A snapshot will be restored into the new directory. It cannot be opened again before `restored` is called. */
  readonly isForRestore?: boolean;
}

/** The two parts of a data directory. */
export type StoredPart = 'write-ahead log' | 'store';

export interface DataDirectory extends RecoveredWal {
  readonly backend: DurableBackend;
  readonly indexFile: IndexFile;
  /** The directory of each part, for messages. */
  readonly paths: Readonly<Record<StoredPart, string>>;
  /**
   * The store came with a snapshot that the log does not know of. The log's mark and entries are void; its term and
   * vote are valid. wal.resetTo must be called before anything else.
   */
  readonly installedAhead: boolean;
  /** The store that was opened came with a snapshot: from another member, or by a restore. */
  readonly isFromSnapshot: boolean;
  /**
   * Writes a state beside the store and opens it: a snapshot from another member, or from a file. Rejects with
   * SnapshotRejectedError, or with an error of `fill` or of the disk, and leaves nothing behind then.
   *
   * To install it, call activate(), then wal.resetTo(its position). Write nothing before that is done. Then close the
   * old backend and call removeReplaced().
   */
  stage(fill: FillStore): Promise<StagedSnapshot>;
  /** Removes the store that was replaced, which must be closed. The next start does it otherwise. */
  removeReplaced(): Promise<void>;
  /** The restore is complete. */
  restored(): Promise<void>;
}

/**
 * Opens or creates the data directory. Rejects with DataDirectoryError, WalCorruptError or BackendCorruptError, and
 * leaves nothing open then.
 */
export async function openDataDirectory(options: DataDirectoryOptions): Promise<DataDirectory> {
  const { disk, path } = options;
  const walPath = options.walPath ?? `${path}/member/wal`;
  const member = `${path}/member`;
  await writable(path, async () => {
    await disk.makeDirectory(path);
    await disk.makeDirectory(member);
    await claimDirectory(disk, member, MEMBER_OWNER, options.isForRestore);
    await disk.makeDirectory(walPath);
  });
  const store = await StoreDirectory.find({ disk, tables: options.tables, member, backend: options.backend });
  const backend = await writable(store.path, () => openStore(options, walPath, store));
  try {
    if (options.walPath !== undefined) await writable(walPath, () => claimWal(disk, walPath, path));
    const log = await openLog(options, walPath, store, backend);
    // After the comparison: if log and store do not fit, the other directories may be what is needed.
    await store.removeOthers();
    // The index of a store that came with a snapshot is in the store's directory, unless an earlier release saved it.
    const own = new IndexFile(disk, store.path);
    const indexFile = (await own.exists()) ? own : new IndexFile(disk, member);
    return {
      backend,
      indexFile,
      ...log,
      isFromSnapshot: store.installed !== undefined,
      paths: { 'write-ahead log': walPath, store: path },
      stage: (fill) => store.stage(fill),
      removeReplaced: () => store.removeOthers(),
      restored: () => restored(disk, member, MEMBER_OWNER),
    };
  } catch (error) {
    await backend.close();
    throw error;
  }
}

/**
 * Whether the store in a claimed directory is known to be without entries, as after a kill during the first start. It
 * does not look at the log. Rejects with DataDirectoryError if the store cannot be opened.
 */
export async function isStoreUnused(
  options: Pick<DataDirectoryOptions, 'disk' | 'path' | 'tables' | 'backend'>,
): Promise<boolean> {
  const { disk } = options;
  const member = `${options.path}/member`;
  try {
    await claimDirectory(disk, member, MEMBER_OWNER);
  } catch (error) {
    // An unfinished restore, or an unknown format.
    if (error instanceof DataDirectoryError) return false;
    throw error;
  }
  try {
    const store = await StoreDirectory.find({ ...options, member });
    const backend = await writable(store.path, () => store.open(() => upgradeFormat(disk, member, MEMBER_OWNER)));
    const { index } = backend.applied;
    await backend.close();
    return index === 0;
  } catch (error) {
    if (error instanceof BackendCorruptError) return false;
    throw error;
  }
}

/**
 * On a full disk the store cannot be opened. Then what an earlier process was making when it ended must go first, or
 * the member could never start again.
 */
async function openStore(
  { disk, path, walPath: separate }: DataDirectoryOptions,
  walPath: string,
  store: StoreDirectory,
): Promise<DurableBackend> {
  const upgrade = (): Promise<void> => upgradeFormat(disk, `${path}/member`, MEMBER_OWNER);
  try {
    return await store.open(upgrade);
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
    // Nobody else uses the directory, because LevelDB had the lock.
    if (separate === undefined) await removeSpares(disk, walPath);
    await store.removeOthers();
    return await store.open(upgrade);
  }
}

type OpenedLog = RecoveredWal & Pick<DataDirectory, 'installedAhead'>;

async function openLog(
  options: DataDirectoryOptions,
  directory: string,
  store: StoreDirectory,
  backend: DurableBackend,
): Promise<OpenedLog> {
  const { disk, metadata } = options;
  const applied = backend.applied.index;
  if (!(await hasWal(disk, directory))) {
    if (applied > 0) throw new WalCorruptError(directory, 0, `there is no log, but the store holds entry ${applied}`);
    const wal = await writable(directory, () => Wal.create(disk, directory, metadata, options.wal));
    const empty = { hardState: EMPTY_HARD_STATE, snapshotMark: EMPTY_SNAPSHOT_MARK, entries: [], cut: undefined };
    return { wal, metadata, ...empty, installedAhead: false };
  }
  const log = await writable(directory, () => Wal.open(disk, directory, options.wal));
  const { index } = log.snapshotMark;
  // Nothing was applied to such a store, because the log did not know of it.
  const isLogBehind = store.installed !== undefined && index < store.installed.index;
  if (isLogBehind && applied === store.installed.index) return { ...log, installedAhead: true };
  if (!isLogBehind && applied <= log.wal.lastIndex && applied >= index) return { ...log, installedAhead: false };

  await log.wal.close();
  if (applied < Math.max(index, store.installed?.index ?? 0)) {
    const reason = `it ends with entry ${applied}, but ${isLogBehind ? 'began with' : 'the log begins after'} entry ${isLogBehind ? store.installed.index : index}`;
    throw new BackendCorruptError(store.path, reason);
  }
  throw new WalCorruptError(
    directory,
    0,
    `it ends with entry ${log.wal.lastIndex}, but the store holds entry ${applied}`,
  );
}
