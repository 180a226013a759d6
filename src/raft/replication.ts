/**
 * The leader's work: sends its log to the others (thesis 3.5) and advances the commit index (3.6.2).
 *
 * Nothing is sent at once. `replicate` runs before each Ready and sends each member what it lacks. So the proposals of
 * a whole event-loop iteration are sent in one message, together with the commit index.
 *
 * Only entries of the leader's own term are committed by counting (figure 3.7, which is figure 8 of the short paper).
 * An entry of an earlier term that is on a majority can still be overwritten by a leader that never saw it.
 *
 *     1: 1 2 | 4       1 leads term 4, has sent entry 2 (term 2) to a majority.
 *     2: 1 2           Were it committed now, and 1 crashed, 5 could still win term 5
 *     3: 1 2           with its entry of term 3, and overwrite entry 2 everywhere.
 *     4: 1             With the entry of term 4 on a majority, 5 cannot win,
 *     5: 1 3           and everything before it is committed too.
 */

import { assert, EMPTY_BYTES, present } from '../base/index.ts';
import { afterJoint } from './conf-change.ts';
import { type Configuration, isJoint, isVoter, type MemberId, membersOf } from './configuration.ts';
import { type Entry, entriesBytes, entryBytes } from './entry.ts';
import { Inflight } from './inflight.ts';
import type { MessageOf } from './message.ts';
import { Progress } from './progress.ts';
import { quorumIndex, voteResult } from './quorum.ts';
import { ReadRounds } from './read-index.ts';
import type { LeaderState, RaftState } from './state.ts';

/** An entry without its position, which the leader assigns. */
export type EntryContent =
  | { readonly kind: 'normal'; readonly data: Uint8Array }
  | { readonly kind: 'configuration'; readonly configuration: Configuration; readonly data: Uint8Array };

/** The election is won. The first entry is empty: with it, everything before can be committed (6.4). */
export function beginLeading(state: RaftState): void {
  const leadership: LeaderState = {
    role: 'leader',
    progress: new Map(),
    reads: new ReadRounds(state.limits.readsWaitingMax),
    heartbeatElapsed: 0,
    uncommittedBytes: 0,
    transfer: undefined,
    commitChecked: 0,
    commitDue: 0,
  };
  state.standing = leadership;
  state.setLeader(state.id);
  state.resetElectionTimer();
  updateMembers(state, leadership);
  appendOwn(state, leadership, [{ kind: 'normal', data: EMPTY_BYTES }]);
}

/** Puts entries into the leader's own log. Returns the index of the first. */
export function appendOwn(state: RaftState, leadership: LeaderState, contents: readonly EntryContent[]): number {
  const first = state.log.lastIndex + 1;
  const { term } = state;
  const entries = contents.map((content, i) => entryOf(content, first + i, term));
  for (const entry of entries) leadership.uncommittedBytes += entryBytes(entry);
  if (state.append(entries)) {
    updateMembers(state, leadership);
    // The new configuration may need fewer voters for entries that are there already.
    commitByQuorum(state, leadership);
  }
  return first;
}

/** Field by field: spreading costs three times as much, once for each write. */
function entryOf(content: EntryContent, index: number, term: number): Entry {
  const { kind, data } = content;
  if (kind === 'normal') return { kind, index, term, data };
  return { kind, index, term, data, configuration: content.configuration };
}

/** More of the leader's own log is on disk. */
export function onOwnLogStable(state: RaftState, leadership: LeaderState): void {
  const own = leadership.progress.get(state.id);
  if (own !== undefined) own.match = state.log.stable;
  commitByQuorum(state, leadership);
}

export function onAppendEntriesAccepted(
  state: RaftState,
  leadership: LeaderState,
  message: MessageOf<'appendEntriesAccepted'>,
): void {
  const progress = leadership.progress.get(message.from);
  if (progress === undefined) return;
  const { index } = message;
  assert(index <= state.log.lastIndex, () => `${message.from} accepted ${index}, beyond ${state.log.lastIndex}`);
  progress.active = true;
  progress.lazyCommit = message.lazyCommit ?? false;
  if (progress.accepted(index)) commitByQuorum(state, leadership);
}

