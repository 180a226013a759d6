/**
 * Creates a data directory from a snapshot file, for a member of a new cluster. Each first member is restored from the
 * same file with the same options. So all hold the same state after the same entry, and their logs begin behind it.
 *
 *     snapshot    the state after entry 4711; members a, b, c of the old cluster
 *     restored    the same state with the new cluster's members; its log will begin behind entry 4711
 *
 * Clients of the old cluster may know revisions that are newer than the snapshot. If the new cluster used these
 * revisions again for other changes, such a client would miss those. `bump` prevents this: it raises the revision and
 * compacts everything before.
 */

import type { Clock } from '../base/index.ts';
import { encodeConfiguration, raftId } from '../codec/index.ts';
import { type ClusterMember, CONFIGURATION_STATE, encodeMembership, MEMBERSHIP_STATE } from '../machine/index.ts';
import { configurationOf } from '../raft/index.ts';
import type { DataDirectory, FillStore, StagedSnapshot } from '../storage/index.ts';
import { AppliedState } from './apply/applied-state.ts';

export interface RestoreOptions {
  /** Must be new, empty and opened for a restore. It is closed at the end. */
  readonly directory: DataDirectory;
  /** Writes the state of the snapshot. */
  readonly fill: FillStore;
  /** Resolves when the source is known to be whole. No member can start in the directory before. */
  readonly checked: Promise<void>;
  readonly members: readonly ClusterMember[];
  /** Raises the revision by this, and compacts everything before; 0: neither. */
  readonly bump: number;
  readonly clock: Clock;
}

export interface Restored {
  readonly revision: number;
}

/** Rejects with SnapshotCorruptError, or with the disk's error. The directory is unusable then. */
export async function restoreSnapshot(options: RestoreOptions): Promise<Restored> {
  const { directory, fill, checked, members, bump, clock } = options;
  let staged: StagedSnapshot | undefined;
  try {
    staged = await directory.stage(fill);
    const { backend } = staged;
    let revision = backend.mark.currentRevision;
    if (bump > 0) {
      const { store } = await AppliedState.load(backend, clock);
      store.restart(bump);
      revision = store.currentRevision;
    }
    backend.putState(MEMBERSHIP_STATE, encodeMembership({ members, removed: [] }));
    backend.putState(CONFIGURATION_STATE, encodeConfiguration(configurationOf(members.map(({ id }) => raftId(id)))));
    backend.commit(backend.applied);
    await backend.checkpoint();
    await checked;
    await staged.activate();
    await backend.close();
    await directory.restored();
    await directory.wal.close();
    await directory.backend.close();
    return { revision };
  } catch (error) {
    // The first error says more than one from the closing.
    await Promise.allSettled([staged?.discard(), directory.wal.close(), directory.backend.close()]);
    throw error;
  }
}
