/**
 * --auto-recover-space. Each member measures its own store and memory, and frees space by the steps of
 * space-planner.ts. A compaction goes through the log, so it serves all members; a defragmentation is local. The leader
 * disarms NOSPACE when the members have space again.
 *
 * Clients may write faster than space is freed. Then their writes wait for a moment, instead of raising the alarm.
 */

import { type Clock, RequestError } from '../../base/index.ts';
import { encodeAlarm, encodeCompaction, type MemberReport, raftId } from '../../codec/index.ts';
import { pause } from '../../scheduler/index.ts';
import type { AppliedState } from '../apply/applied-state.ts';
import { type MemberReports, memoryUsageOf } from '../membership/member-reports.ts';
import type { Node } from '../node.ts';
import { type MinHistory, SpacePlanner, type SpaceReading } from './space-planner.ts';

/** NOSPACE ends below this share of both quotas. */
const USAGE_TO_DISARM = 0.9;
/** The longest time that a write waits for space, and how often it looks. Then the quota decides. */
const BACKPRESSURE_MS_MAX = 2000;
const BACKPRESSURE_POLL_MS = 10;

const BLOCKED = {
  liveData: 'live data fills the store, and nothing is deleted automatically: delete keys or raise the quota',
  minHistory: 'the history that --auto-recover-space-min-history keeps fills the store: lower it or raise the quota',
} as const;

export interface SpaceRecoveryOptions {
  readonly clock: Clock;
  readonly node: Node;
  readonly state: AppliedState;
  readonly reports: MemberReports;
  readonly minHistory: MinHistory;
  /** --quota-backend-bytes. 0: no limit. */
  readonly quotaBytes: number;
}

export class SpaceRecovery {
  readonly #options: SpaceRecoveryOptions;
  readonly #planner: SpacePlanner;
  /** As of the last check. Memory grows too slowly to be worth measuring for each write. */
  #memoryUsage = 0;
  /** The reason for a defragmentation that is due. */
  #defragmentFor: string | undefined;
  #backpressure: Promise<void> | undefined;

  constructor(options: SpaceRecoveryOptions) {
    this.#options = options;
    this.#planner = new SpacePlanner(options.minHistory);
  }

  /** Compacts if that is needed, then looks at the alarm. Rejects with a RequestError if a step fails. */
  async check(): Promise<void> {
    const { node } = this.#options;
    const first = this.#read();
    // A compaction that is still running, perhaps another member's, has not freed its space yet.
    if (node.store.finishedCompactRevision < node.store.compactRevision) return;
    const quota = first.disk >= first.memory ? '--quota-backend-bytes' : '--quota-memory-bytes';
    const reason = `the store was at ${Math.round(100 * Math.max(first.disk, first.memory))} % of ${quota}`;
    let step = this.#planner.next(first);
    let compacted: number | undefined;
    try {
      for (; step.kind === 'compact'; step = this.#planner.next(this.#read())) {
        if (!(await this.#compact(step.revision))) return;
        compacted = step.revision;
      }
    } finally {
      if (compacted !== undefined)
        node.repairs.done('compact', `compacted the history to revision ${compacted}`, reason);
    }
    if (step.kind === 'defragment') this.#defragmentFor ??= reason;
    const obstacle = step.kind === 'blocked' ? BLOCKED[step.by] : undefined;
    const remote = node.isLeader && first.isAlarmed ? await this.#disarm() : undefined;
    const blocked = obstacle ?? remote;
    if (blocked === undefined) node.repairs.unblocked('space');
    else node.repairs.blocked('space', blocked);
  }

  /** Defragments if a check has found that due. It takes long, so checks continue meanwhile. */
  async defragment(): Promise<void> {
    const { node } = this.#options;
    const reason = this.#defragmentFor;
    if (reason === undefined) return;
    await node.defragment();
    this.#defragmentFor = undefined;
    node.repairs.done('defragment', 'defragmented the store', reason);
  }

  /** What a write that adds data must wait for, if anything. Never rejects. */
  backpressure(): Promise<void> | undefined {
    if (this.#backpressure === undefined && this.#isShort()) this.#backpressure = this.#waitForSpace();
    return this.#backpressure;
  }

  async #waitForSpace(): Promise<void> {
    const { clock } = this.#options;
    const deadline = clock.now() + BACKPRESSURE_MS_MAX;
    do await pause(clock, BACKPRESSURE_POLL_MS);
    while (this.#isShort() && clock.now() < deadline);
    this.#backpressure = undefined;
  }

  #isShort(): boolean {
    return this.#planner.needsBackpressure(this.#usage()) && !this.#isAlarmed();
  }

  #isAlarmed(): boolean {
    return this.#options.state.machine.alarms().some(({ type }) => type === 'nospace');
  }

  #usage(): Pick<SpaceReading, 'disk' | 'memory' | 'reclaimable'> {
    const { quotaBytes, state } = this.#options;
    const perByte = quotaBytes > 0 ? 1 / quotaBytes : 0;
    const { backend } = state;
    return {
      disk: backend.sizeBytes() * perByte,
      reclaimable: backend.reclaimableBytes() * perByte,
      memory: this.#memoryUsage,
    };
  }

  #read(): SpaceReading {
    const { clock, node, state } = this.#options;
    this.#memoryUsage = memoryUsageOf(node.status().memory);
    return {
      ...this.#usage(),
      nowMs: clock.now(),
      revision: node.revision,
      compactRevision: node.store.compactRevision,
      hasHistory: state.backend.totals.count > node.store.keys,
      isAlarmed: this.#isAlarmed(),
    };
  }

  /** Resolves when the space is freed. False if another compaction came first. */
  async #compact(revision: number): Promise<boolean> {
    const { node } = this.#options;
    const request = encodeCompaction({ kind: 'compaction', revision, physical: false });
    const outcome = await node.propose({ kind: 'compaction', request, by: 'member' });
    if (!outcome.ok && outcome.error !== 'compacted') throw new RequestError(outcome.error);
    if (outcome.ok && outcome.result.kind === 'compaction') await outcome.result.removed;
    return outcome.ok;
  }

  /**
   * Disarms NOSPACE, or returns why not. A member that is down counts only if it has raised the alarm. Otherwise it
   * raises its own when it returns without free space.
   */
  async #disarm(): Promise<string | undefined> {
    const { node, reports } = this.#options;
    const alarms = node.status().alarms.filter(({ type }) => type === 'nospace');
    for (const [id, report] of await reports.collect()) {
      const name = node.members().find((member) => member.id === id)?.name || raftId(id);
      if (typeof report === 'object' && usageOf(report) >= USAGE_TO_DISARM) return `member ${name} has no free space`;
      const isKnown = typeof report === 'object' && report.memoryUsage !== undefined;
      if (!isKnown && alarms.some(({ memberId }) => memberId === id)) {
        return `member ${name} has raised NOSPACE, and is down or runs a release before 0.3.0`;
      }
    }
    for (const { memberId } of alarms) {
      const request = encodeAlarm({ kind: 'alarm', action: 'deactivate', memberId, alarm: 'nospace' });
      const outcome = await node.propose({ kind: 'alarm', request, by: 'member' });
      if (!outcome.ok) throw new RequestError(outcome.error);
      node.repairs.done(
        'disarm',
        `disarmed NOSPACE of member ${raftId(memberId)}`,
        'every member has free space again',
      );
    }
    return undefined;
  }
}

const usageOf = ({ memoryUsage = 0, quotaBytes, sizeBytes }: MemberReport): number =>
  Math.max(memoryUsage, quotaBytes > 0 ? sizeBytes / quotaBytes : 0);
