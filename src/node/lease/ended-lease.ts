/** Describes the end of a lease that has just been applied. */

import { type Key, STEP_RECORDS } from '../../base/index.ts';
import type { LeaseRevokeRequest } from '../../machine/index.ts';
import type { RevisionEvents, Store } from '../../mvcc/index.ts';

export interface EndedLease {
  readonly id: bigint;
  /** Otherwise a client has revoked it. */
  readonly hasExpired: boolean;
  /** The store's revision afterwards. */
  readonly revision: number;
  /** How many keys were deleted with it, and the first of them. */
  readonly deleted: number;
  readonly firstKeys: readonly Key[];
}

/** The events of a large revision are only in the store. */
export function endedLease(request: LeaseRevokeRequest, events: RevisionEvents, store: Store): EndedLease {
  const revision = store.currentRevision;
  const deleted = events?.length ?? store.operationsOf(revision);
  const first = events?.slice(0, STEP_RECORDS) ?? store.eventsOf(revision, 0, Math.min(deleted, STEP_RECORDS));
  // Only the leader's own revocations name the grant.
  const hasExpired = (request.grantedAt ?? 0) > 0;
  return { id: request.id, hasExpired, revision, deleted, firstKeys: first.map(({ key }) => key) };
}
