/**
 * etcdserverpb.Lease. Grants and revocations go through the log. Only the leader knows the remaining time of a lease;
 * other members forward the request to it.
 */

import { type Bytes, type Key, STEP_RECORDS, type Steps } from '../base/index.ts';
import {
  decodeLeaseGrant,
  decodeLeaseRevoke,
  decodeMessage,
  type EncodedMessage,
  encodeHeader,
  encodeLeaseResponse,
  int64Of,
  joined,
  type ListWriter,
  ProtoWriter,
  writeHeader,
} from '../codec/index.ts';
import { etcdserverpb as pb } from '../gen/etcd.js';
import type { CallContext } from '../wire/index.ts';
import { headerOf } from './header.ts';
import { type KeepAliveOptions, ServerKeepAliveStream } from './keep-alive-stream.ts';
import { type ServiceMethods, unaryMethods } from './method-table.ts';
import { respond } from './response/respond.ts';

/** The other calls need what keepalives need. */
export type LeaseOptions = KeepAliveOptions;

export function leaseMethods(options: LeaseOptions): ServiceMethods {
  return [
    ...unaryMethods('etcdserverpb.Lease', {
      LeaseGrant: (request, call) => leaseGrant(options, request, call),
      LeaseRevoke: (request, call) => leaseRevoke(options, request, call),
      LeaseTimeToLive: (request, call) => leaseTimeToLive(options, request, call),
      LeaseLeases: (_request, call) => leaseLeases(options, call),
    }),
    [
      '/etcdserverpb.Lease/LeaseKeepAlive',
      { kind: 'duplex', handler: (stream, call) => new ServerKeepAliveStream(options, stream, call).serve() },
    ],
  ];
}

async function leaseGrant(
  { callers, member }: LeaseOptions,
  request: Bytes,
  call: CallContext,
): Promise<EncodedMessage> {
  const wanted = decodeLeaseGrant(request);
  const { id, ttl, revision } = await member.leases.grant(wanted.id, wanted.ttl, callers.of(call), call);
  return encodeLeaseResponse(headerOf(member, revision), id, ttl);
}

async function leaseRevoke(
  { callers, member }: LeaseOptions,
  request: Bytes,
  call: CallContext,
): Promise<EncodedMessage> {
  const revision = await member.leases.revoke(decodeLeaseRevoke(request).id, callers.of(call), call);
  return encodeHeader(headerOf(member, revision));
}

/**
 * LeaseTimeToLiveResponse { header = 1, ID = 2, TTL = 3, grantedTTL = 4, keys = 5 }. The time comes from the leader,
 * the keys from this member's store: those of the revision in the header.
 */
async function leaseTimeToLive(options: LeaseOptions, request: Bytes, call: CallContext): Promise<EncodedMessage> {
  const { callers, clock, member } = options;
  const { ID, keys: withKeys } = decodeMessage(pb.LeaseTimeToLiveRequest, request);
  const id = int64Of(ID);
  if (withKeys) await member.readIndex();
  const caller = callers.of(call);
  const checkKeys = (): void => member.auth.checkKeys(caller, 'read', member.leases.keysOf(id));
  member.auth.checkUser(caller);
  if (withKeys) checkKeys();
  const { ttl, grantedTtl } = await member.leases.timeOf(id);
  const write = function* (out: ListWriter): Steps<Bytes[]> {
    const writer = new ProtoWriter();
    writer.numberField(4, grantedTtl);
    writer.numberField(3, ttl);
    writer.bigintField(2, id);
    writeHeader(writer, headerOf(member));
    out.gap();
    // A lease that the leader has revoked has no keys.
    if (withKeys && ttl >= 0) {
      checkKeys();
      yield* writeKeys(out, member.leases.keysOf(id).runs());
    }
    return [joined(writer.finish())];
  };
  const remedy = 'request the time to live without the keys';
  return await respond({ budget: member.reads.budget, clock }, call, { write, remedy });
}

function* writeKeys(out: ListWriter, runs: Iterable<readonly Key[]>): Steps<void> {
  let isFirst = true;
  for (const run of runs) {
    if (!isFirst) yield;
    isFirst = false;
    for (const key of run) out.add(5, Buffer.from(key, 'latin1'));
  }
}

/**
 * LeaseLeasesResponse { header = 1, leases = 2 { ID = 1 } }. As in etcd, only for users who may read the keys of every
 * lease.
 */
async function leaseLeases({ callers, clock, member }: LeaseOptions, call: CallContext): Promise<EncodedMessage> {
  const ids = await member.leases.list();
  const caller = callers.of(call);
  const isRoot = member.auth.allowsAll(caller.username);
  const write = function* (out: ListWriter): Steps<Bytes[]> {
    out.gap();
    let count = 0;
    for (const id of ids) {
      if (!isRoot) member.auth.checkKeys(caller, 'read', member.leases.keysOf(id));
      const lease = new ProtoWriter();
      lease.bigintField(1, id);
      out.add(2, joined(lease.finish()));
      if (++count % STEP_RECORDS === 0) yield;
    }
    return [joined(encodeHeader(headerOf(member)))];
  };
  return await respond({ budget: member.reads.budget, clock }, call, { write, remedy: 'raise that limit' });
}
