/**
 * Requests between members and their responses: PeerRequest and PeerResponse of proto/peer.proto.
 *
 *     renew 7, 8, 9            ->  7: 60 s   8: 0, gone   9: 10 s       to the leader: only it has the time of leases
 *     time of 7, with keys     ->  21 s of 60, a b                      to the leader
 *     report                   ->  revision 1742, 3 MB, 12 watchers     to any member
 *     hash at 1742             ->  being computed; later: 77c0de01      to any member
 *     any of them              ->  rejected: not the leader, or an older version that does not know the request
 */

import { type Bytes, bytesOf, type Key, keyOf, unreachable } from '../base/index.ts';
import { watchraftpb as pb } from '../gen/etcd.js';
import { decodeMessage, encodeMessage, int64Of, numberOf } from './generated.ts';
import { type MemberReport, reportFields, reportOf } from './member-report.ts';
import { helloFields, helloOf, type PeerHello } from './peer-frame.ts';

export type PeerLeaseRequest =
  | { readonly kind: 'renewLeases'; readonly ids: readonly bigint[] }
  | { readonly kind: 'leaseTime'; readonly id: bigint; readonly withKeys: boolean };

export type PeerRequest =
  | PeerLeaseRequest
  | { readonly kind: 'report' }
  | { readonly kind: 'hash'; readonly revision: number };

/** HashKV of a member's store, and the compaction before it. */
export interface ReportedHash {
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
  | { readonly kind: 'hash'; readonly hash: ReportedHash | 'hashing' | undefined }
  /** The member is not the leader, is not ready as the leader, or does not know the request. */
  | { readonly kind: 'rejected' };

const REJECTED: PeerResponse = { kind: 'rejected' };

/** A request with its sender and its receiver. */
export interface AddressedRequest {
  readonly hello: PeerHello | undefined;
  readonly body: Bytes;
}

export function encodeAddressedRequest({ hello, body }: AddressedRequest): Bytes {
  return encodeMessage(pb.PeerRequest, { hello: hello && helloFields(hello), body });
}

/** Throws ProtocolError, like all decoders here. */
export function decodeAddressedRequest(bytes: Bytes): AddressedRequest {
  const { hello, body } = decodeMessage(pb.PeerRequest, bytes);
  return { hello: hello ? helloOf(hello) : undefined, body };
}

export function encodePeerRequest(request: PeerRequest): Bytes {
  return encodeMessage(pb.PeerRequestBody, requestFields(request));
}

function requestFields(request: PeerRequest): Readonly<Record<string, unknown>> {
  switch (request.kind) {
    case 'renewLeases':
      return { renew_leases: { leases: request.ids.map((id) => ({ id })) } };
    case 'leaseTime':
      return { lease_time: { id: request.id, keys: request.withKeys } };
    case 'report':
      return { report: {} };
    case 'hash':
      return { hash: { revision: request.revision } };
    default:
      return unreachable(request);
  }
}

/** Undefined for a request of a newer version. */
export function decodePeerRequest(bytes: Bytes): PeerRequest | undefined {
  const { renew_leases: renewal, lease_time: time, report, hash } = decodeMessage(pb.PeerRequestBody, bytes);
  if (renewal) return { kind: 'renewLeases', ids: (renewal.leases ?? []).map(({ id }) => int64Of(id)) };
  if (time) return { kind: 'leaseTime', id: int64Of(time.id), withKeys: time.keys ?? false };
  if (hash) return { kind: 'hash', revision: numberOf(hash.revision) };
  return report ? { kind: 'report' } : undefined;
}

export function encodePeerResponse(response: PeerResponse): Bytes {
  return encodeMessage(pb.PeerResponse, responseFields(response));
}

function responseFields(response: PeerResponse): Readonly<Record<string, unknown>> {
  switch (response.kind) {
    case 'renewedLeases':
      return { renewed_leases: { ttls_plus_one: response.ttls.map((ttl) => ttl + 1) } };
    case 'leaseTime': {
      const { ttl, grantedTtl, keys } = response.time;
      return { lease_time: { ttl, granted_ttl: grantedTtl, keys: keys.map(bytesOf) } };
    }
    case 'report':
      return { report: reportFields(response.report) };
    case 'hash':
      return { hash: hashFields(response.hash) };
    case 'rejected':
      return {};
    default:
      return unreachable(response);
  }
}

export function decodePeerResponse(bytes: Bytes): PeerResponse {
  const { renewed_leases: renewed, lease_time: time, report, hash } = decodeMessage(pb.PeerResponse, bytes);
  if (renewed) return { kind: 'renewedLeases', ttls: (renewed.ttls_plus_one ?? []).map((ttl) => numberOf(ttl) - 1) };
  if (time) {
    const keys = (time.keys ?? []).map((key) => keyOf(key));
    return { kind: 'leaseTime', time: { ttl: numberOf(time.ttl), grantedTtl: numberOf(time.granted_ttl), keys } };
  }
  if (hash) return { kind: 'hash', hash: hashOf(hash) };
  return report ? { kind: 'report', report: reportOf(report) } : REJECTED;
}

const { HASHING, READY } = pb.PeerHashResponse.State;

function hashFields(hash: ReportedHash | 'hashing' | undefined): object {
  if (hash === undefined) return {};
  if (hash === 'hashing') return { state: HASHING };
  return { state: READY, hash: hash.hash, compact_revision_plus_one: hash.compactRevision + 1 };
}

function hashOf(fields: pb.PeerHashResponse.$Properties): ReportedHash | 'hashing' | undefined {
  if (fields.state === HASHING) return 'hashing';
  if (fields.state !== READY) return undefined;
  return { hash: fields.hash ?? 0, compactRevision: numberOf(fields.compact_revision_plus_one) - 1 };
}
