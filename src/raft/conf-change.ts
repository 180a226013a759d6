/**
 * Changes of membership (thesis chapter 4), as calculations on configurations: the result of a change, and whether it
 * may begin.
 *
 * A change of at most one voter needs no joint configuration, because any two majorities overlap (4.1). Others go
 * through one (4.3):
 *
 *     voters 1 2 3     + voter 4               ->  voters 1 2 3 4
 *     voters 1 2 3     + voter 4, - voter 1    ->  voters 2 3 4, outgoing 1 2 3   ->  voters 2 3 4
 *     voters 1 2 3     voter 3 to learner      ->  voters 1 2, learner 3                        (one voter: simple)
 *     voters 1 2 3     voter 3 to learner, + voter 4
 *                               ->  voters 1 2 4, outgoing 1 2 3, next learner 3    ->  voters 1 2 4, learner 3
 *
 * There is one change at a time. The next one may begin when the one before is committed and applied, and when the
 * leader has committed an entry of its own term. Without the latter, two leaders could each build on a change that the
 * other never saw (Ongaro's correction of single-server changes, raft-dev, July 2015).
 *
 * A change is planned from the current members, and another change may be committed first. So it names the
 * configuration that it was planned for:
 *
 *     voters 1 2 3, learner 4   4 shall become a voter: planned
 *     voters 1 2 3              4 has been removed meanwhile, and would return as a voter that never responds: rejected
 */

import { type Configuration, isJoint, isSame, type MemberId } from './configuration.ts';
import type { Rejection } from './rejection.ts';

/** One step. A promotion is addVoter of a learner, a demotion addLearner of a voter; removing takes either. */
export interface MemberChange {
  readonly kind: 'addVoter' | 'addLearner' | 'remove';
  readonly id: MemberId;
}

/**
 * - change: by the simplest way. Joint only if more than one voter changes; the leader then leaves the joint
 *   configuration by itself.
 * - enterJoint: always goes through a joint configuration, and stays in it until leaveJoint.
 * - leaveJoint: ends a joint configuration.
 */
export type ConfigurationChange =
  | {
      readonly kind: 'change' | 'enterJoint';
      readonly changes: readonly MemberChange[];
      /** The configuration that the change was planned for. Undefined: any. */
      readonly basis?: Configuration | undefined;
    }
  | { readonly kind: 'leaveJoint' };

export type ChangeResult =
  | { readonly ok: true; readonly configuration: Configuration }
  | { readonly ok: false; readonly reason: Rejection };

const rejected = (reason: Rejection): ChangeResult => ({ ok: false, reason });

/** The configuration that `change` makes of `current`, or why it is rejected. Does not modify `current`. */
export function configurationAfter(current: Configuration, change: ConfigurationChange): ChangeResult {
  if (change.kind === 'leaveJoint') {
    return isJoint(current) ? { ok: true, configuration: afterJoint(current) } : rejected('notJoint');
  }
  if (isJoint(current)) return rejected('changePending');
  if (change.basis !== undefined && !isSame(change.basis, current)) return rejected('outdated');

  const voters = new Set(current.voters);
  const learners = new Set(current.learners);
  const named = new Set<MemberId>();
  for (const { kind, id } of change.changes) {
    // With two steps for one member, the result would depend on their order.
    if (id === '' || named.has(id)) return rejected('invalidChange');
    named.add(id);
    if (kind === 'remove' && !voters.has(id) && !learners.has(id)) return rejected('noChange');
    if (kind === 'addVoter' && voters.has(id)) return rejected('noChange');
    if (kind === 'addLearner' && learners.has(id)) return rejected('noChange');
    voters.delete(id);
    learners.delete(id);
    if (kind === 'addVoter') voters.add(id);
    if (kind === 'addLearner') learners.add(id);
  }
  if (named.size === 0) return rejected('noChange');
  if (voters.size === 0) return rejected('noVoters');

  const joint = change.kind === 'enterJoint' || difference(current.voters, voters) > 1;
  const outgoing = joint ? current.voters : [];
  const demoted = [...learners].filter((id) => outgoing.includes(id));
  return {
    ok: true,
    configuration: {
      voters: [...voters].sort(),
      votersOutgoing: outgoing,
      learners: [...learners].filter((id) => !demoted.includes(id)).sort(),
      learnersNext: demoted.sort(),
      autoLeave: joint && change.kind === 'change',
    },
  };
}

/** The configuration without the outgoing voters. */
export function afterJoint(joint: Configuration): Configuration {
  return {
    voters: joint.voters,
    votersOutgoing: [],
    learners: [...joint.learners, ...joint.learnersNext].sort(),
    learnersNext: [],
    autoLeave: false,
  };
}

/** How many voters are in one set but not in the other. */
function difference(before: readonly MemberId[], after: ReadonlySet<MemberId>): number {
  const left = before.filter((id) => !after.has(id)).length;
  return left + after.size - (before.length - left);
}
