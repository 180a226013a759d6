/**
 * etcdserverpb.Lease. Grants and revocations go through the log. Only the leader knows the remaining time of a lease;
 * other members ask it.
 */

import { type Bytes, bytesOf, type Key } from '../base/index.ts';
import {
  decodeLeaseGrant,
  decodeLeaseRevoke,
  encodeHeader,
  encodeLeaseResponse,
  ProtoWriter,
  writeHeader,
} from '../codec/index.ts';
import { etcdserverpb as pb } from '../gen/etcd.js';
import type { CallContext, Message, Method } from '../wire/index.ts';
import { headerOf } from './header.ts';
import { gatherInSlices, inSlices } from './in-slices.ts';
import { type KeepAliveOptions, KeepAliveStream } from './keep-alive-stream.ts';
import { decodeMessage, int64Of } from './message.ts';

/** The other calls need what keepalives need. */
export type LeaseOptions = KeepAliveOptions;

export function leaseMethods(options: LeaseOptions): readonly (readonly [string, Method])[] {
  const unary = (
    name: string,
    handler: (options: LeaseOptions, request: Bytes, call: CallContext) => Promise<Message>,
  ): [string, Method] => [
    `/etcdserverpb.Lease/${name}`,
    { kind: 'unary', handler: (request, call) => handler(options, request, call) },
  ];
  return [
    unary('LeaseGrant', leaseGrant),
    unary('LeaseRevoke', leaseRevoke),
    unary('LeaseTimeToLive', leaseTimeToLive),
    unary('LeaseLeases', leaseLeases),
    [
      '/etcdserverpb.Lease/LeaseKeepAlive',
      { kind: 'duplex', handler: (stream, call) => new KeepAliveStream(options, stream, call).serve() },
    ],
  ];
}

async function leaseGrant({ callers, member }: LeaseOptions, request: Bytes, call: CallContext): Promise<Message> {
  const asked = decodeLeaseGrant(request);
  const { id, ttl, revision } = await member.leases.grant(asked.id, asked.ttl, callers.of(call), call);
  return encodeLeaseResponse(headerOf(member, revision), id, ttl);
}

async function leaseRevoke({ callers, member }: LeaseOptions, request: Bytes, call: CallContext): Promise<Message> {
  const revision = await member.leases.revoke(decodeLeaseRevoke(request).id, callers.of(call), call);
  return encodeHeader(headerOf(member, revision));
}

/**
 * LeaseTimeToLiveResponse { header = 1, ID = 2, TTL = 3, grantedTTL = 4, keys = 5 }. The time comes from the leader,
 * the keys from this member's store: those of the revision in the header.
 */
async function leaseTimeToLive(options: LeaseOptions, request: Bytes, call: CallContext): Promise<Message> {
  const { callers, clock, member } = options;
  const { ID, keys: withKeys } = decodeMessage(pb.LeaseTimeToLiveRequest, request);
  const id = int64Of(ID);
  if (withKeys) await member.readIndex();
  const caller = callers.of(call);
  member.auth.checkUser(caller);
  const leased = member.leases.keysOf(id);
  if (withKeys) member.auth.checkKeys(caller, 'read', leased);
  const revision = withKeys ? member.revision : undefined;
  const runs = withKeys ? await gatherInSlices(clock, leased.runs()) : [];
  const { ttl, grantedTtl } = await member.leases.timeOf(id);
  const writer = new ProtoWriter();
  // A lease that was revoked meanwhile has no keys.
  if (ttl >= 0) {
    await inSlices(clock, runs, 1, (run) => {
      for (let i = run.length - 1; i >= 0; i--) writer.bytesField(5, bytesOf(run[i] as Key));
    });
  }
  writer.numberField(4, grantedTtl);
  writer.numberField(3, ttl);
  writer.bigintField(2, id);
  writeHeader(writer, headerOf(member, revision));
  return writer.finish();
}

/**
 * LeaseLeasesResponse { header = 1, leases = 2 { ID = 1 } }. As in etcd, only for users who may read the keys of every
 * lease.
 */
async function leaseLeases({ callers, clock, member }: LeaseOptions, _: Bytes, call: CallContext): Promise<Message> {
  const ids = await member.leases.list();
  const caller = callers.of(call);
  const isRoot = member.auth.allowsAll(caller.username);
  const writer = new ProtoWriter();
  await inSlices(clock, ids, IDS_PER_LOOK, (id) => {
    if (!isRoot) member.auth.checkKeys(caller, 'read', member.leases.keysOf(id));
    const end = writer.length;
    writer.bigintField(1, id);
    writer.messageField(2, end);
  });
  writeHeader(writer, headerOf(member));
  return writer.finish();
}

const IDS_PER_LOOK = 1024;
