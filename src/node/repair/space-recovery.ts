/**
 * --auto-recover-space. Each member measures its own store and memory, and makes room by the steps of space-planner.ts.
 * A compaction goes through the log, so it serves all members; a defragmentation is local. The leader disarms NOSPACE
 * when the members have room again.
 */

import { type Clock, RequestError } from '../../base/index.ts';
import { encodeAlarm, encodeCompaction, type MemberReport, raftId } from '../../codec/index.ts';
import type { AppliedState } from '../apply/applied-state.ts';
import { type MemberReports, memoryUsageOf } from '../membership/member-reports.ts';
import type { Node } from '../node.ts';
import { type MinHistory, SpacePlanner, type SpaceReading } from './space-planner.ts';

/** A member has room below this share of both quotas. */
const USAGE_WITH_ROOM = 0.9;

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
}

export class SpaceRecovery {
  readonly #options: SpaceRecoveryOptions;
  readonly #planner: SpacePlanner;

  constructor(options: SpaceRecoveryOptions) {
    this.#options = options;
    this.#planner = new SpacePlanner(options.minHistory);
  }

  /** Makes room if that is needed, then looks at the alarm. Rejects with a RequestError if a step fails. */
  async check(): Promise<void> {
    const { node } = this.#options;
    // A compaction that is still running, perhaps another member's, has not freed its space yet.
    if (node.store.finishedCompactRevision < node.store.compactRevision) return;
    const first = this.#read();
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
    if (step.kind === 'defragment') {
      await node.defragment();
      node.repairs.done('defragment', 'defragmented the store', reason);
    }
    const obstacle = step.kind === 'blocked' ? BLOCKED[step.by] : undefined;
    const remote = node.isLeader && first.isAlarmed ? await this.#disarm() : undefined;
    const blocked = obstacle ?? remote;
    if (blocked === undefined) node.repairs.unblocked('space');
    else node.repairs.blocked('space', blocked);
  }

  #read(): SpaceReading {
    const { clock, node, state } = this.#options;
    const { alarms, memory, quotaBytes, sizeBytes } = node.status();
    const share = (bytes: number): number => (quotaBytes > 0 ? bytes / quotaBytes : 0);
    return {
      nowMs: clock.now(),
      revision: node.revision,
      compactRevision: node.store.compactRevision,
      hasHistory: state.backend.totals.count > node.store.keys,
      isAlarmed: alarms.some(({ type }) => type === 'nospace'),
      disk: share(sizeBytes),
      reclaimable: share(state.backend.reclaimableBytes()),
      memory: memoryUsageOf(memory),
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
   * raises its own when it returns without room.
   */
  async #disarm(): Promise<string | undefined> {
    const { node, reports } = this.#options;
    const alarms = node.status().alarms.filter(({ type }) => type === 'nospace');
    for (const [id, report] of await reports.collect()) {
      const name = node.members().find((member) => member.id === id)?.name || raftId(id);
      if (typeof report === 'object' && usageOf(report) >= USAGE_WITH_ROOM) return `member ${name} has no room`;
      const isKnown = typeof report === 'object' && report.memoryUsage !== undefined;
      if (!isKnown && alarms.some(({ memberId }) => memberId === id)) {
        return `member ${name} has raised NOSPACE, and is down or runs a release before 0.3.0`;
      }
    }
    for (const { memberId } of alarms) {
      const request = encodeAlarm({ kind: 'alarm', action: 'deactivate', memberId, alarm: 'nospace' });
      const outcome = await node.propose({ kind: 'alarm', request, by: 'member' });
      if (!outcome.ok) throw new RequestError(outcome.error);
      node.repairs.done('disarm', `disarmed NOSPACE of member ${raftId(memberId)}`, 'every member has room again');
    }
    return undefined;
  }
}

const usageOf = ({ memoryUsage = 0, quotaBytes, sizeBytes }: MemberReport): number =>
  Math.max(memoryUsage, quotaBytes > 0 ? sizeBytes / quotaBytes : 0);
