/**
 * Applies committed entries: in order, each one once, synchronously, in slices.
 *
 *     committed entries -> [ machine.apply -> watchable.notify ] for a slice of them
 *                       -> backend.commit: their writes and the applied index, in one batch
 *                       -> the proposals that waited for them, the reads that waited for the index
 *
 * Between slices the applier is subject to backpressure. It waits until all watchers are notified of a revision that
 * takes several steps, while the backend is behind, and while too many events are still to be sent
 * (watch/backpressure.ts).
 *
 * An entry that takes longer than a slice (deleting a hundred thousand keys) is applied alone, in steps. Others read
 * the store as it was before the entry, and the applied index advances only when it is complete.
 *
 * Outcomes are reported only after the slice's batch is closed, so a client that gets the response to a write can also
 * read it.
 */

import { type Clock, type Failpoints, InvariantError, SLICE_MS } from '../../base/index.ts';
import { decodeInternalRequest, encodeConfiguration, ProtocolError } from '../../codec/index.ts';
import { type Applied, decodeMembershipChange, type MachineRequest } from '../../machine/index.ts';
import type { CompactionJob, RevisionEvents } from '../../mvcc/index.ts';
import type { Entry, Position } from '../../raft/index.ts';
import { nextTick } from '../../scheduler/index.ts';
import type { ApplyBackpressure, WatchableStore } from '../../watch/index.ts';
import type { CompactionResult, Outcome } from '../member.ts';
import type { DecodedRequest, Proposer } from '../propose/proposer.ts';
import { IndexWaiters } from '../read/index-waiters.ts';
import type { AppliedState } from './applied-state.ts';
import { machineRequest } from './machine-request.ts';

/** Responses are sent after a slice, outside of its time limit. This bounds their number. */
const SLICE_ENTRIES_MAX = 256;

export interface ApplierOptions {
  readonly clock: Clock;
  readonly state: AppliedState;
  readonly watchers: Pick<WatchableStore, 'notify' | 'afterNotified'>;
  readonly backpressure: Pick<ApplyBackpressure, 'shouldWait' | 'onceSent'>;
  /** May have decoded an entry's request already, and receives its outcome. */
  readonly proposals: Pick<Proposer, 'own' | 'settle'>;
  /** Starts the removal that a compaction requests; resolves when it is done. */
  readonly compact: (job: CompactionJob) => Promise<void>;
  /** One entry was applied. */
  readonly observe: (request: MachineRequest, seconds: number, ok: boolean, events: RevisionEvents) => void;
  /** Everything up to `index` has been applied. */
  readonly advanced: (index: number) => void;
  /** How long a read may wait for its index. */
  readonly readLimitMs: () => number;
  /** A broken invariant: the member must stop. */
  readonly failed: (error: Error) => void;
  readonly failpoints?: Failpoints | undefined;
}

/** The outcome for the proposal with this id. */
interface Settled {
  readonly id: number;
  readonly outcome: Outcome;
}

/** An entry that is applied in steps. */
interface LongEntry {
  readonly entry: Entry;
  readonly request: DecodedRequest;
}

export class Applier {
  readonly #options: ApplierOptions;
  #index: number;
  #term: number;
  /** Committed, but not applied. Bounded by the number of pending proposals (proposer.ts). */
  #queue: Entry[] = [];
  #running = false;
  /** The applier has failed or was stopped. */
  #isOver = false;
  /** The entry that is applied in steps: in progress, or the next one. */
  #long: LongEntry | undefined;
  /** The long entry has begun: the backend's open batch holds a part of it. */
  #isMidEntry = false;
  /** Whether all watchers were notified of the last entry. */
  #allNotified = true;
  /** When the slice's latest entry was applied. The clock is read once for each entry. */
  #now = 0;
  /** The last entry that has reached its failpoint. */
  #failpointIndex = 0;
  /** Called when the state is replaced. */
  #onReplaced: () => void = () => undefined;
  readonly #waiters: IndexWaiters;

  constructor(options: ApplierOptions) {
    this.#options = options;
    this.#index = options.state.backend.applied.index;
    this.#term = options.state.backend.applied.term;
    this.#waiters = new IndexWaiters(options.clock, options.readLimitMs);
  }

  get index(): number {
    return this.#index;
  }

  get term(): number {
    return this.#term;
  }

  /** Stops applying. The backend may be closed after that. */
  stop(): void {
    this.#isOver = true;
  }

