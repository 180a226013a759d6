/**
 * Every method of every service on the client port: its kind, who may call it, and its paths in the JSON gateway, which
 * are those of etcd 3.7.
 */

import type { Method, UnaryHandler } from '../wire/index.ts';

/**
 * Who may call a method (auth/callers.ts).
 *
 *     open      anybody
 *     user      any authenticated user
 *     admin     a user with role root
 *     request   depends on the keys, the lease or the user in the request
 *
 * For the last kind, the guard only identifies the caller. The service checks what is read; the machine checks what is
 * written, when it applies the entry. A proposal names its author; one without an author has no permissions.
 */
export type Rule = 'open' | 'user' | 'admin' | 'request';

const SERVICES: Record<string, Record<string, [kind: Method['kind'], rule: Rule, ...paths: string[]]>> = {
  'etcdserverpb.KV': {
    Range: ['unary', 'request', 'kv/range'],
    Put: ['unary', 'request', 'kv/put'],
    DeleteRange: ['unary', 'request', 'kv/deleterange'],
    Txn: ['unary', 'request', 'kv/txn'],
    Compact: ['unary', 'request', 'kv/compaction'],
    RangeStream: ['serverStream', 'request'],
  },
  'etcdserverpb.Watch': {
    Watch: ['duplex', 'request', 'watch'],
  },
  'etcdserverpb.Lease': {
    LeaseGrant: ['unary', 'request', 'lease/grant'],
    LeaseRevoke: ['unary', 'request', 'lease/revoke', 'kv/lease/revoke'],
    LeaseKeepAlive: ['duplex', 'user', 'lease/keepalive'],
    LeaseTimeToLive: ['unary', 'request', 'lease/timetolive', 'kv/lease/timetolive'],
    LeaseLeases: ['unary', 'user', 'lease/leases', 'kv/lease/leases'],
  },
  'etcdserverpb.Cluster': {
    MemberAdd: ['unary', 'admin', 'cluster/member/add'],
    MemberRemove: ['unary', 'admin', 'cluster/member/remove'],
    MemberUpdate: ['unary', 'admin', 'cluster/member/update'],
    MemberList: ['unary', 'user', 'cluster/member/list'],
    MemberPromote: ['unary', 'admin', 'cluster/member/promote'],
  },
  'etcdserverpb.Maintenance': {
    Alarm: ['unary', 'request', 'maintenance/alarm'],
    Status: ['unary', 'user', 'maintenance/status'],
    Defragment: ['unary', 'admin', 'maintenance/defragment'],
    Hash: ['unary', 'admin', 'maintenance/hash'],
    HashKV: ['unary', 'admin', 'maintenance/hashkv'],
    Snapshot: ['serverStream', 'admin', 'maintenance/snapshot'],
    MoveLeader: ['unary', 'admin', 'maintenance/transfer-leadership'],
    Downgrade: ['unary', 'admin', 'maintenance/downgrade'],
  },
  'etcdserverpb.Auth': {
    AuthEnable: ['unary', 'request', 'auth/enable'],
    AuthDisable: ['unary', 'request', 'auth/disable'],
    AuthStatus: ['unary', 'open', 'auth/status'],
    Authenticate: ['unary', 'open', 'auth/authenticate'],
    UserAdd: ['unary', 'request', 'auth/user/add'],
    UserGet: ['unary', 'request', 'auth/user/get'],
    UserList: ['unary', 'admin', 'auth/user/list'],
    UserDelete: ['unary', 'request', 'auth/user/delete'],
    UserChangePassword: ['unary', 'request', 'auth/user/changepw'],
    UserGrantRole: ['unary', 'request', 'auth/user/grant'],
    UserRevokeRole: ['unary', 'request', 'auth/user/revoke'],
    RoleAdd: ['unary', 'request', 'auth/role/add'],
    RoleGet: ['unary', 'request', 'auth/role/get'],
    RoleList: ['unary', 'admin', 'auth/role/list'],
    RoleDelete: ['unary', 'request', 'auth/role/delete'],
    RoleGrantPermission: ['unary', 'request', 'auth/role/grant'],
    RoleRevokePermission: ['unary', 'request', 'auth/role/revoke'],
  },
  'v3lockpb.Lock': {
    Lock: ['unary', 'request', 'lock/lock'],
    Unlock: ['unary', 'request', 'lock/unlock'],
  },
  'v3electionpb.Election': {
    Campaign: ['unary', 'request', 'election/campaign'],
    Proclaim: ['unary', 'request', 'election/proclaim'],
    Leader: ['unary', 'request', 'election/leader'],
    Observe: ['serverStream', 'request', 'election/observe'],
    Resign: ['unary', 'request', 'election/resign'],
  },
  'grpc.health.v1.Health': {
    Check: ['unary', 'open'],
    Watch: ['serverStream', 'open'],
  },
};

interface MethodEntry {
  readonly kind: Method['kind'];
  readonly rule: Rule;
  /** Below /v3/. */
  readonly paths: readonly string[];
}

/** By full name, '/package.Service/Method'. */
export const METHOD_TABLE: ReadonlyMap<string, MethodEntry> = new Map(
  Object.entries(SERVICES).flatMap(([service, methods]) =>
    Object.entries(methods).map(([name, [kind, rule, ...paths]]) => [`/${service}/${name}`, { kind, rule, paths }]),
  ),
);

/**
 * The file that describes all messages and methods. This module is one folder below the top, like the bundle that it
 * becomes a part of (vite.config.ts), so the path is right in both.
 */
export const DESCRIPTOR: URL = new URL('../gen/descriptor.json', import.meta.url);

/** The methods of one service, by full name. */
export type ServiceMethods = readonly (readonly [string, Method])[];

/** `service` is 'package.Service'; `handlers` are by the short names of the methods. */
export function unaryMethods(service: string, handlers: Readonly<Record<string, UnaryHandler>>): ServiceMethods {
  return Object.entries(handlers).map(([name, handler]) => [`/${service}/${name}`, { kind: 'unary', handler }]);
}
