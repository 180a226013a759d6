/**
 * Leases. When a lease ends, the keys that were put with it are deleted. A lease ends when nobody keeps it alive.
 *
 *     const { id } = await client.leaseGrant(10);
 *     const alive = client.keepAlive(id);
 *     await client.put('service/a', 'here', { lease: id });
 *     alive.signal.addEventListener('abort', () => console.log(alive.signal.reason));
 *
 * The client counts a lease as lost when the server says so, or when the TTL has passed without a response. It counts
 * the TTL from the moment at which it sent the last keepalive that got a response, so it is never later than the
 * server.
 */

import { etcdserverpb } from '../../gen/etcd.js';
import type { Keyspace } from '../kv/keyspace.ts';
import { bigintOf, numberOf } from '../message.ts';
import { withJson } from '../printing.ts';

/** A new lease. */
export interface LeaseGrantResult {
  readonly id: bigint;
  /** Seconds. May be more than was requested. */
  readonly ttl: number;
}

/** The remaining TTL of a lease. */
export interface LeaseTimeResult {
  /** Seconds that are left; -1 if the lease does not exist. */
  readonly ttl: number;
  /** The whole TTL in seconds. */
  readonly grantedTtl: number;
  /** The keys of the lease, if they were requested. Only those with the prefix of `within`. */
  readonly keys: readonly Uint8Array[];
}

/** A lease is gone, or may be gone. */
export class LeaseLostError extends Error {
  override readonly name = 'LeaseLostError';
  readonly id: bigint;

  constructor(id: bigint, reason: string) {
    super(`the lease ${BigInt.asUintN(64, id).toString(16)} is lost: ${reason}`);
    this.id = id;
  }
}

/** A lease id, for the generated code: as decimal text it has all its 64 bits. */
export function leaseField(id: bigint): string {
  return BigInt.asIntN(64, id).toString();
}

/** @internal */
export function leaseGrantResult({ ID, TTL }: etcdserverpb.LeaseGrantResponse.$Properties): LeaseGrantResult {
  return withJson({ id: bigintOf(ID), ttl: numberOf(TTL) });
}

/** @internal */
export function leaseTimeResult(
  space: Keyspace,
  response: etcdserverpb.LeaseTimeToLiveResponse.$Properties,
): LeaseTimeResult {
  const { TTL, grantedTTL, keys } = response;
  const own = (keys ?? []).filter((key) => space.has(key));
  return { ttl: numberOf(TTL), grantedTtl: numberOf(grantedTTL), keys: own.map((key) => space.seen(key)) };
}
