/**
 * Promotes learners that have caught up and stayed caught up: all of them with --auto-promote-learners, and those that
 * replace a voter with --auto-rejoin. Only the leader does so.
 *
 * Once per election timeout it requests each learner's applied index. A learner keeps up if it has applied what was
 * committed at the check before. A response also proves that it is alive, which its match index does not.
 *
 *     committed   100   180   260   340   420
 *     applied      20    90   250   335   415
 *     in a row            0     1     2     3: promoted
 */

import { raftId } from '../../codec/index.ts';
import type { MemberReports } from '../membership/member-reports.ts';
import type { Node } from '../node.ts';
import { awaitsVote } from './rejoin-rules.ts';

const CHECKS_IN_A_ROW = 3;

/** The pure part: counts how often in a row each learner has kept up. */
export class CatchUpTracker {
  #learners: ReadonlyMap<bigint, { readonly due: number; readonly inARow: number }> = new Map();

  /** `applied`: the applied index of each learner that has responded. Returns those that may be promoted. */
  check(committed: number, applied: ReadonlyMap<bigint, number>): readonly bigint[] {
    const learners = Array.from(applied, ([id, index]) => {
      const last = this.#learners.get(id);
      return [id, { due: committed, inARow: last !== undefined && index >= last.due ? last.inARow + 1 : 0 }] as const;
    });
    this.#learners = new Map(learners);
    return learners.filter(([, { inARow }]) => inARow >= CHECKS_IN_A_ROW).map(([id]) => id);
  }
}

export class LearnerPromotion {
  readonly #node: Node;
  readonly #reports: MemberReports;
  readonly #promotesAll: boolean;
  readonly #tracker = new CatchUpTracker();

  constructor(node: Node, reports: MemberReports, promotesAll: boolean) {
    this.#node = node;
    this.#reports = reports;
    this.#promotesAll = promotesAll;
  }

  /** One check. Rejects with a RequestError if a promotion fails. */
  async check(): Promise<void> {
    const node = this.#node;
    // A learner with a name has published it. From then on it cannot return with an empty log (exclusion.ts).
    const learners = (node.isLeader ? node.members() : []).filter(
      (member) => member.isLearner && member.name !== '' && (this.#promotesAll || awaitsVote(member)),
    );
    const applied = new Map<bigint, number>();
    for (const [id, report] of learners.length > 0 ? await this.#reports.collectFresh() : []) {
      if (typeof report === 'object' && learners.some((learner) => learner.id === id))
        applied.set(id, report.appliedIndex);
    }
    const [id] = this.#tracker.check(node.log.committedIndex, applied);
    const ready = learners.find((learner) => learner.id === id);
    if (ready === undefined) return;
    await node.changes.promote(ready.id);
    node.repairs.unblocked('promote');
    const reason = `it has kept up with the leader for ${CHECKS_IN_A_ROW} election timeouts`;
    node.repairs.done('promote', `promoted learner ${ready.name} (${raftId(ready.id)})`, reason);
  }
}
