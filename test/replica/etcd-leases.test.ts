/** The console of a replica in front of etcd shows a page of the leases, however many there are. */

import { expect, test } from 'vitest';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { leasesOfEtcd, type UnaryCall } from '../../src/replica/upstream/etcd-leases.ts';
import { SteppedClock } from '../support/stepped-clock.ts';

const LEASES = 20_000;
const KEYS = 5000;

/** Time passes with each look at it. */
class BusyClock extends SteppedClock {
  override now(): number {
    this.advance(0.5);
    return super.now();
  }
}

/** An etcd with the leases 1, 2, … Lease 12 has ended since they were listed. */
function fakeEtcd(): { readonly call: UnaryCall; readonly calls: string[] } {
  const calls: string[] = [];
  const all = pb.LeaseLeasesResponse.encode({ leases: Array.from({ length: LEASES }, (_, at) => ({ ID: at + 1 })) });
  const call: UnaryCall = async (method, request) => {
    calls.push(method.slice(method.lastIndexOf('/') + 1));
    if (method.endsWith('/LeaseLeases')) return all.finish();
    const { ID } = pb.LeaseTimeToLiveRequest.decode(request);
    if (Number(ID) === 12) return pb.LeaseTimeToLiveResponse.encode({ ID, TTL: -1 }).finish();
    const keys = Array.from({ length: KEYS }, (_, at) => Buffer.from(`key ${at}`));
    return pb.LeaseTimeToLiveResponse.encode({ ID, TTL: 7, grantedTTL: 9, keys }).finish();
  };
  return { call, calls };
}

test('only the leases of the page are requested, and others run meanwhile', async () => {
  const { call, calls } = fakeEtcd();
  const clock = new BusyClock();
  const { leases, total } = await leasesOfEtcd(call, { id: undefined, from: 10, limit: 3 }, clock);
  expect(total).toBe(LEASES);
  const keys = ['key 0', 'key 1', 'key 2', 'key 3', 'key 4'];
  expect(leases).toEqual(['11', '13'].map((id) => ({ id, ttl: 7, grantedTtl: 9, keys, keyCount: KEYS })));
  expect(calls).toEqual(['LeaseLeases', 'LeaseTimeToLive', 'LeaseTimeToLive', 'LeaseTimeToLive']);
  expect(clock.delays.length).toBeGreaterThan(5);
});

test('one lease is found by its id', async () => {
  const { call, calls } = fakeEtcd();
  const { leases, total } = await leasesOfEtcd(call, { id: 9000n, from: 0, limit: 3 }, new SteppedClock());
  expect([total, leases.map(({ id }) => id)]).toEqual([LEASES, ['9000']]);
  expect(calls).toEqual(['LeaseLeases', 'LeaseTimeToLive']);
});
