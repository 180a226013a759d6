/** The texts with which a watch is rejected or ended. */

import { ERRORS, type ErrorCode, Status } from '../../base/index.ts';
import type { WatchRejection } from '../../watch/index.ts';

/** Why a watch was rejected, in etcd's words where it has them. */
export const REJECTIONS: Readonly<Record<WatchRejection, string>> = {
  emptyRange: 'mvcc: watcher range is empty',
  duplicateId: 'mvcc: duplicate watch ID provided on the WatchStream',
  illegalId: 'mvcc: watch ID must not be negative or beyond 2^53',
  closed: 'mvcc: watch stream is closed',
};

export const NO_SUCH_WATCHER = 'mvcc: watcher does not exist';

/**
 * The codes as gRPC's Go library writes them: a rejection by auth contains the whole error as that library prints it.
 */
const GO_CODES: Readonly<Partial<Record<Status, string>>> = {
  [Status.permissionDenied]: 'PermissionDenied',
  [Status.unauthenticated]: 'Unauthenticated',
  [Status.invalidArgument]: 'InvalidArgument',
};

/** Why auth forbids a watch. */
export function rejectionOf(code: ErrorCode): string {
  const { status, text } = ERRORS[code];
  return `rpc error: code = ${GO_CODES[status] ?? 'Unknown'} desc = ${text}`;
}
