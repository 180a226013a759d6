/**
 * The node broken on purpose: one promise at a time, by a change of a line or two in a copy of src. A simulation that
 * cannot find these proves little about the code as it is.
 *
 *     npm run sim -- --mutant NAME --seed N     simulates one
 *     npm run sim -- --mutants all              whether each is found, and by which seed
 *
 * mutants.test.ts repeats some of what is written down here.
 */

import type { Patch } from './plant.ts';

export interface Mutant {
  readonly name: string;
  readonly breaks: string;
  readonly patches: readonly Patch[];
  /** A seed whose simulation finds it. */
  readonly foundBy: number;
}

function mutant(foundBy: number, name: string, breaks: string, file: string, from: string, to: string): Mutant {
  return { name, breaks, foundBy, patches: [{ file, from, to }] };
}

export const MUTANTS: readonly Mutant[] = [
  // ---- Raft and its log ----
  mutant(
    1,
    'vote-before-persist',
    'a vote is granted before it is on disk',
    'raft/election.ts',
    "  state.sendOncePersisted(from, { kind: 'requestVoteResponse', granted });",
    "  state.send(from, { kind: 'requestVoteResponse', granted });",
  ),
  mutant(
    1,
    'accept-before-persist',
    'entries are acknowledged before they are on disk',
    'raft/follower.ts',
    "  state.sendOncePersisted(from, { kind: 'appendEntriesAccepted', index });",
    "  state.send(from, { kind: 'appendEntriesAccepted', index });",
  ),
  mutant(
    12,
    'commit-older-term',
    'entries of earlier terms are committed by counting (figure 3.7)',
    'raft/replication.ts',
    'if (index <= log.commit || log.termAt(index) !== state.term) return;',
    'if (index <= log.commit) return;',
  ),
  mutant(
    1,
    'ack-before-sync',
    'the log says that a group is on disk before it is synced',
    'storage/wal/wal.ts',
    '    await this.#file.sync();\n    this.#options.onSync',
    '    void this.#file.sync().catch(() => undefined);\n    this.#options.onSync',
  ),
  mutant(
    64,
    'sync-error-forgotten',
    'a sync that failed is taken for one that worked',
    'storage/wal/wal.ts',
    '    await this.#file.sync();\n    this.#options.onSync',
    '    await this.#file.sync().catch(() => undefined);\n    this.#options.onSync',
  ),
  mutant(
    1,
    'end-not-written-anew',
    'what the kernel alone may have is relied on after a start',
    'storage/wal/wal-bounds.ts',
    '  file.write(unsynced, position - unsynced.length);',
    '  file.write(unsynced.subarray(0, 0), position);',
  ),
  mutant(
    1,
    'vote-forgotten-at-start',
    'the vote on disk is not read at the start',
    'node/log/stored-log.ts',
    'const known = { term: currentTerm, vote, commit:',
    'const known = { term: currentTerm, vote: vote === undefined ? vote : undefined, commit:',
  ),
  mutant(
    77,
    'read-without-round',
    'reads are served without asking a quorum',
    'raft/read-index.ts',
    'const round = quorumIndex(voters, (id) => this.#confirmed.get(id) ?? 0);',
    'const round = voters.voters.length * 0 + quorumIndex({ voters: [], votersOutgoing: [] }, () => 0);',
  ),
  mutant(
    18,
    'read-not-applied',
    'a linearizable read does not wait until the index is applied',
    'node/read/reader.ts',
    'await this.#applier.reached(await this.#log.readIndex());',
    'await this.#log.readIndex();',
  ),
  mutant(
    1,
    'lost-too-early',
    'a proposal is taken for lost, and made again, while the leader that took it still leads',
    'node/propose/proposal-tracker.ts',
    'if (batch.term < term) lost.push(',
    'if (batch.term <= term) lost.push(',
  ),
  mutant(
    24,
    'replaced-as-refused',
    'a proposal that may be in a snapshot is refused definitely',
    'node/propose/proposal-tracker.ts',
    "proposal.failed(new RequestError('leaderChanged'));",
    "proposal.failed(new RequestError('noLeader'));",
  ),
  mutant(
    1,
    'ask-before-persist',
    'a candidate asks for votes before its term and vote are on disk',
    'raft/election.ts',
    "state.sendOncePersisted(id, { kind: 'requestVote', lastIndex",
    "state.send(id, { kind: 'requestVote', lastIndex",
  ),
  mutant(
    1,
    'vote-twice',
    'a vote is given to whoever asks',
    'raft/election.ts',
    'const isFree = state.vote === from || (state.vote === undefined && state.leader === undefined);',
    'const isFree = true;',
  ),
  mutant(
    1,
    'vote-for-short-log',
    'votes are given whatever the log of the candidate',
    'raft/election.ts',
    'const isUpToDate = state.log.isUpToDate({ index: lastIndex, term: lastTerm });',
    'const isUpToDate = lastIndex >= 0 && lastTerm >= 0;',
  ),
  mutant(
    4,
    'leader-counts-unwritten',
    'the leader counts its own entries before they are on disk',
    'raft/replication.ts',
    'own.match = state.log.stable',
    'own.match = state.log.lastIndex',
  ),
  mutant(
    1,
    'commit-by-half',
    'of an even number of voters, half are enough to commit',
    'raft/quorum.ts',
    'return sorted[voters.length - majority(voters.length)] as number;',
    'return sorted[Math.floor(voters.length / 2)] as number;',
  ),
  mutant(
    2,
    'heartbeat-commits-anything',
    "a heartbeat tells of a commit index that the follower's log may not agree with",
    'raft/replication.ts',
    'const commit = Math.min(progress.match, state.log.commit);',
    'const commit = Math.max(0 * progress.match, Math.min(state.log.commit, progress.next - 1));',
  ),
  mutant(
    1,
    'apply-before-persist',
    'committed entries are applied before they are on the own disk',
    'raft/log.ts',
    'const entries = this.slice(this.#applying + 1, Math.min(this.#commit, this.#stable), bytesMax);',
    'const entries = this.slice(this.#applying + 1, this.#commit, bytesMax);',
  ),
  mutant(
    2,
    'read-before-own-commit',
    'a leader serves reads before it has committed in its own term',
    'raft/replication.ts',
    'if (reads.ready && state.hasCommittedInTerm) {',
    'if (reads.ready) {',
  ),
  mutant(
    46,
    'emptied-disk-forgiven',
    'a member whose disk was emptied votes and acknowledges under its old id',
    'node/membership/exclusion.ts',
    "return emptyLog && this.hasHadLog(id) ? 'dataLost' : undefined;",
    'return undefined;',
  ),
  // ---- Applying, storing, snapshots ----
  {
    name: 'applied-twice',
    breaks: 'after a restart the last entry that was applied is applied again',
    foundBy: 1,
    patches: [
      {
        file: 'node/apply/applier.ts',
        from: 'this.#index = options.state.backend.applied.index;',
        to: 'this.#index = Math.max(0, options.state.backend.applied.index - 1);',
      },
      {
        file: 'node/boot.ts',
        from: 'transport, applied: backend.applied.index }',
        to: 'transport, applied: Math.max(0, backend.applied.index - 1) }',
      },
    ],
  },
  mutant(
    1,
    'applied-index-ahead',
    'the applied index is written before what was applied',
    'storage/backend/record-backend.ts',
    '      applied: this.#applied,\n      mark: this.#mark,',
    '      applied: { ...this.#applied, index: this.#applied.index + 1 },\n      mark: this.#mark,',
  ),
  mutant(
    1,
    'snapshot-without-log',
    'a snapshot is installed and the log goes on as it was',
    'node/log/raft-log.ts',
    'await wal.resetTo({ index, term, confState: encodeConfiguration(configuration) });',
    'await Promise.resolve({ index, term, confState: encodeConfiguration(configuration) });',
  ),
  mutant(
    1,
    'members-not-replaced',
    'a snapshot replaces the store, and who the members are stays as it was',
    'node/apply/applied-state.ts',
    'return this.parts.machine;',
    'return ((this as { first?: Machine }).first ??= this.parts.machine);',
  ),
  mutant(
    1,
    'applier-not-replaced',
    'the applier does not hear that a snapshot has taken it further',
    'node/node.ts',
    'this.#applier.replaced(mark);',
    '',
  ),
  mutant(
    2,
    'compaction-takes-last',
    'a compaction takes the newest revision at or below it of a living key as well',
    'mvcc/key-index.ts',
    'dropped === dropsMax || isPutAt(lastWords, lastAt) ||',
    'dropped === dropsMax || (isPutAt(lastWords, lastAt) && !isNewestLater) ||',
  ),
  // ---- Leases ----
  mutant(
    1716380379,
    'renewed-while-ending',
    'a lease is renewed though its revocation may be in the log',
    'lease/lessor.ts',
    'if (mayBeLogged) this.#timed.set(row, IS_ENDING, 1);',
    'if (mayBeLogged) this.#timed.set(row, IS_ENDING, 0);',
  ),
  mutant(
    8,
    'renewal-forgotten',
    'a renewal is answered, and the lease ends when it would have without',
    'lease/lessor.ts',
    'Math.max(this.#timed.get(row, ENDS_AT), at)',
    'Math.min(this.#timed.get(row, ENDS_AT), at)',
  ),
  mutant(
    8,
    'leases-not-extended',
    'a new leader ends every lease at once',
    'lease/lessor.ts',
    'now + this.#extensionMs + leftMs(lease)',
    'now + 0 * this.#extensionMs * leftMs(lease)',
  ),
  // ---- Watching ----
  mutant(
    12,
    'watchers-not-restored',
    'watchers are not moved back to unsynced when a snapshot replaces the store',
    'watch/watcher-states.ts',
    'next: this.isNotifying ? this.rev : this.rev + 1 });',
    'next: rev + 1 });',
  ),
  mutant(
    1,
    'restore-forgotten',
    'the watchable store does not hear that the state was replaced',
    'node/node.ts',
    'this.#parts.watchable.restore();',
    '',
  ),
  mutant(
    4,
    'victim-forgets-batch',
    'a victim forgets the batch that did not fit',
    'watch/move-victims.ts',
    'watcher.send(watcher.unsent, watcher.minRev - 1);',
    'true;',
  ),
  mutant(
    8,
    'victim-reads-batch-again',
    'a victim keeps its cursor before the batch that it holds',
    'watch/watcher-states.ts',
    '    stream.unsentBytes += bytes;\n    watcher.minRev = events.lastRevision + 1;',
    '    stream.unsentBytes += bytes;',
  ),
  mutant(
    1,
    'start-at-next',
    'a watcher from a revision of the past begins one behind it',
    'watch/watcher-states.ts',
    '      watcher.minRev = startRev;\n      this.toUnsynced',
    '      watcher.minRev = startRev + 1;\n      this.toUnsynced',
  ),
  mutant(
    1,
    'bookmark-too-soon',
    'a bookmark does not wait for the watchers that lag',
    'watch/watcher-states.ts',
    'stream.behind === 0 && !stream.anyStartsAfter',
    'stream.behind >= 0 && !stream.anyStartsAfter',
  ),
  mutant(
    4,
    'slow-count-leaks',
    'a watcher that is cancelled while it lags stays in the gauge',
    'watch/watcher-states.ts',
    'this.gauges.slowWatchers += is ? 1 : -1;',
    "this.gauges.slowWatchers += is ? 1 : state === 'gone' ? 0 : -1;",
  ),
  mutant(
    4,
    'victim-loses-events',
    'the events that did not fit into the channel are dropped',
    'watch/watcher-states.ts',
    'watcher.unsent = watcher.wanted(events);',
    'watcher.unsent = undefined;',
  ),
  mutant(
    8,
    'batch-ends-one-late',
    'a batch says that the revision which found no place was in it',
    'watch/watcher-batch.ts',
    'this.moreRev = revision;',
    'this.moreRev = revision + 1;',
  ),
  mutant(
    12,
    'revision-in-parts',
    'watchers are told of a part of a revision that is read over several passes',
    'watch/large-revision.ts',
    'if (from > 0) yield;',
    'if (from > 0) break;',
  ),
  mutant(
    8,
    'last-chunk-lost',
    'only the first chunk of a large revision is sent',
    'watch/large-revision.ts',
    'next: to < this.#to ? to : undefined',
    'next: undefined',
  ),
  mutant(
    2,
    'window-ends-one-late',
    'a pass that ends early counts the revision that it did not read',
    'watch/sync-window.ts',
    '        this.end = revision;\n',
    '        this.end = revision + 1;\n',
  ),
  mutant(
    12,
    'revision-cut-in-two',
    'a batch may end within a transaction',
    'watch/watcher-batch.ts',
    'if (revision !== this.#newest) {',
    'if (revision !== this.#newest || this.events.sizeBytes(prevKv) >= BATCH_BYTES_MAX) {',
  ),
  mutant(
    2,
    'compaction-told-twice',
    'a watcher whose history is gone is told so twice',
    'watch/watcher-states.ts',
    '    watcher.stream.announceCompaction(watcher, compactRev);',
    '    watcher.stream.announceCompaction(watcher, compactRev);\n    watcher.stream.announceCompaction(watcher, compactRev);',
  ),
  mutant(
    2,
    'compaction-not-told',
    'a watcher whose history is gone is forgotten in silence',
    'watch/watcher-states.ts',
    '    watcher.stream.announceCompaction(watcher, compactRev);',
    '',
  ),
  mutant(
    2,
    'compaction-told-too-soon',
    'a watcher that stands just at the compact revision is cancelled',
    'watch/watcher-group.ts',
    'if (watcher.minRev < compactRev) compacted',
    'if (watcher.minRev <= compactRev) compacted',
  ),
  mutant(
    2,
    'compaction-passed-over',
    'a watcher whose history is gone goes on with what is left',
    'watch/watcher-group.ts',
    'if (watcher.minRev < compactRev) compacted.push(watcher);',
    'if (watcher.minRev < compactRev && watcher.minRev < 0) compacted.push(watcher);',
  ),
  mutant(
    1,
    'future-told-early',
    'a watcher that starts in the future is told of what comes before',
    'watch/notify.ts',
    'if (watcher.minRev <= rev) {',
    'if (watcher.minRev !== rev + 1) {',
  ),
  mutant(
    8,
    'told-twice',
    'a watcher that is told of a revision in one slice may be told again in the next',
    'watch/notify.ts',
    'if (watcher.send(events, rev)) watcher.minRev = rev + 1;\n        else',
    'if (!watcher.send(events, rev))',
  ),
  mutant(
    12,
    'future-lost-by-restore',
    'a watcher that starts in the future is moved to the present by a snapshot',
    'watch/watcher-states.ts',
    'first.minRev = Math.max(first.minRev, next);',
    'first.minRev = next;',
  ),
  mutant(
    2,
    'cancelled-leaves-events',
    'what waits for a watcher is sent though it was cancelled',
    'watch/watch-stream.ts',
    'this.#dropped(this.#channel.drop(watcher));',
    '',
  ),
  mutant(
    4,
    'pending-count-leaks',
    'events that are dropped with their watcher stay in the gauge',
    'watch/watch-stream.ts',
    'if (events > 0) this.#watchable.dequeued(events, false);',
    'if (events < 0) this.#watchable.dequeued(events, false);',
  ),

  // ---- Replicas ----
  mutant(
    35,
    'replica-reads-early',
    'a replica answers a linearizable read before it has what the cluster had',
    'replica/replica-member.ts',
    'return header.revision;',
    'return 0;',
  ),
  mutant(
    35,
    'replica-copies-too-late',
    'a replica copies the state one revision after the one that it takes it for',
    'replica/copy/copy-state.ts',
    'upstream.range({ range, revision, limit,',
    'upstream.range({ range, revision: revision + 1, limit,',
  ),
  mutant(
    51,
    'replica-copies-silently',
    'the watchers of a replica are not told that it was copied anew',
    'replica/replica.ts',
    '    this.watchable.restore();\n',
    '',
  ),
];

export function mutantOf(name: string): Mutant {
  const found = MUTANTS.find((one) => one.name === name);
  if (found === undefined) throw new Error(`no mutant is called ${name}: ${MUTANTS.map((one) => one.name).join(', ')}`);
  return found;
}
