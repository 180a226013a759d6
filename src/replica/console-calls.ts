/**
 * The console's own calls on a replica. It serves its own figures, its watchers and the keys that it has. It fetches
 * the rest from the upstream with the visitor's token. etcd does not have these calls, so in front of etcd the
 * responses are built from etcd's API.
 */

import { type Clock, EMPTY_BYTES, type KeyRange, RequestError, Status } from '../base/index.ts';
import { uint64Of } from '../codec/index.ts';
import { etcdserverpb as pb } from '../gen/etcd.js';
import { reportOf } from '../node/index.ts';
import {
  type Accounting,
  distinct,
  type FoundKey,
  firstKeysIn,
  followersOf,
  type JsonFields,
  type JsonHandler,
  leasePageOf,
  methodFor,
  prefixOf,
  rangeOfPrefix,
  requestedChildren,
  UsageWalks,
  watchersOf,
} from '../rpc/index.ts';
import { WATCH_LATENCY_BOUNDS_MS } from '../watch/index.ts';
import { type CallContext, CallError } from '../wire/index.ts';
import type { Replica } from './replica.ts';
import { decodeResponse, STATUS_METHOD } from './upstream/connection.ts';
import { leasesOfEtcd } from './upstream/etcd-leases.ts';
import { decodeRangeResponse, encodeRangeRequest } from './upstream/messages.ts';
import { RANGE_METHOD, type Upstream } from './upstream/upstream.ts';

export interface ReplicaConsoleOptions {
  readonly replica: Replica;
  readonly upstream: Upstream;
  readonly clock: Clock;
  readonly accounting: Accounting;
  /** --console=read-only */
  readonly isReadOnly: boolean;
}

const MEMBER_LIST = '/etcdserverpb.Cluster/MemberList';

/** How etcd's Status names an alarm. Listing the alarms would add an entry to etcd's log each time. */
const ALARM = /memberID:(\d+) alarm:(NOSPACE|CORRUPT)/g;

export function replicaConsoleCalls(options: ReplicaConsoleOptions): ReadonlyMap<string, JsonHandler> {
  const { accounting, clock, replica } = options;
  const { authorizer } = replica;
  const walks = new UsageWalks(clock, () => replica.state.store);
  return new Map<string, JsonHandler>([
    ['cluster', (_fields, call) => clusterAsSeen(options, call)],
    ['leases', (fields, call) => leasesAsSeen(options, fields, call)],
    [
      'watchers',
      async (fields, call) => {
        await authorizer.checkAdmin(call);
        return watchersOf(replica.watchable, fields, undefined);
      },
    ],
    [
      'clients',
      async (_fields, call) => {
        await authorizer.checkAdmin(call);
        return accounting.report();
      },
    ],
    [
      'usage',
      async (fields, call) => {
        const range = rangeOfPrefix(prefixOf(fields));
        await authorizer.checkRead([range], call);
        const report = await walks.walk(fields);
        if (replica.keys.holds(range)) return report;
        // Only prefixes within the range, because the caller may read those.
        return { ...report, copied: replica.keys.prefixes.filter((prefix) => prefix.startsWith(prefixOf(fields))) };
      },
    ],
    [
      'children',
      async (fields, call) => {
        const range = rangeOfPrefix(prefixOf(fields));
        if (!replica.keys.holds(range)) return await childrenUpstream(options, fields, call);
        await authorizer.checkRead([range], call);
        return await requestedChildren(firstKeysIn(replica.member), fields, clock);
      },
    ],
  ]);
}

async function clusterAsSeen(options: ReplicaConsoleOptions, call: CallContext): Promise<JsonFields> {
  const { clock, isReadOnly, replica } = options;
  const { member, state, watchable } = replica;
  const id = member.memberId.toString(16);
  const seen = await upstreamAsSeen(options, call);
  const report = reportOf(
    { store: state.store, watchable, revision: member.revision, status: () => member.status() },
    clock,
  );
  const own = {
    id,
    ...replica.attributes,
    role: 'replica',
    peerUrls: [],
    alarms: [],
    isReachable: true,
    report,
  };
  const members = distinct([...followersOf(report), ...(seen['members'] as readonly JsonFields[]), own]);
  return { ...seen, servedBy: id, isReadOnly, members };
}

