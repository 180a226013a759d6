/** The pause between two attempts. */

const BACKOFF_MS_FIRST = 10;
const BACKOFF_MS_MAX = 500;

/**
 * Milliseconds to wait after attempt number `attempt`, which counts from 1. The longest wait doubles each time. The
 * wait is random, so that the clients of a lost member do not all reach the next one at the same moment.
 */
export function backoffMs(attempt: number): number {
  const longest = Math.min(BACKOFF_MS_MAX, BACKOFF_MS_FIRST * 2 ** Math.min(attempt, 16));
  return longest * (0.5 + Math.random() / 2);
}
