/** The cluster as one member sees it: who belongs to it, who can be reached, and how each is doing. */

import type { Caller } from '../../../auth/index.ts';
import type { MemberReport } from '../../../codec/index.ts';
import type { Member, MemberReports, Reported } from '../../../node/index.ts';
import { WATCH_LATENCY_BOUNDS_MS } from '../../../watch/index.ts';
import { fieldsIn, type JsonFields } from './json-call.ts';

export interface ClusterSources {
  readonly member: Member;
  readonly reports: MemberReports;
  readonly isReadOnly: boolean;
}

/** Ids are hexadecimal, as in the log and in etcdctl. */
const hex = (id: bigint): string => id.toString(16);

export async function clusterAsSeen(
  { isReadOnly, member, reports: reporting }: ClusterSources,
  caller: Caller,
): Promise<unknown> {
  member.auth.checkUser(caller);
  const reported = await reporting.collect();
  const { alarms, leader, term } = member.status();
  const members = member.members().map(({ id, name, peerUrls, clientUrls, isLearner }) => ({
    id: hex(id),
    name,
    role: id === leader ? 'leader' : isLearner ? 'learner' : 'follower',
    peerUrls,
    clientUrls,
    alarms: alarms.filter(({ memberId }) => memberId === id).map(({ type }) => type),
    ...reachOf(reported.get(id) ?? 'silent'),
  }));
  const reports = Array.from(reported.values()).filter((one) => typeof one === 'object');
  return {
    clusterId: hex(member.clusterId),
    servedBy: hex(member.memberId),
    leader: leader === 0n ? '' : hex(leader),
    term,
    revision: member.revision,
    isReadOnly,
    hasAuth: member.auth.enabled,
    user: caller.username,
    delayBoundsMs: WATCH_LATENCY_BOUNDS_MS,
    members: distinct([...reports.flatMap(followersOf), ...members]),
  };
}

function reachOf(reported: Reported): { readonly isReachable: boolean; readonly report?: unknown } {
  if (reported === 'silent') return { isReachable: false };
  return reported === 'older' ? { isReachable: true } : { isReachable: true, report: reported };
}

/** The replicas that follow a member. What a replica says about itself is untrusted, so only valid fields are taken. */
export function followersOf({ replicas }: MemberReport): readonly JsonFields[] {
  return replicas.map(({ description, revision }) => {
    const { id, name, version, release, clientUrls } = fieldsIn(description);
    const urls = Array.isArray(clientUrls) ? clientUrls.filter((url) => typeof url === 'string') : [];
    const addresses = { peerUrls: [], clientUrls: urls };
    const follows = { version: textOf(version), release: textOf(release), revision };
    return {
      id: textOf(id),
      name: textOf(name),
      role: 'replica',
      ...addresses,
      alarms: [],
      isReachable: true,
      follows,
    };
  });
}

/** The last entry for each id. A replica that changes the member is reported by both for a moment. */
export function distinct(servers: readonly JsonFields[]): readonly JsonFields[] {
  return Array.from(new Map(servers.map((server) => [server['id'], server])).values());
}

const textOf = (value: unknown): string => (typeof value === 'string' ? value : '');
