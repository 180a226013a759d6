/**
 * Decides after a failed call whether to leave its endpoint, and whether to repeat the call. Each call has one of these
 * rules:
 *
 *     never     not repeated (raw calls)
 *     unsent    repeated if it certainly had no effect (writes)
 *     safe      repeated whenever no server has answered (reads)
 */

import { Status } from '../../base/index.ts';
import type { ClientError, ClientErrorCode } from '../error.ts';

export type Retry = 'never' | 'unsent' | 'safe';

const RETRY_WAIT_FIRST_MS = 10;
const RETRY_WAIT_MAX_MS = 500;

/** Errors that concern one member only: another one may accept the request. The request had no effect. */
const OF_THIS_MEMBER: ReadonlySet<ClientErrorCode> = new Set(['logFailed', 'notSupportedForLearner']);

/** Statuses of a member that is away, that hangs, or that is broken. */
const UNWELL: ReadonlySet<Status> = new Set([Status.unavailable, Status.deadlineExceeded, Status.internal]);

/** Whether another member may accept the request. */
export function isMemberRejection(error: ClientError): boolean {
  return OF_THIS_MEMBER.has(error.code);
}

/** Whether the next calls should go to another endpoint. */
export function isReasonToLeave(error: ClientError): boolean {
  return UNWELL.has(error.status) || isMemberRejection(error);
}

export function mayRetry(error: ClientError, retry: Retry): boolean {
  switch (retry) {
    case 'never':
      return false;
    case 'unsent':
      return error.unsent || error.code === 'noLeader' || isMemberRejection(error);
    case 'safe':
      return error.unsent || (isReasonToLeave(error) && error.status !== Status.internal);
    default:
      return retry satisfies never;
  }
}

/**
 * Milliseconds to wait after attempt number `attempt`, which counts from 1. The longest wait doubles each time. The
 * wait is random, so that the clients of a lost member do not all reach the next one at the same moment.
 */
export function retryWaitMs(attempt: number): number {
  const longest = Math.min(RETRY_WAIT_MAX_MS, RETRY_WAIT_FIRST_MS * 2 ** Math.min(attempt, 16));
  return longest * (0.5 + Math.random() / 2);
}
