/**
 * The interceptor that authenticates a call and applies its rule in METHOD_TABLE. With auth off it only reads a flag.
 */

import { present, RequestError } from '../../base/index.ts';
import type { Member } from '../../node/index.ts';
import { type CallHandler, type Interceptor, whenReady } from '../../wire/index.ts';
import { METHOD_TABLE } from '../method-table.ts';
import type { Callers } from './callers.ts';

export function guard(member: Pick<Member, 'auth'>, callers: Callers): Interceptor {
  return (next, { name, kind }) => {
    const rule = present(METHOD_TABLE.get(name)?.rule, `the rule for ${name}`);
    if (rule === 'open') return next;
    const authorize: CallHandler = (call) => {
      const { auth } = member;
      if (!auth.enabled) return next(call);
      if (rule === 'admin') auth.checkAdmin(callers.of(call.context));
      else if (rule === 'user' && callers.of(call.context).username === '') throw new RequestError('userEmpty');
      return next(call);
    };
    return (call) => whenReady(callers.identify(call.context, kind !== 'unary'), call, authorize);
  };
}
