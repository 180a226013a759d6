/**
 * The interceptor that rejects calls which this member cannot serve.
 *
 * A client may require a leader (metadata `hasleader: true`). Its calls are rejected while this member knows of none,
 * and its streams end if that lasts (leader-bound.ts). A learner rejects most calls, because it may be far behind.
 */

import { type Clock, RequestError } from '../base/index.ts';
import type { Member } from '../node/index.ts';
import type { Interceptor } from '../wire/index.ts';
import { LeaderBound } from './leader-bound.ts';

export interface PreconditionOptions {
  readonly member: Pick<Member, 'leader' | 'isLearner'>;
  readonly clock: Clock;
  /** --election-timeout */
  readonly electionMs: number;
  /** Called for each call, with the API version that the client states (metadata `client-api-version`). */
  readonly called?: ((kind: 'unary' | 'stream', apiVersion: string | undefined) => void) | undefined;
}

/** A learner serves only serializable ranges; kv.ts checks that. */
const SERVED_BY_LEARNERS: ReadonlySet<string> = new Set([
  '/etcdserverpb.KV/Range',
  '/etcdserverpb.Maintenance/Status',
  '/etcdserverpb.Maintenance/Snapshot',
]);

export function preconditions({ member, clock, electionMs, called }: PreconditionOptions): Interceptor {
  const leaderBound = new LeaderBound(clock, electionMs, () => member.leader !== 0n);
  return (next, { name, kind }) =>
    (call) => {
      const { context, stream } = call;
      called?.(kind === 'unary' ? 'unary' : 'stream', context.metadata.get('client-api-version'));
      const requiresLeader = context.metadata.get('hasleader') === 'true';
      if (requiresLeader && member.leader === 0n) throw new RequestError('noLeader');
      if (member.isLearner && !SERVED_BY_LEARNERS.has(name)) throw new RequestError('notSupportedForLearner');
      if (!requiresLeader || stream === undefined) return next(call);
      return next({ ...call, context: leaderBound.bind(context, stream) });
    };
}
