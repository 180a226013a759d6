/** etcdserverpb.Maintenance. */

import type { Caller } from '../auth/index.ts';
import {
  type Bytes,
  CLUSTER_VERSION,
  type Clock,
  EMPTY_BYTES,
  ERRORS,
  RequestError,
  SERVER_VERSION,
  STORAGE_VERSION,
} from '../base/index.ts';
import { decodeMessage, type EncodedMessage, encodeMessage, uint64Of } from '../codec/index.ts';
import { etcdserverpb as pb } from '../gen/etcd.js';
import { type Alarm, type Member, type MemoryStatus, resultOf, type StoreReader } from '../node/index.ts';
import type { CallContext } from '../wire/index.ts';
import type { Callers } from './auth/callers.ts';
import { headerFields } from './header.ts';
import { type ServiceMethods, unaryMethods } from './method-table.ts';
import { snapshotMethod } from './snapshot.ts';

export interface MaintenanceOptions {
  readonly member: Member;
  readonly callers: Callers;
  readonly clock: Clock;
}

export function maintenanceMethods({ member, callers, clock }: MaintenanceOptions): ServiceMethods {
  return [
    ...storeMaintenanceMethods(member),
    ...unaryMethods('etcdserverpb.Maintenance', {
      Alarm: (request, call) => alarm(member, request, callers.of(call), call),
      MoveLeader: (request) => moveLeader(member, request),
      Downgrade: (request) => downgrade(member, request),
    }),
    ['/etcdserverpb.Maintenance/Snapshot', snapshotMethod(member, clock)],
  ];
}

/** The methods that concern only this server's store. A replica serves them, too. */
export function storeMaintenanceMethods(member: StoreReader): ServiceMethods {
  return unaryMethods('etcdserverpb.Maintenance', {
    Status: () => status(member),
    HashKV: (request) => hashKv(member, request),
    Hash: () => hash(member),
    Defragment: () => defragment(member),
  });
}

export function status(member: StoreReader): EncodedMessage {
  const now = member.status();
  // The trailing space is part of protobuf's text format, and so of etcd's response.
  const errors = now.alarms.map(({ memberId, type }) => `memberID:${memberId} alarm:${type.toUpperCase()} `);
  if (now.memory?.isFull === true) errors.push(memoryError(now.memory));
  const space = now.repairs?.blocked.find(({ repair }) => repair === 'space');
  if (space !== undefined && now.alarms.some(({ type }) => type === 'nospace')) errors.push(`${space.reason} `);
  if (now.leader === 0n) errors.unshift(ERRORS.noLeader.text);
  if (now.behind !== undefined) errors.push(now.behind);
  return encodeMessage(pb.StatusResponse, {
    header: headerFields(member),
    version: SERVER_VERSION,
    dbSize: now.sizeBytes,
    leader: now.leader,
    raftIndex: now.committedIndex,
    raftTerm: now.term,
    raftAppliedIndex: now.appliedIndex,
    errors,
    dbSizeInUse: now.sizeInUseBytes,
    isLearner: now.isLearner,
    storageVersion: STORAGE_VERSION,
    dbSizeQuota: now.quotaBytes,
    downgradeInfo: { enabled: false, targetVersion: '' },
  });
}

function memoryError({ bytes, quotaBytes, heapBytes, heapQuotaBytes }: MemoryStatus): string {
  return bytes >= quotaBytes
    ? `keys and revisions take ${bytes} bytes of memory, --quota-memory-bytes is ${quotaBytes} `
    : `very long keys take ${heapBytes} bytes of Node's heap, of which they may take ${heapQuotaBytes} `;
}

/** etcd's numbers. */
const ALARM_TYPES: Readonly<Record<Alarm['type'], number>> = { nospace: 1, corrupt: 2 };

const alarmFields = (one: Alarm): object => ({ memberID: one.memberId, alarm: ALARM_TYPES[one.type] });

/** Alarms belong to the cluster, so even listing them goes through the log. */
async function alarm(member: Member, request: Bytes, by: Caller, call: CallContext): Promise<EncodedMessage> {
  const outcome = await member.propose({ kind: 'alarm', request, by, caller: call });
  const { alarms, revision } = resultOf(outcome, 'alarm');
  return encodeMessage(pb.AlarmResponse, {
    header: headerFields(member, revision),
    alarms: alarms.map(alarmFields),
  });
}

async function hashKv(member: StoreReader, request: Bytes): Promise<EncodedMessage> {
  const { revision } = decodeMessage(pb.HashKVRequest, request);
  const at = await member.hashKv(Number(revision));
  return encodeMessage(pb.HashKVResponse, {
    header: headerFields(member),
    hash: at.hash,
    compact_revision: at.compactRevision,
    hash_revision: at.hashRevision,
  });
}

/**
 * etcd hashes its whole database file, which differs between members anyway. Here there is no such file; the response
 * is the store's hash.
 */
async function hash(member: StoreReader): Promise<EncodedMessage> {
  const at = await member.hashKv(0);
  return encodeMessage(pb.HashResponse, { header: headerFields(member), hash: at.hash });
}

/** The response is empty, as etcd's is. */
async function defragment(member: StoreReader): Promise<EncodedMessage> {
  await member.defragment();
  return EMPTY_BYTES;
}

/** The response has no header, as etcd's has none. */
async function moveLeader(member: Member, request: Bytes): Promise<EncodedMessage> {
  const { targetID } = decodeMessage(pb.MoveLeaderRequest, request);
  await member.changes.moveLeader(uint64Of(targetID));
  return EMPTY_BYTES;
}

/** '3.6', '3.6.0', or with a suffix. */
const VERSION = /^(\d+)\.(\d+)(?:\.\d+(?:[-+].*)?)?$/;

const [, MAJOR = '', MINOR = ''] = VERSION.exec(CLUSTER_VERSION) ?? [];

/**
 * Maintenance.Downgrade. In etcd it prepares a cluster for members that are one minor version older. Here that is never
 * possible: neither an older version of this server nor etcd could read the data. So the response says so before an
 * operator stops a member for it.
 *
 *     VALIDATE, ENABLE   3.6          rejected: no older version can take over
 *                        3.5, 3.7     rejected as in etcd, which goes back one minor version at a time
 *                        abc          rejected: not a version
 *     CANCEL                          rejected: no downgrade is in progress
 */
export function downgrade(member: Member, request: Bytes): EncodedMessage {
  const { action, version } = decodeMessage(pb.DowngradeRequest, request);
  if (action !== pb.DowngradeRequest.DowngradeAction.CANCEL) throw new RequestError(downgradeRejection(version ?? ''));
  return encodeMessage(pb.DowngradeResponse, {
    header: headerFields(member),
    version: `${MAJOR}.${MINOR}`,
  });
}

function downgradeRejection(target: string): 'badDowngradeVersion' | 'invalidDowngradeTarget' | 'noDowngrade' {
  const [whole, major, minor] = VERSION.exec(target) ?? [];
  if (whole === undefined) return 'badDowngradeVersion';
  return major === MAJOR && Number(minor) === Number(MINOR) - 1 ? 'noDowngrade' : 'invalidDowngradeTarget';
}
