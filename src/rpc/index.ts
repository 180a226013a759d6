/**
 * etcd's services. Start at services.ts; each service has a file of its name. `watch` has the streams of watchers,
 * `auth` the guard before every call, `http` the JSON gateway, the probes and the console's API, `recipes` locks
 * and elections, `activity` the audit log and the accounting by client.
 */

export type { ClientReport } from './activity/account.ts';
export { Accounting, type ClientsReport } from './activity/accounting.ts';
export { Audit } from './activity/audit.ts';
export type { ExpensiveRequest } from './activity/expensive-requests.ts';
export { tapping } from './activity/tap.ts';
export { TokenUsers } from './activity/token-users.ts';
export { Callers } from './auth/callers.ts';
export { JwtTokens } from './auth/jwt-tokens.ts';
export { Passwords } from './auth/passwords.ts';
export * from './health.ts';
export { type ConsoleCallsOptions, consoleCalls } from './http/console/calls.ts';
export { type FoundKey, firstKeysIn, prefixOf, rangeOfPrefix, requestedChildren } from './http/console/children.ts';
export { distinct, followersOf } from './http/console/cluster.ts';
export type { JsonFields, JsonHandler } from './http/console/json-call.ts';
export { LEASE_KEYS_MAX, type LeasePage, leasePageOf } from './http/console/leases.ts';
export * from './http/console/member-calls.ts';
export { consoleSite } from './http/console/site.ts';
export { USAGE_DEPTH_MAX, USAGE_LIMIT_MAX, UsageWalks } from './http/console/usage.ts';
export { firstKeyOf } from './http/first-key.ts';
export { gatewayExchanges, gatewayMissing } from './http/gateway/gateway.ts';
export * from './http/probes.ts';
export * from './http/routes.ts';
export { kvMethods } from './kv.ts';
export { isSerializable, KvReads } from './kv-reads.ts';
export { maintenanceMethods, storeMaintenanceMethods } from './maintenance.ts';
export * from './method-table.ts';
export { preconditions } from './preconditions.ts';
export { rangeStream } from './range-stream.ts';
export * from './services.ts';
export { checkTxn } from './validation.ts';
export type { SentObserver } from './watch/send-loops.ts';
export { REPLICA_METADATA } from './watch/server-watch-stream.ts';
export { memberWatchAccess, type WatchAccess, type WatchPermissions } from './watch/watch-authorizer.ts';
export { watchMethod } from './watch/watch-method.ts';
export type { WatchServiceOptions } from './watch/watch-service.ts';
