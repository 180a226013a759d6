/**
 * Lost disks in a cluster that runs with --auto-rejoin. Nobody changes the membership; the members are only started
 * again.
 *
 *     behind        as in lost-disk.ts: the only other copy of some writes is on a member that is down
 *     two at once   two disks are lost. If that is half of the cluster or more, one of them is found again later
 *     partition     the member is partitioned while it rejoins
 *     old returns   after the rejoin, the member starts with its old disk
 */

import { rename, rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LocalCluster, Member, MemberView } from '../local/index.ts';
import { emptyWhileOthersLag } from './lost-disk.ts';

export const LOSSES = ['behind', 'two at once', 'partition', 'old returns'] as const;
export type Loss = (typeof LOSSES)[number];

type Cluster = Pick<LocalCluster, 'members' | 'look' | 'kill' | 'start' | 'link' | 'heal'>;

/** Allows for the backoff of a member that has lost several disks. */
const REJOIN_MS_MAX = 150_000;
const POLL_MS = 100;
const DISTURBED_MS = 3_000;

const isVoter = ({ role }: MemberView): boolean => role === 'leader' || role === 'follower';

/** Resolves to what happened, in words, when all members are voters again. Rejects if that does not happen. */
export async function loseDiskAndRejoin(cluster: Cluster, number: number, loss: Loss): Promise<string> {
  const { members } = cluster;
  const [member, second] = [members[number % members.length], members[(number + 1) % members.length]];
  if (member === undefined || second === undefined) throw new Error('the cluster has no members');
  const idOf = (views: readonly MemberView[]): bigint | undefined =>
    views.find(({ name }) => name === member.name)?.status?.memberId;
  const rejoined = async (old: bigint | undefined): Promise<bigint | undefined> =>
    idOf(await until(cluster, (views) => views.every(isVoter) && idOf(views) !== old));
  const old = await rejoined(undefined);
  if (loss === 'behind') {
    await emptyWhileOthersLag(cluster, member.name, async () => {
      await member.emptyDisk('new');
      await cluster.start(member.name);
    });
  } else {
    const losing = loss === 'two at once' ? [member, second] : [member];
    await Promise.all(losing.map(takeDisk));
    for (const { name } of losing) await cluster.start(name);
  }
  if (loss === 'two at once' && members.length < 5) {
    await sleep(DISTURBED_MS);
    await putDiskBack(cluster, second);
  } else if (loss === 'partition') {
    await until(cluster, (views) => (idOf(views) ?? old) !== old);
    for (const { name } of members.filter((other) => other !== member)) {
      cluster.link(name, member.name).set({ cut: true });
      cluster.link(member.name, name).set({ cut: true });
    }
    await sleep(DISTURBED_MS);
    cluster.heal();
  }
  const fresh = await rejoined(old);
  if (loss === 'old returns') {
    await putDiskBack(cluster, member);
    await rejoined(fresh);
  }
  return `${member.name} has lost its disk (${loss}) and has rejoined`;
}

/** Resolves when every member is a voter. Rejects if that does not happen. */
export const untilAllVote = (cluster: Pick<Cluster, 'look'>): Promise<unknown> =>
  until(cluster, (views) => views.every(isVoter));

const keptAt = ({ dataDir }: Member): string => `${dataDir}.kept`;

async function takeDisk(member: Member): Promise<void> {
  await member.kill();
  await rm(keptAt(member), { recursive: true, force: true });
  await rename(member.dataDir, keptAt(member));
}

async function putDiskBack(cluster: Cluster, member: Member): Promise<void> {
  await member.kill();
  await rm(member.dataDir, { recursive: true, force: true });
  await rename(keptAt(member), member.dataDir);
  await cluster.start(member.name);
}

/** Resolves to the members' states when they meet the condition. */
async function until(
  cluster: Pick<Cluster, 'look'>,
  condition: (views: readonly MemberView[]) => boolean,
): Promise<readonly MemberView[]> {
  const giveUpAt = Date.now() + REJOIN_MS_MAX;
  for (;;) {
    const { members } = await cluster.look();
    if (condition(members)) return members;
    if (Date.now() > giveUpAt) {
      const roles = members.map(({ name, role }) => `${name}: ${role}`).join(', ');
      throw new Error(`the cluster has not repaired itself in ${REJOIN_MS_MAX} ms (${roles})`);
    }
    await sleep(POLL_MS);
  }
}
