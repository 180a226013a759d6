/**
 * How a follower handles its leader's messages (thesis 3.5, 5): it takes entries and snapshots, and advances its commit
 * index. What it accepts is acknowledged once it is on disk.
 */

import type { MessageOf } from './message.ts';
import type { RaftState } from './state.ts';

export class EntriesLostError extends Error {
  override readonly name = 'EntriesLostError';

  /** `acknowledged`: the last entry that the leader knows to be on this member's disk. */
  constructor(acknowledged: number, lastIndex: number) {
    super(`entry ${acknowledged} was acknowledged, and the log ends with entry ${lastIndex}`);
  }
}

/** Every leader has the entries that are committed here, unless it has another history. */
class ForeignLogError extends Error {
  override readonly name = 'ForeignLogError';

  constructor(leader: string, index: number) {
    super(
      `the leader ${leader} has another entry ${index} than the one that this member has committed, so their data is ` +
        'not of one cluster. After a restore, every member must start from the same snapshot',
    );
  }
}

/** Throws ForeignLogError. */
export function onAppendEntries(state: RaftState, message: MessageOf<'appendEntries'>): void {
  const { log } = state;
  const { from, prevIndex, prevTerm, entries, quiet } = message;
  if (prevIndex < log.commit) {
    // An old message. The leader's log has everything that is committed here, so that much can be acknowledged.
    if (quiet) return;
    state.sendOncePersisted(from, { kind: 'appendEntriesAccepted', index: log.commit });
    return;
  }
  if (log.termAt(prevIndex) !== prevTerm) {
    if (prevIndex === log.commit) throw new ForeignLogError(from, prevIndex);
    const agreeIndex = log.agreeingIndex(prevIndex, prevTerm);
    const agreeTerm = log.termAt(agreeIndex) ?? 0;
    state.send(from, { kind: 'appendEntriesRejected', prevIndex, agreeIndex, agreeTerm });
    return;
  }
  // Only a conflict truncates the log: a delayed message must not remove what a later one has brought.
  const news = entries.findIndex((entry) => !log.has(entry));
  if (news >= 0) {
    const { unwrittenBytesMax, unappliedBytesMax } = state.limits;
    // The disk cannot keep up, or the state machine.
    if (log.unstableBytes >= unwrittenBytesMax || log.unappliedBytes >= unappliedBytesMax) return;
    const fresh = entries.slice(news);
    const from = prevIndex + 1 + news;
    if (from <= log.lastIndex) state.truncate(from);
    state.append(fresh);
  }
  const index = prevIndex + entries.length;
  // Entries after the last one of this message may come from another leader.
  log.commitTo(Math.min(message.commit, index));
  if (quiet) return;
  state.sendOncePersisted(from, { kind: 'appendEntriesAccepted', index });
}

/** Throws EntriesLostError. A leader names no commit index beyond what this member has acknowledged. */
export function onHeartbeat(state: RaftState, message: MessageOf<'heartbeat'>): void {
  const { lastIndex } = state.log;
  if (message.commit > lastIndex) throw new EntriesLostError(message.commit, lastIndex);
  state.log.commitTo(message.commit);
  state.send(message.from, { kind: 'heartbeatResponse', round: message.round });
}

/** The owner has the snapshot's whole state. This decides whether it is installed. */
export function onInstallSnapshot(state: RaftState, message: MessageOf<'installSnapshot'>): void {
  const { log } = state;
  const { snapshot, from } = message;
  if (snapshot.index > log.commit) {
    // If the log has the snapshot's last entry, it has all entries before it too, and those behind may stay.
    if (log.has(snapshot)) log.commitTo(snapshot.index);
    else state.restore(snapshot);
  }
  state.sendOncePersisted(from, { kind: 'appendEntriesAccepted', index: log.commit });
}
