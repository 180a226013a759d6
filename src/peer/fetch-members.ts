/**
 * Fetches the member list from other members. A joining member learns their ids and its own from it. A member of a new
 * cluster learns whether the cluster has already begun.
 */

import { type Bytes, messageOf } from '../base/index.ts';
import { decodePeerMembers, encodeMembersRequest, type PeerMembers, type RejoinRequest } from '../codec/index.ts';
import type { ClientConnection } from '../wire/index.ts';
import type { OpenChannel } from './channel.ts';
import { MEMBERS_METHOD } from './hello.ts';
import { MEMBERS_MS_MAX } from './limits.ts';

/**
 * Requests the list from these peer URLs one after the other, and resolves to the first response. Rejects if none
 * responds, with the error of each.
 */
export async function fetchMembers(
  urls: readonly string[],
  openChannel: OpenChannel,
  rejoin?: RejoinRequest,
): Promise<PeerMembers> {
  const problems: string[] = [];
  for (const url of urls) {
    try {
      return decodePeerMembers(await requestMembers(openChannel(url), rejoin));
    } catch (error) {
      problems.push(`${url}: ${messageOf(error)}`);
    }
  }
  throw new Error(`no member told who is in the cluster (${problems.join('; ') || 'there was none to ask'})`);
}

/**
 * Requests the list from these peer URLs concurrently, and resolves to all responses. Takes MEMBERS_MS_MAX if one of
 * them is silent.
 */
export async function fetchMembersFromAny(
  urls: readonly string[],
  openChannel: OpenChannel,
): Promise<readonly PeerMembers[]> {
  const responses = await Promise.allSettled(
    urls.map(async (url) => decodePeerMembers(await requestMembers(openChannel(url)))),
  );
  return responses.flatMap((response) => (response.status === 'fulfilled' ? [response.value] : []));
}

async function requestMembers(channel: ClientConnection, rejoin?: RejoinRequest): Promise<Bytes> {
  try {
    return await channel.unary(MEMBERS_METHOD, encodeMembersRequest(rejoin), MEMBERS_MS_MAX);
  } finally {
    channel.close();
  }
}
