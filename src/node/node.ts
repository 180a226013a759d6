/**
 * One member: the cores (store, machine, watchable store), and the parts that drive them.
 *
 *     propose -> Proposer -> ReplicatedLog -> Applier -> Machine -> Store -> WatchableStore
 *     range   -> Reader ---> ReplicatedLog (which index?) -> Applier (is it applied?) -> Store
 *
 * The services above see it as a Member. boot.ts creates it.
 */

import type { AuthStore } from '../auth/index.ts';
import { type Bytes, RequestError, SeededPrng } from '../base/index.ts';
import type { MachineRequest } from '../machine/index.ts';
import type { RangeOperation, RangeResult, RevisionEvents, Store } from '../mvcc/index.ts';
import { RateLimitedLog } from '../ops/index.ts';
import {
  EntriesLostError,
  type Entry,
  type Message,
  type MessageOf,
  type Position,
  type SnapshotMark,
  type SoftState,
} from '../raft/index.ts';
import type { SavedSnapshot } from '../snapshot/index.ts';
import { BackendCorruptError, BackendFailedError } from '../storage/index.ts';
import type { WatchableStore } from '../watch/index.ts';
import { Applier } from './apply/applier.ts';
import { SnapshotInstall } from './apply/snapshot-install.ts';
import { AuthTracker } from './auth/simple-tokens.ts';
import { LeaseCalls } from './lease/lease-calls.ts';
import { type EndedLease, endedLease, LeaseKeeper } from './lease/lease-keeper.ts';
import { Checkpointer } from './log/checkpointer.ts';
import type { LogOwner, TakenSnapshot } from './log/log.ts';
import type { RaftLog } from './log/raft-log.ts';
import { AutoCompaction, proposeCompaction } from './maintenance/auto-compaction.ts';
import { Compactor } from './maintenance/compactor.ts';
import { Defragmentation } from './maintenance/defragmentation.ts';
import { snapshotForBackup, snapshotForPeer } from './maintenance/take-snapshot.ts';
import type { ClusterMember, HashAt, Member, MemberStatus, Outcome, Proposal, Reads } from './member.ts';
import { ClusterEventLog } from './membership/cluster-event-log.ts';
import { DataLostError, MemberRemovedError } from './membership/exclusion.ts';
import { KnownPeers } from './membership/known-peers.ts';
import { MembershipChanges } from './membership/membership-changes.ts';
import { publishAttributes } from './membership/publish.ts';
import type { NodeParts } from './node-parts.ts';
import { Proposer } from './propose/proposer.ts';
import { DiskFullTransfer, DiskSpace, type StoredPart } from './quota/disk-space.ts';
import { MemoryQuota } from './quota/memory-quota.ts';
import { mayAddData } from './quota/no-space-alarm.ts';
import { Quota } from './quota/quota.ts';
import { Reader } from './read/reader.ts';
import { RepairJournal } from './repair/repair-journal.ts';

const SLOW_APPLIES_PER_SECOND_MAX = 10;

/** How long a read waits for an index while a disk is full. That may last for hours, and another member can respond. */
const FULL_READ_MS = 500;

export interface StopOptions {
  /** Whether a leader hands over to another member first. True if not given; false if all members stop. */
  readonly handsOver?: boolean;
}

/** Requests that may change the peers or their addresses. */
const MEMBERSHIP_KINDS: ReadonlySet<MachineRequest['kind']> = new Set(['configuration', 'memberUpdate']);

export class Node implements Member, LogOwner {
  readonly #parts: NodeParts;
  readonly #proposer: Proposer;
  readonly #quota: Quota;
  readonly #memoryQuota: MemoryQuota;
  readonly #applier: Applier;
  readonly #compactor: Compactor;
  readonly #checkpointer: Checkpointer;
  readonly peers: KnownPeers;
  readonly #install: SnapshotInstall;
  readonly #defragmentation: Defragmentation;
  readonly log: RaftLog;
  /** Changes of membership and of leadership. */
  readonly changes: MembershipChanges;
  readonly #reader: Reader;
  readonly leases: LeaseCalls;
  readonly leaseKeeper: LeaseKeeper;
  /** Called when the end of a lease has been applied. For the audit log. */
  onLeaseEnded: ((lease: EndedLease) => void) | undefined;
  readonly #autoCompaction: AutoCompaction | undefined;
  readonly #slowApplies: RateLimitedLog;
  readonly authTracker: AuthTracker;
  readonly repairs: RepairJournal;
  readonly #space: DiskSpace;
  readonly #diskFullTransfer: DiskFullTransfer;
  readonly #eventLog: ClusterEventLog;
  /** Set by --auto-recover-space. Returns what a write that adds data must wait for, if anything. */
  backpressure: (() => Promise<void> | undefined) | undefined;
  #leader: string | undefined;
  #leaderChanges = 0;
  /** From the membership. Every call needs it, so it is looked up only when the membership changes. */
  #isLearner = false;
  /** The member has caught up with a leader, and the cluster has its name: it serves. */
  #isPublished = false;
  #stopped = false;

