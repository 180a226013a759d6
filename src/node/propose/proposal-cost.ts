/** What a proposal would add to the store, for the quotas. */

import type { InternalKind } from '../../codec/index.ts';
import { costBytes } from '../../machine/index.ts';
import { machineRequest } from '../apply/machine-request.ts';
import type { Proposal } from '../member.ts';

const COSTLY_KINDS: ReadonlySet<InternalKind> = new Set(['put', 'txn', 'leaseGrant']);

export function mayAddData({ kind }: Proposal): boolean {
  return COSTLY_KINDS.has(kind);
}

/** The bytes that the proposal adds, 0 if none. Decodes the request, unless that was done. */
export function costOf({ kind, request, decoded = machineRequest(kind, request) }: Proposal): number {
  return costBytes(decoded);
}