export function onAppendEntriesRejected(
  state: RaftState,
  leadership: LeaderState,
  message: MessageOf<'appendEntriesRejected'>,
): void {
  const progress = leadership.progress.get(message.from);
  if (progress === undefined) return;
  progress.active = true;
  const { prevIndex, agreeIndex, agreeTerm } = message;
  progress.rejected(prevIndex, state.log.agreeingIndex(agreeIndex, agreeTerm));
}

export function onHeartbeatResponse(
  state: RaftState,
  leadership: LeaderState,
  message: MessageOf<'heartbeatResponse'>,
): void {
  const progress = leadership.progress.get(message.from);
  if (progress === undefined) return;
  progress.onHeartbeatResponse(progress.match < state.log.lastIndex);
  leadership.reads.confirm(message.from, message.round);
}

/**
 * The result of sending a snapshot. In both cases the member is probed at the latest when it next responds to a
 * heartbeat.
 */
export function onSnapshotReport(leadership: LeaderState, to: MemberId, arrived: boolean): void {
  const progress = leadership.progress.get(to);
  if (progress === undefined || progress.state !== 'snapshot') return;
  progress.becomeProbe((arrived ? Math.max(progress.snapshotIndex, progress.match) : progress.match) + 1);
  progress.waiting = true;
}

/** To every other member. The commit index in it is at most what the member is known to have of the leader's log. */
export function sendHeartbeats(state: RaftState, leadership: LeaderState): void {
  leadership.heartbeatElapsed = 0;
  for (const [id, progress] of leadership.progress) {
    if (id === state.id) continue;
    const commit = Math.min(progress.match, state.log.commit);
    state.send(id, { kind: 'heartbeat', commit, round: leadership.reads.round });
  }
}

/** Sends every member what it lacks, and serves reads. May be repeated. */
export function replicate(state: RaftState, leadership: LeaderState): void {
  const { reads } = leadership;
  if (reads.ready && state.hasCommittedInTerm) {
    reads.begin(state.log.commit, state.id);
    sendHeartbeats(state, leadership);
  }
  for (const batch of reads.takeConfirmed(state.configuration)) {
    for (const { from, requestId } of batch.reads) {
      hurry(leadership, from);
      state.respondToRead(from, requestId, batch.index);
    }
  }
  for (const [id, progress] of leadership.progress) {
    if (id !== state.id)
      sendAppends(state, id, progress, progress.lazyCommit ? leadership.commitDue : state.log.commit);
  }
}

/** The member waits for the commit index. */
export function hurry(leadership: LeaderState, id: MemberId): void {
  const progress = leadership.progress.get(id);
  if (progress !== undefined) progress.lazyCommit = false;
}

/** Whether the last commit is withheld from members that allow a lazy commit. */
export function owesCommit({ id, log }: RaftState, leadership: LeaderState): boolean {
  if (leadership.commitDue >= log.commit) return false;
  for (const [member, { lazyCommit, commitSent }] of leadership.progress) {
    if (lazyCommit && commitSent < log.commit && member !== id) return true;
  }
  return false;
}

/** The commit index alone is sent only if the member does not know `commitDue`. */
function sendAppends(state: RaftState, id: MemberId, progress: Progress, commitDue: number): void {
  const { log, limits } = state;
  while (!progress.paused) {
    const prevIndex = progress.next - 1;
    const prevTerm = log.termAt(prevIndex);
    if (prevTerm === undefined) {
      sendSnapshot(state, id, progress);
      return;
    }
    if (progress.next > log.lastIndex && !progress.owed && progress.commitSent >= commitDue) return;
    const entries = log.slice(progress.next, log.lastIndex, limits.appendBytesMax);
    const quiet = entries.length === 0 && !progress.owed && progress.state === 'replicate';
    state.send(id, { kind: 'appendEntries', prevIndex, prevTerm, entries, commit: log.commit, quiet });
    const bytes = entriesBytes(entries);
    progress.sent(prevIndex + entries.length, bytes, log.commit);
  }
}

/** Not to a member that is silent or leaving, because a snapshot is large. */
function sendSnapshot(state: RaftState, id: MemberId, progress: Progress): void {
  if (!progress.active || progress.departing) return;
  const index = state.log.applied;
  // This member may still be installing a snapshot that it has received.
  if (index < state.log.offset.index) return;
  const term = present(state.log.termAt(index), `the term of applied entry ${index}`);
  progress.becomeSnapshot(index);
  state.send(id, {
    kind: 'installSnapshot',
    snapshot: { index, term, configuration: state.configurations.at(index) },
  });
}