  constructor(parts: NodeParts) {
    this.#parts = parts;
    const { clock, logger, observer, settings, state } = parts;
    this.log = parts.log(this);
    this.#space = new DiskSpace(logger, parts.directory.paths);
    this.#eventLog = new ClusterEventLog(logger, parts.identity, state.machine);
    this.#slowApplies = new RateLimitedLog(clock, logger, SLOW_APPLIES_PER_SECOND_MAX);
    this.authTracker = new AuthTracker(clock, settings.authTokenTtlMs, () => this.auth);
    this.repairs = new RepairJournal(clock, logger);
    this.peers = new KnownPeers(parts, () => state.machine.membership);
    this.#install = new SnapshotInstall({
      ...parts,
      step: (message) => this.log.receiveSnapshot(message),
      replaced: (mark) => this.#stateReplaced(mark),
      readsEnded: () => this.#reader.ended(),
      saved: (seconds) => observer.snapshotSaved(seconds),
    });
    this.#proposer = new Proposer({
      clock,
      log: this.log,
      timeoutMs: settings.proposalTimeoutMs,
      firstId: parts.firstProposalId,
    });
    const alarming = { memberId: this.memberId, logger, state, proposer: this.#proposer };
    this.#memoryQuota = new MemoryQuota({ ...alarming, limits: settings.memory, used: () => this.store.memory });
    this.#quota = new Quota({ ...alarming, bytesMax: settings.quotaBytes, defragment: () => this.defragment() });
    this.#compactor = this.#newCompactor();
    this.#applier = this.#newApplier();
    this.#defragmentation = new Defragmentation({
      ...parts,
      backend: () => state.backend,
      compacted: () => this.#compactor.settled(),
    });
    this.#checkpointer = new Checkpointer({
      everyEntries: settings.checkpointEntries,
      appliedIndex: state.backend.applied.index,
      checkpoint: () => this.#checkpoint(),
      release: (stored) => this.log.release(stored),
      done: (index) => logger.info('saved snapshot', { 'snapshot-index': index }),
      failed: (error) => this.storeFailed(error),
    });
    this.#reader = new Reader({
      clock,
      log: this.log,
      applier: this.#applier,
      state,
      responseBytesMax: settings.memory.responseBytesMax,
      observe: (seconds, ok) => observer.ranged(seconds, ok),
    });
    this.changes = this.#newChanges();
    this.#diskFullTransfer = new DiskFullTransfer({
      clock,
      electionMs: parts.electionTicks * parts.tickMs,
      leadsFull: () => this.isLeader && this.#space.isAnyFull,
      handOver: () => this.changes.handOver(),
    });
    this.leaseKeeper = this.#newLeaseKeeper();
    this.leases = this.#newLeaseCalls();
    this.#autoCompaction = this.#newAutoCompaction();
  }

  /** Begins to work. */
  start(): void {
    this.#parts.watchable.start();
    this.#membershipChanged();
    this.#removePending();
    this.#autoCompaction?.start();
  }

  /** Ends everything in flight. The caller ends the streams before, and closes the log and the backend after this. */
  async stop({ handsOver = true }: StopOptions = {}): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#diskFullTransfer.stop();
    if (handsOver) await this.changes.handOver();
    this.#autoCompaction?.stop();
    this.leases.stop();
    this.leaseKeeper.stop();
    this.#compactor.stop();
    this.#applier.stop();
    this.#reader.stop();
    this.#proposer.stop();
    this.#parts.watchable.stop();
    this.authTracker.tokens.forgetAll();
    await this.#checkpointer.stop();
  }

  // ---- LogOwner ----

  committed(entries: readonly Entry[]): void {
    this.#applier.committed(entries);
  }

  logged(entries: readonly Entry[]): void {
    this.#checkpointer.logged(entries);
    this.#parts.exclusions.logged(entries);
    if (entries.some(({ kind }) => kind === 'configuration')) this.peers.logged(entries);
  }

  takeSnapshot(): Promise<TakenSnapshot> {
    return snapshotForPeer(this.#parts.state.backend);
  }

  async installSnapshot(mark: SnapshotMark): Promise<void> {
    await this.#install.install(mark);
  }

  /** Takes a snapshot from the leader. Rejects if it is rejected or corrupt. */
  receiveSnapshot(message: MessageOf<'installSnapshot'>, chunks: AsyncIterable<Bytes>): Promise<void> {
    return this.#install.receive(message, chunks);
  }

  snapshotNotSent(to: string, error: Error): void {
    this.#parts.logger.warn('could not send a snapshot; the log tries again', { to, error });
  }

  get awaitsCommits(): boolean {
    return this.#proposer.pending > 0 || this.#parts.watchable.gauges.watchers > 0;
  }

  leadershipChanged({ role, term, leader }: SoftState): void {
    if (leader !== undefined && leader !== this.#leader) this.#leaderChanges++;
    this.#leader = leader;
    this.#diskFullTransfer.leadershipChanged();
    this.#parts.logger.info('leadership changed', { role, 'raft-term': term, leader: leader ?? 'none' });
  }

  failed(error: Error): void {
    this.#proposer.stop();
    const { fatal, identity } = this.#parts;
    fatal(error instanceof EntriesLostError ? new DataLostError(identity, `has lost data: ${error.message}`) : error);
  }

  /**
   * The log's or the store's disk is full, or has free space again. While it is full, writes are rejected, definitely,
   * and reads continue. A leader transfers leadership, because other members may have free space. A checkpoint may give
   * the WAL a segment to recycle. Without it the member would wait for one for ever, because checkpoints come with
   * writes.
   */
  spaceChanged(of: StoredPart, isShort: boolean): void {
    this.#space.changed(of, isShort);
    this.#proposer.shortOfSpace = this.#space.isAnyFull;
    this.#proposer.canCompact = !this.#space.isFull('store');
    if (!isShort) return;
    if (of === 'write-ahead log') this.#checkpointer.begin();
    this.#diskFullTransfer.handOver();
  }

  /**
   * The store cannot be written until the next start: writes are rejected, and reads continue. Entries that are not
   * stored are applied again at that start. A member that does not serve yet stops, because it would never begin to.
   */
  storeFailed(error: Error): void {
    if (error instanceof BackendCorruptError) return this.failed(error);
    // A checkpoint has found the disk full. The next entry starts another one.
    if (error instanceof BackendFailedError && error.isOutOfSpace) return undefined;
    if (!this.#isPublished) return this.failed(error);
    this.#proposer.rejectNew('logFailed');
    this.#space.failed('store');
    this.#parts.logger.error('the store cannot be written: writes are refused until the member is restarted', {
      error: error.message,
      remedy:
        'free space or mend the disk below the data directory, then restart the member; nothing acknowledged is lost',
    });
    return undefined;
  }

  // ---- Member ----

  get clusterId(): bigint {
    return this.#parts.identity.clusterId;
  }

  get memberId(): bigint {
    return this.#parts.identity.memberId;
  }

  get store(): Store {
    return this.#parts.state.store;
  }

  get auth(): AuthStore {
    return this.#parts.state.machine.auth;
  }

  get watchable(): WatchableStore {
    return this.#parts.watchable;
  }

  get revision(): number {
    return this.store.currentRevision;
  }

  get term(): number {
    return this.log.term;
  }

  get leader(): bigint {
    return this.log.leader;
  }

  get isLearner(): boolean {
    return this.#isLearner;
  }

  get isLeader(): boolean {
    return this.log.isLeader;
  }

  get leaderChanges(): number {
    return this.#leaderChanges;
  }

  /** Ranges that are being read. */
  get openReads(): number {
    return this.#reader.open;
  }

  /** Whether another member's state is replacing this one's. */
  get isApplyingSnapshot(): boolean {
    return this.#install.isApplying;
  }

  get isDefragmenting(): boolean {
    return this.#defragmentation.isRunning;
  }

  get proposalsPending(): number {
    return this.#proposer.pending;
  }

  get proposalsFailed(): number {
    return this.#proposer.failed;
  }

  /** Takes a message from another member. */
  receive(message: Message): void {
    this.log.receive(message);
  }

  /** Resolves when the member has caught up with a leader, and the cluster has its name. */
  async publish(): Promise<void> {
    await publishAttributes({
      ...this.#parts,
      membership: () => this.#parts.state.machine.membership,
      proposer: this.#proposer,
      readIndex: () => this.readIndex(),
      isStopped: () => this.#stopped,
    });
    this.#isPublished = true;
  }

  propose(proposal: Proposal): Promise<Outcome> {
    const space = this.backpressure !== undefined && mayAddData(proposal) ? this.backpressure() : undefined;
    return space === undefined ? this.#proposeIfFits(proposal) : space.then(() => this.#proposeIfFits(proposal));
  }

  #proposeIfFits(proposal: Proposal): Promise<Outcome> {
    const isFull = this.#memoryQuota.rejects(proposal) || this.#quota.rejects(proposal);
    return isFull ? Promise.reject(new RequestError('noSpace')) : this.#proposer.propose(proposal);
  }

  readIndex(): Promise<void> {
    return this.#reader.readIndex();
  }

  range(operation: RangeOperation): Promise<RangeResult> {
    return this.#reader.range(operation);
  }

  get reads(): Reads {
    return this.#reader;
  }

  async hashKv(revision: number): Promise<HashAt> {
    const { clock, observer } = this.#parts;
    const started = clock.now();
    const hash = await this.#reader.hashKv(revision);
    observer.hashed((clock.now() - started) / 1000);
    return hash;
  }

  async snapshot(): Promise<SavedSnapshot> {
    return await snapshotForBackup(this.#parts.state.backend);
  }

  defragment(): Promise<void> {
    return this.#defragmentation.run();
  }

  status(): MemberStatus {
    const { settings, state } = this.#parts;
    const { backend, machine } = state;
    return {
      leader: this.leader,
      term: this.term,
      committedIndex: this.log.committedIndex,
      appliedIndex: this.#applier.index,
      sizeBytes: backend.sizeBytes(),
      sizeInUseBytes: backend.sizeInUseBytes(),
      quotaBytes: settings.quotaBytes,
      memory: this.#memoryQuota.status,
      isLearner: this.isLearner,
      alarms: machine.alarms(),
      disks: this.#space.disks,
      repairs: this.repairs.status,
    };
  }

  members(): readonly ClusterMember[] {
    return this.#parts.state.machine.membership.list();
  }

  #observe(request: MachineRequest, seconds: number, ok: boolean, events: RevisionEvents): void {
    const { observer, settings } = this.#parts;
    if (MEMBERSHIP_KINDS.has(request.kind)) this.#membershipChanged();
    if (request.kind === 'alarm') this.#eventLog.logChanges(this.#parts.state.machine);
    this.leaseKeeper.applied(request, ok);
    if (ok && request.kind === 'leaseRevoke') this.onLeaseEnded?.(endedLease(request, events, this.store));
    if (ok) this.authTracker.applied(request, this.#applier.index);
    observer.applied(request, seconds, ok);
    this.#checkpointer.applied(this.#applier.index);
    if (seconds * 1000 < settings.applyWarningMs) return;
    observer.slowApply();
    this.#slowApplies.warn('apply request took too long', {
      took: `${(seconds * 1000).toFixed(1)}ms`,
      kind: request.kind,
    });
  }

  async #checkpoint(): Promise<Position> {
    const { clock, observer, savedIndex, state } = this.#parts;
    const begun = clock.now();
    await savedIndex.sync();
    const stored = await state.backend.checkpoint();
    observer.checkpointed((clock.now() - begun) / 1000);
    savedIndex.checkpointed(state);
    return stored;
  }

  /** Must be one step, so that nobody sees a mixture of the old and the new state. */
  #stateReplaced(mark: SnapshotMark): void {
    this.#compactor.abandon();
    this.#applier.replaced(mark);
    this.#checkpointer.replaced(mark.index);
    this.#parts.watchable.restore();
    this.leaseKeeper.replaced();
    this.#membershipChanged();
    this.authTracker.replaced();
    this.#memoryQuota.check();
    this.#removePending();
  }

  /** Continues a compaction that a crash has interrupted, here or on the member that the state comes from. */
  #removePending(): void {
    const pending = this.store.pendingCompaction();
    if (pending !== undefined) void this.#compactor.run(pending);
  }

  #newCompactor(): Compactor {
    const { clock, failpoints, observer, savedIndex, settings, state } = this.#parts;
    return new Compactor({
      clock,
      batchKeysMax: settings.compactionBatchKeysMax,
      pauseMs: settings.compactionPauseMs,
      commit: ({ deletions }) => {
        savedIndex.compacted(state, deletions);
        this.#applier.commit();
      },
      stepped: (milliseconds) => observer.compactionStepped(milliseconds),
      finished: (revision, milliseconds) => this.#compacted(revision, milliseconds),
      failed: (error) => this.failed(error),
      failpoints,
    });
  }

  #newApplier(): Applier {
    const { clock, failpoints, settings, state, watchable } = this.#parts;
    return new Applier({
      clock,
      state,
      watchers: watchable,
      backpressure: watchable.backpressure,
      proposals: this.#proposer,
      compact: (job) => this.#compactor.run(job),
      observe: (request, seconds, ok, events) => this.#observe(request, seconds, ok, events),
      advanced: (index) => {
        this.log.applied(index, this.#applier.term);
        this.leaseKeeper.advanced(this.#applier.term);
        this.#memoryQuota.check();
      },
      readLimitMs: () => (this.#space.isAnyFull ? FULL_READ_MS : settings.proposalTimeoutMs),
      failed: (error) => this.failed(error),
      failpoints,
    });
  }

  #newChanges(): MembershipChanges {
    const { clock, failpoints, identity, settings, state, transport } = this.#parts;
    return new MembershipChanges({
      clock,
      membership: () => state.machine.membership,
      proposer: this.#proposer,
      readIndex: () => this.readIndex(),
      log: this.log,
      isConnected: (id) => transport.isConnected(id),
      memberId: identity.memberId,
      clusterId: identity.clusterId,
      learnersMax: settings.learnersMax,
      strict: settings.strictReconfigCheck,
      transferMs: settings.transferMs,
      timeoutMs: settings.proposalTimeoutMs,
      failpoints,
    });
  }

  #newLeaseKeeper(): LeaseKeeper {
    const { electionTicks, state, tickMs } = this.#parts;
    return new LeaseKeeper({
      ...this.#parts,
      log: this.log,
      proposer: this.#proposer,
      reader: this.#reader,
      leases: () => state.machine.leases,
      extensionMs: electionTicks * tickMs,
    });
  }

  #newLeaseCalls(): LeaseCalls {
    const { electionTicks, firstProposalId, settings, state, tickMs } = this.#parts;
    return new LeaseCalls({
      ...this.#parts,
      log: this.log,
      reader: this.#reader,
      keeper: this.leaseKeeper,
      propose: (proposal) => this.propose(proposal),
      // The first proposal id is random, as lease ids must be.
      prng: new SeededPrng(firstProposalId),
      leases: () => state.machine.leases,
      // As in etcd: an election and a half, rounded up.
      ttlSecondsMin: Math.ceil((Math.floor((3 * electionTicks) / 2) * tickMs) / 1000),
      timeoutMs: settings.proposalTimeoutMs,
    });
  }

  #newAutoCompaction(): AutoCompaction | undefined {
    const { clock, logger, settings } = this.#parts;
    if (settings.autoCompaction === undefined) return undefined;
    return new AutoCompaction({
      clock,
      mode: settings.autoCompaction,
      currentRevision: () => this.revision,
      compactRevision: () => this.store.compactRevision,
      isLeader: () => this.isLeader,
      compact: (revision) => void proposeCompaction(this.#proposer, logger, revision),
    });
  }

  #membershipChanged(): void {
    this.peers.changed(this.#applier.index);
    this.#eventLog.logChanges(this.#parts.state.machine);
    const { membership } = this.#parts.state.machine;
    this.#isLearner = membership.get(this.memberId)?.isLearner ?? false;
    // A later entry may take the removal back (force-new-cluster.ts).
    if (membership.wasRemoved(this.memberId) && !this.log.isMember) {
      this.#parts.fatal(new MemberRemovedError(this.memberId));
    }
  }

  #compacted(revision: number, milliseconds: number): void {
    this.#parts.observer.compacted(revision, milliseconds);
    this.#parts.logger.info('finished scheduled compaction', {
      'compact-revision': revision,
      took: `${milliseconds.toFixed(1)}ms`,
    });
  }
}
