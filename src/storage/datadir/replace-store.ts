/**
 * Replaces a missing or corrupt store by the state of another member. The log must be intact:
 *
 *     log       mark 100, entries 101..250     its term, its vote and its entries stay: other members count on them
 *     store     corrupt
 *     state     from another member, after entry 240 (applied, so committed)
 *
 *     the log has the same entry 240              ->  the log is marked at 240, and this member continues from there
 *     the log ends before, or has another one     ->  at the next start the log restarts after the state, as after
 *                                                     a crash during a snapshot (data-directory.ts, installedAhead)
 *
 * A member with a corrupt log must leave its cluster: its votes and acknowledged entries are lost.
 */

import type { Bytes } from '../../base/index.ts';
import type { WalMetadata } from '../../codec/index.ts';
import type { Position } from '../../raft/index.ts';
import type { DurableBackend } from '../backend/backend.ts';
import type { FillStore } from '../backend/record-sink.ts';
import { type RecoveredWal, Wal } from '../wal/wal.ts';
import { upgradeFormat } from './claim-directory.ts';
import { type DataDirectoryOptions, MEMBER_OWNER } from './data-directory.ts';
import { type StagedSnapshot, StoreDirectory } from './store-directory.ts';

export interface ReplacementSource {
  /** The whole state of another member of the cluster. */
  readonly fetch: (own: WalMetadata) => FillStore;
  /** Raft's configuration in a state, in the form of the log's mark. */
  readonly confState: (state: DurableBackend) => Bytes;
}

/**
 * The store and the log must be closed. Rejects with WalCorruptError, with the error of `fetch`, or if the state is too
 * old; then nothing has changed.
 */
export async function replaceStore(
  options: DataDirectoryOptions,
  { fetch, confState }: ReplacementSource,
): Promise<Position> {
  const { disk, path, tables, backend } = options;
  await upgradeFormat(disk, `${path}/member`, MEMBER_OWNER);
  const log = await Wal.open(disk, options.walPath ?? `${path}/member/wal`, options.wal);
  try {
    const store = await StoreDirectory.besideCorrupt({ disk, tables, member: `${path}/member`, backend });
    const staged = await store.stage(fetch(log.metadata));
    try {
      return await install(log, staged, confState);
    } finally {
      // An activated store is only closed.
      await staged.discard();
    }
  } finally {
    await log.wal.close();
  }
}

async function install(
  { wal, snapshotMark, entries }: RecoveredWal,
  staged: StagedSnapshot,
  confState: ReplacementSource['confState'],
): Promise<Position> {
  const { index, term } = staged.backend.applied;
  if (index < snapshotMark.index) {
    throw new Error(`it ends with entry ${index}, but the log here begins after entry ${snapshotMark.index}`);
  }
  // Before the store is replaced: a crash in between leaves the corrupt one, and the operation can be repeated.
  const own = entries.find((entry) => entry.index === index);
  if (own?.term === term) await wal.markSnapshot({ index, term, confState: confState(staged.backend) });
  await staged.activate();
  return { index, term };
}
