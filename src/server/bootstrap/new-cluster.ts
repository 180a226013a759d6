/** Finds the ids of a member and its cluster at its first start. A member that has a log takes them from there. */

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

export interface PeerAccess {
  /** For calls to the other members. */
  readonly openChannel: OpenChannel;
  readonly logger: Logger;
  /** Waits a moment before the next attempt. Rejects if the server ends meanwhile. */
  readonly pause: () => Promise<void>;
}

/** A member that joins makes this many attempts. The cluster may be restarting. */
const ROUNDS_MAX = 60;

/**
 * For a member that starts for the first time. It begins the cluster that the flags describe, or joins the others. It
 * joins with --initial-cluster-state=existing, and also if the others wait for it: a container whose volume was lost
 * keeps its flags, and joins once it has been added again (member add).
 *
 * Rejects with an Error that says what is wrong: DataLostError if one of the others knows that it has started before.
 * Members that do not know yet reject it later (node/membership/exclusion.ts).
 */
export async function newCluster(config: ServerConfig, access: PeerAccess): Promise<NewCluster> {
  const problem = bootstrapProblem(config);
  if (problem !== undefined) throw new Error(problem);
  const others = urlsOfOthers(config);
  const responses = await fetchMembersFromAny(others, access.openChannel);
  if (config.initialClusterState === 'new') {
    const described = describedCluster(config);
    if (!wasAdded(described.identity, responses)) {
      checkFirstStart(described.identity, responses);
      return described;
    }
  }
  return joinedCluster(config, responses.length > 0 ? responses : [await firstResponse(others, access)]);
}

/** Retries until a member responds. Rejects at the end with each member's last error. */
async function firstResponse(
  urls: readonly string[],
  { openChannel, logger, pause }: PeerAccess,
): Promise<PeerMembers> {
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
export function wasAdded({ clusterId, memberId, peerUrls }: NodeIdentity, responses: readonly PeerMembers[]): boolean {
  return responses.some(({ clusterId: cluster, members }) => {
    const own = members.find((member) => member.id !== memberId && isAt(peerUrls, member));
    const runs = members.some(({ name }) => name !== '');
    return own !== undefined && runs && (cluster === clusterId || own.name === '');
  });
}

/**
 * Throws if a response shows that this member has started before. Without its data it could vote twice in a term, and
 * committed entries could be lost. If no member responds, this counts as a first start.
 */
export function checkFirstStart(identity: NodeIdentity, responses: readonly PeerMembers[]): void {
  const { clusterId, memberId, name, peerUrls } = identity;
  for (const { clusterId: cluster, members } of responses) {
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

/** The cluster that the flags describe. All first members compute the same ids from them. */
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
 * For a member that has a log. If it has joined and has not received any entries yet, the log names no peers. So it
 * requests the members again, and starts without them if nobody responds.
 */
export async function rejoinedCluster(config: ServerConfig, openChannel: OpenChannel): Promise<NewCluster> {
  const peerUrls = config.namesPeerUrls ? config.advertisePeerUrls : [];
  const described = describedCluster({ ...config, advertisePeerUrls: peerUrls });
  if (config.initialClusterState === 'new') return described;
  const members = await fetchMembers(urlsOfOthers(config), openChannel).then(
    (response) => response.members,
    () => [],
  );
  // It is none of the first, whatever the flags name.
  return { ...described, firstMembers: [], peers: members.map(addressOf) };
}

/**
 * The others know this member by its peer URLs: it has been added beforehand (member add). Some of them may be behind:
 * they do not know it yet, or know the one that was there before it.
 */
export function joinedCluster(config: ServerConfig, responses: readonly PeerMembers[]): NewCluster {
  const hasStarted = (id: bigint): boolean =>
    responses.some(({ members }) => members.some((member) => member.id === id && member.name !== ''));
  const candidates = responses.flatMap(({ clusterId, members }) =>
    members
      .filter((member) => isAt(config.advertisePeerUrls, member))
      .map(({ id }) => ({ clusterId, members, id, isNew: !hasStarted(id) })),
  );
  // A member that is behind may still name the first member at these URLs. A member that was added later comes first.
  const first = memberIdOf(config.advertisePeerUrls, config.clusterToken);
  const awaited = candidates.filter(({ isNew }) => isNew);
  const chosen = awaited.find(({ id }) => id !== first) ?? awaited[0] ?? candidates[0];
  if (chosen === undefined) {
    const urls = config.advertisePeerUrls.join();
    throw new Error(`the cluster has no member with the peer URLs ${urls}: add it first (member add)`);
  }
  const { clusterId, members, id, isNew } = chosen;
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
