/**
 * Rejects calls that this member cannot answer: without a leader, where the client requires one, and most calls on a
 * learner.
 */

import { RequestError } from '../base/index.ts';
import type { Member } from '../node/index.ts';
import type { CallContext, Method } from '../wire/index.ts';
import type { LeaderBound } from './leader-bound.ts';

export interface PreconditionOptions {
  readonly member: Pick<Member, 'leader' | 'isLearner'>;
  /** Called for each call, with the API version that the client states (metadata `client-api-version`). */
  readonly called?: ((kind: 'unary' | 'stream', apiVersion: string | undefined) => void) | undefined;
}

/** What a learner answers besides serializable ranges (those are checked in kv.ts): it may be far behind. */
const SERVED_BY_LEARNERS: ReadonlySet<string> = new Set([
  '/etcdserverpb.KV/Range',
  '/etcdserverpb.Maintenance/Status',
  '/etcdserverpb.Maintenance/Snapshot',
]);

const wantsLeader = (call: CallContext): boolean => call.metadata.get('hasleader') === 'true';

/**
 * A client may require a leader (metadata `hasleader: true`). Its calls are rejected while this member knows of none,
 * and its streams end when that lasts (leader-bound.ts). Also rejects what a learner must not answer.
 */
export function withPreconditions(
  { member, called }: PreconditionOptions,
  leaderBound: LeaderBound,
  name: string,
  method: Method,
): Method {
  const kind = method.kind === 'unary' ? 'unary' : 'stream';
  const check = (call: CallContext): void => {
    called?.(kind, call.metadata.get('client-api-version'));
    if (member.leader === 0n && wantsLeader(call)) throw new RequestError('noLeader');
    if (member.isLearner && !SERVED_BY_LEARNERS.has(name)) throw new RequestError('notSupportedForLearner');
  };
  switch (method.kind) {
    case 'unary': {
      const { handler } = method;
      return {
        kind: 'unary',
        handler(request, call) {
          check(call);
          return handler(request, call);
        },
      };
    }
    case 'serverStream': {
      const { handler } = method;
      return {
        kind: 'serverStream',
        handler(request, stream, call) {
          check(call);
          return handler(request, stream, wantsLeader(call) ? leaderBound.bind(call, stream) : call);
        },
      };
    }
    case 'duplex': {
      const { handler } = method;
      return {
        kind: 'duplex',
        handler(stream, call) {
          check(call);
          return handler(stream, wantsLeader(call) ? leaderBound.bind(call, stream) : call);
        },
      };
    }
    default:
      return method satisfies never;
  }
}
