/**
 * Every method of every service on etcd's client port, also those that are not served: as in etcd, their counters exist
 * from the start.
 */

import type { Method, UnaryHandler } from '../wire/index.ts';

const UNARY: Readonly<Record<string, readonly string[]>> = {
  'etcdserverpb.KV': ['Range', 'Put', 'DeleteRange', 'Txn', 'Compact'],
  'etcdserverpb.Lease': ['LeaseGrant', 'LeaseRevoke', 'LeaseTimeToLive', 'LeaseLeases'],
  'etcdserverpb.Cluster': ['MemberAdd', 'MemberRemove', 'MemberUpdate', 'MemberList', 'MemberPromote'],
  'etcdserverpb.Maintenance': ['Alarm', 'Status', 'Defragment', 'Hash', 'HashKV', 'MoveLeader', 'Downgrade'],
  'etcdserverpb.Auth': [
    'AuthEnable',
    'AuthDisable',
    'AuthStatus',
    'Authenticate',
    'UserAdd',
    'UserGet',
    'UserList',
    'UserDelete',
    'UserChangePassword',
    'UserGrantRole',
    'UserRevokeRole',
    'RoleAdd',
    'RoleGet',
    'RoleList',
    'RoleDelete',
    'RoleGrantPermission',
    'RoleRevokePermission',
  ],
  'v3lockpb.Lock': ['Lock', 'Unlock'],
  'v3electionpb.Election': ['Campaign', 'Proclaim', 'Leader', 'Resign'],
  'grpc.health.v1.Health': ['Check'],
};

const SERVER_STREAM: Readonly<Record<string, readonly string[]>> = {
  'etcdserverpb.KV': ['RangeStream'],
  'etcdserverpb.Maintenance': ['Snapshot'],
  'v3electionpb.Election': ['Observe'],
  'grpc.health.v1.Health': ['Watch'],
};

const DUPLEX: Readonly<Record<string, readonly string[]>> = {
  'etcdserverpb.Watch': ['Watch'],
  'etcdserverpb.Lease': ['LeaseKeepAlive'],
};

export interface MethodEntry {
  readonly kind: Method['kind'];
}

function entriesOf(
  services: Readonly<Record<string, readonly string[]>>,
  kind: Method['kind'],
): [string, MethodEntry][] {
  return Object.entries(services).flatMap(([service, methods]) =>
    methods.map((method): [string, MethodEntry] => [`/${service}/${method}`, { kind }]),
  );
}

/** By full name, '/package.Service/Method'. The methods in the result of services() are served. */
export const METHOD_TABLE: ReadonlyMap<string, MethodEntry> = new Map([
  ...entriesOf(UNARY, 'unary'),
  ...entriesOf(SERVER_STREAM, 'serverStream'),
  ...entriesOf(DUPLEX, 'duplex'),
]);

/** The methods of one service, by full name. */
export type ServiceMethods = readonly (readonly [string, Method])[];

/** `service` is 'package.Service'; `handlers` are by the short names of the methods. */
export function unaryMethods(service: string, handlers: Readonly<Record<string, UnaryHandler>>): ServiceMethods {
  return Object.entries(handlers).map(([name, handler]) => [`/${service}/${name}`, { kind: 'unary', handler }]);
}
