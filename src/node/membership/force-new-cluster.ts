/**
 * --force-new-cluster: the cluster has lost its majority for good, and this member continues alone, with all its data.
 *
 *     log   ... 41  42  43 | committed as far as this member knows: 42
 *     then  ... 41  42  43  44 { voters: this one; the others are removed }   committed: 44
 *
 * Entries that are not known to be committed are kept. The commit index reaches the disk late, so acknowledged entries
 * may be among them. A write that was never acknowledged may take effect this way, as after any lost response.
 *
 * If the log removes this member, that entry stays too, and the new last entry takes it back.
 *
 * The other members must not be started again: they do not know that the cluster has continued without them.
 */

import { memberIdOf, raftId, storedEntry, storedHardState } from '../../codec/index.ts';
import { decodeMembershipChange, encodeMembershipChange, Membership } from '../../machine/index.ts';
import { configurationOf, type Entry, type Stored } from '../../raft/index.ts';
import type { Wal } from '../../storage/index.ts';
import { newestConfiguration } from '../log/stored-log.ts';

export interface Survivor {
  readonly id: bigint;
  /** The membership after entry `applied`. */
  readonly membership: Membership;
  readonly applied: number;
}

/** Appends the entry that leaves one voter. Returns what Raft starts from. Rejects if no entry has added the member. */
export async function forceNewCluster(found: Stored, survivor: Survivor, wal: Wal): Promise<Stored> {
  const { entries, hardState, snapshot } = found;
  const last = entries.at(-1) ?? snapshot;
  const self = raftId(survivor.id);
  const latest = newestConfiguration(found);
  const isAlone = latest.voters.length === 1 && latest.voters[0] === self && latest.learners.length === 0;
  const term = Math.max(hardState.term, last.term);
  if (isAlone) return { ...found, hardState: { ...hardState, commit: last.index } };
  const membership = membershipAt(survivor, entries);
  const known = membership.get(survivor.id);
  if (known === undefined) {
    throw new Error(
      `--force-new-cluster: member ${self} has never caught up with its cluster, and lacks its data. ` +
        'Go on with another member, or restore a backup',
    );
  }
  const added = [{ ...known, isLearner: false }];
  const others = new Set([...membership.list().map(({ id }) => id), ...latest.voters.map(memberIdOf)]);
  others.delete(survivor.id);
  const entry: Entry = {
    kind: 'configuration',
    index: last.index + 1,
    term,
    configuration: configurationOf([self]),
    data: encodeMembershipChange({ proposal: 0, added, removed: [...others] }),
  };
  const certain = { term, vote: hardState.vote, commit: entry.index };
  await wal.append([storedEntry(entry)], storedHardState(certain));
  return { hardState: certain, snapshot, entries: [...entries, entry] };
}

/** The members after the whole log is applied, with the survivor in any case. */
function membershipAt({ id, membership, applied }: Survivor, entries: readonly Entry[]): Membership {
  const later = new Membership(membership.snapshot());
  for (const entry of entries) {
    if (entry.kind !== 'configuration' || entry.index <= applied) continue;
    const change = decodeMembershipChange(entry.data);
    later.change({ ...change, removed: change.removed.filter((each) => each !== id) });
  }
  return later;
}
