/**
 * Two replicas follow a cluster that is written to and compacted, while its members are killed and the replicas are
 * partitioned from it. Watchers of the replicas must receive the same events as watchers of the cluster.
 */

import { expect, test } from 'vitest';
import type { LocalCluster } from '../../cluster/local/index.ts';
import { commandOf } from '../../cluster/process/index.ts';
import { present, SeededPrng } from '../../src/base/index.ts';
import { type Client, connect } from '../../src/client/index.ts';
import { FRESH_SEED } from '../support/fresh-seed.ts';
import { takePorts } from '../support/ports.ts';
import { QUICK_ELECTIONS, startCluster } from '../support/test-cluster.ts';
import { EventRecorder, LAST_KEY } from './event-recorder.ts';
import { PartitionableReplica } from './partitionable.ts';
import { RandomWrites } from './random-writes.ts';
import { stateOf, UPSTREAMS } from './replicas.ts';

/** The number of writes of each client between two faults. */
const SOME = 20;

const COMMANDS: Readonly<Record<string, string>> = { etcd: 'etcd --logger=zap' };

/** The replica's Status names the new leader when leadership has moved. */
async function expectLeaderToMove(cluster: LocalCluster, direct: Client, replica: Client): Promise<void> {
  const leaderOf = async (client: Client): Promise<bigint> => (await client.status()).leader;
  const old = await leaderOf(replica);
  const target = present(
    (await direct.memberList()).members.find(({ id }) => id !== old),
    'a follower',
  ).id;
  const request = { method: 'POST', body: JSON.stringify({ targetID: String(target) }) };
  // Only the leader accepts it.
  const move = (endpoint: string): Promise<Response> =>
    fetch(`http://${endpoint}/v3/maintenance/transfer-leadership`, request);
  await expect.poll(() => Promise.all(cluster.endpoints.map(move)).then(() => leaderOf(direct))).toBe(target);
  await expect.poll(() => leaderOf(replica)).toBe(target);
}

async function injectFaults(cluster: LocalCluster): Promise<void> {
  await using direct = connect({ endpoints: cluster.endpoints });
  const { revision: from } = await direct.put('first', '');
  const [first, second] = [takePorts(), takePorts()].map((port) => PartitionableReplica.start(cluster.endpoints, port));
  await using one = present(await first, 'the first replica');
  await using two = present(await second, 'the second replica');
  const replicas = [one, two];
  const reference = new EventRecorder(direct, from);
  const recorders = replicas.map(({ client }) => new EventRecorder(client, from));
  const [writes, ...forwarded] = [direct, one.client, two.client].map(
    (client, at) => new RandomWrites(client, new SeededPrng(FRESH_SEED + at)),
  );
  if (writes === undefined) throw new Error('there are three clients');
  const writeAll = (): Promise<unknown> => Promise.all([writes, ...forwarded].map((each) => each.write(SOME)));

  await expectLeaderToMove(cluster, direct, one.client);
  for (const { name } of cluster.members) {
    await writeAll();
    await cluster.kill(name);
    await writeAll();
    await cluster.start(name);
    await cluster.untilReady();
    await writes.compact();
  }
  for (const replica of replicas) {
    replica.partition();
    await writes.write(SOME);
    // The replica has not received these revisions yet.
    await writes.compact(writes.revision);
    replica.heal();
    await writeAll();
  }

  const { revision } = await direct.put(LAST_KEY, '');
  await Promise.all([reference, ...recorders].map(({ done }) => done));
  const state = await stateOf(direct, revision);
  for (const [at, recorder] of recorders.entries()) {
    expect(recorder.gaps.length).toBeGreaterThan(0);
    const gaps = [...reference.gaps, ...recorder.gaps];
    const wanted = reference.receivedWithout(gaps);
    expect(wanted.length).toBeGreaterThan(SOME);
    expect(recorder.receivedWithout(gaps)).toEqual(wanted);
    expect(await stateOf(replicas[at]?.client ?? direct, revision)).toEqual(state);
  }
}

test.each(UPSTREAMS)('replicas of a cluster of $name under faults have its true history', async ({ name }) => {
  await using cluster = await startCluster({ command: commandOf(COMMANDS[name]), flags: QUICK_ELECTIONS });
  await injectFaults(cluster).catch((cause: unknown) => {
    throw new Error(`to repeat it: WATCHRAFT_FRESH_SEED=${FRESH_SEED}`, { cause });
  });
});
