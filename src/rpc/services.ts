/** All services of the client port, put together. */

import { assert } from '../base/index.ts';
import type { WatchableStore } from '../watch/index.ts';
import { intercept, type Method, type Methods } from '../wire/index.ts';
import { guard } from './auth/callers.ts';
import { type AuthOptions, authMethods } from './auth.ts';
import { clusterMethods } from './cluster.ts';
import { healthMethods, type ServingState } from './health.ts';
import { type KvOptions, kvMethods } from './kv.ts';
import { leaseMethods } from './lease.ts';
import { maintenanceMethods } from './maintenance.ts';
import { METHOD_TABLE } from './method-table.ts';
import { type PreconditionOptions, preconditions } from './preconditions.ts';
import { electionMethods } from './recipes/election.ts';
import { lockMethods } from './recipes/lock.ts';

export interface ServicesOptions extends Omit<PreconditionOptions, 'member'>, KvOptions, AuthOptions {
  readonly serving: ServingState;
  readonly watch: Method;
  /** Called after each attempt to promote a learner, with the reason if it was rejected. */
  readonly promoted?: (rejection: string | undefined) => void;
  /** Locks and elections wait for changes in it. */
  readonly watchable: WatchableStore;
}

/** How much larger a request may be than the largest proposal: etcd's allowance for gRPC and the wrapping. */
const REQUEST_OVERHEAD_BYTES: number = 512 * 1024;

/** The largest message that the server accepts, for a value of --max-request-bytes. */
export function receiveBytesMax(requestBytesMax: number): number {
  return requestBytesMax + REQUEST_OVERHEAD_BYTES;
}

/** The methods of METHOD_TABLE, with their interceptors. */
export function services(options: ServicesOptions): Methods {
  const { callers, member } = options;
  const methods = new Map<string, Method>([
    ...kvMethods(options),
    ...maintenanceMethods(options),
    ...clusterMethods(member, options.promoted),
    ...leaseMethods(options),
    ...authMethods(options),
    ['/etcdserverpb.Watch/Watch', options.watch],
  ]);
  // The recipes call the services above, past their guards.
  const recipes = { ...options, methods };
  for (const [name, method] of [...lockMethods(recipes), ...electionMethods(recipes)]) methods.set(name, method);
  const interceptors = [preconditions(options), guard(member, callers)];
  for (const [name, method] of methods) methods.set(name, intercept(name, method, ...interceptors));
  // Learners serve health checks too.
  for (const [name, method] of healthMethods(options.serving, member)) methods.set(name, method);
  for (const [name, { kind }] of methods) {
    assert(METHOD_TABLE.get(name)?.kind === kind, `${name} is not in the method table as ${kind}`);
  }
  return methods;
}
