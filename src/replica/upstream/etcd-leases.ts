/**
 * A page of an etcd's leases. etcd can only list all of them, and a lease may have a million keys. So its responses are
 * read in slices, and TTLs and keys are requested only for the leases of the page.
 */

import { type Bytes, type Clock, EMPTY_BYTES, type Key, STEP_ITEMS } from '../../base/index.ts';
import { encodeMessage, ProtoReader } from '../../codec/index.ts';
import { etcdserverpb as pb } from '../../gen/etcd.js';
import { LEASE_KEYS_MAX, type LeasePage } from '../../rpc/index.ts';
import { Slices } from '../../scheduler/index.ts';

const LEASES = '/etcdserverpb.Lease/LeaseLeases';
const TIME_TO_LIVE = '/etcdserverpb.Lease/LeaseTimeToLive';

/** Makes a call in the visitor's name. */
export type UnaryCall = (method: string, request: Bytes) => Promise<Bytes>;

interface LeaseSeen {
  readonly id: string;
  readonly ttl: number;
  readonly grantedTtl: number;
  /** The first of its keys. */
  readonly keys: readonly Key[];
  readonly keyCount: number;
}

export interface LeasesSeen {
  readonly total: number;
  readonly leases: readonly LeaseSeen[];
}

export async function leasesOfEtcd(call: UnaryCall, page: LeasePage, clock: Clock): Promise<LeasesSeen> {
  const { total, ids } = await listed(await call(LEASES, EMPTY_BYTES), page, clock);
  const leases = await Promise.all(
    ids.map(async (id) => {
      const request = encodeMessage(pb.LeaseTimeToLiveRequest, { ID: id, keys: true });
      return await leaseIn(await call(TIME_TO_LIVE, request), clock);
    }),
  );
  // A lease that has ended has a negative TTL.
  return { total, leases: leases.filter(({ ttl }) => ttl >= 0) };
}

/** LeaseLeasesResponse { leases = 2 { ID = 1 } } */
async function listed(
  response: Bytes,
  { id, from, limit }: LeasePage,
  clock: Clock,
): Promise<{ readonly total: number; readonly ids: readonly bigint[] }> {
  const ids: bigint[] = [];
  let total = 0;
  await eachField(response, clock, (reader) => {
    if (reader.field !== 2) return reader.skip();
    const isOnPage = id === undefined && total >= from && total < from + limit;
    total++;
    if (!isOnPage) return reader.skip();
    const lease = reader.message();
    if (lease.next()) ids.push(lease.bigint());
  });
  return { total, ids: id === undefined ? ids : [id] };
}

/** LeaseTimeToLiveResponse { ID = 2, TTL = 3, grantedTTL = 4, keys = 5 } */
async function leaseIn(response: Bytes, clock: Clock): Promise<LeaseSeen> {
  const keys: Key[] = [];
  let [id, ttl, grantedTtl, keyCount] = ['', 0, 0, 0];
  await eachField(response, clock, (reader) => {
    const { field } = reader;
    if (field === 2) id = String(reader.bigint());
    else if (field === 3) ttl = reader.number();
    else if (field === 4) grantedTtl = reader.number();
    else if (field === 5 && ++keyCount <= LEASE_KEYS_MAX) keys.push(reader.key());
    else reader.skip();
  });
  return { id, ttl, grantedTtl, keys, keyCount };
}

async function eachField(message: Bytes, clock: Clock, visit: (reader: ProtoReader) => void): Promise<void> {
  const slices = new Slices(clock);
  const reader = new ProtoReader(message);
  for (let fields = 1; reader.next(); fields++) {
    visit(reader);
    if (fields % STEP_ITEMS === 0) await slices.next();
  }
}
