/**
 * Who this member is, and in which cluster, when it starts for the first time. One that has a log takes its ids from
 * there.
 */

import type { Logger } from '../../base/index.ts';
import { type PeerMember, type PeerMembers, raftId } from '../../codec/index.ts';
import { bootstrapProblem, clusterIdOf, memberIdOf, type ServerConfig } from '../../config/index.ts';
import {
  addCommand,
  type ClusterMember,
  DataLostError,
  isAt,
  type NodeIdentity,
  type Start,
} from '../../node/index.ts';
import { fetchMembers, fetchMembersFromAny, type OpenChannel, type PeerAddress } from '../../peer/index.ts';

export interface NewCluster {
  readonly identity: NodeIdentity;
  /** The first members, if this cluster is a new one; none if it runs already. */
  readonly firstMembers: readonly ClusterMember[];
  /** The members that this one can reach before it has a log: those of the cluster that it joins. */
  readonly peers: readonly PeerAddress[];
}

export interface Asking {
  /** For calls to the other members. */
  readonly openChannel: OpenChannel;
  readonly logger: Logger;
  /** Waits a moment before the others are asked again. Rejects if the server ends meanwhile. */
  readonly pause: () => Promise<void>;
}

/** A member that joins asks this many times. The cluster may be restarting. */
const ROUNDS_MAX = 60;

/**
 * For a member that starts for the first time. It begins the cluster that the flags describe, or joins the others. It
 * joins with --initial-cluster-state=existing, and also if the others wait for it: a container whose volume was lost
 * keeps its flags, and joins once it has been added again (member add).
 *
 * Rejects with an Error that says what is wrong: DataLostError if one of the others knows that it has started before.
 * Those who cannot tell yet do so later (node/membership/exclusion.ts).
 */
export async function newCluster(config: ServerConfig, asking: Asking): Promise<NewCluster> {
  const problem = bootstrapProblem(config);
  if (problem !== undefined) throw new Error(problem);
  const others = urlsOfOthers(config);
  const answers = await fetchMembersFromAny(others, asking.openChannel);
  if (config.initialClusterState === 'new') {
    const described = describedCluster(config);
    if (!wasAdded(described.identity, answers)) {
      checkFirstStart(described.identity, answers);
      return described;
    }
  }
  return joinedCluster(config, answers.length > 0 ? answers : [await firstAnswer(others, asking)]);
}

/** Asks until one of the members answers. Rejects in the end with what each said last. */
async function firstAnswer(urls: readonly string[], { openChannel, logger, pause }: Asking): Promise<PeerMembers> {
  for (let round = 1; ; round++) {
    try {
      return await fetchMembers(urls, openChannel);
    } catch (error) {
      if (urls.length === 0 || round === ROUNDS_MAX) throw error;
      if (round === 1) logger.warn('cannot join the cluster yet; asking its members again', { error });
    }
    await pause();
  }
}

/**
 * Whether the others have added a member at these peer URLs since their cluster began. Such a member has another id
 * than the flags give:
 *
 *     flags     n3 at http://c is member 3 of cluster 1
 *     others    cluster 1: http://c is member 4        true: 3 was removed, 4 was added
 *     others    cluster 2: http://c is member 4        true if 4 has not started; else it is a cluster of its own
 *
 * The second cluster is one whose first members were others than the flags name.
 */
export function wasAdded({ clusterId, memberId, peerUrls }: NodeIdentity, answers: readonly PeerMembers[]): boolean {
  return answers.some(({ clusterId: cluster, members }) => {
    const own = members.find((member) => member.id !== memberId && isAt(peerUrls, member));
    const runs = members.some(({ name }) => name !== '');
    return own !== undefined && runs && (cluster === clusterId || own.name === '');
  });
}

/**
 * Throws if others say that this member must not begin the cluster: one that has lost its data would vote in a term in
 * which it has voted, and what a majority has on disk would not be there any more. Where nobody answers it is taken for
 * a first start: it mostly is one.
 */
