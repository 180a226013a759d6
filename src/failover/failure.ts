/**
 * What a failed call says about its endpoint, and whether the call may be retried.
 *
 *     unusable     no leader, a learner, no connection     leave the endpoint, and move its streams
 *     transient    a timeout, a lost connection, ...       send new calls elsewhere, and probe the endpoint
 *     other        the request was wrong                   nothing
 */

import { ERRORS, Status } from '../base/index.ts';

/** The gRPC status of a failed call. */
export interface Failure {
  readonly status: Status;
  readonly message: string;
}

/**
 * When a call is retried: `never` (raw calls), if it certainly had no effect (`unsent`: writes), or after any transient
 * failure (`safe`: reads).
 */
export type Retry = 'never' | 'unsent' | 'safe';

/**
 * The messages for a call that no server has processed: there was no connection, or the server rejected the stream
 * (REFUSED_STREAM), or its GOAWAY excluded it. The texts are those of grpc-js, and wire/native uses the same. If a
 * deadline ends a call that had a connection, the message names it as remote_addr. 'No login' is the client's own.
 */
const UNSENT = new RegExp(
  [
    '^No connection established',
    '^No login',
    '^Name resolution failed',
    '^Failed to start HTTP/2 stream',
    '^Stream refused by server',
    '^Deadline exceeded after (?!.*remote_addr=)',
  ].join('|'),
);

/** Connecting has failed, as opposed to taking long. */
const UNREACHABLE = /^No connection established[.:]|^Name resolution failed/;

/** Statuses of a member that is down, hangs, or is broken. */
const TRANSIENT: ReadonlySet<Status> = new Set([Status.unavailable, Status.deadlineExceeded, Status.internal]);

const STALE_TOKEN = [ERRORS.invalidAuthToken.text, ERRORS.oldAuthRevision.text, ERRORS.userEmpty.text];

/** Whether no server has processed the request. */
export function isUnsent({ message }: Failure): boolean {
  return UNSENT.test(message);
}

export function isLearnerRejection({ message }: Failure): boolean {
  return message === ERRORS.notSupportedForLearner.text;
}

/** Whether this member rejected a request that another one may accept. The request had no effect. */
export function isMemberRejection(failure: Failure): boolean {
  return isLearnerRejection(failure) || failure.message === ERRORS.logFailed.text;
}

/** Whether the endpoint can serve neither writes nor watches now. */
export function isUnusable(failure: Failure): boolean {
  return isLearnerRejection(failure) || failure.message === ERRORS.noLeader.text || UNREACHABLE.test(failure.message);
}

/** Whether the same request may succeed later, or at another endpoint. */
export function isTransient(failure: Failure): boolean {
  return TRANSIENT.has(failure.status) || isMemberRejection(failure);
}

/** Whether a call or a watch was rejected because of its token. etcd puts a prefix before the reason for a watch. */
export function isStaleTokenMessage(message: string): boolean {
  return STALE_TOKEN.some((text) => message.endsWith(text));
}

export function mayRetry(failure: Failure, retry: Retry): boolean {
  switch (retry) {
    case 'never':
      return false;
    case 'unsent':
      return isUnsent(failure) || failure.message === ERRORS.noLeader.text || isMemberRejection(failure);
    case 'safe':
      return isUnsent(failure) || (isTransient(failure) && failure.status !== Status.internal);
    default:
      return retry satisfies never;
  }
}
