/** etcdserverpb.Cluster: lists the members and changes them. Every response has all members after the change. */

import { type Bytes, RequestError } from '../base/index.ts';
import { decodeMessage, type EncodedMessage, encodeMessage, uint64Of } from '../codec/index.ts';
import { etcdserverpb as pb } from '../gen/etcd.js';
import type { ClusterMember, Member } from '../node/index.ts';
import { headerFields } from './header.ts';
import { type ServiceMethods, unaryMethods } from './method-table.ts';

/** `promoted` is called after each attempt to promote a learner, with the reason if it was rejected. */
export function clusterMethods(
  member: Member,
  promoted: (rejection: string | undefined) => void = () => undefined,
): ServiceMethods {
  return unaryMethods('etcdserverpb.Cluster', {
    MemberList: (request) => memberList(member, request),
    MemberAdd: (request) => memberAdd(member, request),
    MemberRemove: (request) => memberRemove(member, request),
    MemberUpdate: (request) => memberUpdate(member, request),
    MemberPromote: async (request) => {
      try {
        const response = await memberPromote(member, request);
        promoted(undefined);
        return response;
      } catch (error) {
        promoted(error instanceof RequestError ? error.message : 'internal error');
        throw error;
      }
    },
  });
}

async function memberList(member: Member, request: Bytes): Promise<EncodedMessage> {
  const { linearizable } = decodeMessage(pb.MemberListRequest, request);
  if (linearizable) await member.readIndex();
  return encodeMessage(pb.MemberListResponse, respond(member));
}

async function memberAdd(member: Member, request: Bytes): Promise<EncodedMessage> {
  const { peerURLs, isLearner } = decodeMessage(pb.MemberAddRequest, request);
  const added = await member.changes.add(checkedUrls(peerURLs), isLearner);
  return encodeMessage(pb.MemberAddResponse, { ...respond(member), member: fieldsOf(added) });
}

async function memberRemove(member: Member, request: Bytes): Promise<EncodedMessage> {
  await member.changes.remove(uint64Of(decodeMessage(pb.MemberRemoveRequest, request).ID));
  return encodeMessage(pb.MemberRemoveResponse, respond(member));
}

async function memberUpdate(member: Member, request: Bytes): Promise<EncodedMessage> {
  const { ID, peerURLs } = decodeMessage(pb.MemberUpdateRequest, request);
  await member.changes.update(uint64Of(ID), checkedUrls(peerURLs));
  return encodeMessage(pb.MemberUpdateResponse, respond(member));
}

async function memberPromote(member: Member, request: Bytes): Promise<EncodedMessage> {
  await member.changes.promote(uint64Of(decodeMessage(pb.MemberPromoteRequest, request).ID));
  return encodeMessage(pb.MemberPromoteResponse, respond(member));
}

/** Membership is not in the store, so the header has no revision, as in etcd. */
function respond(member: Member): Readonly<Record<string, unknown>> {
  return { header: headerFields(member, 0), members: member.members().map(fieldsOf) };
}

function fieldsOf(member: ClusterMember): object {
  const { id, name, peerUrls, clientUrls, isLearner } = member;
  return { ID: id, name, peerURLs: peerUrls, clientURLs: clientUrls, isLearner };
}

const SCHEMES = new Set(['http:', 'https:', 'unix:', 'unixs:']);

/**
 * Returns the URLs. Throws RequestError badMemberUrls if there are none, or if one names neither a host and a port
 * nor a socket.
 */
function checkedUrls(urls: readonly string[] | null | undefined): readonly string[] {
  if (!urls?.length || !urls.every(isPeerUrl)) throw new RequestError('badMemberUrls');
  return urls;
}

function isPeerUrl(text: string): boolean {
  if (!URL.canParse(text)) return false;
  if (/^unixs?:\/\/./.test(text)) return true;
  const { protocol, port, pathname, search } = new URL(text);
  // URL drops the default port of a scheme.
  const hasPort = port !== '' || /:(?:80|443)\/?$/.test(text);
  return SCHEMES.has(protocol) && hasPort && pathname.length <= 1 && search === '';
}
