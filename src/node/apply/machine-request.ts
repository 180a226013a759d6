/** Converts the request in an entry to a request of the machine. */

import { isAuthKind } from '../../auth/index.ts';
import { assert, type Bytes, unreachable } from '../../base/index.ts';
import {
  decodeAlarm,
  decodeAuthRequest,
  decodeCompaction,
  decodeDeleteRange,
  decodeLeaseCheckpoint,
  decodeLeaseGrant,
  decodeLeaseRevoke,
  decodeMemberAttributes,
  decodeMemberUpdate,
  decodePut,
  decodeTxn,
  type InternalKind,
} from '../../codec/index.ts';
import type { MachineRequest } from '../../machine/index.ts';

/**
 * Throws ProtocolError for bytes that cannot be decoded. A kind that this version does not know breaks an invariant:
 * skipping an entry that other members apply would make this one differ from them.
 */
export function machineRequest(kind: InternalKind | 'unknown', request: Bytes): MachineRequest {
  assert(kind !== 'unknown', 'an entry of a kind that this version does not know: it was written by a newer version');
  if (isAuthKind(kind)) return decodeAuthRequest(kind, request);
  switch (kind) {
    case 'put':
      return decodePut(request);
    case 'deleteRange':
      return decodeDeleteRange(request);
    case 'txn':
      return decodeTxn(request);
    case 'compaction':
      return decodeCompaction(request);
    case 'alarm':
      return decodeAlarm(request);
    case 'leaseGrant':
      return decodeLeaseGrant(request);
    case 'leaseRevoke':
      return decodeLeaseRevoke(request);
    case 'leaseCheckpoint':
      return decodeLeaseCheckpoint(request);
    case 'memberAttributes':
      return decodeMemberAttributes(request);
    case 'memberUpdate':
      return decodeMemberUpdate(request);
    default:
      return unreachable(kind);
  }
}