export function checkFirstStart(identity: NodeIdentity, answers: readonly PeerMembers[]): void {
  const { clusterId, memberId, name, peerUrls } = identity;
  for (const { clusterId: cluster, members } of answers) {
    // Another cluster, or one that knows as little as this member does.
    if (cluster !== clusterId || members.length === 0) continue;
    const known = members.find(({ id }) => id === memberId);
    if (known === undefined) {
      throw new Error(
        `member ${name} (${raftId(memberId)}) has been removed from the cluster. To let it join as a new one: ` +
          `${addCommand(name, peerUrls)}, then start it again`,
      );
    }
    if (known.name !== '') throw new DataLostError(identity);
  }
}

/** Every first member computes the same from the same flags, with nobody asked. */
export function describedCluster(config: ServerConfig): NewCluster {
  const firstMembers = config.initialCluster.map(
    ({ peerUrls }): ClusterMember => ({
      id: memberIdOf(peerUrls, config.clusterToken),
      name: '',
      peerUrls,
      clientUrls: [],
      isLearner: false,
    }),
  );
  const own = config.initialCluster.findIndex(({ name }) => name === config.name);
  const clusterId = clusterIdOf(firstMembers.map(({ id }) => id));
  return { identity: identityOf(config, clusterId, firstMembers[own]?.id ?? 0n), firstMembers, peers: [] };
}

/**
 * For a member that has a log, which names it. If it joined and has not heard of anybody yet, the log does not tell
 * whom to listen to: so it asks again, and does without the answer if there is none.
 */
export async function rejoinedCluster(config: ServerConfig, openChannel: OpenChannel): Promise<NewCluster> {
  const peerUrls = config.namesPeerUrls ? config.advertisePeerUrls : [];
  const described = describedCluster({ ...config, advertisePeerUrls: peerUrls });
  if (config.initialClusterState === 'new') return described;
  const members = await fetchMembers(urlsOfOthers(config), openChannel).then(
    (answer) => answer.members,
    () => [],
  );
  // It is none of the first, whatever the flags name.
  return { ...described, firstMembers: [], peers: members.map(addressOf) };
}

/**
 * The others know this member by its peer URLs: it has been added beforehand (member add). Some of them may be behind:
 * they do not know it yet, or know the one that was there before it.
 */
export function joinedCluster(config: ServerConfig, answers: readonly PeerMembers[]): NewCluster {
  const hasStarted = (id: bigint): boolean =>
    answers.some(({ members }) => members.some((member) => member.id === id && member.name !== ''));
  const places = answers.flatMap(({ clusterId, members }) =>
    members
      .filter((member) => isAt(config.advertisePeerUrls, member))
      .map(({ id }) => ({ clusterId, members, id, isNew: !hasStarted(id) })),
  );
  // A member that is behind may still name the first member at these URLs. A member that was added later comes first.
  const first = memberIdOf(config.advertisePeerUrls, config.clusterToken);
  const awaited = places.filter(({ isNew }) => isNew);
  const place = awaited.find(({ id }) => id !== first) ?? awaited[0] ?? places[0];
  if (place === undefined) {
    const urls = config.advertisePeerUrls.join();
    throw new Error(`the cluster has no member with the peer URLs ${urls}: add it first (member add)`);
  }
  const { clusterId, members, id, isNew } = place;
  const identity = identityOf(config, clusterId, id);
  if (!isNew) throw new DataLostError(identity);
  return { identity, firstMembers: [], peers: members.map(addressOf) };
}

/** For a member that --auto-rejoin has given an id. */
export function assignedCluster(
  config: ServerConfig,
  { clusterId, id, members }: Extract<Start, { kind: 'join' }>,
): NewCluster {
  return { identity: identityOf(config, clusterId, id), firstMembers: [], peers: members.map(addressOf) };
}

const addressOf = ({ id, peerUrls }: PeerMember): PeerAddress => ({ id: raftId(id), urls: peerUrls });

/** The peer URLs of the other members that the flags name. */
export function urlsOfOthers({ initialCluster, name: own }: ServerConfig): readonly string[] {
  return initialCluster.filter(({ name }) => name !== own).flatMap(({ peerUrls }) => peerUrls);
}

function identityOf(config: ServerConfig, clusterId: bigint, memberId: bigint): NodeIdentity {
  return {
    clusterId,
    memberId,
    name: config.name,
    peerUrls: config.advertisePeerUrls,
    clientUrls: config.advertiseClientUrls,
  };
}
