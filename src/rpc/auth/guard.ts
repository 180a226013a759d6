/**
 * The interceptor that authenticates a call and applies its rule in GUARD_TABLE. With auth off it only reads a flag.
 */

import { present, RequestError } from '../../base/index.ts';
import type { Member } from '../../node/index.ts';
import { type CallHandler, type Interceptor, whenReady } from '../../wire/index.ts';
import type { Callers } from './callers.ts';

/**
 * Who may call each method. A test checks that every method of METHOD_TABLE has its line here.
 *
 *     open      anybody
 *     user      any authenticated user
 *     admin     a user with role root
 *     request   depends on the keys, the lease or the user in the request
 *
 * For the last kind, the caller is identified here. The service checks what is read; the machine checks what is
 * written, when it applies the entry. A proposal names its author; one without an author has no permissions.
 */
export type Rule = 'open' | 'user' | 'admin' | 'request';

const KV = '/etcdserverpb.KV/';
const LEASE = '/etcdserverpb.Lease/';
const CLUSTER = '/etcdserverpb.Cluster/';
const MAINTENANCE = '/etcdserverpb.Maintenance/';
const AUTH = '/etcdserverpb.Auth/';

const rules = (rule: Rule, service: string, ...methods: readonly string[]): readonly (readonly [string, Rule])[] =>
  methods.map((method) => [`${service}${method}`, rule] as const);

export const GUARD_TABLE: ReadonlyMap<string, Rule> = new Map([
  ...rules('request', KV, 'Range', 'RangeStream', 'Put', 'DeleteRange', 'Txn', 'Compact'),
  ...rules('request', '/etcdserverpb.Watch/', 'Watch'),
  ...rules('request', LEASE, 'LeaseGrant', 'LeaseRevoke', 'LeaseTimeToLive'),
  ...rules('user', LEASE, 'LeaseKeepAlive', 'LeaseLeases'),
  ...rules('admin', CLUSTER, 'MemberAdd', 'MemberRemove', 'MemberUpdate', 'MemberPromote'),
  ...rules('user', CLUSTER, 'MemberList'),
  ...rules('user', MAINTENANCE, 'Status'),
  ...rules('admin', MAINTENANCE, 'Defragment', 'Hash', 'HashKV', 'Snapshot', 'MoveLeader', 'Downgrade'),
  ...rules('request', MAINTENANCE, 'Alarm'),
  ...rules('open', AUTH, 'AuthStatus', 'Authenticate'),
  ...rules('request', AUTH, 'AuthEnable', 'AuthDisable'),
  ...rules(
    'request',
    AUTH,
    'UserAdd',
    'UserGet',
    'UserDelete',
    'UserChangePassword',
    'UserGrantRole',
    'UserRevokeRole',
  ),
  ...rules('request', AUTH, 'RoleAdd', 'RoleGet', 'RoleDelete', 'RoleGrantPermission', 'RoleRevokePermission'),
  ...rules('admin', AUTH, 'UserList', 'RoleList'),
  ...rules('request', '/v3lockpb.Lock/', 'Lock', 'Unlock'),
  ...rules('request', '/v3electionpb.Election/', 'Campaign', 'Proclaim', 'Leader', 'Resign', 'Observe'),
  ...rules('open', '/grpc.health.v1.Health/', 'Check', 'Watch'),
]);

export function guard(member: Pick<Member, 'auth'>, callers: Callers): Interceptor {
  return (next, { name, kind }) => {
    const rule = present(GUARD_TABLE.get(name), `the rule for ${name}`);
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
