/**
 * The log of a cluster: drives the Raft core. It carries out each Ready of the core, in the order
 * that raft/ready.ts demands:
 *
 *     tick, message, proposal -> raft -> Ready: write    -> WAL, and when it is synced: raft.persisted -> Ready ...
 *                                               messages -> transport, at once, while the write is in flight
 *                                               committed -> the owner, who applies them and calls applied()
 *                                               reads, proposals -> their callers
 *
 * All input of one event-loop iteration is handled together at its end: one propose, one Ready, one write.
 */

import type { Bytes, Clock, Failpoints, RequestError, Timer } from '../../base/index.ts';
import { encodeConfiguration, memberIdOf, storedEntry, storedHardState } from '../../codec/index.ts';
import type { PeerTransport } from '../../peer/index.ts';
import type {
  ConfigurationChange,
  LogWrite,
  MemberId,
  Message,
  MessageOf,
  Position,
  Raft,
  RaftStatus,
  Ready,
  SnapshotMark,
  TransferResult,
} from '../../raft/index.ts';
import { type Wal, WalWriteError } from '../../storage/index.ts';
import { ProposalQueue } from '../propose/proposal-queue.ts';
import { ReadQueue } from '../read/read-queue.ts';
import type { LogOwner, Proposed, ReplicatedLog } from './log.ts';
import { SnapshotBackoff } from './snapshot-backoff.ts';

export interface RaftLogOptions {
  readonly clock: Clock;
  readonly raft: Raft;
  readonly wal: Wal;
  readonly transport: PeerTransport;
  readonly owner: LogOwner;
  /** The length of a tick (--heartbeat-interval). */
  readonly tickMs: number;
  /** Entries kept for followers that are behind (--snapshot-catchup-entries). */
  readonly catchUpEntries: number;
  /** The bytes that they may have together. Default: CATCH_UP_BYTES_MAX. */
  readonly catchUpBytesMax?: number | undefined;
  /** How long proposals and reads wait while there is no leader, or none that is connected. */
  readonly leaderlessMs: number;
  readonly failpoints?: Failpoints | undefined;
}

/**
 * How much of the log is kept, in memory and on disk, for a follower that is unreachable. If it needs more, it gets a
 * snapshot. A sole member keeps little: only a future member could use the entries.
 */
const CATCH_UP_BYTES_MAX = 64 * 1024 * 1024;
const CATCH_UP_BYTES_ALONE_MAX = 1024 * 1024;

/** How long a lazy commit waits for entries to piggyback on. */
const COMMIT_WAIT_MS = 2;

/** Heartbeats are due every tick, and late after this many. */
const LATE_TICKS = 2;

export class RaftLog implements ReplicatedLog {
  readonly #options: RaftLogOptions;
  readonly #raft: Raft;
  readonly #proposals: ProposalQueue;
  readonly #reads: ReadQueue;
  /** The leader's id in both forms. Every call needs it, and converting it is slow. */
  #leaderName: string | undefined;
  #leader = 0n;
  #isReadyScheduled = false;
  /** A read was rejected. No ReadIndex request is sent until the next tick, or until leadership changes. */
  #isReadRejected = false;
  #isPumping = false;
  #closed = false;
  /** The last entries of the snapshots that are being sent. */
  readonly #sending: number[] = [];
  readonly #backoff: SnapshotBackoff;
  /** Members that got a snapshot and are catching up: how many entries each lacked at the last release. */
  readonly #lacking = new Map<string, number>();
  /** Set while a snapshot replaces the state and the log. */
  #installing: Promise<void> | undefined;
  #ticker: Timer | undefined;
  /** Until when ticks are counted, and how many may be before the ticker fires. */
  #countedAt = 0;
  #uncounted = 0;
  #commitTimer: Timer | undefined;
  /** Heartbeats that this member, as the leader, has sent late: its event loop was blocked. */
  lateHeartbeats = 0;

