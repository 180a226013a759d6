/** What the services need to encode and decode with the generated classes. */

import type { ResponseHeader } from '../codec/index.ts';

export { decodeMessage, encodeMessage, int64Of, uint64Of } from '../codec/index.ts';

/** The header as a field of a generated class. */
export function headerFields(header: ResponseHeader): Readonly<Record<string, unknown>> {
  return {
    cluster_id: header.clusterId,
    member_id: header.memberId,
    revision: header.revision,
    raft_term: header.term,
  };
}
