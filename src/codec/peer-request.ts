/**
 * Requests between members and their responses: PeerRequest and PeerResponse of proto/peer.proto.
 *
 *     renew 7, 8, 9            ->  7: 60 s   8: 0, gone   9: 10 s       to the leader: only it has the time of leases
 *     time of 7, with keys     ->  21 s of 60, a b                      to the leader
 *     report                   ->  revision 1742, 3 MB, 12 watchers     to any member
 *     hash at 1742             ->  being computed; later: 77c0de01      to any member
 *     any of them              ->  rejected: not the leader, or an older version that does not know the request
 */

import { type Bytes, bytesOf, type Key, keyOf } from '../base/index.ts';
import { decodeMemberReport, encodeMemberReport, type MemberReport } from './member-report.ts';
import { type PeerHello, readHello, writeHello } from './peer-frame.ts';
import { ProtoReader } from './proto-reader.ts';
import { joined, ProtoWriter } from './proto-writer.ts';

export type PeerLeaseRequest =
  | { readonly kind: 'renewLeases'; readonly ids: readonly bigint[] }
  | { readonly kind: 'leaseTime'; readonly id: bigint; readonly withKeys: boolean };

export type PeerRequest =
  | PeerLeaseRequest
  | { readonly kind: 'report' }
  | { readonly kind: 'hash'; readonly revision: number };

/** HashKV of a member's store, and the compaction before it. */
export interface StoreHash {
  readonly hash: number;
  readonly compactRevision: number;
}

/** The remaining time of a lease in whole seconds; -1 if it does not exist. */
export interface LeaseTtl {
  readonly ttl: number;
  readonly grantedTtl: number;
  readonly keys: readonly Key[];
}

export type PeerResponse =
  /** TTLs in the order of the request, 0 for a lease that does not exist. */
  | { readonly kind: 'renewedLeases'; readonly ttls: readonly number[] }
  | { readonly kind: 'leaseTime'; readonly time: LeaseTtl }
  | { readonly kind: 'report'; readonly report: MemberReport }
  /** Undefined if the store cannot be hashed at the revision. */
  | { readonly kind: 'hash'; readonly hash: StoreHash | 'hashing' | undefined }
  /** The member is not the leader, is not ready as the leader, or does not know the request. */
  | { readonly kind: 'rejected' };

const REJECTED: PeerResponse = { kind: 'rejected' };

/** A request with its sender and its receiver. */
export interface AddressedRequest {
  readonly hello: PeerHello | undefined;
  readonly body: Bytes;
}

export function encodeAddressedRequest({ hello, body }: AddressedRequest): Bytes {
  const writer = new ProtoWriter();
  writer.bytesField(2, body);
  if (hello !== undefined) writeHello(writer, hello);
  return joined(writer.finish());
}

/** Throws ProtocolError, like all decoders here. */
export function decodeAddressedRequest(bytes: Bytes): AddressedRequest {
  let hello: PeerHello | undefined;
  let body = bytes.subarray(0, 0);
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) hello = readHello(reader.bytes());
    else if (reader.field === 2) body = reader.bytes();
    else reader.skip();
  }
  return { hello, body };
}

export function encodePeerRequest(request: PeerRequest): Bytes {
  const writer = new ProtoWriter();
  const end = writer.length;
  if (request.kind === 'renewLeases') {
    // Each id is a message of its own. A plain id of 0 would be left out, and the response must be in the order of the
    // request.
    for (const id of request.ids.toReversed()) {
      const idEnd = writer.length;
      writer.bigintField(1, id);
      writer.messageField(1, idEnd);
    }
    writer.messageField(1, end);
  } else if (request.kind === 'leaseTime') {
    writer.boolField(2, request.withKeys);
    writer.bigintField(1, request.id);
    writer.messageField(2, end);
  } else if (request.kind === 'hash') {
    writer.numberField(1, request.revision);
    writer.messageField(4, end);
  } else writer.messageField(3, end);
  return joined(writer.finish());
}

