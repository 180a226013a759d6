/** Answers the questions of other members. */

import type { Bytes, Clock } from '../../base/index.ts';
import { decodePeerRequest, encodePeerResponse } from '../../codec/index.ts';
import type { StoreComparison } from '../maintenance/store-comparison.ts';
import type { Node } from '../node.ts';
import { reportOf } from './member-reports.ts';

export interface PeerRequestOptions {
  readonly node: Node;
  readonly clock: Clock;
  readonly comparison: Pick<StoreComparison, 'respond'>;
}

export async function handlePeerRequest(
  { node, clock, comparison }: PeerRequestOptions,
  question: Bytes,
): Promise<Bytes> {
  const asked = decodePeerRequest(question);
  if (asked === undefined) return encodePeerResponse({ kind: 'refused' });
  if (asked.kind === 'report') return encodePeerResponse({ kind: 'report', report: reportOf(node, clock) });
  if (asked.kind === 'hash') return comparison.respond(asked.revision);
  return encodePeerResponse(await node.leaseKeeper.serve(asked));
}
