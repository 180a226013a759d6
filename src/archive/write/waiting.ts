/** Waits that end when the archiver stops. Each rejects with the signal's reason then. */

import type { Clock } from '../../base/index.ts';

export function abortable<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason as Error);
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort);
    work.finally(() => signal.removeEventListener('abort', abort)).then(resolve, reject);
  });
}

export function sleep(clock: Clock, delayMs: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const abort = (): void => {
      timer.cancel();
      reject(signal.reason as Error);
    };
    const timer = clock.after(delayMs, () => {
      signal.removeEventListener('abort', abort);
      resolve();
    });
    signal.addEventListener('abort', abort);
  });
}

/** A condition variable: waiters evaluate their predicates again at each notification. */
export class Condition {
  readonly #waiters: (() => void)[] = [];

  async until(holds: () => boolean, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    while (!holds()) await abortable(new Promise<void>((resolve) => void this.#waiters.push(resolve)), signal);
  }

  notify(): void {
    for (const wake of this.#waiters.splice(0)) wake();
  }
}
