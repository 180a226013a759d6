/**
 * What Raft starts from:
 *
 *     a new cluster         its first entry, the same on every first member
 *     a log on disk         as it is
 *     a snapshot installed  a crash came before the log recorded it: the log begins behind it
 */

import { present } from '../../base/index.ts';
import {
  decodeConfiguration,
  entryMemory,
  raftEntry,
  raftHardState,
  raftId,
  storedEntry,
  storedHardState,
  type WalEntry,
} from '../../codec/index.ts';
import { type ClusterMember, CONFIGURATION_STATE, encodeMembershipChange } from '../../machine/index.ts';
import {
  bootstrapped,
  type Configuration,
  EMPTY_CONFIGURATION,
  type Entry as RaftEntry,
  type Stored,
} from '../../raft/index.ts';
import type { DataDirectory } from '../../storage/index.ts';
import type { NodeIdentity } from '../node-parts.ts';

export interface FirstStart {
  readonly identity: NodeIdentity;
  /** The first members of a new cluster. Empty if this member joins a running cluster. */
  readonly firstMembers: readonly ClusterMember[];
}

export async function storedLog(directory: DataDirectory, options: FirstStart): Promise<Stored> {
  const { hardState, entries, snapshotMark, wal } = directory;
  if (options.firstMembers.length > 0 && isUnbegun(directory, options.identity)) {
    const added = options.firstMembers;
    const first = bootstrapped(
      added.map(({ id }) => raftId(id)),
      encodeMembershipChange({ proposal: 0, added, removed: [] }),
    );
    await wal.append(first.entries.map(storedEntry), storedHardState(first.hardState));
    return first;
  }
  if (directory.installedAhead) return await beginBehindSnapshot(directory);
  const { index, term, confState } = snapshotMark;
  const configuration = confState.length === 0 ? EMPTY_CONFIGURATION : decodeConfiguration(confState);
  const { term: currentTerm, vote, commit } = raftHardState(hardState);
  // The commit index on disk may be too low, because it is written only together with other changes. Everything applied
  // was committed.
  const known = { term: currentTerm, vote, commit: Math.max(commit, directory.backend.applied.index) };
  return { hardState: known, snapshot: { index, term, configuration }, entries: entries.map(kept) };
}

/** The configuration at the end of the log, committed or not. */
export function newestConfiguration({ entries, snapshot }: Stored): Configuration {
  return entries.findLast((entry) => entry.kind === 'configuration')?.configuration ?? snapshot.configuration;
}

/**
 * Whether a first member must still write its first entry: its log is new, or an earlier start ended before that entry
 * was on disk. Without a term it has promised nothing to anybody.
 */
function isUnbegun({ backend, hardState, metadata, snapshotMark }: DataDirectory, own: NodeIdentity): boolean {
  const isOfThisCluster = metadata.clusterId === own.clusterId && metadata.nodeId === own.memberId;
  return isOfThisCluster && hardState.term === 0 && snapshotMark.index === 0 && backend.applied.index === 0;
}

/** The entry with a copy of its data, which was a view of a whole file. */
function kept(entry: WalEntry): RaftEntry {
  return raftEntry({ ...entry, data: entryMemory.copy(entry.data) });
}

/** Makes the log begin behind the snapshot that is installed. */
async function beginBehindSnapshot({ backend, hardState, wal }: DataDirectory): Promise<Stored> {
  const { index, term } = backend.applied;
  const confState = present(backend.getState(CONFIGURATION_STATE), 'the configuration in a snapshot');
  await wal.resetTo({ index, term, confState });
  const { term: currentTerm, vote } = raftHardState(hardState);
  const snapshot = { index, term, configuration: decodeConfiguration(confState) };
  return {
    hardState: { term: Math.max(currentTerm, term), vote: currentTerm < term ? undefined : vote, commit: index },
    snapshot,
    entries: [],
  };
}
