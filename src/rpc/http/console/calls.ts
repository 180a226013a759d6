/**
 * The calls of the console's page. Most are those of the JSON gateway, with the same guards and the same fields. The
 * others provide what etcd's API cannot, or only at a high cost: the state of all members, slow
 * watchers, one level of the tree of keys.
 *
 *     /console/api/v3/kv/range   as /v3/kv/range
 *     /console/api/cluster       {}                    {"members":[{"name":"n1","role":"leader",...},...],...}
 *     /console/api/watchers      {}                    {"watchers":[{"peer":"10.0.0.7:51234","behindMs":8200,...},...]}
 *                                {"key":"/jobs/1"}     those that watch this key
 *     /console/api/leases        {"offset":0}          {"leases":[{"id":"7587...","ttl":42,...},...],"total":1}
 *     /console/api/children      {"prefix":"/jobs/"}   {"children":[{"folder":"/jobs/1/"},...],"next":""}
 *                                {"with":"job"}        {"children":[{"key":"/old/job",...},...],"next":""}
 *     /console/api/usage         {"prefix":"/jobs/"}   {"total":{"keys":12,"liveBytes":4096,...},"prefixes":[...],...}
 *     /console/api/clients       {}                    {"clients":[{"user":"app","requests":9100,...},...],...}
 *
 * Keys are text with one character for each byte, as in the server.
 */

import type { ExchangeHandler } from '../../../wire/index.ts';
import { type JsonCallOptions, type JsonHandler, jsonCall } from './json-call.ts';

export interface ConsoleCallsOptions extends JsonCallOptions {
  /** --console=read-only */
  readonly isReadOnly: boolean;
  /** The JSON gateway, by path. */
  readonly gateway: ReadonlyMap<string, ExchangeHandler>;
  /** The calls beside the gateway's, by name. */
  readonly jsonHandlers: ReadonlyMap<string, JsonHandler>;
}

const READS = [
  'v3/kv/range',
  'v3/watch',
  'v3/auth/status',
  'v3/auth/authenticate',
  'v3/auth/user/get',
  'v3/auth/user/list',
  'v3/auth/role/get',
  'v3/auth/role/list',
];
const WRITES = ['v3/kv/txn'];

export function consoleCalls(options: ConsoleCallsOptions): ReadonlyMap<string, ExchangeHandler> {
  const { jsonHandlers, gateway, isReadOnly } = options;
  const calls = new Map<string, ExchangeHandler>();
  for (const name of isReadOnly ? READS : [...READS, ...WRITES]) {
    const handler = gateway.get(`/${name}`);
    if (handler !== undefined) calls.set(name, handler);
  }
  for (const [name, jsonHandler] of jsonHandlers) calls.set(name, jsonCall(options, jsonHandler));
  return calls;
}
