/** Handles the requests of other members. */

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

export async function handlePeerRequest({ node, clock, comparison }: PeerRequestOptions, body: Bytes): Promise<Bytes> {
  const request = decodePeerRequest(body);
  if (request === undefined) return encodePeerResponse({ kind: 'rejected' });
  if (request.kind === 'report') return encodePeerResponse({ kind: 'report', report: reportOf(node, clock) });
  if (request.kind === 'hash') return comparison.respond(request.revision);
  return encodePeerResponse(await node.leaseKeeper.serve(request));
}
