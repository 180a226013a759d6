/**
 * Membership changes as a fault: a learner joins, becomes a voter after a while, and is removed. The cluster may reject
 * a step (no leader, a member that is not connected yet, a learner that lags); then the step is repeated.
 *
 *     n1 n2 n3 -> n1 n2 n3 (n4) -> n1 n2 n3 n4 -> n1 n2 n3
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../src/base/index.ts';
import type { LocalCluster } from '../local/index.ts';

type Cluster = Pick<LocalCluster, 'members' | 'add' | 'promote' | 'remove'>;

const ATTEMPTS_MAX = 40;
const AGAIN_MS = 500;

/** Resolves to what was done, in words. */
export async function join(cluster: Cluster): Promise<string> {
  let name = '';
  const rejection = await persistently(async () => {
    name = await cluster.add({ isLearner: true });
  });
  return rejection === undefined ? `${name} joins as a learner` : `no learner may join: ${rejection}`;
}

/**
 * Makes the new members voters, and then removes them. Rejects if one cannot be removed, because later faults rely on
 * the cluster's size.
 */
export async function leave(
  cluster: Cluster,
  firstMembers: readonly string[],
  note: (text: string) => void,
): Promise<void> {
  for (const { name } of cluster.members.filter((member) => !firstMembers.includes(member.name))) {
    const rejection = await persistently(() => cluster.promote(name));
    note(rejection === undefined ? `${name} has a vote` : `${name} gets no vote: ${rejection}`);
    const stays = await persistently(() => cluster.remove(name));
    if (stays !== undefined) throw new Error(`${name} cannot be removed: ${stays}`);
    note(`${name} is removed`);
  }
}

/**
 * Removes a member that cannot come back, and adds a new one. Resolves to the new name. Rejects if either step is
 * rejected.
 */
export async function replace(cluster: Pick<Cluster, 'add' | 'remove'>, name: string): Promise<string> {
  let replacement = '';
  const rejection =
    (await persistently(() => cluster.remove(name))) ??
    (await persistently(async () => {
      replacement = await cluster.add();
    }));
  if (rejection !== undefined) throw new Error(`${name} cannot be replaced: ${rejection}`);
  return replacement;
}

/** Repeats the work. Resolves to the last rejection if it never succeeds. */
async function persistently(work: () => Promise<void>): Promise<string | undefined> {
  for (let attempt = 1; ; attempt++) {
    try {
      await work();
      return undefined;
    } catch (error) {
      if (attempt === ATTEMPTS_MAX) return messageOf(error);
      await sleep(AGAIN_MS);
    }
  }
}
