/**
 * The requests with which members log their name and client URLs when they start, and new peer URLs when an operator
 * changes them.
 */

import type { Bytes } from '../base/index.ts';
import { etcdserverpb as pb } from '../gen/etcd.js';
import type { MemberAttributesRequest, MemberUpdateRequest } from '../machine/index.ts';
import { decodeMessage, encodeMessage, uint64Of } from './generated.ts';

export function encodeMemberAttributes({ id, name, clientUrls }: MemberAttributesRequest): Bytes {
  const attributes = { name, client_urls: clientUrls };
  return encodeMessage(pb.ClusterMemberAttrSetRequest, { member_ID: id, member_attributes: attributes });
}

/** Throws ProtocolError. */
export function decodeMemberAttributes(bytes: Bytes): MemberAttributesRequest {
  const { member_ID: id, member_attributes: attributes } = decodeMessage(pb.ClusterMemberAttrSetRequest, bytes);
  return {
    kind: 'memberAttributes',
    id: uint64Of(id),
    name: attributes?.name ?? '',
    clientUrls: attributes?.client_urls ?? [],
  };
}

export function encodeMemberUpdate({ id, peerUrls }: MemberUpdateRequest): Bytes {
  return encodeMessage(pb.MemberUpdateRequest, { ID: id, peerURLs: peerUrls });
}

/** Throws ProtocolError. */
export function decodeMemberUpdate(bytes: Bytes): MemberUpdateRequest {
  const { ID: id, peerURLs: peerUrls } = decodeMessage(pb.MemberUpdateRequest, bytes);
  return { kind: 'memberUpdate', id: uint64Of(id), peerUrls };
}
