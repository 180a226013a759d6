/** Waiting: deadlines, abortable sleeps, and the backoff between attempts. */

import { Status, type Timer } from '../../base/index.ts';
import { REAL_CLOCK } from '../../clock/index.ts';
import { asError, ClientError } from '../error.ts';
import { checkSignal, type Names } from '../options.ts';

/** Limits of a wait. */
export interface WaitOptions {
  /**
   * Milliseconds to wait. Then the promise rejects with a ClientError whose code is `deadlineExceeded`. Without it
   * there is no limit.
   */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait: the promise rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

export const WAIT: Names<WaitOptions> = { timeoutMs: true, signal: true };

/** Ends a wait when a time has passed, or when one of several signals is aborted. Call `end` when the wait is over. */
export class Deadline {
  readonly #controller = new AbortController();
  readonly #followed: { readonly signal: AbortSignal; readonly abort: () => void }[] = [];
  readonly #timer: Timer | undefined;
  readonly #what: string;
  readonly #timeoutMs: number | undefined;

  /** `what` is the first half of the error's text: 'the lock was not free'. */
  constructor(what: string, { timeoutMs, signal }: WaitOptions) {
    checkSignal(signal);
    this.#what = what;
    this.#timeoutMs = timeoutMs;
    const end = (): void => this.#controller.abort(this.timeoutError());
    if (timeoutMs && timeoutMs < Infinity) this.#timer = REAL_CLOCK.after(timeoutMs, end);
    if (signal) this.follow(signal);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Whether the caller does not want to wait at all. */
  get isZero(): boolean {
    return this.#timeoutMs === 0;
  }

  timeoutError(): ClientError {
    return new ClientError(Status.deadlineExceeded, `${this.#what} within ${this.#timeoutMs} ms`);
  }

  /** Ends the wait with this signal too. */
  follow(signal: AbortSignal): void {
    const abort = (): void => this.#controller.abort(asError(signal.reason));
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort, { once: true });
    this.#followed.push({ signal, abort });
  }

  end(): void {
    this.#timer?.cancel();
    for (const { signal, abort } of this.#followed) signal.removeEventListener('abort', abort);
  }
}

/** Settles like `work`, or rejects with the signal's reason before. The work continues. */
export function unlessAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (!signal) return work;
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(asError(signal.reason));
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort, { once: true });
    work.finally(() => signal.removeEventListener('abort', abort)).then(resolve, reject);
  });
}

/** Resolves after `delayMs`, or as soon as the signal is aborted. */
export function sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const wake = (): void => {
      timer.cancel();
      signal?.removeEventListener('abort', wake);
      resolve();
    };
    const timer = REAL_CLOCK.after(signal?.aborted ? 0 : delayMs, wake);
    signal?.addEventListener('abort', wake);
  });
}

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
