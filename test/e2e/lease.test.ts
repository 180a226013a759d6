/**
 * Leases on three members as real processes: one is kept alive through a follower while the leader dies; it lives on,
 * and ends when its owner stops, on every member at one revision.
 */

import { expect, test } from 'vitest';
import type { Member } from '../../cluster/local/index.ts';
import { clientEndpointOf } from '../../cluster/local/layout.ts';
import { type Client, connect, textOf } from '../../src/client/index.ts';
import { rolesIn, startCluster } from '../support/test-cluster.ts';

const clientOf = ({ addresses }: Member): Client => connect({ endpoints: [clientEndpointOf(addresses)] });

interface Deleted {
  readonly key: string;
  readonly revision: number;
}

async function firstTwoDeleted(client: Client): Promise<readonly Deleted[]> {
  const gone: Deleted[] = [];
  for await (const { kv } of client.watch('', { prefix: true, startRevision: 1, filters: ['noPut'] })) {
    if (gone.push({ key: textOf(kv.key), revision: kv.modRevision }) === 2) break;
  }
  return gone;
}

test('a lease outlives its leader, and ends on every member at one revision', async () => {
  await using cluster = await startCluster({ flags: ['--election-timeout=2000'] });
  const [leader, one, two] = await rolesIn(cluster);
  await using atLeader = clientOf(leader);
  await using atFollower = clientOf(one);
  await using atOther = clientOf(two);

  const long = await atOther.leaseGrant(30);
  const alive = atFollower.keepAlive(long.id);
  expect(await alive.begun).toBe(long.ttl);
  await atOther.put('stays', '1', { lease: long.id });
  await leader.kill();

  // The next leader renews it: what is left of it grows again.
  let least = Number.POSITIVE_INFINITY;
  const isRenewed = async (): Promise<boolean> => {
    const left = (await atOther.leaseTimeToLive(long.id)).ttl;
    const before = least;
    least = Math.min(least, left);
    return left > before;
  };
  await expect.poll(isRenewed).toBe(true);
  expect(alive.signal.aborted).toBe(false);

  await leader.start();
  await cluster.untilReady();
  const short = await atLeader.leaseGrant(5);
  const ending = atFollower.keepAlive(short.id);
  for (const key of ['a', 'b']) await atOther.put(key, '1', { lease: short.id });
  ending.stop();
  const gone = await Promise.all([atLeader, atFollower, atOther].map(firstTwoDeleted));
  const revision = gone[0]?.[0]?.revision;
  expect(gone).toEqual(gone.map(() => ['a', 'b'].map((key) => ({ key, revision }))));
  expect(await atLeader.leaseList()).toEqual([long.id]);
  expect((await atFollower.leaseTimeToLive(short.id)).ttl).toBe(-1);
  expect((await atOther.leaseTimeToLive(long.id, { keys: true })).keys).toHaveLength(1);
});
