/**
 * A member loses its disk while the only other copy of some writes is on a stopped member. If the emptied member voted,
 * those writes would be lost.
 *
 *     n1          n2          n3
 *     leads       is down     follows             a write is acknowledged by n1 and n3
 *     is down     starts      starts, emptied     n2 and n3 would be a majority that lacks the write
 *     starts      follows     ends by itself      n1 has the write; n3 is removed, and a new n3 joins
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { LocalCluster } from '../local/index.ts';
import { replace } from './membership.ts';

type Cluster = Pick<
  LocalCluster,
  'members' | 'look' | 'kill' | 'start' | 'startEmptied' | 'untilRejected' | 'add' | 'remove'
>;

/** Time for writes that the stopped member misses. */
const BEHIND_MS = 1_500;
/** In this time the lagging member and the emptied one would elect a leader, if the emptied one voted. */
const WITHOUT_MAJORITY_MS = 3_000;

/** Resolves to what happened, in words. Rejects if the emptied member keeps running, or cannot be replaced. */
export async function loseDisk(cluster: Cluster, name: string, state: 'new' | 'existing'): Promise<string> {
  await emptyWhileOthersLag(cluster, name, () => cluster.startEmptied(name, state));
  await cluster.untilRejected(name);
  const replacement = await replace(cluster, name);
  return `its disk lost, is rejected (${state}), and replaced by ${replacement}`;
}

/** The first two rows above, and the start of the members that are still down. */
export async function emptyWhileOthersLag(
  cluster: Pick<Cluster, 'members' | 'look' | 'kill' | 'start'>,
  name: string,
  startEmptied: () => Promise<void>,
): Promise<void> {
  const others = cluster.members.map((member) => member.name).filter((other) => other !== name);
  const { leader } = await cluster.look();
  const lagging = others.filter((other) => other !== leader).slice(0, Math.floor(others.length / 2));
  await Promise.all(lagging.map((other) => cluster.kill(other)));
  await sleep(BEHIND_MS);
  await Promise.all(cluster.members.map((member) => cluster.kill(member.name)));
  await Promise.all([...lagging.map((other) => cluster.start(other)), startEmptied()]);
  await sleep(WITHOUT_MAJORITY_MS);
  for (const other of others) if (!lagging.includes(other)) await cluster.start(other);
}
