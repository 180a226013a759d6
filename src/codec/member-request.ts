/**
 * The requests with which members log their name and client URLs when they start, and new peer URLs when an operator
 * changes them.
 */

import type { Bytes } from '../base/index.ts';
import { etcdserverpb as pb } from '../gen/etcd.js';
import { decodeMessage, encodeMessage, uint64Of } from './generated.ts';

export interface MemberAttributesOperation {
  readonly kind: 'memberAttributes';
  readonly id: bigint;
  readonly name: string;
  readonly clientUrls: readonly string[];
}

export interface MemberUpdateOperation {
  readonly kind: 'memberUpdate';
  readonly id: bigint;
  readonly peerUrls: readonly string[];
}

export function encodeMemberAttributes({ id, name, clientUrls }: MemberAttributesOperation): Bytes {
  const attributes = { name, client_urls: clientUrls };
  return encodeMessage(pb.ClusterMemberAttrSetRequest, { member_ID: id, member_attributes: attributes });
}

/** Throws ProtocolError. */
export function decodeMemberAttributes(bytes: Bytes): MemberAttributesOperation {
  const { member_ID: id, member_attributes: attributes } = decodeMessage(pb.ClusterMemberAttrSetRequest, bytes);
  return {
    kind: 'memberAttributes',
    id: uint64Of(id),
    name: attributes?.name ?? '',
    clientUrls: attributes?.client_urls ?? [],
  };
}

export function encodeMemberUpdate({ id, peerUrls }: MemberUpdateOperation): Bytes {
  return encodeMessage(pb.MemberUpdateRequest, { ID: id, peerURLs: peerUrls });
}

/** Throws ProtocolError. */
export function decodeMemberUpdate(bytes: Bytes): MemberUpdateOperation {
  const { ID: id, peerURLs: peerUrls } = decodeMessage(pb.MemberUpdateRequest, bytes);
  return { kind: 'memberUpdate', id: uint64Of(id), peerUrls };
}