  constructor(options: RaftLogOptions) {
    this.#options = options;
    this.#raft = options.raft;
    this.#proposals = new ProposalQueue({
      ...options,
      isConnected: (member) => options.transport.isConnected(member),
      wake: () => this.#scheduleReady(),
    });
    this.#reads = new ReadQueue(options.clock, options.leaderlessMs, () => this.#raft.readIndex());
    this.#backoff = new SnapshotBackoff(options.clock);
    this.#tickLater();
    this.#scheduleReady();
  }

  get term(): number {
    return this.#raft.term;
  }

  get leader(): bigint {
    const { leader } = this.#raft;
    if (leader !== this.#leaderName) {
      this.#leaderName = leader;
      this.#leader = leader === undefined ? 0n : memberIdOf(leader);
    }
    return this.#leader;
  }

  get isLeader(): boolean {
    return this.#raft.isLeader;
  }

  /** Whether the newest configuration in the log has this member. */
  get isMember(): boolean {
    const { voters, learners } = this.#raft.status().configuration;
    return voters.includes(this.#raft.id) || learners.includes(this.#raft.id);
  }

  get committedIndex(): number {
    return this.#raft.commit;
  }

  /** Reads that got no index. */
  get readsFailed(): ReadQueue['failed'] {
    return this.#reads.failed;
  }

  propose(data: Bytes, proposed: Proposed): void {
    this.#proposals.add(data, proposed);
  }

  proposeAsLeader(term: number, data: Bytes, proposed: Proposed): void {
    this.#proposals.add(data, proposed, term);
  }

  /**
   * Proposes a change of membership; `data` is in its entry. Fails like propose, but at once if no leader can take it.
   */
  proposeConfiguration(change: ConfigurationChange, data: Bytes, failed: (error: RequestError) => void): void {
    this.#proposals.change(change, data, failed);
  }

  readIndex(): Promise<number> {
    const index = this.#reads.readIndex();
    this.#scheduleReady();
    return index;
  }

  /** Starts an election. */
  campaign(): void {
    this.#raft.campaign();
    this.#scheduleReady();
  }

  /** Transfers leadership to the member named `target`. */
  transferLeadership(target: string): TransferResult {
    const result = this.#raft.transferLeadership(target);
    this.#scheduleReady();
    return result;
  }

  status(): RaftStatus {
    return this.#raft.status();
  }

  /** The last entry that the member is known to have. 0 if this member does not lead. */
  acknowledgedBy(member: string): number {
    return this.#raft.status().progress.find(({ id }) => id === member)?.match ?? 0;
  }

  /** Takes a message from another member. */
  receive(message: Message): void {
    if (this.#closed) return;
    this.#guarded(() => {
      this.#countTicks();
      this.#raft.step(message);
    });
    this.#scheduleReady();
  }

  /** This member has connected to this one. */
  met(member: MemberId): void {
    this.#backoff.met(member);
  }

  reportDown(member: MemberId, isDown: boolean): void {
    if (this.#closed) return;
    this.#guarded(() => {
      this.#countTicks();
      this.#raft.reportDown(member, isDown);
    });
    this.#scheduleReady();
  }

  /**
   * Takes the message of a snapshot whose state has arrived. Resolves when Raft has rejected it, or when it is
   * installed.
   */
  async receiveSnapshot(message: MessageOf<'installSnapshot'>): Promise<void> {
    this.#guarded(() => {
      this.#countTicks();
      this.#raft.step(message);
      this.#pump();
    });
    await this.#installing;
  }

  applied(index: number, term: number): void {
    this.#raft.appliedTo(index);
    this.#proposals.applied(index, term);
    // Mostly there is nothing to do, and no Ready needs to be scheduled.
    this.#guarded(() => {
      if (this.#raft.flush()) this.#scheduleReady();
    });
  }

  async release(stored: Position): Promise<void> {
    await this.#options.failpoints?.reach('raftBeforeWALSaveSnaphot');
    // A snapshot may have replaced the store and the log while the store was synced. Then there is nothing to release.
    if (this.#raft.termAt(stored.index) === undefined) return;
    const confState = encodeConfiguration(this.#raft.configurationAt(stored.index));
    await this.#options.wal.markSnapshot({ ...stored, confState });
    const released = this.#releasable(stored.index);
    if (released <= 0) return;
    this.#raft.compact(released);
    await this.#options.wal.release(released);
    await this.#options.failpoints?.reach('raftAfterWALRelease');
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#ticker?.cancel();
    this.#commitTimer?.cancel();
    this.#backoff.stop();
    this.#reads.stop();
    // Installing ends with a write to the log. If there is no space for it, the next start writes it.
    this.#options.wal.stopWaiting();
    // #write reports its failure.
    await this.#installing?.catch(() => undefined);
    await this.#options.wal.close();
  }

  /** The last entry that may be released. The store has all entries up to `stored`. */
  #releasable(stored: number): number {
    const { catchUpBytesMax = CATCH_UP_BYTES_MAX, catchUpEntries, transport } = this.#options;
    // Connected followers get what they lack, whatever its size. For the others, the kept bytes are limited.
    const { configuration, progress } = this.#raft.status();
    const followers = progress.filter(({ id }) => transport.isConnected(id));
    const isAlone = configuration.voters.length + configuration.learners.length === 1;
    const bytesMax = isAlone ? CATCH_UP_BYTES_ALONE_MAX : catchUpBytesMax;
    const small = Math.min(this.#raft.indexBefore(stored, bytesMax), ...followers.map(({ match }) => match));
    // A follower that receives a snapshot continues with the entry behind it.
    const behind = followers.filter(({ id, match }) => this.#comesCloser(id, stored - match));
    return Math.min(Math.max(stored - catchUpEntries, small), ...this.#sending, ...behind.map(({ match }) => match));
  }

  /**
   * Whether a member that got a snapshot is still catching up with what was written meanwhile. Without these entries it
   * would need another snapshot, and under load it would never catch up. One that does not come closer is given up.
   */
  #comesCloser(member: string, lacking: number): boolean {
    const before = this.#lacking.get(member);
    if (before === undefined) return false;
    const isCloser = lacking < before && lacking > this.#options.catchUpEntries;
    if (isCloser) this.#lacking.set(member, lacking);
    else this.#lacking.delete(member);
    return isCloser;
  }

  /**
   * Sets the ticker to the next tick that matters. An idle follower is not woken for the others: they are counted when
   * a message comes, or before the one that the ticker fires for.
   *
   *     ticks       |     |     |     |     |     |     |     |     |
   *     heartbeats    x     x     x     x     x     x     x     x
   *     ticker                                                      x
   */
  #tickLater(): void {
    this.#countedAt = this.#options.clock.now();
    this.#uncounted = this.#isAwaited ? 0 : Math.max(0, this.#raft.idleTicks - 1);
    this.#setTicker();
  }

  #setTicker(): void {
    if (this.#closed) return;
    const { clock, tickMs } = this.#options;
    const due = this.#countedAt + (this.#uncounted + 1) * tickMs;
    this.#ticker = clock.after(Math.max(1, Math.ceil(due - clock.now())), () => {
      const isLate = clock.now() - due > (LATE_TICKS - 1) * tickMs;
      this.#guarded(() => {
        this.#countTicks();
        if (isLate && this.isLeader) this.lateHeartbeats += this.#raft.status().progress.length - 1;
        this.#raft.tick();
        this.#reads.expire();
        this.#proposals.tick();
        this.#tickLater();
        this.#proposals.handOver();
        this.#pump();
        this.#resumeReads();
      });
    });
  }

  /** A caller waits for something that may time out. */
  get #isAwaited(): boolean {
    return !this.#reads.isEmpty || !this.#proposals.isEmpty;
  }

  #countTicks(): void {
    if (this.#uncounted === 0) return;
    const { clock, tickMs } = this.#options;
    const ticks = Math.min(Math.floor((clock.now() - this.#countedAt) / tickMs), this.#uncounted);
    this.#countedAt += ticks * tickMs;
    this.#uncounted -= ticks;
    for (let tick = 0; tick < ticks; tick++) this.#raft.tick();
  }

  /** The next tick matters after all. */
  #tickSooner(): void {
    this.#countTicks();
    if (this.#uncounted === 0) return;
    this.#uncounted = 0;
    this.#ticker?.cancel();
    this.#setTicker();
  }

  #scheduleReady(): void {
    if (this.#isReadyScheduled || this.#closed) return;
    this.#isReadyScheduled = true;
    this.#options.clock.after(0, () => {
      this.#isReadyScheduled = false;
      this.#guarded(() => {
        this.#countTicks();
        this.#proposals.handOver();
        if (!this.#isReadRejected) this.#reads.sendRequest();
        this.#pump();
      });
    });
  }

  /**
   * Runs `work`. An error means that this member or another one has broken an invariant of Raft. This member must stop,
   * or it could lose entries that others rely on.
   */
  #guarded(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#closed = true;
      this.#options.owner.failed(error as Error);
    }
  }

  /** Carries out every Ready that Raft has. */
  #pump(): void {
    if (this.#isPumping || this.#closed) return;
    this.#isPumping = true;
    try {
      while (this.#raft.flush()) this.#begin(this.#raft.ready());
    } finally {
      this.#isPumping = false;
    }
    if (this.#uncounted > 0 && (this.#isAwaited || this.#raft.idleTicks === 0)) this.#tickSooner();
    if (this.#commitTimer === undefined && this.#raft.owesCommit) this.#sendCommitLater(this.#raft.commit);
  }

  #sendCommitLater(index: number): void {
    this.#commitTimer = this.#options.clock.after(COMMIT_WAIT_MS, () => {
      this.#commitTimer = undefined;
      this.#guarded(() => {
        this.#raft.sendCommit(index);
        this.#pump();
      });
    });
  }

  #begin(ready: Ready): void {
    const { owner } = this.#options;
    if (ready.write !== undefined) {
      owner.logged(ready.write.entries);
      void this.#write(ready.write);
    }
    if (ready.messages.length > 0) this.#send(ready.messages);
    if (ready.softState !== undefined) {
      owner.leadershipChanged(ready.softState);
      this.#scheduleReady();
    }
    if (ready.proposals.length > 0) this.#proposals.forwarded(ready.proposals);
    if (ready.softState !== undefined) this.#proposals.leaderChanged();
    if (ready.committed.length > 0) owner.committed(ready.committed);
    if (ready.reads.length > 0) this.#resolveReads(ready.reads);
    if (ready.softState !== undefined) this.#resumeReads();
  }

  #resolveReads(reads: Ready['reads']): void {
    for (const read of reads) this.#reads.resolve(read);
    if (reads.some(({ index }) => index === undefined)) this.#isReadRejected = true;
  }

  #resumeReads(): void {
    if (!this.#isReadRejected) return;
    this.#isReadRejected = false;
    this.#scheduleReady();
  }

  #send(messages: readonly Message[]): void {
    const { failpoints, owner, transport } = this.#options;
    failpoints?.hit(this.isLeader ? 'raftBeforeLeaderSend' : 'raftBeforeFollowerSend');
    const framed: Message[] = [];
    for (const message of messages) {
      if (message.kind === 'appendEntriesAccepted') message.lazyCommit = !owner.awaitsCommits;
      if (message.kind === 'installSnapshot') void this.#sendSnapshot(message);
      else if (!this.#isDropped(message)) framed.push(message);
    }
    transport.send(framed);
  }

  #isDropped({ kind }: Message): boolean {
    return kind === 'heartbeat' && this.#options.failpoints?.hit('raftDropHeartbeat') !== undefined;
  }

  /** Never rejects: Raft gets a report of whether it has arrived, and tries again if necessary. */
  async #sendSnapshot(message: MessageOf<'installSnapshot'>): Promise<void> {
    const { owner, transport } = this.#options;
    this.#backoff.sending(message.to);
    let arrived = false;
    let taken: number | undefined;
    try {
      const snapshot = await owner.takeSnapshot();
      const { position } = snapshot;
      if (this.#raft.termAt(position.index) === undefined) {
        snapshot.close();
        throw new Error(`the log has dropped entry ${position.index} while its snapshot was taken`);
      }
      this.#sending.push(position.index);
      taken = position.index;
      const configuration = this.#raft.configurationAt(position.index);
      await transport.sendSnapshot({ ...message, snapshot: { ...position, configuration } }, snapshot);
      arrived = true;
      this.#lacking.set(message.to, Number.POSITIVE_INFINITY);
    } catch (error) {
      owner.snapshotNotSent(message.to, error as Error);
    }
    if (taken !== undefined) this.#sending.splice(this.#sending.indexOf(taken), 1);
    if (arrived) {
      this.#backoff.arrived(message.to);
      this.#snapshotEnded(message.to, true);
    } else if (!this.#closed) {
      this.#backoff.failed(message.to, () => this.#snapshotEnded(message.to, false));
    }
  }

  /** Raft sends nothing to the member before this report. */
  #snapshotEnded(to: string, arrived: boolean): void {
    this.#raft.reportSnapshot(to, arrived);
    this.#scheduleReady();
  }

  /** Never rejects: a log that cannot be written ends the member. */
  async #write(write: LogWrite): Promise<void> {
    const { owner } = this.#options;
    try {
      // Writes that follow a snapshot must wait for it.
      while (this.#installing !== undefined) await this.#installing;
      if (write.snapshot !== undefined) {
        this.#installing = this.#install(write.snapshot);
        await this.#installing;
        this.#installing = undefined;
      }
      // This write was not acknowledged, so it may be lost, as in a crash.
      if (this.#closed) return;
      await this.#append(write);
      if (this.#closed) return;
      this.#options.failpoints?.hit('raftBeforeAdvance');
      this.#raft.persisted(write.number);
      if (write.snapshot !== undefined) this.#raft.appliedTo(write.snapshot.index);
      this.#pump();
    } catch (error) {
      if (!(this.#closed && error instanceof WalWriteError)) owner.failed(error as Error);
    }
  }

  async #install(mark: SnapshotMark): Promise<void> {
    const { failpoints, owner, wal } = this.#options;
    await owner.installSnapshot(mark);
    const { index, term, configuration } = mark;
    this.#proposals.replaced(term);
    await failpoints?.reach('raftBeforeWALSaveSnaphot');
    await wal.resetTo({ index, term, confState: encodeConfiguration(configuration) });
    await failpoints?.reach('raftAfterWALRelease');
  }

  #append({ entries, hardState }: LogWrite): Promise<void> {
    return this.#options.wal.append(
      entries.map(storedEntry),
      hardState === undefined ? undefined : storedHardState(hardState),
    );
  }
}
