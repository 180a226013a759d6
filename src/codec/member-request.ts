/** The requests that are logged about members: the name and client URLs at a start, new peer URLs, and alarms. */

import type { Bytes } from '../base/index.ts';
import { etcdserverpb as pb } from '../gen/etcd.js';
import type { AlarmRequest, MemberAttributesRequest, MemberUpdateRequest } from '../machine/index.ts';
import { decodeMessage, encodeMessage, uint64Of } from './generated.ts';
import { ProtoReader } from './proto-reader.ts';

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

const ACTIONS: readonly AlarmRequest['action'][] = ['get', 'activate', 'deactivate'];
const ALARMS: readonly AlarmRequest['alarm'][] = ['none', 'nospace', 'corrupt'];

/**
 * An unknown action is read as GET, an unknown alarm as none. (etcd 3.4 crashes at an unknown action.) The generated
 * class would skip a field of the wrong type. Earlier releases skip such an entry, and all members must apply alike.
 */
export function decodeAlarm(bytes: Bytes): AlarmRequest {
  let action = 0;
  let memberId = 0n;
  let alarm = 0;
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) action = reader.number();
    else if (reader.field === 2) memberId = reader.uint64();
    else if (reader.field === 3) alarm = reader.number();
    else reader.skip();
  }
  return { kind: 'alarm', action: ACTIONS[action] ?? 'get', memberId, alarm: ALARMS[alarm] ?? 'none' };
}

/** The encoded request, for one that a member makes itself. */
export function encodeAlarm({ action, memberId, alarm }: AlarmRequest): Bytes {
  return encodeMessage(pb.AlarmRequest, {
    action: ACTIONS.indexOf(action),
    memberID: memberId,
    alarm: ALARMS.indexOf(alarm),
  });
}
