/** The ResponseHeader of every response. */

import type { ResponseHeader } from '../codec/index.ts';
import type { StoreReader } from '../node/index.ts';

/** `revision`: the store's when the request was read or applied. */
export function headerOf(member: StoreReader, revision: number = member.revision): ResponseHeader {
  return { clusterId: member.clusterId, memberId: member.memberId, revision, term: member.term };
}

/** The same as a field of a generated class. */
export function headerFields(
  member: StoreReader,
  revision: number = member.revision,
): Readonly<Record<string, unknown>> {
  return { cluster_id: member.clusterId, member_id: member.memberId, revision, raft_term: member.term };
}
