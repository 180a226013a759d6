/** etcdserverpb.Maintenance. */

import type { Caller } from '../auth/index.ts';
import { type Bytes, type Clock, EMPTY_BYTES, RequestError } from '../base/index.ts';
import { etcdserverpb as pb } from '../gen/etcd.js';
import type { Alarm, Member, StoreReader } from '../node/index.ts';
import type { CallContext, Message, Method } from '../wire/index.ts';
import type { Callers } from './auth/callers.ts';
import { downgrade } from './downgrade.ts';
import { headerOf } from './header.ts';
import { decodeMessage, encodeMessage, headerFields, uint64Of } from './message.ts';
import { snapshotMethod } from './snapshot.ts';
import { status } from './status.ts';

export interface MaintenanceOptions {
  readonly member: Member;
  readonly callers: Callers;
  readonly clock: Clock;
}

export function maintenanceMethods({
  member,
  callers,
  clock,
}: MaintenanceOptions): readonly (readonly [string, Method])[] {
  return [
    ...storeMaintenanceMethods(member),
    [
      '/etcdserverpb.Maintenance/Alarm',
      { kind: 'unary', handler: (request, call) => alarm(member, request, callers.of(call), call) },
    ],
    ['/etcdserverpb.Maintenance/MoveLeader', { kind: 'unary', handler: (request) => moveLeader(member, request) }],
    ['/etcdserverpb.Maintenance/Snapshot', snapshotMethod(member, clock)],
    ['/etcdserverpb.Maintenance/Downgrade', { kind: 'unary', handler: (request) => downgrade(member, request) }],
  ];
}

/** The methods that concern only this server's store. A replica serves them, too. */
export function storeMaintenanceMethods(member: StoreReader): readonly (readonly [string, Method])[] {
  return [
    ['/etcdserverpb.Maintenance/Status', { kind: 'unary', handler: () => status(member) }],
    ['/etcdserverpb.Maintenance/HashKV', { kind: 'unary', handler: (request) => hashKv(member, request) }],
    ['/etcdserverpb.Maintenance/Hash', { kind: 'unary', handler: () => hash(member) }],
    ['/etcdserverpb.Maintenance/Defragment', { kind: 'unary', handler: () => defragment(member) }],
  ];
}

/** etcd's numbers. */
const ALARM_TYPES: Readonly<Record<Alarm['type'], number>> = { nospace: 1, corrupt: 2 };

const alarmFields = (one: Alarm): object => ({ memberID: one.memberId, alarm: ALARM_TYPES[one.type] });

/** Alarms belong to the cluster, so even listing them goes through the log. */
async function alarm(member: Member, request: Bytes, by: Caller, call: CallContext): Promise<Message> {
  const outcome = await member.propose({ kind: 'alarm', request, by, caller: call });
  if (!outcome.ok) throw new RequestError(outcome.error);
  if (outcome.result.kind !== 'alarm') throw new Error(`an alarm request came to ${outcome.result.kind}`);
  const { alarms, revision } = outcome.result;
  return encodeMessage(pb.AlarmResponse, {
    header: headerFields(headerOf(member, revision)),
    alarms: alarms.map(alarmFields),
  });
}

async function hashKv(member: StoreReader, request: Bytes): Promise<Message> {
  const { revision } = decodeMessage(pb.HashKVRequest, request);
  const at = await member.hashKv(Number(revision));
  return encodeMessage(pb.HashKVResponse, {
    header: headerFields(headerOf(member)),
    hash: at.hash,
    compact_revision: at.compactRevision,
    hash_revision: at.hashRevision,
  });
}

/**
 * etcd hashes its whole database file, which differs between members anyway. Here there is no such file; the response
 * is the store's hash.
 */
async function hash(member: StoreReader): Promise<Message> {
  const at = await member.hashKv(0);
  return encodeMessage(pb.HashResponse, { header: headerFields(headerOf(member)), hash: at.hash });
}

/** The response is empty, as etcd's is. */
async function defragment(member: StoreReader): Promise<Message> {
  await member.defragment();
  return EMPTY_BYTES;
}

/** The response has no header, as etcd's has none. */
async function moveLeader(member: Member, request: Bytes): Promise<Message> {
  const { targetID } = decodeMessage(pb.MoveLeaderRequest, request);
  await member.changes.moveLeader(uint64Of(targetID));
  return EMPTY_BYTES;
}
