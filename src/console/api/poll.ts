/** Asks again and again while the page is looked at, and never twice at a time. */

import { type Signal, signal, useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { CallError, PERMISSION_DENIED } from './call.ts';

/** Whether the page is looked at: in the background it sends no requests. */
export const isVisible: Signal<boolean> = signal(!document.hidden);
document.addEventListener('visibilitychange', () => (isVisible.value = !document.hidden));

export interface Polled<T> {
  /** The last good response. */
  readonly data: T | undefined;
  /** Why there is no newer one. */
  readonly error: Error | undefined;
}

export const NOTHING: Polled<never> = { data: undefined, error: undefined };

/** Begins as soon as the page is looked at. Returns how to end it. */
export function poll<T>(
  periodMs: number,
  ask: (signal: AbortSignal) => Promise<T>,
  into: Signal<Polled<T>>,
): () => void {
  const ending = new AbortController();
  let timer: ReturnType<typeof setTimeout> | undefined;
  let isLoading = false;
  const look = async (): Promise<void> => {
    isLoading = true;
    const begun = performance.now();
    try {
      const data = await ask(ending.signal);
      if (!ending.signal.aborted) into.value = { data, error: undefined };
    } catch (error) {
      // Data that the visitor may no longer see is removed. After other errors old data is better than none.
      const isForbidden = error instanceof CallError && error.code === PERMISSION_DENIED;
      const data = isForbidden ? undefined : into.value.data;
      if (!ending.signal.aborted) into.value = { data, error: error as Error };
    }
    isLoading = false;
    if (!ending.signal.aborted && isVisible.value) {
      timer = setTimeout(() => void look(), Math.max(0, periodMs - (performance.now() - begun)));
    }
  };
  // Called at once, and when the page comes to the front or goes to the back.
  const unsubscribe = isVisible.subscribe((isSeen) => {
    if (!isSeen || isLoading) return;
    clearTimeout(timer);
    void look();
  });
  return () => {
    ending.abort();
    clearTimeout(timer);
    unsubscribe();
  };
}

/**
 * For as long as a view is there; at once when one of `inputs` changes. Until the response comes, the last one is kept.
 */
export function usePoll<T>(
  periodMs: number,
  ask: (signal: AbortSignal) => Promise<T>,
  inputs: readonly unknown[] = [],
): Signal<Polled<T>> {
  const polled = useSignal<Polled<T>>(NOTHING);
  useEffect(() => poll(periodMs, ask, polled), inputs);
  return polled;
}
