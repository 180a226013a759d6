/**
 * The errors of the client:
 *
 *     ClientError          a call failed, at the server or on the way to it
 *     CompactedError       the revisions that a watch needs are gone: read the range again, and watch from there
 *     WatchCanceledError   the server ended a watch for another reason
 *
 * An aborted call rejects with the reason of its AbortSignal. A value of the wrong type is a TypeError.
 */

import { ERRORS, type ErrorCode, Status } from '../base/index.ts';
import { isUnsent } from '../failover/index.ts';

const CODES_BY_TEXT: ReadonlyMap<string, ErrorCode> = new Map(
  Object.entries(ERRORS).map(([code, row]) => [row.text, code as ErrorCode]),
);

const STATUS_NAMES: ReadonlyMap<Status, StatusName> = new Map(
  Object.entries(Status).map(([name, status]) => [status, name as StatusName]),
);

/** The messages for a call that was not begun, or that the server has not read. Another attempt would end the same. */
const NOT_READ = /^the client is closed$|received message larger than max/;

/** grpc-js's text for a failed connection, around the reason. */
const UNREACHED = /^(No connection established)\. Last error: (?:Error: )?(.*)\. Resolution note: $/s;

type StatusName = keyof typeof Status;

/**
 * The codes of a ClientError. An error that etcd has a text for has a name of its own, such as `leaseNotFound`. Others:
 *
 * - `connectionFailed`: no server has processed the call; it had no effect
 * - `connectionLost`: the connection was lost during the call
 * - the name of the gRPC status: `deadlineExceeded`, `canceled`, `internal`, …
 */
export type ClientErrorCode = ErrorCode | StatusName | 'connectionFailed' | 'connectionLost';

/** A call has failed. `message` is the server's text, unchanged. */
export class ClientError extends Error {
  override readonly name = 'ClientError';
  /** The gRPC status, a number. */
  readonly status: Status;
  /** The name of the error, for programs. */
  readonly code: ClientErrorCode;

  constructor(status: Status, message: string) {
    super(message.replace(UNREACHED, '$1: $2'));
    this.status = status;
    this.code = CODES_BY_TEXT.get(message) ?? codeOfStatus(status, this.unsent);
  }

  /** Whether the request certainly had no effect, and will have none. If false, it may have had one. */
  get definite(): boolean {
    if (this.unsent || NOT_READ.test(this.message)) return true;
    const known = CODES_BY_TEXT.get(this.message);
    return known !== undefined && ERRORS[known].definite;
  }

  /** Whether no server has processed the request. */
  get unsent(): boolean {
    return isUnsent(this);
  }
}

/** @internal */
export function closedError(): ClientError {
  return new ClientError(Status.canceled, 'the client is closed');
}

function codeOfStatus(status: Status, unsent: boolean): ClientErrorCode {
  if (unsent && status !== Status.deadlineExceeded) return 'connectionFailed';
  if (status === Status.unavailable) return 'connectionLost';
  return STATUS_NAMES.get(status) ?? 'unknown';
}

/** A watch needs revisions that are compacted, or that were lost when the store was emptied or restored. */
export class CompactedError extends Error {
  override readonly name = 'CompactedError';
  /** The oldest revision that a watch may start from. If the history has changed: the store's current revision. */
  readonly compactRevision: number;
  /** Whether the store has another history than the one that was watched. Its revision may have gone back. */
  readonly historyChanged: boolean;

  constructor(compactRevision: number, historyChanged = false) {
    super(
      historyChanged
        ? `the store was emptied or restored: it has another history now, at revision ${compactRevision}`
        : `the revisions before ${compactRevision} have been compacted`,
    );
    this.compactRevision = compactRevision;
    this.historyChanged = historyChanged;
  }
}

/** The server has ended a watch. `message` is its reason, which may be empty. */
export class WatchCanceledError extends Error {
  override readonly name = 'WatchCanceledError';
}

/** @internal */
export const asError = (thrown: unknown): Error => (thrown instanceof Error ? thrown : new Error(String(thrown)));
