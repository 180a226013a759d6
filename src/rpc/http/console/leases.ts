/** A page of the leases, with the remaining TTL and the first keys of each. */

import { EMPTY_BYTES, type Key, type KeysInOrder, present } from '../../../base/index.ts';
import { collected } from '../../../codec/index.ts';
import type { LeaseAccess, Member } from '../../../node/index.ts';
import type { CallContext, Methods } from '../../../wire/index.ts';
import type { Callers } from '../../auth/callers.ts';
import type { JsonFields } from './json-call.ts';

const LEASES_MAX = 50;
/** Keys that are named of each. */
export const LEASE_KEYS_MAX = 5;

export interface LeaseSources {
  readonly member: Member;
  readonly callers: Callers;
  readonly methods: Methods;
}

export async function leasesSeenBy(
  { callers, member, methods }: LeaseSources,
  fields: JsonFields,
  call: CallContext,
): Promise<unknown> {
  const caller = callers.of(call);
  // A user without a full view may see the leases if the API would let the user read all of their keys.
  if (!member.auth.allowsAll(caller.username)) {
    const method = present(methods.get('/etcdserverpb.Lease/LeaseLeases'), 'LeaseLeases');
    if (method.kind === 'unary') await collected(await method.handler(EMPTY_BYTES, call));
  }
  const all = member.leases.here;
  // Only the leader knows what is left of a lease.
  const isLed = member.status().leader !== 0n;
  const leases = await Promise.all(
    pageOf(all, leasePageOf(fields)).map(async (one) => {
      const keys = member.leases.keysOf(one);
      const time = isLed ? await member.leases.timeOf(one) : undefined;
      const { ttl, grantedTtl } = time ?? {};
      return { id: String(one), ttl, grantedTtl, keys: firstOf(keys), keyCount: keys.size };
    }),
  );
  return { total: all.size, leases: leases.filter(({ ttl = 0 }) => ttl >= 0) };
}

/** A page of the leases, or the one with this id. */
export interface LeasePage {
  readonly id: bigint | undefined;
  readonly from: number;
  readonly limit: number;
}

export function leasePageOf({ id, offset }: JsonFields): LeasePage {
  const from = Math.max(Math.trunc(Number(offset)) || 0, 0);
  // No lease has the id 0.
  const one = typeof id === 'string' && /^-?\d{1,19}$/.test(id) ? BigInt.asIntN(64, BigInt(id)) : 0n;
  return { id: typeof id === 'string' ? one : undefined, from, limit: LEASES_MAX };
}

function pageOf(all: LeaseAccess['here'], { id, from, limit }: LeasePage): readonly bigint[] {
  if (id !== undefined) return all.exists(id) ? [id] : [];
  const ids: bigint[] = [];
  for (const lease of all.after(from)) if (ids.push(lease.id) === limit) break;
  return ids;
}

function firstOf(keys: KeysInOrder): readonly Key[] {
  const first: Key[] = [];
  for (
    let key = keys.firstFrom('');
    key !== undefined && first.length < LEASE_KEYS_MAX;
    key = keys.firstFrom(`${key}\0`)
  ) {
    first.push(key);
  }
  return first;
}
