/**
 * The errors of the client:
 *
 *     ClientError          a call failed, at the server or on the way to it
 *     CompactedError       a watch asked for revisions that are compacted: read the range again, and watch from there
 *     WatchCanceledError   the server ended a watch for another reason
 *
 * An aborted call rejects with the reason of its AbortSignal. A value of the wrong type is a TypeError.
 */

import { ERRORS, type ErrorCode, Status } from '../base/index.ts';

const CODES_BY_TEXT: ReadonlyMap<string, ErrorCode> = new Map(
  Object.entries(ERRORS).map(([code, row]) => [row.text, code as ErrorCode]),
);

const STATUS_NAMES: ReadonlyMap<Status, StatusName> = new Map(
  Object.entries(Status).map(([name, status]) => [status, name as StatusName]),
);

/**
 * The messages of grpc-js for a call that no server has processed: there was no connection, or the server rejected the
 * stream (REFUSED_STREAM), or it left the stream out of those that it still answers (GOAWAY). When the deadline ends a
 * call that had a connection, the message names it as remote_addr. 'No login' is the client's own.
 */
const NOT_TAKEN_UP = new RegExp(
  [
    '^No connection established',
    '^No login',
    '^Name resolution failed',
    '^Failed to start HTTP/2 stream',
    '^Stream refused by server',
    '^Deadline exceeded after (?!.*remote_addr=)',
  ].join('|'),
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
    return NOT_TAKEN_UP.test(this.message);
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

/** A watch needs revisions that are compacted. */
export class CompactedError extends Error {
  override readonly name = 'CompactedError';
  /** The oldest revision that a watch may start from. */
  readonly compactRevision: number;

  constructor(compactRevision: number) {
    super(`the revisions before ${compactRevision} have been compacted`);
    this.compactRevision = compactRevision;
  }
}

/** The server has ended a watch. `message` is its reason, which may be empty. */
export class WatchCanceledError extends Error {
  override readonly name = 'WatchCanceledError';
}