/** Commits what a quorum has on disk, if it is of this term. */
function commitByQuorum(state: RaftState, leadership: LeaderState): void {
  const { log } = state;
  const matchOf = (id: MemberId): number => leadership.progress.get(id)?.match ?? 0;
  const index = Math.max(quorumIndex(state.configuration, matchOf), additionIndex(state, matchOf));
  if (index <= log.commit || log.termAt(index) !== state.term) return;
  const firstOfTerm = log.agreeingIndex(index, state.term - 1) + 1;
  for (let i = Math.max(log.commit + 1, firstOfTerm); i <= index; i++) {
    leadership.uncommittedBytes -= entryBytes(log.entryAt(i));
  }
  // Members must know at once who belongs to the cluster.
  if (state.configurations.latestIndex > log.commit) leadership.commitDue = index;
  log.commitTo(index);
  onConfigurationCommitted(state, leadership);
}

/**
 * The entry that adds a voter needs only the voters before it. Returns how far these have the log, up to that entry,
 * until it is committed. Otherwise a cluster of one could never grow: the second member would have to confirm its own
 * addition before it can know of the cluster.
 *
 *     1 leads alone     appends [voters 1 2]     on the disk of 1: committed     later entries need 1 and 2
 *
 * This is safe. A member without that entry needs a majority of the earlier voters to lead, and one of these has the
 * entry.
 */
function additionIndex({ configurations, log }: RaftState, matchOf: (id: MemberId) => number): number {
  const { latest, latestIndex } = configurations;
  if (latestIndex <= log.commit) return 0;
  const before = configurations.at(latestIndex - 1);
  if (isJoint(before) || !before.voters.every((id) => latest.voters.includes(id))) return 0;
  return Math.min(latestIndex, quorumIndex(before, matchOf));
}

/**
 * The commit index has advanced. Ends a joint configuration, or the leadership of a member that is no voter any more
 * (4.2.2).
 */
function onConfigurationCommitted(state: RaftState, leadership: LeaderState): void {
  const { configuration, configurations, log } = state;
  if (configurations.latestIndex > log.commit) return;
  if (isJoint(configuration)) {
    if (!configuration.autoLeave) return;
    appendOwn(state, leadership, [
      { kind: 'configuration', configuration: afterJoint(configuration), data: EMPTY_BYTES },
    ]);
  } else if (!isVoter(configuration, state.id)) {
    // The others must learn that the change is committed before this member steps down.
    replicate(state, leadership);
    state.becomeFollower(state.term, undefined);
  }
}

/** The configuration has changed: each of its members gets a progress, and removed members are marked. */
function updateMembers(state: RaftState, leadership: LeaderState): void {
  const { log, limits, configuration } = state;
  const { progress } = leadership;
  const members = new Set(membersOf(configuration));
  for (const id of members) {
    // A member that returns starts over, because it may have lost its disk meanwhile.
    if (progress.get(id)?.departing === false) continue;
    const inflight = new Inflight(limits.inflightMessagesMax, limits.inflightBytesMax);
    const fresh = new Progress(log.lastIndex + 1, inflight);
    fresh.owed = true;
    if (id === state.id) fresh.match = log.stable;
    progress.set(id, fresh);
  }
  for (const [id, one] of progress) if (!members.has(id)) one.departing = true;
  const { transfer } = leadership;
  if (transfer !== undefined && !configuration.voters.includes(transfer.target)) leadership.transfer = undefined;
}

/**
 * Once in an election timeout: whether a quorum was heard from since the last check (6.2), and whether this member's
 * disk has what the others had committed by then. A leader whose disk stalls would send heartbeats but serve no client:
 * it applies nothing, and its log grows in memory. Also drops removed members.
 */
export function checkQuorum(state: RaftState, leadership: LeaderState): boolean {
  const { progress } = leadership;
  const isAlive = voteResult(state.configuration, (id) => id === state.id || (progress.get(id)?.active ?? false));
  const isSettled = state.configurations.latestIndex <= state.log.commit;
  for (const [id, one] of progress) {
    if (one.departing && isSettled) progress.delete(id);
    else one.active = id === state.id;
  }
  const isWriting = state.log.stable >= leadership.commitChecked;
  leadership.commitChecked = state.log.commit;
  return isAlive === 'won' && isWriting;
}
