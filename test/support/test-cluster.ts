/** Clusters of real members that tests start, each in a directory of its own. */

import { setTimeout as sleep } from 'node:timers/promises';
import { LocalCluster, type LocalClusterOptions, type Member } from '../../cluster/local/index.ts';
import { commandOf } from '../../cluster/process/index.ts';
import type { Client } from '../../src/client/index.ts';
import { takePorts } from './ports.ts';
import { makeTemporaryDirectory, removeDirectory } from './temporary-directory.ts';

export type TestCluster = LocalCluster & AsyncDisposable;

/**
 * The leader stays although a busy machine lets it stand still for seconds. Otherwise a write would fail now and then,
 * because it was in flight to a leader that was replaced.
 */
const STEADY = ['--heartbeat-interval=100', '--election-timeout=6000'];

/** For tests that wait for another leader. Their writes must expect that, too: see putUntilTaken. */
export const QUICK_ELECTIONS: readonly string[] = ['--heartbeat-interval=50', '--election-timeout=500'];

/** Starts three members, and resolves when they follow a leader. They end with their data. */
export async function startCluster(options: Partial<LocalClusterOptions> = {}): Promise<TestCluster> {
  const directory = options.directory ?? (await makeTemporaryDirectory('cluster-'));
  const cluster = await LocalCluster.start({
    command: commandOf(undefined),
    size: 3,
    firstPort: takePorts(),
    ...options,
    directory,
    flags: [...STEADY, ...(options.flags ?? [])],
  });
  const end = async (): Promise<void> => {
    await cluster.down();
    await removeDirectory(directory);
  };
  try {
    await cluster.untilReady();
    return Object.assign(cluster, { [Symbol.asyncDispose]: end });
  } catch (error) {
    await end();
    throw error;
  }
}

/** The member that leads now, and two that follow it. */
export async function rolesIn(
  cluster: LocalCluster,
): Promise<readonly [leader: Member, follower: Member, other: Member]> {
  const { leader } = await cluster.untilReady();
  const [one, other] = cluster.members.filter(({ name }) => name !== leader);
  if (leader === undefined || one === undefined || other === undefined) throw new Error('there are three members');
  return [cluster.member(leader), one, other];
}

/** Puts a key until that is acknowledged. Meanwhile the leader may be lost, and with it what was sent to it. */
export async function putUntilTaken(client: Client, key: string, value: string = key): Promise<void> {
  while (!(await client.put(key, value).then(Boolean, () => false))) await sleep(20);
}