  /** Takes the next committed entries. */
  committed(entries: readonly Entry[]): void {
    for (const entry of entries) this.#queue.push(entry);
    if (!this.#running) void this.#run();
  }

  /** A snapshot has replaced the state by that after this entry. Entries up to it need not be applied. */
  replaced({ index, term }: Position): void {
    this.#index = index;
    this.#term = term;
    this.#queue = this.#queue.filter((entry) => entry.index > index);
    // The snapshot contains the long entry. Its half-done part went with the old state.
    this.#long = undefined;
    this.#isMidEntry = false;
    this.#onReplaced();
    this.#waiters.reached(this.#index);
  }

  /** Resolves once everything up to `index` is applied. Rejects with RequestError timeout. */
  reached(index: number): Promise<void> {
    return index <= this.#index ? Promise.resolve() : this.#waiters.until(index);
  }

  /**
   * Closes the batch of writes made outside of an entry (a slice of a compaction), at the current applied index. While
   * a long entry is in progress, this happens at its end.
   */
  commit(): void {
    if (this.#isMidEntry) return;
    this.#options.state.backend.commit({ index: this.#index, term: this.#term });
  }

  /** Never rejects. */
  async #run(): Promise<void> {
    this.#running = true;
    try {
      while (this.#queue.length > 0 && !this.#isOver) {
        const failpoint = this.#applySlice();
        if (failpoint !== undefined) await failpoint;
        if (!this.#allNotified) await this.#untilAllNotified();
        if (this.#long !== undefined && !this.#isOver) await this.#applyLong(this.#long);
        if (!this.#allNotified) await this.#untilAllNotified();
        if (this.#isOver) break;
        const pause = this.#pause();
        if (pause !== undefined) await pause;
      }
    } catch (error) {
      this.#isOver = true;
      this.#options.failed(error as Error);
    } finally {
      this.#running = false;
    }
  }

  /** What the next slice waits for: the backend, events that are still to be sent, or the event loop. */
  #pause(): Promise<void> | undefined {
    const { clock, state, backpressure } = this.#options;
    const pressure = state.backend.pressure();
    if (pressure !== undefined) return this.#unlessReplaced(pressure);
    const committed = this.#index + this.#queue.length;
    if (backpressure.shouldWait(this.#index, committed)) return new Promise((sent) => backpressure.onceSent(sent));
    return this.#queue.length > 0 ? nextTick(clock) : undefined;
  }

  /**
   * Waits for the store, but stops waiting when a snapshot replaces it: a store whose disk is full may never catch up.
   */
  async #unlessReplaced(waiting: Promise<void>): Promise<void> {
    const replaced = new Promise<void>((resolve) => {
      this.#onReplaced = resolve;
    });
    await Promise.race([waiting, replaced]);
  }

  #reachFailpoint({ index, kind }: Entry): PromiseLike<unknown> | undefined {
    if (index === this.#failpointIndex) return undefined;
    this.#failpointIndex = index;
    return this.#options.failpoints?.reach(
      kind === 'configuration' ? 'beforeApplyOneConfChange' : 'beforeApplyOneEntryNormal',
    );
  }

  async #untilAllNotified(): Promise<void> {
    await new Promise<void>((done) => this.#options.watchers.afterNotified(done));
    this.#allNotified = true;
  }

  /**
   * Applies entries until the slice's time is up, one must be applied in steps, or an armed failpoint delays one.
   * Returns that delay.
   */
  #applySlice(): PromiseLike<unknown> | undefined {
    const { clock, state } = this.#options;
    this.#now = clock.now();
    const until = this.#now + SLICE_MS;
    const outcomes: Settled[] = [];
    let count = 0;
    let failpoint: PromiseLike<unknown> | undefined;
    for (const entry of this.#queue) {
      if (!this.#allNotified) break;
      if (count > 0 && (count === SLICE_ENTRIES_MAX || this.#now >= until)) break;
      failpoint = this.#reachFailpoint(entry);
      if (failpoint !== undefined) break;
      const request = this.#requestOf(entry);
      if (request !== undefined && state.machine.isLong(request.decoded)) {
        this.#long = { entry, request };
        break;
      }
      count++;
      const settled = this.#applyEntry(entry, request);
      if (settled !== undefined) outcomes.push(settled);
    }
    if (count > 0) this.#end(count, outcomes);
    return failpoint;
  }

  /** Ends early if the state is replaced or the applier is stopped: the entry is still in the log. */
  async #applyLong(long: LongEntry): Promise<void> {
    const { clock, state } = this.#options;
    const { entry, request } = long;
    this.#checkFollows(entry);
    state.backend.apart();
    this.#now = clock.now();
    this.#isMidEntry = true;
    const steps = state.machine.applySteps(request.decoded, request.by, entry.index);
    let step = steps.next();
    while (step.done !== true) {
      // Asking for the pressure also lets the backend write what the entry has deleted so far.
      const pressure = state.backend.pressure();
      await (pressure === undefined ? nextTick(clock) : this.#unlessReplaced(pressure));
      if (this.#long !== long || this.#isOver) return;
      step = steps.next();
    }
    this.#long = undefined;
    this.#isMidEntry = false;
    this.#end(1, [this.#applied(entry, request, step.value)]);
  }

  /** Removes `count` entries from the queue and reports their outcomes. */
  #end(count: number, outcomes: readonly Settled[]): void {
    this.#queue = count === this.#queue.length ? [] : this.#queue.slice(count);
    this.commit();
    for (const { id, outcome } of outcomes) this.#options.proposals.settle(id, outcome);
    this.#waiters.reached(this.#index);
    this.#options.advanced(this.#index);
  }

  /** Undefined for an entry without a request, such as the one that begins a leader's term. */
  #requestOf(entry: Entry): DecodedRequest | undefined {
    if (entry.data.length === 0 && entry.kind === 'normal') return undefined;
    return this.#options.proposals.own(entry.data) ?? requestOf(entry);
  }

  #applyEntry(entry: Entry, request: DecodedRequest | undefined): Settled | undefined {
    this.#checkFollows(entry);
    if (request !== undefined) {
      const applied = this.#options.state.machine.apply(request.decoded, request.by, entry.index);
      return this.#applied(entry, request, applied);
    }
    this.#index = entry.index;
    this.#term = entry.term;
    return undefined;
  }

  #checkFollows({ index }: Entry): void {
    if (index !== this.#index + 1) {
      throw new InvariantError(`entry ${index} cannot follow applied index ${this.#index}`);
    }
  }

  /** The state includes this entry. Passes its events on, and returns the outcome for the proposal. */
  #applied(entry: Entry, { id, decoded }: DecodedRequest, applied: Applied): Settled {
    this.#index = entry.index;
    this.#term = entry.term;
    if (applied.ok && applied.events?.length !== 0) {
      this.#allNotified = this.#options.watchers.notify(this.#options.state.store.currentRevision, applied.events);
    }
    const begun = this.#now;
    this.#now = this.#options.clock.now();
    this.#options.observe(decoded, (this.#now - begun) / 1000, applied.ok, applied.ok ? applied.events : undefined);
    return { id, outcome: this.#outcome(applied) };
  }

  #outcome(applied: Applied): Outcome {
    if (!applied.ok) return applied;
    const { result } = applied;
    if (result.kind === 'auth') return { ok: true, result: { ...result, index: this.#index } };
    if (result.kind !== 'compaction') return { ok: true, result };
    this.#commitScheduled();
    const removed = this.#options.compact(result.job);
    const compaction: CompactionResult = { kind: 'compaction', revision: result.revision, removed };
    return { ok: true, result: compaction };
  }

  /** The mark that a compaction is scheduled must reach the disk before anything is removed. */
  #commitScheduled(): void {
    const { failpoints } = this.#options;
    failpoints?.hit('compactBeforeCommitScheduledCompact');
    this.commit();
    failpoints?.hit('compactAfterCommitScheduledCompact');
  }
}

/**
 * The entry's request, and the id of its proposal. An entry that cannot be decoded is a no-op, on every member alike:
 * proposer.ts keeps such requests out of the log, but one that got in must not end all members.
 */
function requestOf(entry: Entry): DecodedRequest | undefined {
  if (entry.kind === 'configuration') {
    const change = decodeMembershipChange(entry.data);
    const configuration = encodeConfiguration(entry.configuration);
    return { id: change.proposal, by: 'member', decoded: { kind: 'configuration', change, configuration } };
  }
  const { id, by, kind, request } = decodeInternalRequest(entry.data);
  try {
    return { id, by, decoded: machineRequest(kind, request) };
  } catch (error) {
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}