/** The cluster without this replica. */
async function upstreamAsSeen(options: ReplicaConsoleOptions, call: CallContext): Promise<JsonFields> {
  const { replica, upstream } = options;
  const { member, permissions } = replica;
  const here = {
    clusterId: member.clusterId.toString(16),
    leader: '',
    term: member.term,
    revision: member.revision,
    hasAuth: permissions.enabled,
    user: '',
    delayBoundsMs: WATCH_LATENCY_BOUNDS_MS,
    members: [],
  };
  if (permissions.enabled && upstream.identity.tokenOf(call) === '') throw new RequestError('userEmpty');
  // While the upstream is unreachable, a request would wait for it.
  if (upstream.link.current === undefined) return here;
  const seen = await callWatchraft(upstream, 'cluster', {}, call);
  if (seen !== undefined) return seen;
  return { ...here, ...(await etcdAsSeen(upstream, call)) };
}

async function etcdAsSeen(upstream: Upstream, call: CallContext): Promise<JsonFields> {
  const send = (name: string): Promise<Uint8Array> => callUpstream(upstream, name, EMPTY_BYTES, call);
  // Some releases of etcd allow Status to root alone. Others then see the members without the leader and the alarms.
  const statusIfPermitted = send(STATUS_METHOD).catch((error: unknown) => {
    if (error instanceof CallError && error.message.endsWith('permission denied')) return EMPTY_BYTES;
    throw error;
  });
  const [list, status] = await Promise.all([send(MEMBER_LIST), statusIfPermitted]);
  const { errors, leader: leaderId } = decodeResponse(pb.StatusResponse, status);
  const leader = uint64Of(leaderId);
  const raised = Array.from(errors.join('\n').matchAll(ALARM), ([, id, type = '']) => ({
    id,
    type: type.toLowerCase(),
  }));
  const members = decodeResponse(pb.MemberListResponse, list).members.map(
    ({ ID, name, peerURLs, clientURLs, isLearner }) => {
      const id = uint64Of(ID);
      const role = id === leader ? 'leader' : isLearner === true ? 'learner' : 'follower';
      const urls = { peerUrls: peerURLs, clientUrls: clientURLs };
      const alarms = raised.filter((alarm) => alarm.id === String(id)).map(({ type }) => type);
      return { id: id.toString(16), name, role, ...urls, alarms, isReachable: 'unknown' };
    },
  );
  return { leader: leader === 0n ? '' : leader.toString(16), members };
}

async function leasesAsSeen(
  { clock, upstream }: ReplicaConsoleOptions,
  fields: JsonFields,
  call: CallContext,
): Promise<unknown> {
  const seen = await callWatchraft(upstream, 'leases', fields, call);
  if (seen !== undefined) return seen;
  return await leasesOfEtcd((name, request) => callUpstream(upstream, name, request, call), leasePageOf(fields), clock);
}

/** For keys that are not copied. */
async function childrenUpstream(
  { clock, upstream }: ReplicaConsoleOptions,
  fields: JsonFields,
  call: CallContext,
): Promise<unknown> {
  const firstOf = async (range: KeyRange, limit: number): Promise<readonly FoundKey[]> => {
    const request = encodeRangeRequest({ range, limit, serializable: true, keysOnly: true });
    const { kvs } = decodeRangeResponse(await callUpstream(upstream, RANGE_METHOD, request, call));
    return kvs.map(({ key, modRevision, version }) => ({ key, modRevision, version }));
  };
  return (await callWatchraft(upstream, 'children', fields, call)) ?? (await requestedChildren(firstOf, fields, clock));
}

/** Undefined if the upstream does not have the call, because it is etcd. */
async function callWatchraft(
  upstream: Upstream,
  name: string,
  fields: JsonFields,
  call: CallContext,
): Promise<JsonFields | undefined> {
  try {
    const response = await callUpstream(upstream, methodFor(name), Buffer.from(JSON.stringify(fields)), call);
    return JSON.parse(Buffer.from(response).toString('utf8')) as JsonFields;
  } catch (error) {
    if (error instanceof CallError && error.status.code === Status.unimplemented) return undefined;
    throw error;
  }
}

/** Makes a call in the visitor's name. Rejects with a CallError. */
function callUpstream(upstream: Upstream, name: string, request: Uint8Array, call: CallContext): Promise<Uint8Array> {
  return upstream.callAs(upstream.identity.metadataOf(call), name, request);
}