/** Undefined for a request of a newer version. */
export function decodePeerRequest(bytes: Bytes): PeerRequest | undefined {
  let request: PeerRequest | undefined;
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) request = readRenewal(reader.bytes());
    else if (reader.field === 2) request = readLeaseTimeRequest(reader.bytes());
    else if (reader.field === 3) {
      reader.skip();
      request = { kind: 'report' };
    } else if (reader.field === 4) request = readHashRequest(reader.bytes());
    else reader.skip();
  }
  return request;
}

function readRenewal(bytes: Bytes): PeerRequest {
  const ids: bigint[] = [];
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) ids.push(readLeaseId(reader.bytes()));
    else reader.skip();
  }
  return { kind: 'renewLeases', ids };
}

function readLeaseId(bytes: Bytes): bigint {
  let id = 0n;
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) id = reader.bigint();
    else reader.skip();
  }
  return id;
}

function readLeaseTimeRequest(bytes: Bytes): PeerRequest {
  let id = 0n;
  let withKeys = false;
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) id = reader.bigint();
    else if (reader.field === 2) withKeys = reader.bool();
    else reader.skip();
  }
  return { kind: 'leaseTime', id, withKeys };
}

function readHashRequest(bytes: Bytes): PeerRequest {
  let revision = 0;
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) revision = reader.number();
    else reader.skip();
  }
  return { kind: 'hash', revision };
}

export function encodePeerResponse(response: PeerResponse): Bytes {
  const writer = new ProtoWriter();
  const end = writer.length;
  if (response.kind === 'renewedLeases') {
    // The TTL plus one, because a zero would be left out.
    for (const ttl of response.ttls.toReversed()) writer.numberField(1, ttl + 1);
    writer.messageField(1, end);
  } else if (response.kind === 'leaseTime') {
    const { ttl, grantedTtl, keys } = response.time;
    for (const key of keys.toReversed()) writer.bytesField(3, bytesOf(key));
    writer.numberField(2, grantedTtl);
    writer.numberField(1, ttl);
    writer.messageField(2, end);
  } else if (response.kind === 'report') {
    writer.bytesField(3, encodeMemberReport(response.report));
  } else if (response.kind === 'hash') {
    writeHash(writer, response.hash);
    writer.messageField(4, end);
  }
  return joined(writer.finish());
}

export function decodePeerResponse(bytes: Bytes): PeerResponse {
  let response: PeerResponse = REJECTED;
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) response = { kind: 'renewedLeases', ttls: readTtls(reader.bytes()) };
    else if (reader.field === 2) response = { kind: 'leaseTime', time: readTime(reader.bytes()) };
    else if (reader.field === 3) response = { kind: 'report', report: decodeMemberReport(reader.bytes()) };
    else if (reader.field === 4) response = { kind: 'hash', hash: readHash(reader.bytes()) };
    else reader.skip();
  }
  return response;
}

const HASHING = 1;
const HASHED = 2;

function writeHash(writer: ProtoWriter, hash: StoreHash | 'hashing' | undefined): void {
  if (hash === 'hashing') writer.numberField(1, HASHING);
  else if (hash !== undefined) {
    writer.numberField(3, hash.compactRevision + 1);
    writer.numberField(2, hash.hash);
    writer.numberField(1, HASHED);
  }
}

function readHash(bytes: Bytes): StoreHash | 'hashing' | undefined {
  let state = 0;
  let hash = 0;
  let compactRevision = -1;
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) state = reader.number();
    else if (reader.field === 2) hash = reader.number();
    else if (reader.field === 3) compactRevision = reader.number() - 1;
    else reader.skip();
  }
  if (state === HASHING) return 'hashing';
  return state === HASHED ? { hash, compactRevision } : undefined;
}

function readTtls(bytes: Bytes): readonly number[] {
  const ttls: number[] = [];
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) ttls.push(reader.number() - 1);
    else reader.skip();
  }
  return ttls;
}

function readTime(bytes: Bytes): LeaseTtl {
  let ttl = 0;
  let grantedTtl = 0;
  const keys: Key[] = [];
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) ttl = reader.number();
    else if (reader.field === 2) grantedTtl = reader.number();
    else if (reader.field === 3) keys.push(keyOf(reader.bytes()));
    else reader.skip();
  }
  return { ttl, grantedTtl, keys };
}
